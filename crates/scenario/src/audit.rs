//! The facts by which `search = "auto"` chooses its faults, and judges a run that declares no checks.

use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::data::Dumps;
use crate::defect::Defect;
use crate::fault::FaultKind;
use crate::timing::Sample;
use tumult_base::{Time, VecMap, VecSet};
use tumult_oracle::{Look, Question};
use tumult_runtime::runtime::Failure;

/// The methods of HTTP that only ask for data.
pub const SAFE_METHODS: [&str; 6] = ["GET", "HEAD", "OPTIONS", "PROPFIND", "QUERY", "REPORT"];

/// The time that a run gives its system to recover, before it is compared with an undisturbed run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Audit {
    /// Enough for most runs. A difference is only a suspicion.
    Brief,
    /// Enough for the usual leases, backoffs and circuit breakers.
    Patient,
}

impl Audit {
    const LONG: Duration = Duration::from_secs(120);
    /// A recovery that takes longer is listed, and halts a deploy.
    pub const SLOW_RECOVERY: Duration = Duration::from_secs(30);

    /// Returns the time for which a client keeps sending requests that fail.
    pub const fn recovery(self) -> Duration {
        if matches!(self, Self::Brief) { Duration::from_secs(10) } else { Self::LONG }
    }

    /// Returns the time for background work after the last request.
    pub const fn settling(self) -> Duration {
        if matches!(self, Self::Brief) { Duration::from_secs(2) } else { Self::LONG }
    }
}

/// The way in which a fault stops a machine. A system that tolerates one should tolerate those before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stop {
    /// All machines keep running.
    #[default]
    None,
    /// A machine can finish its work.
    Shutdown,
    /// It loses its memory.
    Kill,
    /// It also loses its unsynced data.
    PowerLoss,
}

impl From<FaultKind> for Stop {
    fn from(kind: FaultKind) -> Self {
        match kind {
            FaultKind::Shutdown | FaultKind::ShutdownAll => Self::Shutdown,
            FaultKind::Kill | FaultKind::Restart => Self::Kill,
            FaultKind::PowerLoss | FaultKind::PowerCycle => Self::PowerLoss,
            _ => Self::None,
        }
    }
}

/// The faults that a system tolerates, by the random faults that its test declares.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Tolerance {
    /// The harshest of them.
    pub stop: Stop,
    /// The grace period of a shutdown.
    pub grace: Option<Duration>,
    /// The processes that they never stop.
    pub spared: Vec<String>,
}

/// The facts from which a search derives the daily operations of a machine.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "these facts are independent")]
pub struct Machine {
    /// The time that it has for a shutdown.
    pub grace: Duration,
    /// Whether it runs an unmodified program or an executable.
    pub is_program: bool,
    /// Whether it can be deployed.
    pub has_new_release: bool,
    /// Whether it has further processes at the end of the run.
    pub has_children: bool,
    /// Whether it is a primary that can fail over.
    pub has_standby: bool,
    /// Whether sentinels choose its successor, so that its name does not move.
    pub elects_successor: bool,
    /// The machines that have it in one list of hosts with its standby, and so need no name that moves.
    pub known_with_standby_by: Vec<u32>,
}

/// The way in which a machine has taken a shutdown of a search.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Shutdown {
    /// Its number.
    pub machine: u32,
    /// The time that it has had.
    pub grace: Duration,
    /// The indexes of the requests that it had read, but not answered, at the signal.
    pub accepted: Vec<usize>,
    /// Whether its program has a handler for the signal, and has not died of it.
    pub is_handled: bool,
    /// Whether it has not exited by itself.
    pub was_killed: bool,
}

/// The facts about one run.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Observations {
    /// The ready-made servers, whose own files are not under test.
    pub dependencies: VecSet<u32>,
    /// The processes that would follow a surge.
    pub surging: Vec<u32>,
    /// `None` if the test declares no random faults.
    pub tolerance: Option<Tolerance>,
    /// The declared processes, by their numbers.
    pub machines: VecMap<u32, Machine>,
    /// The shutdowns of the search.
    pub shutdowns: Vec<Shutdown>,
    /// Whether the faults have exceeded a declared budget.
    pub is_over_budget: bool,
    /// The time in which clients work and faults can occur.
    pub period: Range<Time>,
    /// The end of the last fault.
    pub calm_since: Time,
    /// The servers that do not run at the end, each with the reason.
    pub down: VecMap<u32, String>,
    /// The flows that clients have recorded themselves.
    pub flows: Vec<Flow>,
    /// The passes of the flows without steps, each as its client, its number and whether it has succeeded.
    pub whole_passes: Vec<(u32, u64, bool)>,
    /// Whether the run may end once its flows work again, because no other check needs the rest of it.
    pub may_end_early: bool,
    /// The state of the system after its workload, unless clients with and without flows have changed it.
    pub last_state: Option<LastState>,
    /// The time from which the run has waited for its background work before that state.
    pub settled_from: Option<Time>,
    /// The samples for which the search has asked.
    pub samples: Vec<Sample>,
    /// All failures of the run, the main one first, once a search has judged it. Those of built-in checks have a defect.
    pub findings: Vec<(Failure, Option<Defect>)>,
    /// The data that the main failure is about, or else the warning.
    pub item: Option<Item>,
    /// The defect that is listed for review, if a built-in check has found one.
    pub listed: Option<Defect>,
}

/// A row, a key, a call or a reply that differs from its reference. A story follows the operation that it belongs to.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Item {
    /// The name of its table, its key or its call.
    pub place: String,
    /// The names and the values of the fields that differ, and the values that identify it.
    pub words: Vec<String>,
    /// The client that has written it, and the time of that request.
    pub request: Option<(u32, Range<Time>)>,
}

/// The state of a system after its workload and its background work, and before the last questions of its clients.
#[derive(Debug, Serialize, Deserialize)]
pub struct LastState {
    /// Its time.
    pub at: Time,
    /// The data of the servers.
    pub dumps: Dumps,
}

/// A sequence of requests that a client sends again and again, with other values each time.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Flow {
    /// The number of its process.
    pub client: u32,
    /// Its requests.
    pub steps: Vec<Step>,
    /// The passes of the workload, in the order in which they have begun.
    pub passes: Vec<Pass>,
    /// The usual time between two of them.
    pub interval: Duration,
    /// Whether its run ends as early as it can. Fewer passes then show that it works.
    pub is_hurried: bool,
    /// The replies to the questions at the end of the run. One that is no evidence, such as a denial, is missing.
    pub replies: VecMap<Question, Reading>,
    /// Whether the client has sent a write several times within one step.
    pub has_repetitions: bool,
    /// Whether it is a Rust function. Its steps are then learned, and it may have assertions.
    pub is_function: bool,
}

/// One request of a flow.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "these facts are independent")]
pub struct Step {
    /// Its description without values, such as `PUT /notes/{n}`.
    pub words: String,
    /// Whether it only asks for data.
    pub is_read: bool,
    /// Whether it names the data of its own pass, unlike a request for a list.
    pub is_specific: bool,
    /// The status that it expects, if it names one. A request beyond a limit succeeds by being refused.
    pub status: Option<u16>,
    /// Whether it has been a write with a redirect.
    pub redirects: bool,
    /// Whether its reply has a token for later steps, whose success then shows its effect. Files log in with `setup`.
    pub logs_in: bool,
}

/// One execution of a flow. It ends at its first failure.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Pass {
    /// Tells its values apart from those of other passes.
    pub number: u64,
    /// The times of the steps that it has sent.
    pub sent: Vec<Range<Time>>,
    /// The reply to the last of them, if that has failed.
    pub failure: Option<Reading>,
    /// Whether that step has failed only after a redirect.
    pub is_redirected: bool,
    /// Whether its client has repeated its setup before it.
    pub follows_setup: bool,
    /// The questions about it at the end of the run.
    pub look: Look,
}

/// The reply to a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reading {
    /// Its kind.
    pub answer: Answer,
    /// The whole reply to a question that has succeeded, and otherwise the description of the failure.
    pub text: String,
}

/// The kinds of replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// The step has succeeded.
    Expected,
    /// The reply reports success, but lacks the expected text.
    Mismatch,
    /// The reply has another HTTP status.
    Status(u16),
    /// Any other failure, such as a timeout.
    Error,
}

impl Answer {
    /// Returns whether the service has failed, as opposed to refusing the request.
    pub const fn is_error(self) -> bool {
        matches!(self, Self::Error | Self::Status(500..))
    }

    /// Returns whether the service asks for a login.
    pub const fn is_denial(self) -> bool {
        matches!(self, Self::Status(302 | 303 | 401 | 403))
    }
}

impl Reading {
    /// Number of errors in a row from which data counts as unreadable. A stale connection of a pool can cause fewer.
    pub const ATTEMPTS: usize = 3;
}

impl Step {
    /// Adds a number to the words of each step that an earlier one has too.
    pub fn numbered(mut steps: Vec<Self>) -> Vec<Self> {
        for index in (0..steps.len()).rev() {
            let earlier = steps[..index].iter().filter(|earlier| earlier.words == steps[index].words).count();
            if earlier > 0 {
                steps[index].words = format!("{} ({})", steps[index].words, earlier + 1);
            }
        }
        steps
    }
}

impl Flow {
    /// A function gets the number of its pass plus this. Its numbers must differ from the serial IDs in its replies.
    pub const FUNCTION_OFFSET: u64 = 100;

    /// Returns the value of `n` in a pass.
    pub const fn n(&self, pass: &Pass) -> u64 {
        pass.number + if self.is_function { Self::FUNCTION_OFFSET } else { 0 }
    }

    /// Returns the number of its last passes that decide whether it works.
    pub fn streak(&self) -> usize {
        Pass::streak(self.steps.len(), self.is_hurried)
    }
}

impl Pass {
    /// A flow works if this many passes in a row succeed.
    const STREAK: usize = 3;
    /// In a hurried run, fewer passes suffice if they have this many steps in all.
    const HURRIED_STEPS: usize = 4;
    /// A reply within this time is never too slow.
    pub const FAST: Duration = Duration::from_secs(1);

    /// Returns the number of passes in a row that must succeed for a flow with this number of `steps`.
    pub fn streak(steps: usize, is_hurried: bool) -> usize {
        if is_hurried { Self::HURRIED_STEPS.div_ceil(steps).min(Self::STREAK) } else { Self::STREAK }
    }

    /// Returns the number of steps that have succeeded.
    pub fn acknowledged(&self) -> usize {
        self.sent.len() - usize::from(self.failure.is_some())
    }
}
