//! The processes of a workload: they connect, perform the operations of a script, and record the outcomes.

use std::cell::Cell;
use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use tumult_sim::history::History;
use tumult_sim::process::{self, Program, program};
use tumult_sim::{Observed, Sim, Time, time, verdict};

use super::scripts::{Input, Output, Script};
use super::target::{Connect, Service};
use super::{Clients, Target, Workload};
use crate::clients::Error;

/// The wait after an error, so that a client does not flood a server that is down.
const BACKOFF: Duration = Duration::from_millis(200);
/// The time for the setup. It ends before the limit of the start-up, whose message would lack the last error.
const SETUP_TIME: Duration = Duration::from_secs(40);

/// The state that the clients share. It outlives their incarnations, so a restarted client repeats no value.
struct Progress<S> {
    script: S,
    is_prepared: bool,
    /// The time at which the first client began.
    start: Option<Time>,
    /// Whether each client is performing random operations. A client that shrinking has removed never is.
    is_working: Vec<bool>,
    /// The client that performs the last reads.
    last_client: Option<usize>,
}

/// The parts of a workload that all its processes use.
struct Driver<S: Script> {
    workload: Workload,
    addresses: Vec<String>,
    connect: Connect<S::Client>,
    /// Opens the connections for the last reads.
    connect_last: Connect<S::Client>,
    history: History<S::Recorded>,
    progress: Observed<Progress<S>>,
    /// Number of acknowledged writes that have changed data.
    writes: Cell<u64>,
}

/// The reason that a process fails the run. Reports print the `Debug` form of an error.
struct Failure(String);

impl fmt::Debug for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[track_caller]
pub(super) fn declare_processes<S: Script>(
    sim: &mut Sim,
    workload: &Workload,
    target: &Target,
    [connect, connect_last]: [Connect<S::Client>; 2],
    history: History<S::Recorded>,
    script: S,
) -> Clients {
    let is_working = vec![false; workload.clients];
    let progress = Progress { script, is_prepared: false, start: None, is_working, last_client: None };
    let progress = sim.observe(workload.name, progress);
    let (addresses, names) = (target.addresses.clone(), workload.process_names());
    let driver = Rc::new(Driver {
        workload: workload.clone(),
        addresses,
        connect,
        connect_last,
        history,
        progress: progress.clone(),
        writes: Cell::new(0),
    });

    let for_setup = Rc::clone(&driver);
    let setup = sim.process(&names[workload.clients], process_for(target, move || for_setup.set_up()));
    sim.spare_startup(setup);
    sim.ready_when(setup, move || progress.read(|progress| progress.is_prepared));
    let mut processes = vec![];
    for (index, name) in names[..workload.clients].iter().enumerate() {
        let driver = Rc::clone(&driver);
        processes.push(sim.client(name, process_for(target, move || driver.run_client(index))));
    }
    processes.push(setup);
    Clients { names, processes }
}

/// Only a client of the user can have statics, which each process then needs for itself.
fn process_for<F: Fn() -> Result<(), Failure> + 'static>(target: &Target, main: F) -> Program<F> {
    let program = target.executables.iter().fold(program(main), Program::executable);
    if matches!(target.service, Service::Own(_)) { program } else { program.shares_statics() }
}

impl<S: Script> Driver<S> {
    fn set_up(&self) -> Result<(), Failure> {
        let (mut session, deadline) = (Session::new(self, 0), time::now() + SETUP_TIME);
        let script = self.progress.read(|progress| progress.script.clone());
        while !self.progress.read(|progress| progress.is_prepared) {
            if session.attempt(|client| script.prepare(client))?.is_some() {
                self.progress.update(|progress| progress.is_prepared = true);
            } else if time::now() > deadline {
                let fix = "check the target's addresses, and declare its processes before the workload";
                return Err(session.give_up(&format!("the setup has not succeeded within {SETUP_TIME:?}"), fix));
            }
        }
        drop(session);
        // A process must outlast the instant at which it becomes ready.
        sleep(Duration::from_micros(1));
        Ok(())
    }

    fn run_client(&self, index: usize) -> Result<(), Failure> {
        let Workload { duration, min_writes, pause, recovery, .. } = self.workload;
        let (mut session, mut end) = (Session::new(self, index), time::now());
        self.progress.update(|progress| {
            end = *progress.start.get_or_insert(end) + duration;
            progress.is_working[index] = true;
        });
        session.stays_until = end;
        while time::now() < end || self.writes.get() < min_writes {
            if time::now() > end + recovery {
                let what = format!("only {} of {min_writes} required writes succeeded", self.writes.get());
                return Err(session.give_up(&what, RECOVERY_FIX));
            }
            let has_written = session.attempt(|client| {
                let input = self.draw();
                self.perform(client, &input).map(|output| S::is_write(&input) && S::has_written(&output))
            })?;
            if has_written == Some(true) {
                session.home = session.position;
            }
            sleep(process::random_duration(Duration::ZERO, 2 * pause));
        }
        self.progress.update(|progress| {
            progress.is_working[index] = false;
            if !progress.is_working.contains(&true) {
                progress.last_client.get_or_insert(index);
            }
        });
        if self.progress.read(|progress| progress.last_client == Some(index)) { self.read_all(index) } else { Ok(()) }
    }

    /// Performs the last operations. A new connection finds the current primary, which an old one may have missed.
    fn read_all(&self, index: usize) -> Result<(), Failure> {
        sleep(self.workload.settle);
        let mut session = Session { connect: &self.connect_last, ..Session::new(self, index) };
        let deadline = time::now() + self.workload.recovery;
        for input in self.progress.read(|progress| progress.script.last_operations()) {
            while !session.attempt(|client| self.perform(client, &input))?.is_some_and(|it| S::is_last(&it)) {
                if time::now() > deadline {
                    let what = format!("the last reads have not finished within {:?}", self.workload.recovery);
                    return Err(session.give_up(&what, RECOVERY_FIX));
                }
            }
        }
        Ok(())
    }

    fn draw(&self) -> Input<S> {
        let mut input = None;
        self.progress.update(|progress| input = Some(progress.script.draw()));
        input.expect("the process is running")
    }

    fn perform(&self, client: &mut S::Client, input: &Input<S>) -> Result<Output<S>, Error> {
        let script = self.progress.read(|progress| progress.script.clone());
        let invocation = self.history.invoke(input.clone());
        let result = script.perform(client, input);
        self.count(input, &result);
        match result {
            Ok(output) => {
                invocation.ok(output.clone());
                S::confirm(client, &output).map(|()| output)
            }
            // Dropping the invocation leaves its outcome unknown.
            Err(error @ (Error::Unknown(_) | Error::Redirected(_) | Error::Unexpected(_))) if S::is_write(input) => {
                Err(error)
            }
            Err(error) => {
                invocation.fail();
                Err(error)
            }
        }
    }

    /// Counts an operation for `min_writes`, and for the verdict of the test.
    fn count(&self, input: &Input<S>, result: &Result<Output<S>, Error>) {
        let name = format!("{} {}", self.workload.name, S::name(input));
        let result: Result<(), &dyn fmt::Display> = match result {
            Ok(output) if S::is_write(input) && !S::has_written(output) => Err(&"the value was different or missing"),
            Ok(_) => Ok(()),
            Err(error) => Err(error),
        };
        if S::is_write(input) {
            self.writes.update(|count| count + u64::from(result.is_ok()));
            verdict::record_write(&name, result);
        } else {
            verdict::record_read(&name, result);
        }
    }
}

const RECOVERY_FIX: &str = "if the faults last that long, raise the workload's `duration` or `recovery`";

/// The connection of one process, which it opens again after an error.
struct Session<'a, S: Script> {
    driver: &'a Driver<S>,
    connect: &'a Connect<S::Client>,
    position: usize,
    /// The position at which the client began, or at which it last wrote.
    home: usize,
    /// The end of the time in which the client [may stay](Self::stays_after) at a failing server.
    stays_until: Time,
    client: Option<Box<S::Client>>,
    /// The last error, with its address.
    last_error: Option<String>,
}

impl<'a, S: Script> Session<'a, S> {
    fn new(driver: &'a Driver<S>, position: usize) -> Self {
        let (connect, stays_until) = (&driver.connect, Time::ZERO);
        Self { driver, connect, position, home: position, stays_until, client: None, last_error: None }
    }

    /// Connects if necessary, and calls `operation` once. Returns `None` after an error that faults can explain.
    fn attempt<T>(&mut self, operation: impl FnOnce(&mut S::Client) -> Result<T, Error>) -> Result<Option<T>, Failure> {
        let Driver { workload, addresses, .. } = self.driver;
        let address = &addresses[self.position % addresses.len()];
        let client = self.client.take().map_or_else(|| (self.connect)(address, workload.timeout), Ok);
        let error = match client.and_then(|client| operation(self.client.insert(client))) {
            Ok(output) => return Ok(Some(output)),
            Err(error) => error,
        };
        let text = format!("{address}: {error}");
        process::note(&text);
        match error {
            Error::Unexpected(_) => return Err(Failure(format!("workload `{}`: {text}", workload.name))),
            Error::Aborted(_) if self.client.is_some() => sleep(BACKOFF / 10),
            _ => {
                let was_connected = self.client.take().is_some();
                sleep(BACKOFF);
                if !was_connected || !self.stays_after(&error) {
                    self.position += 1;
                }
            }
        }
        self.last_error = Some(text);
        Ok(None)
    }

    /// Returns whether the client keeps its address. A server that is cut off from the others shows its stale data only to
    /// clients that stay with it. But a client that had to leave moves on until a server accepts its write, and before the first
    /// write, all clients may be at followers that return nothing but errors.
    fn stays_after(&self, error: &Error) -> bool {
        let is_settled = self.position == self.home && self.driver.writes.get() > 0;
        matches!(error, Error::Unknown(_)) && is_settled && time::now() < self.stays_until
    }

    fn give_up(&self, what: &str, fix: &str) -> Failure {
        let error = self.last_error.as_ref().map_or_default(|error| format!(" (last error: {error})"));
        Failure(format!("workload `{}`: {what}{error}; {fix}", self.driver.workload.name))
    }
}

#[expect(clippy::disallowed_methods, reason = "the clients are unmodified programs, whose sleep is simulated")]
pub(super) fn sleep(duration: Duration) {
    std::thread::sleep(duration);
}
