//! A control plane that rolls versions out to a fleet of devices, stage by stage.
//!
//! ```text
//! operator --HTTP--> control plane --write-ahead log, plans, audit log--> its disk
//!                     ^          ^
//! promoter --gates?---+          +--poll, report--- device 1, device 2, ...
//! ```
//!
//! Each of these is a process on the simulated network. A [`Plan`] names a version, the version before, and stages of
//! devices. Devices poll, install and report; the promoter opens the next stage when the gates of the current one have
//! passed. An operator lists stuck plans and recovers them with one of three [strategies](Strategy).
//!
//! All state changes are decided by [`Rollouts`], which does no input or output. The policies that protect the
//! invariants are settings in [`Policy`], and each can be removed.
//!
//! ```
//! use std::time::Duration;
//! use tumult_models::fleet::{Definition, Fleet};
//! use tumult_sim::{Sim, time::sleep};
//!
//! const HOUR: Duration = Duration::from_secs(3600);
//! let mut sim = Sim::new(1);
//! let fleet = Fleet::new(3).install_in(&mut sim);
//! let plan = Definition::simple("kernel", &[&[1], &[2, 3]]);
//! fleet.create(&mut sim, "operator", (Duration::ZERO, 4 * HOUR), vec![plan]);
//! sim.run();
//! assert_eq!(fleet.observers().goodput.read(|plans| plans.good()), 1);
//! ```

mod api;
mod audit;
mod client;
mod defect;
mod definition;
mod device;
mod handle;
mod http;
mod lock;
mod observers;
mod operate;
mod plan;
mod policy;
mod polling;
mod record;
mod recovery;
mod refusal;
mod rollouts;
mod routes;
mod server;
pub mod soak;
mod store;
#[cfg(test)]
mod tests;

use std::time::Duration;

use tumult_sim::time::sleep;
use tumult_sim::{Process, Sim};

pub use api::{Created, Listed, Page, Promoted, StuckPlans};
pub use audit::{Action, Chain, Entry, Event, hex};
pub use client::{CallError, Client};
pub use defect::Defect;
pub use definition::{Definition, Gate, Stage};
pub use handle::{Handle, Operator};
pub use observers::{Limits, Observers};
pub use plan::{Install, Outcome, Plan, Promotion, StageState};
pub use policy::{Policy, RecoveryPolicy};
pub use polling::{Report, Wanted};
pub use recovery::{Strategy, Stuck};
pub use refusal::Refusal;
pub use rollouts::{Change, Rollouts};

use device::Device;

/// Maximum number of plans that the promoter handles with one request.
const BATCH: usize = 100;

/// A fleet before its installation in a simulation.
#[derive(Clone, Debug)]
pub struct Fleet {
    devices: u32,
    policy: Policy,
    limits: Limits,
    checked: bool,
}

impl Fleet {
    /// Returns a fleet with this number of devices and the defaults of [`Policy`]. The devices are numbered from 1.
    pub fn new(devices: u32) -> Self {
        Self { devices, policy: Policy::default(), limits: Limits::default(), checked: true }
    }

    /// Replaces the policy.
    pub fn policy(self, policy: Policy) -> Self {
        Self { policy, ..self }
    }

    /// Replaces the limits that the invariants check.
    pub fn limits(self, limits: Limits) -> Self {
        Self { limits, ..self }
    }

    /// Sets whether the invariants are checked. The observed states are kept in both cases. Default: yes.
    pub fn checked(self, on: bool) -> Self {
        Self { checked: on, ..self }
    }

    /// Adds the processes and the invariants of the fleet to a simulation.
    ///
    /// # Panics
    /// Panics if the simulation already has a process with the name `control-plane`, `promoter` or `device-1`.
    #[track_caller]
    pub fn install_in(self, sim: &mut Sim) -> Handle {
        let Self { devices, policy, limits, checked } = self;
        let seen = Observers::install(sim, limits, checked);
        let service = (policy.clone(), seen.clone());
        let control = sim.process("control-plane", move || server::run(service.0.clone(), service.1.clone()));
        let every = policy.promote_every;
        let promoter = sim.process("promoter", move || promote(control, every));
        let devices = (1..=devices).map(|number| {
            let device = Device { number, control, policy: policy.clone(), seen: seen.clone() };
            sim.process(&format!("device-{number}"), move || device.clone().run())
        });
        Handle { control, promoter, devices: devices.collect(), seen }
    }
}

/// Runs the promoter. A failed request is repeated at the next interval.
async fn promote(control: Process, every: Duration) {
    let client = Client::new(control, Duration::from_secs(30));
    loop {
        sleep(every).await;
        while client.promote(BATCH).await.is_ok_and(|promoted| promoted.plans == BATCH) {}
    }
}
