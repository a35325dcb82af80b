//! The current process: its name, incarnation, shutdown and signals, and its random numbers.

mod descriptor;
mod random;
mod shutdown;
mod signal;

use crate::runtime::with;
pub use descriptor::{Descriptor, EMFILE};
pub use random::{random_below, random_bool, random_bytes, random_duration, random_u64, random_unit, shuffle};
pub use shutdown::shutdown_requested;
pub use signal::signal;
use tumult_base::{Incarnation, ProcessId};

/// Returns the current process.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn id() -> ProcessId {
    match with(|w| w.actor()) {
        Some(actor) => actor.process,
        None => panic!("called outside any process: call it in a process function"),
    }
}

/// Returns the name of the current process.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn name() -> String {
    let id = id();
    with(|w| w.processes.get(id).name.to_string())
}

/// Returns the incarnation of the current process: 0 after the first start, and one more after each restart.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn incarnation() -> Incarnation {
    let id = id();
    with(|w| w.processes.get(id).incarnation)
}

/// Writes a line into the trace. It is part of the trace hash and of the failure report.
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn note(text: impl AsRef<str>) {
    with(|w| {
        let process = w.acting_number();
        let (now, word) = (w.now(), w.core.pair(process, 0));
        w.core.trace.note(now, tumult_kernel::trace::Kind::Note, word, 0, text.as_ref().as_bytes());
    });
}
