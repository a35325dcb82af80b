//! Processes: their state, their incarnations, their random streams and their open descriptors.

mod cell;
mod descriptors;
mod output;
mod restart;
mod slow_threads;

pub use cell::Exit;
pub use cell::{IncarnationSpan, Process, Processes, Release, State};
pub use descriptors::Descriptors;
pub use output::OutputWatch;
pub use restart::{RestartPolicy, StartLimit};
pub(crate) use slow_threads::StallOdds;
pub use slow_threads::{SlowThreads, StallPlace};
