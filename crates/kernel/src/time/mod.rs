//! Virtual time: the event queue, the timers, and the clock of each process.

mod arrivals;
mod clock;
mod config;
mod heap;
mod queue;
mod timers;

pub use clock::{Clock, SPIN_READS};
pub use config::ClockConfig;
pub(crate) use queue::{Entry, EventQueue, Pending};
pub use timers::{TimerKey, Timers};
