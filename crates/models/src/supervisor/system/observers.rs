//! The observed states of the system, which the invariants check and the campaign reads.

use std::time::Duration;

use tumult_invariants::{
    BacklogHistory, Bounds, DeliveryHistory, INV_010, INV_211, INV_212, INV_213, INV_214, KernelHistory,
    SafeguardHistory, SnapshotHistory,
};
use tumult_sim::time::{now, sleep};
use tumult_sim::{Observed, Sim};

use super::{IncidentRecord, Kernel, KernelState, Member, Policy, Status, Topic};

/// Interval of the checks for overdue kernels.
const LOOK: Duration = Duration::from_secs(1);
/// Maximum number of queued events in the trigger mesh.
const QUEUED: usize = 1000;

/// The observed states of the system.
#[derive(Clone, Debug)]
pub struct Observers {
    /// The kernels that do not run, as their machines see it.
    pub kernels: Observed<KernelHistory>,
    /// The snapshots that were taken and served.
    pub snapshots: Observed<SnapshotHistory>,
    /// The safeguards that fired.
    pub safeguards: Observed<SafeguardHistory>,
    /// The deliveries of the message bus.
    pub deliveries: Observed<DeliveryHistory>,
    /// The queue of the trigger mesh.
    pub backlog: Observed<BacklogHistory>,
    /// The control plane's view.
    pub status: Observed<Status>,
    /// The incident record.
    pub record: Observed<IncidentRecord>,
    /// The number of messages that the bus has refused.
    pub violations: Observed<u64>,
    /// The number of disk operations by which a fault loads a machine.
    pub operations: Observed<u64>,
}

impl Observers {
    pub(super) fn install(sim: &mut Sim, policy: &Policy, limit: Duration) -> Self {
        let critical = Kernel::ALL.into_iter().filter(|kernel| kernel.is_critical() || kernel.is_healer());
        let permitted = Member::all().flat_map(|member| Topic::ALL.map(|topic| (member, topic)));
        let permitted = permitted.filter(|(member, topic)| topic.permits(*member, policy));
        let permitted = permitted.map(|(member, topic)| (member.name(), topic.name()));
        let bounds = Bounds { queued: QUEUED, ..Bounds::default() };
        let seen = Self {
            kernels: sim.observe("kernels", KernelHistory::new(limit, critical.map(Kernel::name))),
            snapshots: sim.observe("snapshots", SnapshotHistory::default()),
            safeguards: sim.observe("safeguards", SafeguardHistory::default()),
            deliveries: sim.observe("deliveries", DeliveryHistory::new(permitted)),
            backlog: sim.observe("backlog", BacklogHistory::new(bounds)),
            status: sim.observe("status", Status::default()),
            record: sim.observe("incident record", IncidentRecord::default()),
            violations: sim.observe("access violations", 0),
            operations: sim.observe("disk operations", 0),
        };
        sim.always(INV_010, &seen.backlog);
        // Only some scenarios have a backlog.
        tumult_sim::verdict::allow("idle-checks: INV_010");
        sim.always(INV_211, &seen.kernels);
        sim.always(INV_212, &seen.snapshots);
        sim.at_end(INV_213, &seen.safeguards);
        sim.always(INV_214, &seen.deliveries);
        seen
    }

    /// Checks regularly for kernels that stay down: the process function of the observer.
    pub(super) async fn watch(self) {
        loop {
            sleep(LOOK).await;
            // The state is updated only if the check changes it.
            if self.kernels.read(|k| k.flaw().is_none() && k.overdue(now()).is_some()) {
                self.kernels.update(|k| k.looks(now()));
            }
        }
    }

    /// Returns the share of the kernels that run.
    pub fn running(&self) -> f64 {
        let running = |status: &Status| status.kernels.values().filter(|k| k.state == KernelState::Running).count();
        self.status.read(running) as f64 / Kernel::ALL.len() as f64
    }

    /// Returns the share of the kernels whose heartbeat has reached the control plane within `time`.
    pub fn heard(&self, time: Duration) -> f64 {
        let now = now();
        let heard = |status: &Status| status.kernels.values().filter(|kernel| now <= kernel.heard_at + time).count();
        self.status.read(heard) as f64 / Kernel::ALL.len() as f64
    }
}
