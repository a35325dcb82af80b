//! Configuration of a process's clock.

use std::time::Duration;

/// Configuration for a process's clock. By default, it shows the true time.
///
/// Set it with `Sim::clock`, which has an example.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClockConfig {
    pub(super) offset_ns: i64,
    pub(super) drift_ppm: i64,
    pub(super) read_us: Option<u32>,
}

impl ClockConfig {
    /// Sets the time that each read takes, rounded up to microseconds. Computations take no time, so a program that
    /// measures its own speed needs this. The default is zero, but 1 µs on a default machine and 2 µs with the .NET
    /// runtime.
    pub fn read(self, takes: Duration) -> Self {
        Self { read_us: Some(u32::try_from(takes.as_nanos().div_ceil(1000)).unwrap_or(u32::MAX)), ..self }
    }

    /// Sets the wall clock ahead of the true time by `by` at the start.
    pub fn ahead(self, by: Duration) -> Self {
        Self { offset_ns: i64::try_from(by.as_nanos()).unwrap_or(i64::MAX), ..self }
    }

    /// Sets the wall clock behind the true time by `by` at the start.
    pub fn behind(self, by: Duration) -> Self {
        Self { offset_ns: -self.ahead(by).offset_ns, ..self }
    }

    /// Makes the monotonic clock and the wall clock run faster by `ppm` parts per million, or slower if `ppm` is
    /// negative. A clock drift fault overrides this value while it is active.
    ///
    /// # Panics
    /// Panics if `ppm` is 1,000,000 or more, or -1,000,000 or less.
    #[track_caller]
    pub fn drift_ppm(self, ppm: i64) -> Self {
        assert!(
            ppm.unsigned_abs() < 1_000_000,
            "invalid clock drift of {ppm} ppm: it must be between -999,999 and 999,999 parts per million"
        );
        Self { drift_ppm: ppm, ..self }
    }
}
