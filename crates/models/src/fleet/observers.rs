//! The observed states of the fleet, which the invariants check.

use std::time::Duration;

use tumult_invariants::{
    AuditHistory, ControlHistory, DeviceHistory, GoodputHistory, INV_009, INV_201, INV_202, INV_203, INV_204, INV_205,
    INV_206, PagingHistory, PlanHistory, PlanPhase, PlanPhaseHistory, PlanRecoveryHistory,
};
use tumult_sim::{Observed, Sim};

use super::audit::{Action, Chain, Entry};
use super::plan::Plan;
use super::rollouts::{Change, Rollouts};

/// The observed states of a fleet.
#[derive(Clone, Debug)]
pub struct Observers {
    /// The stored plans, and those that clients rely on.
    pub plans: Observed<PlanHistory>,
    /// The phase changes of plans.
    pub phases: Observed<PlanPhaseHistory>,
    /// The audit log.
    pub audit: Observed<AuditHistory>,
    /// The versions that devices run.
    pub devices: Observed<DeviceHistory>,
    /// The pages that a client reads.
    pub paging: Observed<PagingHistory>,
    /// The recoveries of stuck plans.
    pub recoveries: Observed<PlanRecoveryHistory>,
    /// The latency of the API, as clients measure it.
    pub control: Observed<ControlHistory>,
    /// The plans that were completed in time.
    pub goodput: Observed<GoodputHistory>,
}

/// The limits that the invariants check. The control plane never reads them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Maximum number of recoveries of a plan.
    pub recoveries: u32,
    /// Maximum time in which a client that repeats its request gets an answer.
    pub answer: Duration,
    /// The time in which a plan should be completed.
    pub complete: Duration,
}

impl Default for Limits {
    /// Returns the limits for a fleet with the default policy.
    fn default() -> Self {
        Self { recoveries: 3, answer: Duration::from_secs(60), complete: Duration::from_hours(4) }
    }
}

impl Observers {
    pub(super) fn install(sim: &mut Sim, limits: Limits, checked: bool) -> Self {
        let seen = Self {
            plans: sim.observe("plans", PlanHistory::default()),
            phases: sim.observe("plan phases", PlanPhaseHistory::default()),
            audit: sim.observe("audit log", AuditHistory::default()),
            devices: sim.observe("devices", DeviceHistory::default()),
            paging: sim.observe("pages", PagingHistory::default()),
            recoveries: sim.observe("recoveries", PlanRecoveryHistory::new(limits.recoveries)),
            control: sim.observe("control", ControlHistory::new(limits.answer)),
            goodput: sim.observe("goodput", GoodputHistory::new(limits.complete)),
        };
        if checked {
            sim.always(INV_201, &seen.plans);
            sim.always(INV_202, &seen.phases);
            sim.always(INV_203, &seen.audit);
            sim.always(INV_204, &seen.devices);
            sim.always(INV_205, &seen.paging);
            sim.always(INV_206, &seen.recoveries);
            sim.always(INV_009, &seen.control);
            // Only some scenarios make the control plane recover.
            tumult_sim::verdict::allow("idle-checks: INV_206");
        }
        seen
    }

    /// Records a durable change with its audit entries.
    pub(super) fn changed(&self, change: &Change, entries: &[Entry]) {
        self.audit.update(|audit| {
            for entry in entries {
                audit.appends(entry.number, &entry.previous, entry.text.as_bytes(), &entry.hash);
            }
        });
        self.phases.update(|phases| {
            for (event, entry) in change.events.iter().zip(entries) {
                if let Some(phase) = event.phase {
                    phases.moves(event.plan, phase, Some(entry.number));
                }
            }
            for plan in &change.plans {
                if phases.phase(plan.id) != Some(plan.phase) {
                    phases.moves(plan.id, plan.phase, None);
                }
            }
        });
        self.plans.update(|plans| {
            for plan in &change.plans {
                plans.stores(plan.id, &plan.definition.name, plan.definition.digest());
            }
        });
        for event in &change.events {
            match event.action {
                Action::Create => self.paging.update(|paging| paging.created(event.plan)),
                Action::Retry => self.recoveries.update(|recoveries| recoveries.recovers(event.plan)),
                _ => {}
            }
        }
        change.plans.iter().filter(|plan| plan.is_settled()).for_each(|plan| self.settled(plan));
    }

    fn settled(&self, plan: &Plan) {
        self.devices.update(|devices| match plan.phase {
            PlanPhase::RolledBack => devices.rolled_back(plan.id, plan.definition.version),
            _ => devices.forgets(plan.id),
        });
        if plan.phase == PlanPhase::Completed {
            self.goodput.update(|goodput| goodput.done(&plan.definition.name, tumult_sim::time::now()));
        }
    }

    /// Records the state of the control plane after a start.
    pub(super) fn recovered(&self, rollouts: &Rollouts, chain: Chain) {
        self.audit.update(|audit| audit.recovers(chain.entries, &chain.head));
        let plans = || rollouts.records();
        self.phases.update(|phases| phases.recovers(plans().map(|(id, record)| (id, record.phase()))));
        self.plans.update(|known| known.recovers(plans().map(|(id, record)| (id, record.digest()))));
        self.paging.update(|paging| plans().for_each(|(id, _)| paging.created(id)));
    }
}
