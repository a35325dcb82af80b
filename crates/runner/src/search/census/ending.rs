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
    /// The same, but passing runs take a good part of that limit too.
    Long(String),
    /// The test has used this, which the simulation lacks.
    Unsupported(String),
    /// The simulator has failed.
    Broken,
}

impl Ending {
    pub(in crate::search) fn of(failure: Option<&Failure>, limit: Option<Limit>) -> Self {
        let Some(failure) = failure else { return Self::Passed };
        match (&failure.cause, limit) {
            (Cause::Error { .. }, Some(Limit::Unsupported(what))) => Self::Unsupported(what),
            (Cause::Watchdog { .. }, Some(Limit::Watchdog(time))) => {
                Self::Overran(format!("a thread without a system call for {time:?} (TUMULT_WATCHDOG sets the limit)"))
            }
            (Cause::Hung { patience, .. }, _) => {
                Self::Overran(format!("a run of more than {patience:?} of real time (TUMULT_PATIENCE sets the limit)"))
            }
            // An executable returns no errors, and its crash does not end the process of the run.
            (
                Cause::Error { .. }
                | Cause::Watchdog { .. }
                | Cause::Simulator { .. }
                | Cause::Crashed { .. }
                | Cause::Tainted { .. },
                _,
            ) => Self::Broken,
            (_, Some(Limit::Refused(what))) => Self::Failed { refused: Some(what) },
            _ => Self::Failed { refused: None },
        }
    }

    /// Counts this result.
    pub const fn add_to(&self, tally: &mut Tally) {
        *match self {
            Self::Passed => &mut tally.passed,
            Self::Failed { .. } => &mut tally.failed,
            Self::Overran(_) => &mut tally.overran,
            Self::Long(_) => &mut tally.long,
            Self::Unsupported(_) => &mut tally.unsupported,
            Self::Broken => &mut tally.broken,
        } += 1;
    }
}
