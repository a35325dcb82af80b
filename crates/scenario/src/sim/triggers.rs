//! The trigger of an experiment, and the limits within which a search may change the faults of a test.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::faults::Origin;
use super::{DRAWN, Sim};
use crate::fault::{Fault, Outcome, Plan};
use tumult_base::Time;

const BESIDE_PLAN: &str =
    "failed to add a fault: `trigger_plan` replaces all others; put all faults into one plan, or remove that call";

/// The declared trigger. The simulation keeps it, because the scenario of a failure mode can call [`Sim::run`] itself.
#[derive(Debug, Default)]
pub(crate) struct Triggers {
    pub(crate) faults: Vec<Fault>,
    /// The plan that replaces the drawn faults.
    pub(crate) plan: Option<Plan>,
    pub(crate) start: TriggerStart,
}

/// The moment at which the faults of a trigger are armed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum TriggerStart {
    /// At the start of DURING.
    #[default]
    During,
    /// At the same moment, or earlier by [`Sim::run`].
    DuringOrRun,
    /// [`Sim::run`] has armed them.
    Past,
}

/// The faults that a test asks for, whichever plan a run has used instead.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultLimits {
    /// Whether the test names single faults, on whose presence and times its checks may rely.
    pub has_declared: bool,
    /// If it draws faults: the time by which they end, and the longest duration of one.
    pub drawn: Option<(Time, Duration)>,
}

impl Sim {
    pub(crate) const fn declared_triggers(&self) -> &Triggers {
        &self.faults.triggers
    }

    pub(crate) const fn declared_triggers_mut(&mut self) -> &mut Triggers {
        &mut self.faults.triggers
    }

    #[track_caller]
    pub(crate) fn set_trigger_plan(&mut self, plan: Plan) {
        self.refuse_fault_beside_plan();
        assert!(!self.fault_limits().has_declared, "{BESIDE_PLAN}");
        self.faults.triggers.plan = Some(plan);
    }

    #[track_caller]
    pub(crate) fn refuse_fault_beside_plan(&self) {
        assert!(self.faults.triggers.plan.is_none(), "{BESIDE_PLAN}");
    }

    /// Returns the plan that replaces the declared and the drawn faults.
    pub(super) fn given_plan(&self) -> Option<&Plan> {
        self.config.plan.as_ref().or(self.faults.triggers.plan.as_ref())
    }

    /// Takes the trigger of a failure mode that runs without phases, if it has one.
    pub(super) fn take_triggers_of_run(&mut self) -> Option<Vec<Fault>> {
        let triggers = &mut self.faults.triggers;
        let is_due =
            triggers.start == TriggerStart::DuringOrRun && (!triggers.faults.is_empty() || triggers.plan.is_some());
        is_due.then(|| {
            triggers.start = TriggerStart::Past;
            std::mem::take(&mut triggers.faults)
        })
    }

    /// Returns whether each fault took effect, except for the drawn ones.
    pub(super) fn is_triggered(&self, faults: &[Outcome]) -> bool {
        match &self.faults.triggers.plan {
            Some(plan) if self.config.plan.is_none() => faults.iter().filter(|it| it.is_met()).count() == plan.len(),
            _ => faults.iter().all(|outcome| {
                outcome.is_met()
                    || outcome.fault.id.starts_with(DRAWN)
                    || matches!(self.faults.origin(&outcome.fault), Origin::Seed)
            }),
        }
    }

    pub(super) fn fault_limits(&self) -> FaultLimits {
        let faults = &self.faults;
        let has_trigger = !faults.triggers.faults.is_empty() || faults.triggers.start == TriggerStart::Past;
        let horizon = faults.profiles.iter().map(|(_, horizon)| self.ready_at() + *horizon).min();
        FaultLimits {
            has_declared: !faults.declared.is_empty() || faults.injected > 0 || has_trigger,
            drawn: horizon.zip(faults.profiles.iter().map(|(profile, _)| profile.lasts.1).min()),
        }
    }
}
