//! [`Ending`]: the result of one seed of an ordinary test.

use super::Tally;
use tumult_runtime::runtime::executables::Limit;
use tumult_runtime::runtime::{Cause, Failure};

/// The result of one seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The test has passed.
    Passed,
    /// The test has failed.
    Failed {
        /// The last feature for which the simulation had returned an error.
        refused: Option<String>,
    },
    /// The run has exceeded this limit of real time: the test hangs, or is too slow for the simulation.
    Overran(String),
    /// The test has used this, which the simulation lacks, or is known to be too slow for this limit.
    Unsupported(String),
    /// The simulator has failed.
    Broken,
}

impl Ending {
    pub(super) fn of(failure: Option<&Failure>, limit: Option<Limit>) -> Self {
        let Some(failure) = failure else { return Self::Passed };
        match (&failure.cause, limit) {
            (Cause::Error { .. }, Some(Limit::Unsupported(what))) => Self::Unsupported(what),
            (Cause::Error { .. }, Some(Limit::Watchdog(time))) => {
                Self::Overran(format!("a thread without a system call for {time:?} (TUMULT_WATCHDOG sets the limit)"))
            }
            (Cause::Hung { patience, .. }, _) => {
                Self::Overran(format!("a run of more than {patience:?} of real time (TUMULT_PATIENCE sets the limit)"))
            }
            // An executable returns no errors, and its crash does not end the process of the run.
            (Cause::Error { .. } | Cause::Simulator { .. } | Cause::Crashed { .. } | Cause::Tainted { .. }, _) => {
                Self::Broken
            }
            (_, Some(Limit::Refused(what))) => Self::Failed { refused: Some(what) },
            _ => Self::Failed { refused: None },
        }
    }
}

impl Tally {
    pub(super) const fn count(&mut self, ending: &Ending) {
        *match ending {
            Ending::Passed => &mut self.passed,
            Ending::Failed { .. } => &mut self.failed,
            Ending::Overran(_) => &mut self.overran,
            Ending::Unsupported(_) => &mut self.unsupported,
            Ending::Broken => &mut self.broken,
        } += 1;
    }

    pub(super) const fn failures(self) -> u64 {
        self.failed + self.overran + self.broken
    }
}
