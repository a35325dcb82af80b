//! The instructions for devices, and their reports.

use serde::{Deserialize, Serialize};
use tumult_invariants::{PlanId, PlanPhase};

use super::plan::{Outcome, Plan};
use super::rollouts::{Change, Rollouts};

/// An instruction for a device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wanted {
    /// The plan.
    pub plan: PlanId,
    /// The version that the device should run.
    pub version: u32,
    /// The number of the request, on which the device acts once.
    pub revision: u32,
}

/// A device's report on an instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The plan.
    pub plan: PlanId,
    /// The number of the request.
    pub revision: u32,
    /// The result.
    pub outcome: Outcome,
}

impl Rollouts {
    /// Records the reports of a device, and marks the plans that it receives as active.
    pub fn poll(&self, device: u32, reports: &[Report], now_ms: u64) -> Change {
        let (mut plans, mut events) = (vec![], vec![]);
        for id in self.by_device.get(&device).into_iter().flatten() {
            let Some(plan) = self.get(*id) else { continue };
            let report = reports.iter().find(|report| report.plan == *id);
            if report.is_none() && plan.phase != PlanPhase::Published {
                continue;
            }
            let mut plan = plan.clone();
            let reported = report.is_some_and(|r| plan.reported(device, r.revision, r.outcome, now_ms));
            if plan.taken(now_ms, &mut events) || reported {
                plans.push(plan);
            }
        }
        Change { plans, events }
    }

    /// Returns the instructions for a device that it has not reported on.
    pub fn wanted(&self, device: u32) -> Vec<Wanted> {
        let plans = self.by_device.get(&device).into_iter().flatten().filter_map(|id| self.get(*id));
        let install = |plan: &Plan| {
            let install = plan.installs.iter().find(|install| install.device == device)?;
            if install.outcome.is_some() || plan.phase == PlanPhase::Paused {
                return None;
            }
            Some(Wanted { plan: plan.id, version: install.version, revision: install.revision })
        };
        plans.filter_map(install).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::rollouts::tests::{apply, with};
    use super::*;

    #[test]
    fn device_receives_its_instructions_and_reports_until_the_plan_is_complete() {
        let mut rollouts = with(&["a"]);
        assert_eq!((rollouts.in_progress(), rollouts.wanted(2)), (3, vec![]), "device 2 is in the second stage");
        for (device, now) in [(1, 1), (2, 5), (3, 5)] {
            let change = rollouts.poll(device, &[], now);
            apply(&mut rollouts, change);
            let [wanted] = rollouts.wanted(device)[..] else { panic!("one instruction") };
            let report = Report { plan: wanted.plan, revision: wanted.revision, outcome: Outcome::Installed };
            let change = rollouts.poll(device, &[report], now + 1);
            assert_eq!(apply(&mut rollouts, change), 1);
            let change = rollouts.promote(9, now + 2);
            apply(&mut rollouts, change);
        }
        assert_eq!(rollouts.get(PlanId(1)).map(|plan| plan.phase), Some(PlanPhase::Completed));
        assert_eq!((rollouts.in_progress(), rollouts.count_running(), rollouts.wanted(3)), (0, 0, vec![]));
    }
}
