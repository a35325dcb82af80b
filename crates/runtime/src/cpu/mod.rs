//! CPU time: work that takes longer when other processes or a fault load the machine.
//!
//! Simulated code takes no virtual time by itself. [`work`] simulates a computation: it ends when the current process
//! has received the given CPU time. Alone on a core, the work takes exactly that time; n jobs on c cores get c / n of a
//! core each. By default a process has its own machine with 4 cores; `Sim::machine` changes
//! this.
//!
//! *May*: take longer under load, or while `Fault::steal_cpu` takes part of each
//! core. *Must never*: end earlier than it would alone, or lose finished work. A pause or a CPU fault delays the work,
//! and only the end of its process cancels it. *Why survivable*: when the load or the fault ends, the work continues at
//! full speed.
//!
//! ```
//! use std::time::Duration;
//! use tumult_sim::{Sim, cpu, fault::Fault, time};
//!
//! let mut sim = Sim::new(1);
//! let worker = sim.client("worker", || async {
//!     let begun = time::now();
//!     cpu::work(Duration::from_millis(10)).await;
//!     time::now() - begun
//! });
//! sim.fault(Fault::steal_cpu(worker, 0.95));
//! assert_eq!(sim.run().output(worker), Some(&Duration::from_millis(200)));
//! ```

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

/// Returns the current load of the machine of `process`, from 0 to 1, including CPU time that a fault takes. For
/// probes.
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn utilization_of(process: ProcessId) -> f64 {
    with(|w| w.machines.cpu(process).utilization())
}
