//! Stuck plans: their detection and diagnosis, and the three strategies to recover them.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_invariants::{PlanId, PlanPhase};

use super::audit::{Action, Event};
use super::plan::{Outcome, Plan, StageState};
use super::refusal::Refusal;
use super::rollouts::{Change, Rollouts};
use super::{Policy, RecoveryPolicy};

/// A way to recover a stuck plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Strategy {
    /// Makes the plan active again and repeats its failed installations.
    Retry,
    /// Returns the devices of the plan to the previous version.
    Rollback,
    /// Promotes the stage in spite of its failures.
    SkipFailed,
}

/// A stuck plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stuck {
    /// The plan.
    pub plan: PlanId,
    /// The number of seconds since its last progress.
    pub idle_seconds: u64,
    /// The reason for the lack of progress.
    pub diagnosis: String,
    /// The recommended strategy, or `None` if the last recovery is too recent for another one.
    pub strategy: Option<Strategy>,
}

impl Rollouts {
    /// Returns the running plans without progress for the time `threshold`. Paused and final plans are never stuck.
    pub fn stuck(&self, threshold: Duration, policy: &Policy, now_ms: u64) -> Vec<Stuck> {
        let idle = |plan: &Plan| now_ms.saturating_sub(plan.updated_at_ms);
        let stuck = self.running().take_while(|plan| idle(plan) >= threshold.as_millis() as u64);
        let report = |plan: &Plan| Stuck {
            plan: plan.id,
            idle_seconds: idle(plan) / 1000,
            diagnosis: diagnosis(plan),
            strategy: match permits(plan, policy.recovery, now_ms) {
                Ok(()) => Some(Strategy::Retry),
                Err(Refusal::Budget(..)) => Some(Strategy::Rollback),
                Err(_) => None,
            },
        };
        stuck.map(report).collect()
    }
}

impl Plan {
    /// Recovers the plan.
    ///
    /// # Errors
    /// Refuses a final plan, and a retry that the limits do not permit.
    pub fn recover(
        mut self,
        strategy: Strategy,
        reason: &str,
        policy: &Policy,
        now_ms: u64,
    ) -> Result<Change, Refusal> {
        let (id, mut events) = (self.id, vec![]);
        if strategy == Strategy::Rollback {
            roll_back(&mut self, policy.recorded_rollback, now_ms, &mut events)?;
        } else {
            if !self.is_running() {
                return Err(Refusal::Phase(id, self.phase));
            }
            if strategy == Strategy::Retry {
                permits(&self, policy.recovery, now_ms)?;
                (self.recoveries, self.recovered_at_ms) = (self.recoveries + 1, now_ms);
                events.push(Event::new(now_ms, id, Action::Retry));
                self.reopen_stage(policy.recovery.is_none(), now_ms);
                self.updated_at_ms = now_ms;
            }
            self.taken(now_ms, &mut events);
            if strategy == Strategy::SkipFailed {
                self.pass_stage(Action::SkipFailed, now_ms, &mut events);
            }
        }
        let Some(first) = events.first_mut() else { return Ok(Change::default()) };
        reason.clone_into(&mut first.reason);
        Ok(Change { plans: vec![self], events })
    }
}

/// Returns the plan's devices to the previous version. A repeated request changes nothing if `recorded` is set: the
/// plan names the version. Otherwise the request swaps the two versions, also the second time.
fn roll_back(plan: &mut Plan, recorded: bool, now_ms: u64, events: &mut Vec<Event>) -> Result<(), Refusal> {
    let again = plan.phase == PlanPhase::RolledBack;
    if again && recorded {
        return Ok(());
    }
    if again {
        events.push(Event::new(now_ms, plan.id, Action::Rollback));
    } else if plan.phase.may_become(PlanPhase::RolledBack) {
        plan.becomes(PlanPhase::RolledBack, Action::Rollback, now_ms, events);
    } else {
        return Err(Refusal::Phase(plan.id, plan.phase));
    }
    let (new, previous) = (plan.definition.version, plan.definition.previous);
    for install in &mut plan.installs {
        install.version = if install.version == previous && !recorded { new } else { previous };
        (install.revision, install.outcome) = (install.revision + 1, None);
    }
    Ok(())
}

/// Checks whether the limits permit a retry of the plan now.
fn permits(plan: &Plan, limits: Option<RecoveryPolicy>, now_ms: u64) -> Result<(), Refusal> {
    let Some(RecoveryPolicy { budget, delay }) = limits.filter(|_| plan.recoveries > 0) else { return Ok(()) };
    if plan.recoveries >= budget {
        return Err(Refusal::Budget(plan.id, budget));
    }
    let delay_ms = (delay.as_millis() as u64) << (plan.recoveries - 1).min(16);
    let wait_ms = (plan.recovered_at_ms + delay_ms).saturating_sub(now_ms);
    if wait_ms == 0 { Ok(()) } else { Err(Refusal::Early(plan.id, Duration::from_millis(wait_ms))) }
}

/// Returns why a running plan makes no progress.
fn diagnosis(plan: &Plan) -> String {
    let installs = plan.current();
    let missing = installs.iter().filter(|install| install.outcome.is_none());
    let missing: Vec<String> = missing.map(|install| install.device.to_string()).collect();
    let failed = installs.iter().filter(|install| install.outcome == Some(Outcome::Failed)).count();
    if plan.stages.last() == Some(&StageState::Halted) {
        format!("halted: {failed} of {} installations failed", installs.len())
    } else if plan.phase == PlanPhase::Published {
        "no device has taken the plan".to_owned()
    } else if missing.is_empty() {
        "all devices have reported: waits for a gate or for the promoter".to_owned()
    } else {
        format!("no report from device {}", missing.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::super::polling::Report;
    use super::super::rollouts::tests::{apply, with};
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);
    const HOUR_MS: u64 = 3_600_000;
    const ID: PlanId = PlanId(1);

    fn plan(rollouts: &Rollouts) -> Plan {
        rollouts.get(ID).expect("the plan exists").clone()
    }

    fn recover(rollouts: &mut Rollouts, strategy: Strategy, policy: &Policy, now_ms: u64) -> Result<usize, Refusal> {
        let change = plan(rollouts).recover(strategy, "test", policy, now_ms)?;
        Ok(apply(rollouts, change))
    }

    fn strategy(rollouts: &Rollouts, now_ms: u64) -> Option<Strategy> {
        let stuck = rollouts.stuck(HOUR, &Policy::default(), now_ms);
        stuck.first().expect("the plan is stuck").strategy
    }

    #[test]
    fn only_running_plans_without_progress_are_stuck() {
        let mut rollouts = with(&["a", "b"]);
        assert!(rollouts.stuck(HOUR, &Policy::default(), HOUR_MS - 1).is_empty());
        let paused = rollouts.get(PlanId(2)).unwrap().clone().operate(Action::Pause, "", 1).unwrap();
        apply(&mut rollouts, paused);
        let stuck = rollouts.stuck(HOUR, &Policy::default(), HOUR_MS);
        assert_eq!(stuck.iter().map(|s| s.plan).collect::<Vec<_>>(), [ID], "the other plan is paused");
        assert_eq!(stuck[0].diagnosis, "no device has taken the plan");
    }

    #[test]
    fn retries_have_a_growing_delay_and_a_budget() {
        let (mut rollouts, policy) = (with(&["a"]), Policy::default());
        assert_eq!(recover(&mut rollouts, Strategy::Retry, &policy, HOUR_MS), Ok(1));
        assert_eq!(rollouts.get(ID).unwrap().phase, PlanPhase::Active);
        assert!(rollouts.stuck(HOUR, &policy, HOUR_MS + 1).is_empty(), "the retry counts as progress");
        assert_eq!(recover(&mut rollouts, Strategy::Retry, &policy, 2 * HOUR_MS), Ok(1));
        assert_eq!(strategy(&rollouts, 3 * HOUR_MS), None);
        assert!(matches!(recover(&mut rollouts, Strategy::Retry, &policy, 3 * HOUR_MS), Err(Refusal::Early(ID, HOUR))));
        assert_eq!(recover(&mut rollouts, Strategy::Retry, &policy, 4 * HOUR_MS), Ok(1));
        assert_eq!(strategy(&rollouts, 5 * HOUR_MS), Some(Strategy::Rollback));
        assert_eq!(recover(&mut rollouts, Strategy::Retry, &policy, 99 * HOUR_MS), Err(Refusal::Budget(ID, 3)));
        let without = Policy { recovery: None, ..policy };
        assert_eq!(recover(&mut rollouts, Strategy::Retry, &without, 99 * HOUR_MS), Ok(1));
    }

    #[test]
    fn rollback_returns_to_the_previous_version_once() {
        let version = |rollouts: &Rollouts| rollouts.wanted(1)[0].version;
        for (recorded, after_the_second) in [(true, 1), (false, 2)] {
            let (mut rollouts, policy) = (with(&["a"]), Policy { recorded_rollback: recorded, ..Policy::default() });
            assert_eq!(version(&rollouts), 2);
            assert_eq!(recover(&mut rollouts, Strategy::Rollback, &policy, 1), Ok(1));
            assert_eq!(version(&rollouts), 1);
            assert_eq!(recover(&mut rollouts, Strategy::Rollback, &policy, 2), Ok(usize::from(!recorded)));
            assert_eq!(version(&rollouts), after_the_second, "recorded: {recorded}");
        }
    }

    #[test]
    fn failed_rollback_of_a_device_is_repeated() {
        let mut rollouts = with(&["a"]);
        recover(&mut rollouts, Strategy::Rollback, &Policy::default(), 1).unwrap();
        for (revision, outcome, left) in [(2, Outcome::Failed, 1), (3, Outcome::Installed, 0)] {
            assert_eq!(rollouts.wanted(1)[0].revision, revision);
            let change = rollouts.poll(1, &[Report { plan: ID, revision, outcome }], 2);
            apply(&mut rollouts, change);
            assert_eq!(rollouts.wanted(1).len(), left);
        }
    }

    #[test]
    fn skipping_failures_opens_the_next_stage() {
        let mut rollouts = with(&["a"]);
        assert_eq!(recover(&mut rollouts, Strategy::SkipFailed, &Policy::default(), 1), Ok(1));
        assert_eq!(rollouts.get(ID).unwrap().stages, [StageState::Promoted, StageState::Open]);
        assert_eq!(recover(&mut rollouts, Strategy::SkipFailed, &Policy::default(), 1), Ok(1));
        assert_eq!(
            recover(&mut rollouts, Strategy::SkipFailed, &Policy::default(), 1),
            Err(Refusal::Phase(ID, PlanPhase::Completed))
        );
    }
}
