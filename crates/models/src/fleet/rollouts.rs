//! All rollout plans as a state machine: each request returns the change that it causes, and `apply` makes the change.

use std::collections::{BTreeMap, BTreeSet};

use tumult_invariants::{PlanId, PlanPhase};
use tumult_sim::collections::HashMap;

use super::audit::Event;
use super::definition::{Definition, stable_hash};
use super::plan::{Plan, Promotion};
use super::record::{Head, Record};
use super::refusal::Refusal;

/// A change that becomes durable as a whole: the new state of some plans, and the events for the audit log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Change {
    /// The plans as they are after the change.
    pub plans: Vec<Plan>,
    /// The events, in order.
    pub events: Vec<Event>,
}

/// All rollout plans, with indexes by name, by device and by the time of the last progress.
#[derive(Clone, Debug, Default)]
pub struct Rollouts {
    /// The plan with the ID `n` is at `n - 1`. Plans are missing only while the store is being opened.
    records: Vec<Option<Record>>,
    /// The plans by the hashes of their names.
    by_name: HashMap<u64, PlanId>,
    /// The running plans, by the time of their last progress.
    running: BTreeSet<(u64, PlanId)>,
    /// The plans on which each device has to act or report.
    pub(super) by_device: BTreeMap<u32, BTreeSet<PlanId>>,
    in_progress: usize,
    recoveries: u64,
}

impl Rollouts {
    /// Returns the number of plans.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Returns whether there are no plans.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Returns the plan with this ID, unless it is complete only on the disk.
    pub fn get(&self, id: PlanId) -> Option<&Plan> {
        match self.record(id)? {
            Record::Complete(plan) => Some(plan),
            Record::Settled(_) => None,
        }
    }

    /// Returns the phase of a plan.
    pub fn phase(&self, id: PlanId) -> Option<PlanPhase> {
        self.record(id).map(Record::phase)
    }

    pub(super) fn record(&self, id: PlanId) -> Option<&Record> {
        self.records.get((id.0 as usize).checked_sub(1)?)?.as_ref()
    }

    /// Returns all plans, by ID.
    pub(super) fn records(&self) -> impl Iterator<Item = (PlanId, &Record)> {
        (1..).map(PlanId).zip(&self.records).filter_map(|(id, record)| Some((id, record.as_ref()?)))
    }

    /// Returns the running plans, those without progress for the longest time first.
    pub(super) fn running(&self) -> impl Iterator<Item = &Plan> {
        self.running.iter().filter_map(|(_, id)| self.get(*id))
    }

    /// Returns the number of device rollouts in progress: the devices of all running plans.
    pub fn in_progress(&self) -> usize {
        self.in_progress
    }

    /// Returns the number of plans that are running.
    pub fn count_running(&self) -> usize {
        self.running.len()
    }

    /// Returns the number of recoveries of all plans.
    pub fn recoveries(&self) -> u64 {
        self.recoveries
    }

    // ---- requests

    /// Creates and publishes a plan. A definition that exists already causes no change.
    ///
    /// # Errors
    /// Refuses an invalid definition, and a second definition with the same name.
    pub fn create(&self, definition: Definition, unique: bool, now_ms: u64) -> Result<(PlanId, Change), Refusal> {
        if let Some(flaw) = definition.flaw() {
            return Err(Refusal::Invalid(flaw));
        }
        let existing = self.by_name.get(&stable_hash(&definition.name)).filter(|_| unique);
        if let Some(id) = existing {
            let same = self.record(*id).is_some_and(|record| record.digest() == definition.digest());
            return if same { Ok((*id, Change::default())) } else { Err(Refusal::Conflict(definition.name)) };
        }
        let (id, mut events) = (PlanId(self.records.len() as u64 + 1), vec![]);
        let plan = Plan::new(id, definition, now_ms, &mut events);
        Ok((id, Change { plans: vec![plan], events }))
    }

    /// Promotes or halts the stages of at most `limit` plans.
    pub fn promote(&self, limit: usize, now_ms: u64) -> Change {
        let (mut plans, mut events) = (vec![], vec![]);
        let reported = |plan: &&Plan| plan.current().iter().all(|install| install.outcome.is_some());
        for plan in self.running().filter(reported) {
            if plans.len() == limit {
                break;
            }
            let mut plan = plan.clone();
            if plan.promote(now_ms, &mut events) != Promotion::Waits {
                plans.push(plan);
            }
        }
        Change { plans, events }
    }

    // ---- changes

    /// Replaces a plan by its new state, or adds it.
    pub fn apply(&mut self, plan: Plan) {
        let at = self.place(plan.id);
        let before = self.records[at].take();
        self.recoveries += u64::from(plan.recoveries);
        self.recoveries -= before.as_ref().map_or(0, Record::recoveries);
        let place = if let Some(Record::Complete(mut place)) = before {
            self.link(Some(&place), &plan);
            *place = plan;
            place
        } else {
            // Without unique names, the first plan keeps the name.
            self.by_name.entry(stable_hash(&plan.definition.name)).or_insert(plan.id);
            self.link(None, &plan);
            Box::new(plan)
        };
        self.records[at] = Some(Record::Complete(place));
    }

    /// Reserves memory for further plans.
    pub(super) fn reserve(&mut self, count: usize) {
        self.records.reserve(count);
        self.by_name.reserve(count);
    }

    /// Keeps only the head of a settled plan in memory.
    pub(super) fn settle(&mut self, head: Head) {
        let at = self.place(head.id);
        self.by_name.entry(head.name).or_insert(head.id);
        self.recoveries += u64::from(head.recoveries);
        self.recoveries -= self.records[at].replace(Record::Settled(head)).map_or(0, |before| before.recoveries());
    }

    /// Returns the place of a plan in `records`, which exists from then on.
    fn place(&mut self, id: PlanId) -> usize {
        let at = (id.0 - 1) as usize;
        if at >= self.records.len() {
            self.records.resize_with(at + 1, || None);
        }
        at
    }

    /// Updates the indexes for the new state of a plan.
    fn link(&mut self, before: Option<&Plan>, plan: &Plan) {
        if let Some(before) = before.filter(|before| before.is_running()) {
            self.running.remove(&(before.updated_at_ms, before.id));
            self.in_progress -= before.definition.devices().count();
        }
        if plan.is_running() {
            self.running.insert((plan.updated_at_ms, plan.id));
            self.in_progress += plan.definition.devices().count();
        }
        // A new stage adds installations after those of the earlier stages.
        let active = |plan: &Plan| if plan.is_settled() { 0 } else { plan.installs.len() };
        let (had, has) = (before.map_or(0, active), active(plan));
        for install in plan.installs.get(had..has).into_iter().flatten() {
            self.by_device.entry(install.device).or_default().insert(plan.id);
        }
        for install in plan.installs.get(has..had).into_iter().flatten() {
            if let Some(plans) = self.by_device.get_mut(&install.device) {
                plans.remove(&plan.id);
            }
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::super::definition::tests::definition;
    use super::*;

    /// Applies a change and returns the number of changed plans.
    pub(in crate::fleet) fn apply(rollouts: &mut Rollouts, change: Change) -> usize {
        let count = change.plans.len();
        change.plans.into_iter().for_each(|plan| rollouts.apply(plan));
        count
    }

    /// Returns plans with these names.
    pub(in crate::fleet) fn with(names: &[&str]) -> Rollouts {
        let mut rollouts = Rollouts::default();
        for name in names {
            let (_, change) = rollouts.create(definition(name), true, 0).unwrap();
            apply(&mut rollouts, change);
        }
        rollouts
    }

    #[test]
    fn repeated_creation_returns_the_existing_plan() {
        let mut rollouts = with(&["a"]);
        assert_eq!(rollouts.create(definition("a"), true, 5), Ok((PlanId(1), Change::default())));
        let other = Definition { version: 9, ..definition("a") };
        assert_eq!(rollouts.create(other, true, 5), Err(Refusal::Conflict("a".into())));
        let (second, change) = rollouts.create(definition("a"), false, 5).unwrap();
        assert_eq!((second, apply(&mut rollouts, change)), (PlanId(2), 1), "without unique names");
    }
}
