//! Lets the caller of a check follow it and end it.

use super::Limits;

/// Observes a check, and can end it at a caller-defined limit such as a timeout. All methods do nothing by default.
pub trait Monitor {
    /// Returns whether to give up. The check calls it many times a second.
    ///
    /// Before the verdict, the result is then [`Limit::Steps`](super::Limit::Steps). After it, the explanation is less
    /// precise.
    fn should_stop(&self) -> bool {
        false
    }

    /// Reports that `decided` of all `keys` are linearizable.
    fn progress(&self, _decided: usize, _keys: usize) {}

    /// Reports that the history is not linearizable at `key`. The search for an explanation follows.
    fn violation_found(&self, _key: Option<&str>) {}
}

/// The monitor that never ends a check.
impl Monitor for () {}

/// The conditions on which a search gives up.
#[derive(Clone, Copy)]
pub(super) struct Budget<'a> {
    pub(super) limits: Limits,
    pub(super) monitor: &'a dyn Monitor,
}

impl Budget<'_> {
    /// Returns a budget of at most `steps`.
    pub(super) fn at_most(self, steps: u64) -> Self {
        Self { limits: Limits { steps: steps.min(self.limits.steps), ..self.limits }, ..self }
    }
}
