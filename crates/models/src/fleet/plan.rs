//! A rollout plan: its phase, its stages, and the installations on its devices.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use tumult_invariants::{PlanId, PlanPhase};

use super::audit::{Action, Event};
use super::definition::{Definition, Gate};

/// A rollout plan. All times are milliseconds since the start of 1970, by the clock of the control plane.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// The ID.
    pub id: PlanId,
    /// The definition that the client sent.
    pub definition: Rc<Definition>,
    /// The phase.
    pub phase: PlanPhase,
    /// The state of each stage that has been opened.
    pub stages: Vec<StageState>,
    /// The time at which the last of these stages was opened.
    pub opened_at_ms: u64,
    /// Whether an operator has approved the last of these stages.
    pub approved: bool,
    /// The installations on the devices of these stages, in the order of the definition.
    pub installs: Vec<Install>,
    /// The time of the creation.
    pub created_at_ms: u64,
    /// The time of the last progress.
    pub updated_at_ms: u64,
    /// The number of recoveries, and the time of the last one.
    pub recoveries: u32,
    /// See `recoveries`.
    pub recovered_at_ms: u64,
}

/// The state of a stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StageState {
    /// The devices of the stage install the version, or the stage waits for its gates.
    Open,
    /// All gates have passed.
    Promoted,
    /// Too many installations failed.
    Halted,
}

/// The installation of a version on a device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Install {
    /// The number of the device.
    pub device: u32,
    /// The version that the device should run.
    pub version: u32,
    /// The number of this request to the device. A device acts on a number once.
    pub revision: u32,
    /// The device's report on this request.
    pub outcome: Option<Outcome>,
}

/// A device's report on an installation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The device runs the version.
    Installed,
    /// The installation failed, and the device runs its earlier version.
    Failed,
}

/// The result of an attempt to promote a stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promotion {
    /// The stage still waits for a device or a gate.
    Waits,
    /// The stage was promoted.
    Promoted,
    /// The stage was halted.
    Halted,
}

impl Plan {
    /// Creates and publishes a plan. The events are appended to `events`.
    pub fn new(id: PlanId, definition: Definition, now_ms: u64, events: &mut Vec<Event>) -> Self {
        let mut plan = Self {
            id,
            definition: Rc::new(definition),
            phase: PlanPhase::Draft,
            stages: vec![],
            opened_at_ms: now_ms,
            approved: false,
            installs: vec![],
            created_at_ms: now_ms,
            updated_at_ms: now_ms,
            recoveries: 0,
            recovered_at_ms: 0,
        };
        events.push(Event::new(now_ms, id, Action::Create).to(PlanPhase::Draft));
        plan.becomes(PlanPhase::Published, Action::Publish, now_ms, events);
        plan.open_stage(now_ms);
        plan
    }

    /// Changes the phase and records it.
    pub(super) fn becomes(&mut self, phase: PlanPhase, action: Action, now_ms: u64, events: &mut Vec<Event>) {
        self.phase = phase;
        self.updated_at_ms = now_ms;
        events.push(Event::new(now_ms, self.id, action).to(phase));
    }

    fn open_stage(&mut self, now_ms: u64) {
        let version = self.definition.version;
        let devices = &self.definition.stages[self.stages.len()].devices;
        let installs = devices.iter().map(|device| Install { device: *device, version, revision: 1, outcome: None });
        self.installs.extend(installs);
        self.stages.push(StageState::Open);
        (self.opened_at_ms, self.approved) = (now_ms, false);
    }

    /// Returns whether devices may work on the plan and the promoter may promote its stages.
    pub fn is_running(&self) -> bool {
        matches!(self.phase, PlanPhase::Published | PlanPhase::Active)
    }

    /// Returns whether the devices of the plan have nothing left to do.
    pub fn is_settled(&self) -> bool {
        match self.phase {
            PlanPhase::Completed | PlanPhase::Cancelled => true,
            PlanPhase::RolledBack => self.installs.iter().all(|install| install.outcome == Some(Outcome::Installed)),
            _ => false,
        }
    }

    /// Returns the installations of the current stage.
    pub(super) fn current(&self) -> &[Install] {
        let first = self.installs.len() - self.devices_of_current();
        &self.installs[first..]
    }

    fn devices_of_current(&self) -> usize {
        self.stages.len().checked_sub(1).map_or(0, |stage| self.definition.stages[stage].devices.len())
    }

    // ---- devices

    /// Records that a device has received its instructions. Returns whether this changed the plan.
    pub fn taken(&mut self, now_ms: u64, events: &mut Vec<Event>) -> bool {
        let first = self.phase == PlanPhase::Published;
        if first {
            self.becomes(PlanPhase::Active, Action::Activate, now_ms, events);
        }
        first
    }

    /// Records a device's report. Returns whether it changed the plan: reports on earlier requests have no effect.
    pub fn reported(&mut self, device: u32, revision: u32, outcome: Outcome, now_ms: u64) -> bool {
        let is_final = self.phase.is_final();
        let install = self.installs.iter_mut().find(|install| install.device == device);
        let Some(install) = install.filter(|i| i.revision == revision && i.outcome.is_none()) else { return false };
        install.outcome = Some(outcome);
        if is_final && outcome == Outcome::Failed {
            // A rollback is repeated until it succeeds.
            (install.revision, install.outcome) = (revision + 1, None);
        }
        self.updated_at_ms = now_ms;
        true
    }

    // ---- the promoter

    /// Promotes or halts the current stage if all its devices have reported. The last promotion completes the plan.
    pub fn promote(&mut self, now_ms: u64, events: &mut Vec<Event>) -> Promotion {
        let installs = self.current();
        if self.phase != PlanPhase::Active
            || self.stages.last() != Some(&StageState::Open)
            || installs.iter().any(|install| install.outcome.is_none())
        {
            return Promotion::Waits;
        }
        let failed = installs.iter().filter(|install| install.outcome == Some(Outcome::Failed)).count();
        let failed_percent = failed * 100 / installs.len();
        let open_s = now_ms.saturating_sub(self.opened_at_ms) / 1000;
        let gates = &self.definition.stages[self.stages.len() - 1].gates;
        if gates.iter().any(|gate| matches!(gate, Gate::Metric(percent) if failed_percent > usize::from(*percent))) {
            self.halt(now_ms, events);
            return Promotion::Halted;
        }
        let waits = gates.iter().any(|gate| match gate {
            Gate::TimeSoak(seconds) => open_s < *seconds,
            Gate::Manual => !self.approved,
            Gate::Metric(_) => false,
        });
        if waits {
            return Promotion::Waits;
        }
        self.pass_stage(Action::Promote, now_ms, events);
        Promotion::Promoted
    }

    fn halt(&mut self, now_ms: u64, events: &mut Vec<Event>) {
        *self.stages.last_mut().expect("a running plan has an open stage") = StageState::Halted;
        self.updated_at_ms = now_ms;
        events.push(Event::new(now_ms, self.id, Action::Halt));
    }

    /// Promotes the current stage whatever its gates say, and opens the next one.
    pub(super) fn pass_stage(&mut self, action: Action, now_ms: u64, events: &mut Vec<Event>) {
        *self.stages.last_mut().expect("a running plan has an open stage") = StageState::Promoted;
        self.updated_at_ms = now_ms;
        events.push(Event::new(now_ms, self.id, action));
        if self.stages.len() < self.definition.stages.len() {
            self.open_stage(now_ms);
        } else {
            self.becomes(PlanPhase::Completed, Action::Complete, now_ms, events);
        }
    }

    /// Opens a halted stage again, and repeats its failed installations; with `all`, it repeats every installation of
    /// the stage.
    pub(super) fn reopen_stage(&mut self, all: bool, now_ms: u64) {
        if let Some(stage @ StageState::Halted) = self.stages.last_mut() {
            *stage = StageState::Open;
            self.opened_at_ms = now_ms;
        }
        let first = self.installs.len() - self.devices_of_current();
        for install in &mut self.installs[first..] {
            if all || install.outcome == Some(Outcome::Failed) {
                (install.revision, install.outcome) = (install.revision + 1, None);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::definition::tests::definition;
    use super::*;

    fn plan() -> (Plan, Vec<Event>) {
        let mut events = vec![];
        (Plan::new(PlanId(1), definition("a"), 0, &mut events), events)
    }

    #[test]
    fn plan_completes_when_all_stages_are_promoted() {
        let (mut plan, mut events) = plan();
        assert_eq!((plan.phase, plan.installs.len()), (PlanPhase::Published, 1), "the canary is first");
        assert!(plan.taken(1, &mut events) && !plan.taken(1, &mut events));
        assert_eq!(plan.promote(1, &mut events), Promotion::Waits);
        assert!(plan.reported(1, 1, Outcome::Installed, 2));
        assert!(!plan.reported(1, 1, Outcome::Failed, 2), "a repeated report has no effect");
        assert_eq!(plan.promote(2, &mut events), Promotion::Promoted);
        assert_eq!(plan.installs.len(), 3);
        plan.reported(2, 1, Outcome::Installed, 3);
        assert_eq!(plan.promote(3, &mut events), Promotion::Waits, "device 3 has not reported");
        plan.reported(3, 1, Outcome::Installed, 3);
        assert_eq!(plan.promote(3, &mut events), Promotion::Promoted);
        assert_eq!(plan.phase, PlanPhase::Completed);
        assert!(plan.is_settled());
    }

    #[test]
    fn stage_with_too_many_failures_is_halted_until_it_is_reopened() {
        let (mut plan, mut events) = plan();
        plan.taken(1, &mut events);
        plan.reported(1, 1, Outcome::Failed, 2);
        assert_eq!(plan.promote(2, &mut events), Promotion::Halted);
        assert_eq!(plan.promote(3, &mut events), Promotion::Waits);
        plan.reopen_stage(false, 4);
        assert!(!plan.reported(1, 1, Outcome::Installed, 4), "the device must act on the new request");
        assert!(plan.reported(1, 2, Outcome::Installed, 5));
        assert_eq!(plan.promote(5, &mut events), Promotion::Promoted);
    }

    #[test]
    fn stage_waits_for_its_gates() {
        let (mut plan, mut events) = plan();
        Rc::make_mut(&mut plan.definition).stages[0].gates = vec![Gate::TimeSoak(10), Gate::Manual];
        plan.taken(0, &mut events);
        plan.reported(1, 1, Outcome::Installed, 1);
        plan.approved = true;
        assert_eq!(plan.promote(9_999, &mut events), Promotion::Waits);
        plan.approved = false;
        assert_eq!(plan.promote(10_000, &mut events), Promotion::Waits);
        plan.approved = true;
        assert_eq!(plan.promote(10_000, &mut events), Promotion::Promoted);
        assert!(!plan.approved, "an approval is for one stage");
    }
}
