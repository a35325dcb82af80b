//! Repeats the flows of a workload, and records them for the checks of `search = "auto"`.
//!
//! A flow comes from an experiment file or from a Rust `function`. Either is a [`Sender`] in its process, and a [`Client`] with
//! a [`Record`] outside it. It sends its `passes` until it works again after the faults, or follows the schedule of a reference.
//! Once the background work is done, `collect` reads the servers, and the clients answer their `questions`. `pace` lets clients
//! rest, and `expiry` keeps the data that would be gone by then.

#![expect(clippy::disallowed_methods, reason = "senders are unmodified programs, whose clocks are simulated")]

mod collect;
mod expiry;
#[cfg(feature = "tokio")]
pub(crate) mod function;
mod pace;
mod passes;
mod questions;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use crate::audit::{Pass, Reading, Step};
use crate::invariant::Observed;
pub use collect::{Sight, await_recovery, collect};
use expiry::WatchedReads;
#[cfg(feature = "tokio")]
pub use function::Error;
use pace::Pace;
pub use pace::declare;
pub use passes::repeat;
use questions::Due;
pub use questions::answer_questions;
use tumult_base::{ProcessId, Time, VecMap};
use tumult_oracle::{Question, Schedule};
use tumult_runtime::time;

/// The interval at which a wait looks at its condition.
const POLL: Duration = Duration::from_millis(100);

/// Replies, by the index of their step and by the pass whose data they show.
pub type Replies = VecMap<(usize, Option<u64>), Reading>;

/// The state of a flow outside its process, which a fault may end.
pub trait Client: Send + 'static {
    /// A pass, with the values that later requests about it need.
    type Pass: AsRef<Pass> + AsMut<Pass> + Clone;
    /// See [`Flow::is_function`](crate::audit::Flow::is_function).
    const IS_FUNCTION: bool = false;

    /// Returns its record.
    fn record(&self) -> &Record<Self::Pass>;
    /// Returns its record.
    fn record_mut(&mut self) -> &mut Record<Self::Pass>;
    /// Returns a pass that stands for a setup which has never succeeded.
    fn failed_setup(&self) -> Option<Pass> {
        None
    }
}

/// A pass of the flow that a sender sends.
pub type PassOf<S> = <<S as Sender>::Client as Client>::Pass;

/// Sends the requests of a flow, in its process.
pub trait Sender {
    /// Its state.
    type Client: Client;

    /// Returns that state.
    fn client(&self) -> &Observed<Self::Client>;
    /// Waits.
    fn sleep(&self, duration: Duration);
    /// [Begins](Record::begin_pass) the next pass, and adds it to the record when it ends.
    fn start_pass(&self);
    /// Sends as much of a pass as a reference asks for.
    fn replay(&self, pass: &tumult_oracle::Pass) -> PassOf<Self>;
    /// Sends the reads about some `passes`: those of some `steps`, or else all. A read that is the same for all passes is sent
    /// once, if it `reads_shared_data`.
    fn read(&self, passes: &mut [PassOf<Self>], reads_shared_data: bool, steps: Option<&[usize]>) -> Replies;
    /// Returns whether it knows the request at which a pass has failed.
    fn can_retry(&self, _: &PassOf<Self>) -> bool {
        true
    }
    /// Repeats that request, and updates the pass.
    fn retry(&self, pass: &mut PassOf<Self>);
}

/// The course of a flow.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "these facts are independent")]
pub struct Record<P> {
    /// Its process.
    pub process: ProcessId,
    /// Its requests.
    pub steps: Vec<Step>,
    /// The usual time between the starts of two passes.
    pub interval: Duration,
    /// Whether it asks for the health or the metrics of a service, which a fault changes for good.
    pub is_probe: bool,
    /// The number of the passes that have begun.
    pub begun: u64,
    /// The start of each pass that has not ended, by its number.
    pub waiting: BTreeMap<u64, Time>,
    /// The passes that have ended, by their numbers.
    pub passes: BTreeMap<u64, P>,
    /// Whether it has sent a write several times within one step.
    pub has_repetitions: bool,
    /// Whether no further pass is needed.
    pub is_over: bool,
    /// Whether the workload is over, and failures of the flow are the system's last word.
    is_recovering: bool,
    /// In a reference, the passes that it must send.
    script: RefCell<Option<Schedule>>,
    pace: Pace,
    /// The number of the passes that it has left out while it rested.
    left_out: u64,
    /// Whether it answers questions after its last request.
    is_questioned: bool,
    due: Option<Due>,
    /// Whether it waits for the next round.
    is_idle: bool,
    replies: VecMap<Question, Reading>,
    watched: WatchedReads,
}

impl<P: AsRef<Pass>> Record<P> {
    /// Creates the record of a flow whose process is declared next, or has been.
    pub fn new(process: ProcessId, steps: Vec<Step>, interval: Duration) -> Self {
        Self {
            process,
            steps,
            interval,
            is_probe: false,
            begun: 0,
            waiting: BTreeMap::new(),
            passes: BTreeMap::new(),
            has_repetitions: false,
            is_over: false,
            is_recovering: false,
            script: RefCell::default(),
            pace: Pace::Usual,
            left_out: 0,
            is_questioned: false,
            due: None,
            is_idle: false,
            replies: VecMap::new(),
            watched: WatchedReads::default(),
        }
    }

    /// Notes the start of a pass, whose number is then [`begun`](Self::begun).
    pub fn begin_pass(&mut self) {
        self.begun += 1;
        self.waiting.insert(self.begun, time::now());
    }

    /// Returns whether its setup has succeeded, and its first pass was due.
    pub const fn is_set_up(&self) -> bool {
        self.begun > 0 || self.left_out > 0
    }

    /// Returns the latest failure of a flow that should have recovered from the faults.
    pub fn failure_after_faults(&self) -> Option<&Reading> {
        self.failure().filter(|_| self.is_recovering)
    }

    /// Returns the latest failure, unless the flow works.
    fn failure(&self) -> Option<&Reading> {
        self.last_passes().find_map(|pass| pass.failure.as_ref())
    }

    /// Returns the passes that decide whether the flow works, the latest first.
    fn last_passes(&self) -> impl Iterator<Item = &Pass> {
        self.passes.values().rev().take(self.streak()).map(AsRef::as_ref)
    }

    fn streak(&self) -> usize {
        Pass::streak(self.steps.len(), self.pace == Pace::Hurried)
    }
}

/// Reads the record of a client.
fn read<C: Client, R>(client: &Observed<C>, read: impl FnOnce(&Record<C::Pass>) -> R) -> R {
    client.read(|client| read(client.record()))
}

/// Changes the record of a client.
fn update<C: Client>(client: &Observed<C>, change: impl FnOnce(&mut Record<C::Pass>)) {
    client.update(|client| change(client.record_mut()));
}
