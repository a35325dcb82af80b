//! When a fault occurs: at a time, or on a condition.

use serde::{Deserialize, Serialize};

use super::text::serde_time;
use tumult_base::{ProcessId, Time};
use tumult_kernel::world::FINISH_POINT;

/// The time or condition at which a fault occurs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum When<P = String> {
    /// At this virtual time; immediately if it has passed.
    At(#[serde(with = "serde_time")] Time),
    /// At the moment at which this condition becomes true.
    On(Condition<P>),
}

/// A condition that a fault waits for: the code reaches a [`point`](super::point()).
///
/// ```
/// # use tumult_sim::fault::Condition;
/// let any_worker_has_the_job = Condition::point("worker.leased").nth(2);
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Condition<P = ProcessId> {
    pub(super) point: String,
    pub(super) by: Option<P>,
    pub(super) nth: u64,
}

impl Condition {
    /// Waits until any process reaches the point `name`, for the first time since the fault was armed.
    pub fn point(name: impl Into<String>) -> Self {
        Self { point: name.into(), by: None, nth: 1 }
    }

    /// Counts only `process`.
    pub fn by(self, process: ProcessId) -> Self {
        Self { by: Some(process), ..self }
    }

    /// Waits until the point is reached for the `n`th time, starting at 1.
    ///
    /// # Panics
    /// If `n` is 0.
    #[track_caller]
    pub fn nth(self, n: u64) -> Self {
        assert!(n > 0, "invalid count 0 for a point: the first time is 1");
        Self { nth: n, ..self }
    }
}

impl<P> Condition<P> {
    /// Returns the name of the point.
    pub fn name(&self) -> &str {
        &self.point
    }
}

/// The parts of [`Condition`] that only tumult's own crates use.
#[doc(hidden)]
pub trait ConditionInternals<P> {
    /// Waits until `process` finishes for the `nth` time.
    fn finish_of(process: P, nth: u64) -> Self;
}

impl<P> ConditionInternals<P> for Condition<P> {
    fn finish_of(process: P, nth: u64) -> Self {
        Self { point: FINISH_POINT.into(), by: Some(process), nth }
    }
}

impl<P> When<P> {
    /// Converts the process identifier with `f`.
    pub(crate) fn map<Q>(&self, f: &mut dyn FnMut(&P) -> Q) -> When<Q> {
        match self {
            Self::At(t) => When::At(*t),
            Self::On(c) => When::On(Condition { point: c.point.clone(), by: c.by.as_ref().map(f), nth: c.nth }),
        }
    }

    /// Returns why the condition is invalid and how to correct it.
    pub(crate) fn flaw(&self) -> Option<&'static str> {
        match self {
            Self::On(c) if c.nth == 0 => Some("a point is never reached for time #0; the first time is #1"),
            Self::On(c) if c.point.is_empty() => Some("the point has no name; write the name passed to `fault::point`"),
            _ => None,
        }
    }
}
