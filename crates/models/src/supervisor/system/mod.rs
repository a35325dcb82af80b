//! The system under test: the control plane, its kernels, and the processes that do the work of the API.

mod api;
mod author;
mod bus;
mod control;
mod durable;
mod healer;
mod host;
mod kernel;
mod library;
mod log;
mod messages;
mod observers;
mod operator;
mod policy;
mod record;
mod reporter;
mod snapshots;
mod status;
mod store;
#[cfg(test)]
mod tests;
mod topic;
mod triggers;
mod watchdog;

use std::time::Duration;

use tumult_sim::mem::Bytes;
use tumult_sim::net::rpc::Client;
use tumult_sim::{Process, Sim};

pub use api::{ApiReply, ApiRequest, CAPACITY, WORKERS};
pub use author::Write;
pub use kernel::{Kernel, KernelState, SystemState};
pub use library::{LibraryRequest, PARTS, Part, inconsistency};
pub use log::{Chains, Entry, LogReply, LogRequest, VectorClock};
pub use observers::Observers;
pub use operator::{Operator, OperatorRequest};
pub use policy::{Isolation, Mode, Policy};
pub use record::{Incident, IncidentRecord, Playbook, PlaybookRun, Safeguard};
pub use snapshots::{AGES, CURRENT, SNAPSHOTS, part_name};
pub use status::{KernelStatus, Status};
pub use store::{Commit, INDEXES, Lists, StoreReply, StoreRequest};
pub use topic::{Member, Topic};
pub use triggers::{Breaker, STORM, TriggerRequest, WINDOW};

use host::Host;
use messages::{BUS, Order, SERVICE};

/// Cores and memory of the machine that the control plane and the kernels share.
const CORES: u32 = 8;
const MEMORY: Bytes = Bytes::mib(16 << 10);

/// The system before its installation in a simulation.
#[derive(Clone, Debug)]
pub struct Supervisor {
    policy: Policy,
    limit: Duration,
    workers: usize,
}

impl Supervisor {
    /// Returns a system with these intervals and protections. A critical kernel has to run again within 60 s.
    pub fn new(policy: Policy) -> Self {
        Self { policy, limit: Playbook::CriticalKernelRestart.limit(), workers: 0 }
    }

    /// Sets the time within which a critical kernel has to run again.
    pub fn limit(self, limit: Duration) -> Self {
        Self { limit, ..self }
    }

    /// Adds the workers of the API. Without them, the API answers immediately.
    pub fn workers(self) -> Self {
        Self { workers: WORKERS, ..self }
    }

    /// Adds the processes and the invariants of the system to a simulation.
    ///
    /// # Panics
    /// Panics if the simulation already has a process with the name of a kernel, `control-plane` or `observer`.
    #[track_caller]
    pub fn install_in(self, sim: &mut Sim) -> System {
        let Self { policy, limit, workers } = self;
        let seen = Observers::install(sim, &policy, limit);
        let service = seen.clone();
        let control = sim.process(topic::CONTROL, move || control::run(policy, service.clone()));
        let kernels = Kernel::ALL.map(|kernel| {
            let host = Host { kernel, policy, seen: seen.clone(), workers };
            sim.process(kernel.name(), move || host.clone().run())
        });
        sim.machine(kernels.into_iter().chain([control])).cores(CORES).memory(MEMORY);
        let workers = (0..workers).map(|number| sim.process(&api::worker_name(number), api::work)).collect();
        let observer = seen.clone();
        sim.process("observer", move || observer.clone().watch());
        System { control, kernels, workers, seen }
    }
}

/// An installed system.
#[derive(Clone, Debug)]
pub struct System {
    control: Process,
    kernels: [Process; 20],
    workers: Vec<Process>,
    seen: Observers,
}

impl System {
    /// Returns the process of the control plane.
    pub fn control(&self) -> Process {
        self.control
    }

    /// Returns the process of a kernel.
    pub fn kernel(&self, kernel: Kernel) -> Process {
        self.kernels[kernel as usize]
    }

    /// Returns the processes that do the work of the API.
    pub fn workers(&self) -> &[Process] {
        &self.workers
    }

    /// Returns the observed states.
    pub fn observers(&self) -> &Observers {
        &self.seen
    }
}

/// The port of the message bus, for packet rules.
pub const BUS_PORT: u16 = BUS;

/// Creates a client of the service of a kernel in the current process. The types are those of the kernel, for example
/// [`LogRequest`] and [`LogReply`].
///
/// # Errors
/// Returns an error if the simulation has no such kernel.
pub async fn connect<Request, Reply>(kernel: Kernel) -> std::io::Result<Client<Request, Reply>>
where
    Request: serde::Serialize + 'static,
    Reply: serde::de::DeserializeOwned + 'static,
{
    Client::connect((kernel.name(), SERVICE)).await
}

/// Writes single sectors to the disk of a kernel's machine, `operations` each second for `time`, as a load generator on
/// that machine does. Returns whether the machine has begun.
pub async fn load_disk(kernel: Kernel, operations: u32, time: Duration) -> bool {
    healer::order(kernel, Order::Stress(operations, time), control::ANSWER).await
}
