//! Time as a process sees it: [`sleep`], [`timeout`], [`interval`], [`Instant`], [`SystemTime`].
//!
//! All functions except [`now`] follow the clock of the current process. [`ClockConfig`] sets how it runs, and faults
//! may set it or change its speed. On Linux, `std::time::Instant::now()` and `SystemTime::now()` read the same clock;
//! the types of this module work on every platform.
//!
//! A process has two clocks. [`Instant`] reads the monotonic clock, which never goes back and starts at zero when the
//! machine is switched on. [`SystemTime`] reads the wall clock, which may be wrong, be set, and go back. Both continue
//! after a kill. A power loss restarts the monotonic clock only.

mod instant;
mod interval;
mod sleep;
mod timeout;
mod wall;

pub use instant::Instant;
pub use interval::{Interval, interval};
pub use sleep::{Sleep, sleep, sleep_until};
pub use timeout::{Elapsed, Timeout, timeout};
pub use tumult_base::{ClockChange, Time};
pub use tumult_kernel::time::ClockConfig;
pub use wall::{SystemTime, UNIX_EPOCH, WentBack};

/// Returns the virtual time, which is the same for all processes and independent of their clocks.
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn now() -> tumult_base::Time {
    crate::runtime::with(|w| w.now())
}
