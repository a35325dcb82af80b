//! The actions of an operator that need no diagnosis: approve, pause, resume and cancel a plan.

use tumult_invariants::PlanPhase;

use super::audit::{Action, Event};
use super::plan::Plan;
use super::refusal::Refusal;
use super::rollouts::Change;

impl Plan {
    /// Pauses, resumes, cancels or approves the plan.
    ///
    /// # Errors
    /// Refuses an action that the phase does not permit.
    pub fn operate(mut self, action: Action, reason: &str, now_ms: u64) -> Result<Change, Refusal> {
        let phase = match action {
            Action::Pause => PlanPhase::Paused,
            Action::Resume if self.phase == PlanPhase::Paused => PlanPhase::Active,
            Action::Cancel => PlanPhase::Cancelled,
            Action::Approve if self.is_running() => {
                self.approved = true;
                let event = Event::new(now_ms, self.id, action).because(reason);
                return Ok(Change { plans: vec![self], events: vec![event] });
            }
            _ => return Err(Refusal::Phase(self.id, self.phase)),
        };
        if !self.phase.may_become(phase) {
            return Err(Refusal::Phase(self.id, self.phase));
        }
        let mut events = vec![];
        self.becomes(phase, action, now_ms, &mut events);
        reason.clone_into(&mut events[0].reason);
        Ok(Change { plans: vec![self], events })
    }
}

#[test]
fn operators_can_pause_resume_and_cancel() {
    use super::rollouts::tests::with;
    let mut plan = with(&["a"]).get(tumult_invariants::PlanId(1)).unwrap().clone();
    let id = plan.id;
    let mut act = |action| {
        plan = plan.clone().operate(action, "why", 1)?.plans.remove(0);
        Ok(plan.phase)
    };
    assert_eq!(act(Action::Resume), Err(Refusal::Phase(id, PlanPhase::Published)));
    assert_eq!(act(Action::Pause), Ok(PlanPhase::Paused));
    assert_eq!(act(Action::Resume), Ok(PlanPhase::Active));
    assert_eq!(act(Action::Cancel), Ok(PlanPhase::Cancelled));
    assert_eq!(act(Action::Pause), Err(Refusal::Phase(id, PlanPhase::Cancelled)));
}
