//! Time as a process sees it: [`sleep`], [`timeout`], [`interval`], [`Instant`], [`SystemTime`].
//!
//! All functions except [`now`] follow the clock of the current process. [`ClockConfig`] sets how it runs, and faults
//! may set it or change its speed. On Linux, `std::time::Instant::now()` and `SystemTime::now()` read the same clock;
//! the types of this module work on every platform.
//!
//! A process has two clocks. [`Instant`] reads the monotonic clock, which never goes back and starts at zero when the
//! machine is switched on. [`SystemTime`] reads the wall clock, which may be wrong, be set, and go back. Both continue
//! after a kill. A power loss restarts the monotonic clock only.

pub use tumult_runtime::time::{
    ClockChange, ClockConfig, Elapsed, Instant, Interval, Sleep, SystemTime, Time, Timeout, UNIX_EPOCH, WentBack,
    interval, now, sleep, sleep_until, timeout,
};
