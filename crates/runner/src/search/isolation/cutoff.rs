//! The cutoff: an instant at which a search abandons its isolated runs, and all work that waits for them.
//!
//! A run can be one of many that judge or explain another. So the cutoff unwinds the stack, as a cancellation does in
//! rust-analyzer: no caller sees an outcome, and none can take a part of a run for a result.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::Isolator;

/// The payload of the unwinding.
struct CutOff;

impl Isolator {
    /// Calls `work`. Returns `None` if that needs an isolated run which has not ended by the `cutoff`.
    pub(in crate::search) fn until<R>(&self, cutoff: Option<Instant>, work: impl FnOnce() -> R) -> Option<R> {
        let outer = std::mem::replace(&mut *self.cutoff(), cutoff);
        let result = catch_unwind(AssertUnwindSafe(work));
        *self.cutoff() = outer;
        match result {
            Ok(result) => Some(result),
            Err(payload) if payload.is::<CutOff>() => None,
            Err(payload) => resume_unwind(payload),
        }
    }

    /// Returns the time until the cutoff. If it has passed, this unwinds to [`until`](Self::until).
    pub(super) fn time_left(&self) -> Duration {
        let left = self.cutoff().map_or(Duration::MAX, |cutoff| cutoff.saturating_duration_since(Instant::now()));
        if left.is_zero() {
            resume_unwind(Box::new(CutOff))
        }
        left
    }

    fn cutoff(&self) -> MutexGuard<'_, Option<Instant>> {
        self.cutoff.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Isolation, PATIENCE, SearchPosition};
    use super::*;

    #[test]
    fn only_the_cutoff_is_caught_and_it_ends_with_its_work() {
        let isolator = Isolator::new(Isolation::Process, SearchPosition::unknown(), PATIENCE);
        assert_eq!(isolator.until(Some(Instant::now()), || isolator.time_left()), None);
        assert_eq!(isolator.time_left(), Duration::MAX);
        assert_eq!(isolator.until(Some(Instant::now()), || "needs no run"), Some("needs no run"));
        assert!(catch_unwind(AssertUnwindSafe(|| isolator.until(None, || panic!("a defect")))).is_err());
    }
}
