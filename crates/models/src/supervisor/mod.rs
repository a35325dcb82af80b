//! A control plane that supervises twenty kernels, and a campaign of eleven scenarios.
//!
//! ```text
//! control plane --order--> machine of each kernel --starts--> kernel --heartbeat--> message bus --+
//!      ^                                                                                          |
//!      +------------------------------------------------------------------------------------------+
//! ```
//!
//! Each kernel is a process, and all of them share one machine. A watchdog finds kernels that have failed or are silent.
//! Safeguards start playbooks, which other kernels run, and coding tasks. The control plane writes all of this into the
//! [incident record](IncidentRecord).
//!
//! Each interval and each protection is a setting in [`Policy`]. [`Mode::Legacy`] is the system as it was measured, and
//! [`Mode::Fixed`] has all repairs.
//!
//! ```
//! use std::time::Duration;
//! use tumult_models::supervisor::{Kernel, Policy, Supervisor};
//! use tumult_sim::{Fault, Sim, time::sleep};
//!
//! let mut sim = Sim::new(1);
//! let system = Supervisor::new(Policy::FIXED).install_in(&mut sim);
//! let bus = system.kernel(Kernel::MessageBus);
//! sim.fault(Fault::kill(bus).at(Duration::from_secs(10)).lasting(Duration::from_secs(1)));
//! sim.client("clock", || sleep(Duration::from_secs(40)));
//! sim.run();
//! assert_eq!(system.observers().running(), 1.0);
//! ```

pub mod campaign;
mod system;

pub use system::*;
