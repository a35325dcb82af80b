//! [`interval`]: periodic ticks.

use std::time::Duration;

use super::{Instant, sleep_until};

/// Returns an interval that ticks at once and then every `period`. A delayed tick does not move the later ones.
///
/// # Panics
/// Panics if `period` is zero, and outside a simulation.
#[track_caller]
pub fn interval(period: Duration) -> Interval {
    assert!(!period.is_zero(), "failed to create an interval: its period is zero; use at least one nanosecond");
    Interval { next: Instant::now(), period }
}

/// Periodic ticks. Returned by [`interval`].
#[derive(Clone, Debug)]
pub struct Interval {
    next: Instant,
    period: Duration,
}

impl Interval {
    /// Waits for the next tick and returns the time for which it was due. Cancel safe: a dropped call loses no tick.
    pub async fn tick(&mut self) -> Instant {
        let due = self.next;
        sleep_until(due).await;
        self.next = due + self.period;
        due
    }

    /// Returns the time between ticks.
    pub fn period(&self) -> Duration {
        self.period
    }
}
