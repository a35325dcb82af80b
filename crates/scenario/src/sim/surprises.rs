//! [`Surprise`]: an event that does not fail a run, although its test has probably not meant it.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Sim;
use super::crashes::unexplained;
use super::faults::DRAWN;
use crate::fault::{Outcome, When};
use tumult_base::Time;

/// Maximum number of surprises that a run keeps of each kind.
const SURPRISES_MAX: usize = 8;

/// An event that does not fail a run, but that the test probably did not intend.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Surprise {
    /// A server, or a child of it, has crashed or exited with an error, although no fault can explain that.
    Crash {
        /// The name of the server.
        process: String,
        /// The virtual time.
        at: Time,
        /// A description of the crash: `db ended by SIGSEGV`.
        what: String,
    },
    /// A fault that the test declares was not injected.
    SkippedFault {
        /// The fault, without its time: `kill db`.
        fault: String,
        /// The reason.
        why: String,
    },
}

impl fmt::Display for Surprise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Crash { what, .. } => f.write_str(&unexplained(what)),
            Self::SkippedFault { fault, why } => write!(f, "the fault `{fault}` was skipped: {why}"),
        }
    }
}

impl Sim {
    /// Returns the surprises so far: the crashes, and then the skipped faults.
    pub(crate) fn surprises(&self) -> Vec<Surprise> {
        let injector = self.hooks.injector.borrow();
        let faults = injector.outcomes();
        let crashes = self.crashes_of_servers().into_iter().filter(|crash| self.excuse(crash, faults).is_none());
        let crashes =
            crashes.map(|crash| Surprise::Crash { process: self.name(crash.process), at: crash.at, what: crash.what });
        // A fault that waits for a condition need not occur, and a drawn one cannot know the state of the run.
        let is_meant = |it: &&Outcome| matches!(it.fault.when, When::At(_)) && !it.fault.id.starts_with(DRAWN);
        let skipped = faults.iter().filter(is_meant).filter_map(|Outcome { fault, skipped, .. }| {
            skipped.clone().map(|why| Surprise::SkippedFault { fault: fault.what.to_string(), why })
        });
        crashes.take(SURPRISES_MAX).chain(skipped.take(SURPRISES_MAX)).collect()
    }
}
