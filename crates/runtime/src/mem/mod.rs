//! Simulated memory: reservations, limits, memory pressure, and kills when memory runs out.
//!
//! `tumult_sim::mem` lists the public items, and has the documentation for users.

mod reservation;

use crate::runtime::with;
pub use reservation::{OutOfMemory, Reservation, reserve, try_reserve};
/// The point that a process reaches when it is killed for lack of memory. A fault can wait for it and act as a
/// supervisor: `sim.fault(Fault::restart(p).on(Condition::point(mem::OUT_OF_MEMORY).by(p)))`.
pub use tumult_base::Bytes;
use tumult_base::ProcessId;
pub use tumult_kernel::world::OUT_OF_MEMORY;

#[track_caller]
fn caller() -> ProcessId {
    match with(|w| w.actor()) {
        Some(actor) => actor.process,
        None => panic!("failed to use memory outside any process: use it in a process function"),
    }
}

/// Returns the memory that the current process holds.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn used() -> Bytes {
    let p = caller();
    with(|w| w.machines.memory(p).used_by(p))
}

/// Returns the memory that the current process could hold if it were alone on its machine.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn limit() -> Bytes {
    let p = caller();
    with(|w| w.machines.memory(p).limit_of(p))
}

/// Returns the memory that the current process could reserve now.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn available() -> Bytes {
    let p = caller();
    with(|w| w.machines.memory(p).available_to(p))
}

/// Returns the fraction of memory in use on the current process's machine, from 0 to 1, including memory that a fault
/// takes.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn utilization() -> f64 {
    utilization_of(caller())
}

/// Returns the fraction of memory in use on the machine of `process`, from 0 to 1, including memory that a fault takes.
/// Intended for probes.
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn utilization_of(process: ProcessId) -> f64 {
    with(|w| w.machines.memory(process).utilization())
}
