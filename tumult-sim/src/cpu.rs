//! CPU time: work that takes longer when other processes or a fault load the machine.
//!
//! Simulated code takes no virtual time by itself. [`work`] simulates a computation: it ends when the current process
//! has received the given CPU time. Alone on a core, the work takes exactly that time; n jobs on c cores get c / n of a
//! core each. By default a process has its own machine with 4 cores; [`Sim::machine`](crate::Sim::machine) changes
//! this.
//!
//! *May*: take longer under load, or while [`Fault::steal_cpu`](crate::Fault::steal_cpu) takes part of each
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

pub use tumult_runtime::cpu::{Work, cores, running, used, utilization, utilization_of, work};
