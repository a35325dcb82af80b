//! [`SystemTime`]: readings of a process's wall clock.

use std::fmt;
use std::ops::{Add, Sub};
use std::time::Duration;

use crate::runtime::{read_clock, with};
use tumult_base::nanos;
use tumult_kernel::time::Clock;

/// A reading of the process's wall clock. The clock may go back, so a later reading can show an earlier time.
///
/// A fault may set the clock (`Fault::clock_step`), and the clocks of two processes
/// may differ ([`ClockConfig`](super::ClockConfig)). Use [`Instant`](super::Instant) to measure durations.
///
/// ```
/// use std::time::Duration;
/// use tumult_sim::{Sim, fault::{Fault, behind}, time::{self, Instant, SystemTime}};
///
/// let mut sim = Sim::new(1);
/// let lease = sim.client("lease", || async {
///     let (granted, begun) = (SystemTime::now(), Instant::now());
///     time::sleep(Duration::from_secs(10)).await;
///     assert_eq!(begun.elapsed(), Duration::from_secs(10)); // ten seconds have passed, but the wall clock
///     granted.elapsed().unwrap_err().duration() // shows a time before the lease was granted
/// });
/// sim.fault(Fault::clock_step(lease, behind(Duration::from_secs(60))).at(Duration::from_secs(5)));
/// assert_eq!(sim.run().output(lease), Some(&Duration::from_secs(50)));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SystemTime(i64);

/// The Unix epoch: [`SystemTime::UNIX_EPOCH`].
pub const UNIX_EPOCH: SystemTime = SystemTime::UNIX_EPOCH;

impl SystemTime {
    /// The Unix epoch, from which [`unix_nanos`](Self::unix_nanos) counts.
    pub const UNIX_EPOCH: Self = Self(0);

    /// Reads the process's wall clock.
    ///
    /// # Panics
    /// Panics outside a simulation.
    #[track_caller]
    pub fn now() -> Self {
        Self(with(|w| read_clock(w, Clock::read_wall)))
    }

    /// Returns the time `ns` nanoseconds after the Unix epoch.
    pub const fn from_unix_nanos(ns: i64) -> Self {
        Self(ns)
    }

    /// Returns the nanoseconds since the Unix epoch.
    pub const fn unix_nanos(self) -> i64 {
        self.0
    }

    /// Returns the duration from `earlier` to `self`.
    ///
    /// # Errors
    /// Returns an error if `earlier` is later. The clock may have been set back between the two readings.
    pub fn duration_since(self, earlier: Self) -> Result<Duration, WentBack> {
        let ns = i128::from(self.0) - i128::from(earlier.0);
        let apart = Duration::from_nanos(ns.unsigned_abs() as u64);
        if ns < 0 { Err(WentBack(apart)) } else { Ok(apart) }
    }

    /// Returns the time since this reading, by the wall clock.
    ///
    /// # Errors
    /// Returns an error if the clock now shows an earlier time.
    ///
    /// # Panics
    /// Panics outside a simulation.
    #[track_caller]
    pub fn elapsed(self) -> Result<Duration, WentBack> {
        Self::now().duration_since(self)
    }
}

impl Add<Duration> for SystemTime {
    type Output = Self;
    /// Saturates in the year 2262.
    fn add(self, d: Duration) -> Self {
        Self(self.0.saturating_add_unsigned(nanos(d)))
    }
}

impl Sub<Duration> for SystemTime {
    type Output = Self;
    /// Saturates in the year 1677.
    fn sub(self, d: Duration) -> Self {
        Self(self.0.saturating_sub_unsigned(nanos(d)))
    }
}

impl fmt::Debug for SystemTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SystemTime({}.{:09})", self.0.div_euclid(1_000_000_000), self.0.rem_euclid(1_000_000_000))
    }
}

/// The error returned when two readings are in the wrong order: the supposedly earlier one is later.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WentBack(Duration);

impl WentBack {
    /// Returns the difference between the two readings.
    pub const fn duration(&self) -> Duration {
        self.0
    }
}

impl fmt::Display for WentBack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the other time is later by {:?}", self.0)
    }
}

impl std::error::Error for WentBack {}
