//! A circuit breaker with a half-open probe: after repeated failures the caller stops calling, then tries one call
//! after a pause.

use std::time::Duration;

use tumult_sim::Time;

/// The settings of a circuit breaker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Breaker {
    /// The number of consecutive failures that opens the breaker.
    pub failures: u32,
    /// The longest time for which the breaker stays open. The actual time is between half of it and all of it, at
    /// random, so that callers do not return together.
    pub rest: Duration,
}

/// The state of a circuit breaker. It is closed until too many consecutive calls fail, then open for the rest time,
/// then half-open: it lets one call through, whose result closes it or opens it again.
#[derive(Debug)]
pub(super) struct Fuse {
    breaker: Breaker,
    failures: u32,
    open_until: Option<Time>,
}

impl Fuse {
    pub(super) fn new(breaker: Breaker) -> Self {
        Self { breaker, failures: 0, open_until: None }
    }

    /// Returns the end of the open state. From then on the breaker is half-open.
    pub(super) fn open_until(&self) -> Option<Time> {
        self.open_until
    }

    pub(super) fn succeeded(&mut self) {
        (self.failures, self.open_until) = (0, None);
    }

    /// Records a failed call. `chance` is a random number from 0 to 1.
    pub(super) fn failed(&mut self, now: Time, chance: f64) {
        self.failures = self.failures.saturating_add(1);
        if self.failures >= self.breaker.failures {
            let rest = self.breaker.rest;
            self.open_until = Some(now + rest / 2 + (rest / 2).mul_f64(chance));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: Duration = Duration::from_secs(1);

    #[test]
    fn breaker_opens_after_consecutive_failures_and_closes_after_one_success() {
        let mut fuse = Fuse::new(Breaker { failures: 3, rest: 2 * S });
        let t = Time::ZERO;
        fuse.failed(t, 1.0);
        fuse.failed(t, 1.0);
        fuse.succeeded();
        fuse.failed(t, 1.0);
        fuse.failed(t, 1.0);
        assert_eq!(fuse.open_until(), None, "the failures are not consecutive");
        fuse.failed(t, 1.0);
        assert_eq!(fuse.open_until(), Some(t + 2 * S));
        fuse.failed(t + 2 * S, 0.0);
        assert_eq!(fuse.open_until(), Some(t + 3 * S), "a failed probe opens it again");
        fuse.succeeded();
        assert_eq!(fuse.open_until(), None);
    }
}
