//! CPU time: work that takes longer when other processes or a fault load the machine.
//!
//! `tumult_sim::cpu` lists the public items, and has the documentation for users.

mod work;

use std::time::Duration;

use crate::runtime::with;
use tumult_base::ProcessId;
pub use work::{Work, work};

#[track_caller]
fn caller() -> ProcessId {
    match with(|w| w.actor()) {
        Some(actor) => actor.process,
        None => panic!("failed to use a CPU outside any process: use it in a process function"),
    }
}

/// Returns the number of cores of the current process's machine.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn cores() -> u32 {
    let p = caller();
    with(|w| w.machines.cpu(p).cores())
}

/// Returns the number of jobs that run on the current process's machine, including those of other processes.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn running() -> usize {
    let p = caller();
    with(|w| w.machines.cpu(p).running())
}

/// Returns the CPU time that the current process has used in all its incarnations.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn used() -> Duration {
    let p = caller();
    with(|w| {
        let now = w.now();
        w.machines.cpu(p).used(now, p)
    })
}

/// Returns the current load of the current process's machine, from 0 to 1, including CPU time that a fault takes.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn utilization() -> f64 {
    utilization_of(caller())
}

/// Returns the current load of the machine of `process`, from 0 to 1, including CPU time that a fault takes. Intended
/// for probes.
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn utilization_of(process: ProcessId) -> f64 {
    with(|w| w.machines.cpu(process).utilization())
}
