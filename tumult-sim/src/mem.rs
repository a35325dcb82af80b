//! Simulated memory: reservations, limits, memory pressure, and kills when memory runs out.
//!
//! No memory is allocated or measured: a process reserves the amount that the real system would use. As on Linux,
//! [`reserve`] never returns an error; it kills a process if necessary. A process that exceeds its own limit
//! ([`Sim::memory_limit`](crate::Sim::memory_limit)) is killed. When the machine runs out of memory
//! ([`Sim::machine`](crate::Sim::machine); 4 GiB by default), the process on it with the most memory is killed, even if
//! another one made the reservation. [`try_reserve`] returns an error instead.
//!
//! *May*: kill a process that holds or reserves memory, also at the moment when
//! [`Fault::memory_pressure`](crate::Fault::memory_pressure) begins. *Must never*: kill a process while all
//! reservations fit, or one that neither holds nor reserves memory; keep the memory of ended processes reserved. *Why
//! survivable*: a killed process restarts when the pressure ends, or through a fault that waits for [`OUT_OF_MEMORY`].
//!
//! ```
//! use tumult_sim::{Bytes, Sim, mem};
//!
//! let mut sim = Sim::new(1);
//! let cache = sim.client("cache", || async {
//!     let base = mem::reserve(Bytes::mib(48)).await;
//!     let refused = mem::try_reserve(Bytes::mib(17)).unwrap_err();
//!     assert_eq!(refused.available(), Bytes::mib(16));
//!     drop(base);
//!     mem::try_reserve(Bytes::mib(17)).is_ok()
//! });
//! sim.memory_limit(cache, Bytes::mib(64));
//! assert_eq!(sim.run().output(cache), Some(&true));
//! ```

pub use tumult_runtime::mem::{
    Bytes, OUT_OF_MEMORY, OutOfMemory, Reservation, available, limit, reserve, try_reserve, used, utilization,
    utilization_of,
};
