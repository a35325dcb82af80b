//! [`Plot`]: the work that a story is about, in the failing run and in the good one.
//!
//! It is the two sides of a race, or else the operation that the failure names and the one that a fault has disturbed. Without
//! either, it is the work that has most probably written the data of a failed check.

use std::collections::{BTreeMap, BTreeSet};

use super::acts::{self, Act, Role, call_at, distance, values};
use super::conflicts::{Inquiry, Relation};
use super::follow::{Seeds, common_values, marked, operation};
use super::steps::Step;
use super::{SLACK, Traffic};
use tumult_base::{OrderBy, Time, VecSet};
use tumult_runtime::runtime::Cause;
use tumult_scenario::audit::{Item, Stop};
use tumult_scenario::fault::{Outcome, What};
use tumult_scenario::races::{Script, Side, Work};
use tumult_scenario::sim::PlannedFaultInternals as _;

/// Of more faults, a story shows only the closest one.
const FAULTS_MAX: usize = 2;
/// A value that more pieces of work write identifies none of them.
const WRITERS_MAX: usize = 3;

#[derive(Debug, Default)]
pub(super) struct Plot<'a> {
    pub(super) heading: Option<String>,
    /// The faults that the story shows.
    pub(super) faults: Vec<&'a Outcome>,
    /// The call that the first of them has hit.
    pub(super) disturbed: Option<&'a Act>,
    /// The operation that the failure names.
    pub(super) harmed: Seeds<'a>,
    /// The events of the acts that the story must have.
    pub(super) pinned: Vec<usize>,
    /// The data that is wrong.
    pub(super) item: Item,
    /// The acts of two pieces of work that meet, with their letters. They take the place of the operations.
    sides: Vec<Act>,
}

impl Plot<'_> {
    /// Returns whether a run without its faults has the same operation.
    pub(super) fn has_reference(&self) -> bool {
        !self.faults.is_empty() && (self.sides.is_empty() || self.disturbed.is_some())
    }

    /// Returns the acts in the failing run, and their counterparts in the `good` one.
    pub(super) fn operations(
        &self,
        acts: &[Act],
        good: Option<(&Traffic<'_>, &[Act])>,
    ) -> (Vec<Act>, Option<Vec<Act>>) {
        if !self.sides.is_empty() {
            let serial = good.and_then(|(good, acts)| Some(good.sides(good.run.listing.races.script.as_ref()?, acts)));
            return (self.sides.clone(), serial);
        }
        let mut common = common_values(acts);
        common.extend(good.into_iter().flat_map(|(_, acts)| common_values(acts)));
        // Only background work may know the data that a check has read.
        for value in &self.harmed.values {
            let writes = Vec::from_iter(acts.iter().filter(|act| act.is_change() && act.values.contains(value)));
            common.entry(value.clone()).or_insert(works_of(&writes).len() > WRITERS_MAX);
        }
        let harmed = operation(acts, &self.harmed, &common);
        let mut seeds = Seeds { acts: self.harmed.acts.clone(), values: self.harmed.values.clone() };
        // The stop of a machine also interrupts work that has nothing to do with the failure.
        let stop = self.faults.first().filter(|outcome| Stop::from(outcome.fault.what.kind()) != Stop::None);
        let is_hit = |act: &&Act| act.fate.is_some() && Some(act.at) <= stop.and_then(|stop| stop.injected_at);
        seeds.acts.extend(self.disturbed.filter(|_| !harmed.iter().any(is_hit)));
        seeds.acts.extend(acts.iter().filter(|act| act.is_lost_change()));
        let ours = operation(acts, &seeds, &common);
        let theirs = good.map(|(_, good)| {
            let acts = seeds.acts.iter().filter_map(|act| counterpart(act, good)).collect();
            with_requests_of(&ours, operation(good, &Seeds { acts, values: seeds.values.clone() }, &common))
        });
        let since = self.faults.iter().filter_map(|outcome| outcome.injected_at).min().unwrap_or(Time::MAX);
        let usual: BTreeSet<&str> = good.iter().flat_map(|(_, acts)| *acts).map(|act| &*act.kind).collect();
        let involved: VecSet<u32> = ours
            .iter()
            .chain(theirs.iter().flatten())
            .flat_map(|act| [Some(act.from), act.receiver()])
            .flatten()
            .collect();
        let (own, requests) = (works_of(&ours), works_of(&Vec::from_iter(acts.iter().filter(|act| act.is_request))));
        let belongs = |act: &&Act| {
            let is_foreign = act.work.is_some_and(|work| requests.contains(&work) && !own.contains(&work));
            match act.role {
                Role::Alarm => {
                    act.at >= since && !usual.contains(&*act.kind) && involved.contains(&act.from) && !is_foreign
                }
                Role::Exit => act.at >= since && (act.has_failed() || involved.contains(&act.from)),
                // A lost change can be part of a start.
                _ => act.is_lost_change() || act.work.is_some_and(|work| own.contains(&work)),
            }
        };
        let theirs = theirs.map(|all| marked(all.into_iter().filter(|act| act.role != Role::Alarm), &common));
        (marked(acts.iter().filter(belongs), &common), theirs)
    }
}

impl<'t> Traffic<'t> {
    pub(super) fn plot<'a>(&'a self, steps: &[Step<'_>], acts: &'a [Act]) -> Option<Plot<'a>> {
        let harmed = self.harmed(acts);
        let checked = harmed.acts.last().filter(|act| act.is_to_store).and_then(|act| act.names.first());
        let item = self.run.listing.observations.item.clone();
        let item = item.unwrap_or_else(|| Item { place: checked.cloned().unwrap_or_default(), ..Item::default() });
        let mut faults = self.faults_near(&operation(acts, &harmed, &common_values(acts)));
        let searched = faults.iter().filter(|outcome| outcome.fault.is_searched()).count();
        let count = if searched == 0 && faults.len() <= FAULTS_MAX { FAULTS_MAX } else { searched.max(1) };
        faults.order_by(|outcome| !outcome.fault.is_searched());
        faults.truncate(count);
        if let Some(script) = &self.run.listing.races.script {
            let all = &self.run.listing.exchanges;
            let held =
                all.get(script.hold().0).map(|held| if held.access.is_some() { &all[script.start] } else { held })?;
            let are_requests = script.parties.iter().all(|party| matches!(party.work, Work::Request(_)));
            let heading = (!are_requests)
                .then(|| format!("A is {}, and B is {}", script.party(Side::Held).words, script.describe_rival()));
            let (disturbed, sides) = (call_at(acts, held).map(|n| &acts[n]), self.sides(script, acts));
            return Some(Plot { heading, faults, disturbed, item, sides, ..Plot::default() });
        }
        let disturbed = faults.first().and_then(|fault| self.disturbed_by(fault, acts));
        let pinned = harmed.acts.last().map(|act| act.event()).into_iter().collect();
        // A fault that a search has aimed at a request is a better lead than any guess.
        let conflict = (searched == 0).then(|| self.plot_of_conflict(steps, acts, faults.is_empty())).flatten();
        if let Some(conflict) = conflict {
            return Some(Plot { faults, ..conflict });
        }
        let has_lead = if faults.is_empty() {
            self.run.executables.requests.is_some()
        } else {
            let has_steps = !self.run.listing.operations.steps.is_empty();
            disturbed.is_some() || !harmed.acts.is_empty() || has_steps
        };
        has_lead.then_some(Plot { faults, disturbed, harmed, pinned, item, ..Plot::default() })
    }

    /// Returns the operation that the failure names. Its last act is the one that shows the harm.
    pub(super) fn harmed<'a>(&self, acts: &'a [Act]) -> Seeds<'a> {
        let item = self.run.listing.observations.item.as_ref();
        let sent = |client: u32, start: Time, end: Time| {
            acts.iter().filter(move |act| act.from == client && act.call.is_some() && (start..=end).contains(&act.at))
        };
        let mut own: Vec<&Act> = vec![];
        own.extend(
            item.and_then(|item| item.request.as_ref())
                .and_then(|(client, time)| sent(*client, time.start, time.end).next()),
        );
        if let Some(requests) = &self.run.executables.requests {
            let failed = &requests.all[requests.failed];
            own.extend(
                sent(requests.client, failed.begun, failed.ended)
                    .find(|act| matches!(act.role, Role::Read | Role::Write)),
            );
        }
        let values: BTreeSet<String> =
            item.iter().flat_map(|item| values(&[item.place.clone()].into(), [&item.words.join(" ")])).collect();
        if own.is_empty() && item.is_none() {
            let check = self.checker().and_then(|(process, at)| {
                let is_recent = |act: &&Act| act.at <= at && act.answered_at.is_none_or(|end| at < end + SLACK);
                sent(process, Time::ZERO, at)
                    .rfind(|act| matches!(act.role, Role::Read | Role::Write))
                    .filter(is_recent)
            });
            let is_refusal = |act: &Act| matches!(act.outcome, acts::Outcome::Failed(Some(..500)));
            own.extend(
                check.or_else(|| acts.iter().rfind(|act| act.is_request && act.has_failed() && !is_refusal(act))),
            );
        }
        let checked = own.iter().filter(|act| !act.is_request).flat_map(|act| act.values.iter().cloned());
        Seeds { values: checked.chain(values).collect(), acts: own }
    }

    /// Returns the injected faults, beginning with those that are closest to the place at which an `operation` has stopped.
    pub(super) fn faults_near(&self, operation: &[&Act]) -> Vec<&'t Outcome> {
        let calls = || operation.iter().filter(|act| act.call.is_some());
        let last = calls().find(|act| act.has_failed()).or_else(|| calls().rfind(|act| act.is_change()));
        let mut all: Vec<&Outcome> = self.run.faults.iter().filter(|outcome| outcome.injected_at.is_some()).collect();
        all.order_by(|outcome| {
            let (start, hit) = (outcome.injected_at.unwrap_or_default(), self.machines_of(outcome));
            let at = last.map_or(self.run.ended_at, |act| act.at);
            let gap = start.saturating_since(at).max(at.saturating_since(outcome.healed_at.unwrap_or(start)));
            let is_involved =
                hit.is_empty() || hit.iter().any(|machine| operation.iter().any(|act| act.involves(*machine)));
            (!is_involved, gap)
        });
        all
    }

    pub(super) fn machines_of(&self, outcome: &Outcome) -> Vec<u32> {
        let names = outcome.fault.what.processes();
        (0..).zip(self.view.names).filter(|(_, name)| names.contains(name)).map(|(machine, _)| machine).collect()
    }

    /// Returns the request for which a fault has waited, or else the latest act of its machines.
    fn disturbed_by<'a>(&self, fault: &Outcome, acts: &'a [Act]) -> Option<&'a Act> {
        let listing = &self.run.listing;
        if let Some(index) =
            listing.disturbed.filter(|_| listing.fault.as_ref().is_some_and(|own| own.fault.id == fault.fault.id))
        {
            return call_at(acts, &listing.exchanges[index]).map(|n| &acts[n]);
        }
        // A deploy begins long before the step that does harm.
        let at = fault.injected_at.filter(|_| !matches!(fault.fault.what, What::Deploy(..)))?;
        let hit = self.machines_of(fault);
        let is_hit = |act: &&Act| {
            hit.iter().any(|machine| act.involves(*machine)) && act.work.is_some() && act.role != Role::Alarm
        };
        let is_stalled = |act: &Act, end: Time| {
            act.fate.is_some() || act.call.is_some() && act.answered_at.is_none_or(|answered| answered >= end)
        };
        let is_during =
            |act: &&Act| fault.healed_at.is_some_and(|end| (at..end).contains(&act.at) && is_stalled(act, end));
        let earlier = || acts.iter().filter(is_hit).filter(|act| act.at < at || act.at == at && act.call.is_some());
        let open =
            earlier().rfind(|act| act.call.is_some() && !act.is_request && act.answered_at.is_none_or(|end| end > at));
        open.filter(|act| act.has_failed() || act.fate.is_some())
            .or_else(|| {
                acts.iter().filter(is_hit).find(is_during).filter(|_| Stop::from(fault.fault.what.kind()) == Stop::None)
            })
            .or_else(|| earlier().next_back())
    }

    /// Returns the acts of the two sides of a race, or of a serial order.
    fn sides(&self, script: &Script, acts: &[Act]) -> Vec<Act> {
        let (listing, mut letters) = (&self.run.listing, BTreeMap::new());
        let (later, end) = (
            &listing.exchanges[script.start..],
            listing.races.course.as_ref().map_or(Time::MAX, |course| course.ended_at),
        );
        let mut machines = vec![];
        for (side, letter) in [(Side::Held, "A"), (Side::Rival, "B")] {
            let first = match (&script.party(side).work, side) {
                (Work::Start { .. }, Side::Rival) => {
                    machines.extend(listing.races.twin.map(|twin| (twin, letter)));
                    continue;
                }
                (Work::Start { process, .. } | Work::Background(process), _) => {
                    machines.push((*process, letter));
                    later.first().filter(|_| side == Side::Held)
                }
                (Work::Request(_), Side::Held) => later.first(),
                (Work::Request(request), Side::Rival) => {
                    later.iter().skip(1).find(|other| other.bytes == request.bytes)
                }
            };
            letters.extend(first.and_then(|first| acts[call_at(acts, first)?].work).map(|work| (work, letter)));
        }
        let requests = works_of(&Vec::from_iter(acts.iter().filter(|act| act.is_request)));
        let lettered = |act: &Act| {
            let is_own = |_: &&(u32, &str)| act.work.is_none_or(|work| !requests.contains(&work));
            let by_machine =
                machines.iter().rfind(|(machine, _)| *machine == act.from).filter(is_own).map(|(_, letter)| letter);
            let by_work = act.work.and_then(|work| letters.get(&work));
            let letter = if script.is_of_start() { by_machine } else { by_work.or(by_machine) }?;
            // The sender of a copy has a name of its own.
            let kind = format!("{letter} {}", act.kind.split_once(' ').map_or("", |(_, rest)| rest));
            Some(Act { label: (*letter).into(), kind, ..act.clone() })
        };
        acts.iter().filter(|act| (script.from..end).contains(&act.at)).filter_map(lettered).collect()
    }

    /// Returns the work that has written the data which a failed check has read. Unless it `is_only_lead`, one side must have
    /// acted on an outdated read.
    fn plot_of_conflict<'a>(&self, steps: &[Step<'_>], acts: &'a [Act], is_only_lead: bool) -> Option<Plot<'a>> {
        let inquiry = Inquiry { traffic: self, steps, subject: self.subject(steps)? };
        let (conflict, executables) = (inquiry.conflict()?, &self.run.executables);
        let is_stored = inquiry.subject.servers.iter().any(|server| executables.launched.contains(server));
        let is_violation = matches!(self.run.failure.as_ref()?.cause, Cause::Violation { .. });
        let is_evident = conflict.relations.iter().any(|relation| *relation != Relation::Overlap);
        // Any other failure need not concern data at all.
        let is_query = is_violation && executables.requests.is_none() && (is_stored || !conflict.relations.is_empty());
        let is_of_failed_request = executables.requests.is_none()
            || conflict.work.iter().any(|work| work.is_named || Some(work.steps[0]) == inquiry.subject.anchor);
        let is_telling = is_only_lead || conflict.relations.contains(&Relation::StaleRead);
        (is_telling && (is_query || is_evident && is_of_failed_request)).then_some(())?;

        let event = |step: &usize| self.messages[steps[*step].request].event;
        let (mut letters, common) = (BTreeMap::new(), common_values(acts));
        for (work, letter) in conflict.work.iter().zip(["A", "B"]) {
            let guess = |step: &usize| if steps[*step].origin.is_guess { "?" } else { "" };
            letters.extend(work.steps.iter().map(|step| (event(step), format!("{letter}{}", guess(step)))));
            // The request that has queued a job is a part of its story.
            let first = acts.iter().find(|act| act.event() == event(&work.steps[0])).filter(|act| !act.is_request);
            let queuing = operation(acts, &Seeds { acts: Vec::from_iter(first), ..Seeds::default() }, &common);
            for act in queuing.into_iter().filter(|act| act.is_change() && Some(act.at) < first.map(|first| first.at)) {
                letters.entry(act.event()).or_insert_with(|| format!("{letter}?"));
            }
        }
        let lettered = |act: &Act| Some(Act { label: letters.get(&act.event())?.clone(), ..act.clone() });
        let (heading, decisive) = inquiry.heading(&conflict);
        let item = Item {
            place: inquiry.subject.names.first().map_or_default(|name| (*name).to_owned()),
            words: inquiry.subject.values.iter().map(|value| (*value).to_owned()).collect(),
            request: None,
        };
        let (pinned, sides) = (
            decisive.iter().map(event).collect(),
            acts.iter().filter(|act| act.call.is_some()).filter_map(lettered).collect(),
        );
        Some(Plot { heading: Some(heading), pinned, item, sides, ..Plot::default() })
    }
}

/// Returns the act of the `good` run that is most like one of the failing run.
fn counterpart<'a>(act: &Act, good: &'a [Act]) -> Option<&'a Act> {
    good.iter()
        .filter(|other| other.kind == act.kind)
        .min_by_key(|other| (other.text != act.text, distance(other.at, act.at)))
}

fn works_of(acts: &[&Act]) -> BTreeSet<usize> {
    acts.iter().filter_map(|act| act.work).collect()
}

/// Removes the requests of a good run that the client of the failing one has not sent. A client stops at its first error.
fn with_requests_of<'a>(ours: &[&Act], mut theirs: Vec<&'a Act>) -> Vec<&'a Act> {
    let mut sent = BTreeMap::<&str, usize>::new();
    ours.iter().filter(|act| act.is_request).for_each(|act| *sent.entry(&act.kind).or_default() += 1);
    let mut is_unsent = |act: &Act| {
        let left = sent.get_mut(&*act.kind).filter(|left| **left > 0);
        left.map(|left| *left -= 1).is_none()
    };
    let unsent: Vec<&Act> = theirs.iter().copied().filter(|act| act.is_request && is_unsent(act)).collect();
    let unsent = works_of(&unsent);
    theirs.retain(|act| act.work.is_none_or(|work| !unsent.contains(&work)));
    theirs
}
