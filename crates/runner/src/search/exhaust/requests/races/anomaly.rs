//! [`Anomaly`]: the way in which the outcome of a race differs from those of both serial orders.
//!
//! *Must never* take a mere difference for a bug. Each failing kind needs evidence of its own.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::super::state::{Field, Source, State, surplus};
use super::http;
use super::outcome::{Outcome, Status};
use tumult_base::words;
use tumult_scenario::races::{Order, Script, Side, Work};

/// The ID and the title of a check.
pub(super) type Check = (&'static str, &'static str);

const DOUBLE_SUCCESS: Check = ("DOUBLE_SUCCESS", "only one of two conflicting requests may succeed");
const EXTRA_ROW: Check = ("EXTRA_ROW", "a race must not add a row");
const LOST_UPDATE: Check = ("LOST_UPDATE", "a race must not lose an update");
const STALE_CACHE: Check = ("STALE_CACHE", "a race must not leave a cache stale");
pub(super) const NEW_ERROR: Check = ("NEW_ERROR", "a race must not cause a server error");

/// The sources that a server keeps.
const STORED: [Source; 3] = [Source::Table, Source::Queue, Source::Key];
const SIDES: [Side; 2] = [Side::Held, Side::Rival];
pub(super) const ORDERS: [[Side; 2]; 2] = [SIDES, [Side::Rival, Side::Held]];

#[derive(Debug)]
pub(super) struct Anomaly {
    /// The check that it violates; `None` if such a difference is often harmless.
    pub(super) check: Option<Check>,
    pub(super) what: String,
}

/// Returns the outcome of another order, or the reason for which it is unknown.
pub(super) type Reference<'a> = &'a dyn Fn(Order) -> Result<Arc<Outcome>, String>;

/// Returns the anomaly of a race, unless its outcome is that of a serial order.
pub(super) fn find(race: &Outcome, script: &Script, reference: Reference<'_>) -> Result<Option<Anomaly>, String> {
    let both = |order: &dyn Fn(usize) -> Order| Ok::<_, String>([reference(order(0))?, reference(order(1))?]);
    let serial = both(&|n| Order::Serial(ORDERS[n].into()))?;
    // A request that is cleanly refused counts as absent. An exit code does not tell a refusal from a crash.
    let accepted = SIDES.into_iter().filter(|side| race.statuses()[*side as usize] == Status::Success);
    let is_clean = |side: Side| match race.statuses()[side as usize] {
        Status::Refusal => matches!(script.party(side).work, Work::Request(_)),
        status => status == Status::Success,
    };
    let is_refused = race.count(Status::Refusal) > 0 && SIDES.into_iter().all(is_clean);
    let mut allowed: Vec<_> = serial.iter().filter(|it| it.statuses() == race.statuses()).cloned().collect();
    let is_among = |all: &[Arc<Outcome>]| all.iter().any(|other| race.state.differences(&other.state).is_empty());
    if is_refused && !is_among(&allowed) {
        allowed.push(reference(Order::Serial(accepted.collect()))?);
    }
    if is_among(&allowed) {
        return Ok(None);
    }
    let varied = both(&|n| Order::Varied(ORDERS[n].into()))?;
    let noise = serial.iter().zip(&varied).flat_map(|(one, other)| one.state.differences(&other.state)).collect();
    let judgement = Judgement { race, script, serial, allowed, noise };
    if judgement.allowed.iter().any(|other| judgement.differences(&race.state, &other.state).next().is_none()) {
        return Ok(None);
    }
    if let Some(anomaly) = judgement.new_error().or_else(|| judgement.double_success()) {
        return Ok(Some(anomaly));
    }
    // Background work that the race only waits for cannot be left out.
    let mut of_updates = None;
    if race.count(Status::Success) == 2 && !matches!(script.party(Side::Rival).work, Work::Background(_)) {
        let alone = both(&|n| Order::Serial(vec![SIDES[n]]))?;
        let alone = alone.each_ref().map(|outcome| &outcome.state);
        of_updates = judgement.lost_update(alone).or_else(|| judgement.double_effect(alone));
    }
    Ok(judgement.extra_row().or(of_updates).or_else(|| judgement.other_difference()))
}

struct Judgement<'a> {
    race: &'a Outcome,
    script: &'a Script,
    serial: [Arc<Outcome>; 2],
    /// The outcomes that fit the results of the race.
    allowed: Vec<Arc<Outcome>>,
    /// The fields that vary between runs in the same order.
    noise: BTreeSet<Field>,
}

impl Judgement<'_> {
    /// Returns the fields that differ for another reason than noise.
    fn differences(&self, one: &State, other: &State) -> impl Iterator<Item = Field> {
        one.differences(other).into_iter().filter(|field| !self.noise.contains(field))
    }

    fn is_alike(&self, one: &State, other: &State, sources: &[Source]) -> bool {
        self.differences(one, other).all(|field| !sources.contains(&field.source) || one.is_renumbered(&field, other))
    }

    /// Returns the fields whose values none of these outcomes has.
    fn unlike_all(&self, others: &[Arc<Outcome>]) -> impl Iterator<Item = Field> {
        let ours = &self.race.state;
        let unlike_first = others.iter().take(1).flat_map(|first| self.differences(ours, &first.state));
        unlike_first.filter(|field| others.iter().all(|other| other.state.values(field) != ours.values(field)))
    }

    fn of_field(&self, check: Option<Check>, field: &Field, usual: &Outcome) -> Anomaly {
        Anomaly { check, what: self.race.state.contrast(field, &usual.state) }
    }

    fn has_background(&self) -> bool {
        self.script.parties.iter().any(|party| matches!(party.work, Work::Background(_)))
    }

    fn new_error(&self) -> Option<Anomaly> {
        let ((_, result), failed) =
            self.race.results.iter().zip(&self.script.parties).find(|(it, _)| it.0 == Status::Error)?;
        let is_new = self.serial.iter().all(|other| other.count(Status::Error) < self.race.count(Status::Error));
        // A wait for background work can exceed a timeout, and no run can tell that from the effect of that work.
        let is_reliable =
            !matches!((&failed.work, &self.script.party(Side::Rival).work), (Work::Request(_), Work::Background(_)));
        is_new.then(|| Anomaly { check: is_reliable.then_some(NEW_ERROR), what: format!("one {result}") })
    }

    fn double_success(&self) -> Option<Anomaly> {
        if self.race.count(Status::Success) < 2 || self.serial.iter().any(|other| other.count(Status::Success) != 1) {
            return None;
        }
        let (_, result) = self.serial[0].results.iter().find(|(status, _)| *status != Status::Success)?;
        // It does no harm if two deletions of one thing both succeed, or if a read finds a passing state.
        let [held, rival] = &self.script.parties;
        let is_repeatable = matches!(&held.work, Work::Request(it) if http::is_idempotent(&it.bytes));
        let is_harmless = (is_repeatable && self.script.is_symmetric() || held.only_reads || rival.only_reads)
            && self.serial.iter().any(|other| self.is_alike(&self.race.state, &other.state, &STORED));
        let what = format!("both succeed, but in a serial order one {result}");
        Some(Anomaly { check: (!is_harmless).then_some(DOUBLE_SUCCESS), what })
    }

    /// Finds the same without a status: in a serial order, the second side changes nothing.
    fn double_effect(&self, alone: [&State; 2]) -> Option<Anomaly> {
        let is_exclusive =
            self.serial.iter().zip(alone).all(|(both, first)| self.is_alike(&both.state, first, &STORED));
        let has_reader = self.script.parties.iter().any(|party| party.only_reads);
        let is_evidence = |field: &Field| {
            let is_stored = field.source == Source::Table || field.source == Source::Key && !self.uses_tables();
            is_stored
                && !self.race.state.is_renumbered(field, alone[0])
                && !self.is_invented(&self.race.state, alone, field)
        };
        let field = self.unlike_all(&self.serial).find(is_evidence).filter(|_| is_exclusive && !has_reader)?;
        let contrast = self.race.state.contrast(&field, &self.serial[0].state);
        let what = format!("both take effect, but in a serial order only the first does: {contrast}");
        Some(Anomaly { check: Some(DOUBLE_SUCCESS), what })
    }

    fn extra_row(&self) -> Option<Anomaly> {
        let (ours, usual) = (&self.race.state, &self.serial[0]);
        let is_extra = |field: &Field| {
            // Background work may just be behind, as when it has to retry a job.
            let is_duplicate = || ours.extra_row(&field.collection, &usual.state).is_some_and(|(_, count)| count > 1);
            matches!((field.source, &field.path), (Source::Table | Source::Queue, None))
                && self.serial.iter().chain(&self.allowed).all(|other| ours.count(field) > other.state.count(field))
                && (!self.has_background() || is_duplicate())
        };
        self.unlike_all(&self.serial).find(is_extra).map(|field| self.of_field(Some(EXTRA_ROW), &field, usual))
    }

    /// Finds a field that is as if one side had run `alone`, although no serial order leaves it so.
    fn lost_update(&self, alone: [&State; 2]) -> Option<Anomaly> {
        let ours = &self.race.state;
        // If the tables are those of one serial order, everything that is derived from them must fit that order.
        let fits = |other: &&Arc<Outcome>| self.uses_tables() && self.is_alike(ours, &other.state, &[Source::Table]);
        let fitting: Vec<_> = self.serial.iter().filter(fits).cloned().collect();
        let usual = if fitting.is_empty() { &self.serial[..] } else { &fitting };
        let is_lost = |field: &Field| {
            let [held, rival] = alone.map(|state| state.values(field));
            let counts = match field.source {
                Source::Table => self.serial.iter().all(|other| other.state.values(field) != ours.values(field)),
                Source::Key if self.race.counters.contains(&field.collection) => false,
                Source::Key => field.path.is_some() && !self.may_be_evicted(field, ours, &usual[0].state),
                Source::Probe => !ours.is_renumbered(field, &usual[0].state),
                Source::Queue | Source::Calls | Source::Replies => false,
            };
            counts && [held, rival].contains(&ours.values(field)) && !self.is_invented(&usual[0].state, alone, field)
        };
        let field = self.unlike_all(usual).find(is_lost)?;
        let [held, rival] = &self.script.parties;
        let is_mixed = self.serial.iter().any(|other| other.state.values(&field) == ours.values(&field));
        let check = match field.source {
            Source::Table => Some(LOST_UPDATE),
            // A slow reader can fill almost any cache with an old value, and most applications accept that.
            _ if held.only_reads && !self.script.is_symmetric() => None,
            _ if rival.only_reads != held.only_reads || is_mixed => Some(STALE_CACHE),
            _ => Some(LOST_UPDATE),
        };
        Some(self.of_field(check, &field, &usual[0]))
    }

    /// Returns whether `one` state may differ from the `other` only because a cache has dropped a key.
    fn may_be_evicted(&self, field: &Field, one: &State, other: &State) -> bool {
        let [ours, theirs] = [one, other].map(|state| state.count(&Field { path: None, ..field.clone() }));
        // Keys whose names are hashes form one collection.
        let has_fewer = ours < theirs && surplus(one.values(field), other.values(field)).next().is_none();
        field.source == Source::Key && (ours == 0 || has_fewer && self.uses_tables())
    }

    fn uses_tables(&self) -> bool {
        self.race.state.fields().any(|field| field.source == Source::Table)
    }

    /// Returns whether a field differs from the states after one side `alone` only by values that the second side has made
    /// up, such as a random code. If both sides do that, it does not matter whose value stays.
    fn is_invented(&self, state: &State, alone: [&State; 2], field: &Field) -> bool {
        let [held, rival] = alone.map(|state| state.values(field));
        let is_invention = |value: &str| {
            !held.contains_key(value) && words(value).any(|word| self.race.inventions.contains(&value[word]))
        };
        held == rival
            && state.count(field) == alone[0].count(field)
            && surplus(state.values(field), held).all(is_invention)
    }

    fn other_difference(&self) -> Option<Anomaly> {
        let (ours, [(_, held), (_, rival)]) = (&self.race.state, &self.race.results);
        let notable = |other: &Outcome| -> Vec<Field> {
            let is_cached =
                |it: &Field| self.may_be_evicted(it, ours, &other.state) || self.may_be_evicted(it, &other.state, ours);
            self.differences(ours, &other.state)
                .filter(|it| !(ours.is_renumbered(it, &other.state) || self.uses_tables() && is_cached(it)))
                .collect()
        };
        match self.allowed.iter().map(|other| (notable(other), other)).min_by_key(|(fields, _)| fields.len()) {
            Some((fields, nearest)) => Some(self.of_field(None, fields.first()?, nearest)),
            // A serial order has an error instead of this result.
            None if self.race.count(Status::Success) == 2 => None,
            None => Some(Anomaly { check: None, what: format!("one {held}, and the other {rival}") }),
        }
    }
}
