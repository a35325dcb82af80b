//! Timestamps of a process's own clock.

use std::ops::Add;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_sim::time::SystemTime;

/// A timestamp of a process's wall clock, in nanoseconds since the Unix epoch. It is not the virtual time: a wall clock
/// may be wrong and may be set back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Stamp(pub u64);

impl Stamp {
    /// Reads the wall clock of the current process.
    ///
    /// # Panics
    /// Panics outside of a simulation.
    #[track_caller]
    pub fn now() -> Self {
        Self(u64::try_from(SystemTime::now().unix_nanos()).unwrap_or(0))
    }

    /// Returns the time from `earlier` to `self`, or zero if `earlier` is later.
    pub const fn since(self, earlier: Self) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }

    /// Returns the time `d` before this one.
    pub(super) fn before(self, d: Duration) -> Self {
        Self(self.0.saturating_sub(u64::try_from(d.as_nanos()).unwrap_or(u64::MAX)))
    }
}

impl Add<Duration> for Stamp {
    type Output = Self;
    fn add(self, d: Duration) -> Self {
        Self(self.0.saturating_add(u64::try_from(d.as_nanos()).unwrap_or(u64::MAX)))
    }
}
