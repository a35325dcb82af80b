//! Time as a process sees it: [`sleep`], [`timeout`], [`interval`], [`Instant`], [`SystemTime`].
//!
//! `tumult_sim::time` lists the public items, and has the documentation for users.

mod instant;
mod interval;
mod sleep;
mod timeout;
mod wall;

pub use instant::Instant;
pub use interval::{Interval, interval};
pub use sleep::{Sleep, SleepInternals, sleep, sleep_until};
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
