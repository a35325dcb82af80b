//! [`Instant`]: readings of a process's monotonic clock.

use std::ops::{Add, AddAssign, Sub};
use std::time::Duration;

use crate::runtime::{read_clock, with};
use tumult_base::nanos;
use tumult_kernel::time::Clock;

/// A reading of the process's monotonic clock. The clock never goes back; a power loss restarts it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Instant(u64);

impl Instant {
    /// Reads the process's monotonic clock.
    ///
    /// # Panics
    /// Panics outside a simulation.
    #[track_caller]
    pub fn now() -> Self {
        Self(with(|w| read_clock(w, Clock::read_monotonic)))
    }

    /// Returns the time since this reading.
    #[track_caller]
    pub fn elapsed(self) -> Duration {
        Self::now().saturating_duration_since(self)
    }

    /// Returns the duration from `earlier` to `self`, or zero if `earlier` is later.
    pub const fn saturating_duration_since(self, earlier: Self) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

impl Add<Duration> for Instant {
    type Output = Self;
    fn add(self, d: Duration) -> Self {
        Self(self.0.saturating_add(nanos(d)))
    }
}

impl AddAssign<Duration> for Instant {
    fn add_assign(&mut self, d: Duration) {
        *self = *self + d;
    }
}

impl Sub for Instant {
    type Output = Duration;
    /// Returns zero if `rhs` is later.
    fn sub(self, rhs: Self) -> Duration {
        self.saturating_duration_since(rhs)
    }
}
