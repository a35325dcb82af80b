//! The workload of most tests: clients add elements to a set, which must keep each one that it has acknowledged.

use std::io;
use std::thread::sleep;
use std::time::Duration;

use tumult_sim::Sim;
use tumult_sim::check::workloads::{SetFull, SetFullInput, SetFullOutput};
use tumult_sim::history::{History, OfWorkload};
use tumult_sim::process::program;

use crate::clients::retry;

/// A connection to a server that stores a set of numbers.
pub trait Set: Sized + 'static {
    /// Connects to `host:port`.
    fn connect(address: &str) -> io::Result<Self>;
    /// Adds an element. After an error, the element may or may not be in the set.
    fn add(&mut self, element: u64) -> io::Result<()>;
    /// Returns all elements.
    fn read(&mut self) -> io::Result<Vec<u64>>;
}

/// The operations of all clients.
pub type SetHistory = History<OfWorkload<SetFull>>;

/// The names of the clients of [`add_and_read`].
pub const WRITERS: [&str; 2] = ["alice", "bob"];

/// Declares a history in which each read must return all elements that were acknowledged before.
pub fn history(sim: &mut Sim) -> SetHistory {
    let history = sim.history("set");
    sim.satisfies(&history, SetFull::new().stale_reads(false));
    history
}

/// Declares the [`WRITERS`]. Each has 20 elements acknowledged, at most ten a second, and reads the set after every fifth.
pub fn add_and_read<S: Set>(sim: &mut Sim, addresses: &[String]) {
    let history = history(sim);
    for (index, name) in WRITERS.into_iter().enumerate() {
        let (history, addresses) = (history.clone(), addresses.to_vec());
        let main = move || {
            let mut session = Session::<S>::new(&history, &addresses, index);
            let mut elements = (index as u64..).step_by(WRITERS.len());
            for _ in 0..4 {
                for _ in 0..5 {
                    retry(|| session.add(elements.next().unwrap()));
                    sleep(Duration::from_millis(100));
                }
                retry(|| session.read());
            }
        };
        sim.client(name, program(main));
    }
}

/// Records the operations of a client. After an error, it connects to the next server.
#[derive(Debug)]
pub struct Session<'a, S> {
    history: &'a SetHistory,
    addresses: &'a [String],
    next: usize,
    connection: Option<S>,
}

impl<'a, S: Set> Session<'a, S> {
    /// Creates a session that begins with the address at the index `first`.
    pub fn new(history: &'a SetHistory, addresses: &'a [String], first: usize) -> Self {
        Self { history, addresses, next: first, connection: None }
    }

    /// Tries once to add an element.
    pub fn add(&mut self, element: u64) -> io::Result<()> {
        self.call(SetFullInput::Add(element), |set| set.add(element).map(|()| SetFullOutput::Added))
    }

    /// Tries once to read the set.
    pub fn read(&mut self) -> io::Result<()> {
        self.call(SetFullInput::Read, |set| set.read().map(SetFullOutput::Elements))
    }

    fn call(&mut self, input: SetFullInput, call: impl FnOnce(&mut S) -> io::Result<SetFullOutput>) -> io::Result<()> {
        let mut connection = self.connection.take().map_or_else(|| self.connect(), Ok)?;
        self.history.invoke(input).ok(call(&mut connection)?);
        self.connection = Some(connection);
        Ok(())
    }

    fn connect(&mut self) -> io::Result<S> {
        let address = &self.addresses[self.next % self.addresses.len()];
        self.next += 1;
        S::connect(address)
    }
}
