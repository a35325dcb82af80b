//! The outcome of a planned fault.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::PlannedFault;
use tumult_base::Time;

/// A fault of the plan and its outcome.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Outcome {
    /// The fault as it was planned.
    pub fault: PlannedFault,
    /// The time of the injection.
    pub injected_at: Option<Time>,
    /// The time at which the fault was healed.
    pub healed_at: Option<Time>,
    /// The reason why the fault was not injected although it was due.
    pub skipped: Option<String>,
    /// The time at which the fault was first observed to take effect: it killed a running process, kept a task from
    /// running, affected a packet or a disk operation, or changed a clock that was then read.
    pub met_at: Option<Time>,
}

impl Outcome {
    /// Whether the fault took effect.
    pub fn is_met(&self) -> bool {
        self.met_at.is_some()
    }

    /// Whether the fault is active: injected and not healed.
    pub fn is_active(&self) -> bool {
        self.injected_at.is_some() && self.healed_at.is_none()
    }
}

/// The parts of [`Outcome`] that only tumult's own crates use.
#[doc(hidden)]
pub trait OutcomeInternals {
    /// Creates the outcome of a fault that was not injected yet.
    fn planned(fault: PlannedFault) -> Self;
}

impl OutcomeInternals for Outcome {
    fn planned(fault: PlannedFault) -> Self {
        Self { fault, injected_at: None, healed_at: None, skipped: None, met_at: None }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: ", self.fault)?;
        match (&self.skipped, self.injected_at) {
            (Some(why), _) => write!(f, "skipped, {why}"),
            (None, None) => f.write_str("never due"),
            (None, Some(at)) => {
                write!(f, "injected at {at}, {}", if self.is_met() { "took effect" } else { "no effect" })?;
                self.healed_at.map_or(Ok(()), |at| write!(f, ", healed at {at}"))
            }
        }
    }
}

/// The steps of a planned fault in the trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u64)]
pub enum Step {
    /// The fault is armed.
    Planned = 0,
    /// The fault begins.
    Injected = 1,
    /// The fault ends.
    Healed = 2,
    /// The fault is left out.
    Skipped = 3,
    /// The fault has taken effect.
    Met = 4,
}
