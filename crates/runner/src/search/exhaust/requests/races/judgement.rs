//! [`Judgement`]: the rules that recognize each kind of anomaly.
//!
//! *Must never* take a mere difference for a bug. Each failing kind needs evidence of its own.

use std::sync::Arc;

use super::super::state::{Field, Source, State, surplus};
use super::anomaly::{Anomaly, Check, SIDES};
use super::http;
use super::outcome::{Outcome, Status};
use tumult_base::{VecSet, fixed_words, words};
use tumult_scenario::races::{Script, Side, Work};

const DOUBLE_SUCCESS: Check = ("DOUBLE_SUCCESS", "only one of two conflicting requests may succeed");
const EXTRA_ROW: Check = ("EXTRA_ROW", "a race must not add a row");
const LOST_UPDATE: Check = ("LOST_UPDATE", "a race must not lose an update");
const STALE_CACHE: Check = ("STALE_CACHE", "a race must not leave a cache stale");
pub(super) const NEW_ERROR: Check = ("NEW_ERROR", "a race must not cause a server error");

/// The sources that a server keeps.
const STORED: [Source; 3] = [Source::Table, Source::Queue, Source::Key];

pub(super) struct Judgement<'a> {
    pub(super) race: &'a Outcome,
    pub(super) script: &'a Script,
    pub(super) serial: [Arc<Outcome>; 2],
    /// The outcomes that fit the results of the race.
    pub(super) allowed: Vec<Arc<Outcome>>,
    /// The fields that vary between runs in the same order.
    pub(super) noise: VecSet<Field>,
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

    /// Returns whether the race differs from an allowed outcome at most in its replies and calls.
    pub(super) fn has_allowed_data(&self) -> bool {
        let is_data = |field: Field| !matches!(field.source, Source::Replies | Source::Calls);
        self.allowed.iter().any(|other| !self.differences(&self.race.state, &other.state).any(is_data))
    }

    fn has_background(&self) -> bool {
        self.script.parties.iter().any(|party| matches!(party.work, Work::Background(_)))
    }

    pub(super) fn new_error(&self) -> Option<Anomaly> {
        let ((_, result), failed) =
            self.race.results.iter().zip(&self.script.parties).find(|(it, _)| it.0 == Status::Error)?;
        let is_new = self.serial.iter().all(|other| other.count(Status::Error) < self.race.count(Status::Error));
        // A wait for background work can exceed a timeout, and no run can tell that from the effect of that work.
        let is_reliable =
            !matches!((&failed.work, &self.script.party(Side::Rival).work), (Work::Request(_), Work::Background(_)));
        is_new.then(|| Anomaly { check: is_reliable.then_some(NEW_ERROR), what: format!("one {result}") })
    }

    pub(super) fn double_success(&self) -> Option<Anomaly> {
        let [held_first, rival_first] = &self.serial;
        let is_exclusive =
            held_first.is_refused(Side::Rival, rival_first) && rival_first.is_refused(Side::Held, held_first);
        if !is_exclusive || self.has_refusal() {
            return None;
        }
        let (_, result) = &held_first.results[Side::Rival as usize];
        // It does no harm if two deletions of one thing both succeed, or if a read finds a passing state.
        let [held, rival] = &self.script.parties;
        let is_repeatable = matches!(&held.work, Work::Request(it) if http::is_idempotent(&it.bytes));
        let is_harmless = (is_repeatable && self.script.is_symmetric() || held.only_reads || rival.only_reads)
            && self.serial.iter().any(|other| self.is_alike(&self.race.state, &other.state, &STORED));
        let what = format!("both succeed, but in a serial order one {result}");
        Some(Anomaly { check: (!is_harmless).then_some(DOUBLE_SUCCESS), what })
    }

    /// Finds the same without a status: in a serial order, the second side changes nothing.
    pub(super) fn double_effect(&self, alone: [&State; 2]) -> Option<Anomaly> {
        let is_exclusive =
            self.serial.iter().zip(alone).all(|(both, first)| self.is_alike(&both.state, first, &STORED));
        let has_reader = self.script.parties.iter().any(|party| party.only_reads);
        let is_evidence = |field: &Field| {
            let is_stored = field.source == Source::Table || field.source == Source::Key && !self.uses_tables();
            is_stored
                && !self.has_new_kind_of_row(field)
                && !self.race.state.is_renumbered(field, alone[0])
                && !self.is_invented(&self.race.state, alone, field)
        };
        let field = self.unlike_all(&self.serial).find(is_evidence).filter(|_| is_exclusive && !has_reader)?;
        let contrast = self.race.state.contrast(&field, &self.serial[0].state);
        let what = format!("both take effect, but in a serial order only the first does: {contrast}");
        Some(Anomaly { check: Some(DOUBLE_SUCCESS), what })
    }

    pub(super) fn extra_rows(&self) -> Vec<Anomaly> {
        let (ours, usual) = (&self.race.state, &self.serial[0]);
        let is_extra = |field: &Field| {
            // Background work may just be behind, as when it has to retry a job.
            let is_duplicate = || ours.extra_row(&field.collection, &usual.state).is_some_and(|(_, count)| count > 1);
            matches!((field.source, &field.path), (Source::Table | Source::Queue, None))
                && self.serial.iter().chain(&self.allowed).all(|other| ours.count(field) > other.state.count(field))
                && (!self.has_background() || is_duplicate())
                && !self.has_new_kind_of_row(field)
        };
        self.unlike_all(&self.serial)
            .filter(is_extra)
            .map(|field| self.of_field(Some(EXTRA_ROW), &field, usual))
            .collect()
    }

    /// Finds the fields that are as if one side had run `alone`, although no serial order leaves them so.
    pub(super) fn lost_updates(&self, alone: [&State; 2]) -> Vec<Anomaly> {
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
        self.unlike_all(usual)
            .filter(is_lost)
            .map(|it| self.of_field(self.check_of_loss(&it), &it, &usual[0]))
            .collect()
    }

    fn check_of_loss(&self, field: &Field) -> Option<Check> {
        let [held, rival] = &self.script.parties;
        let is_mixed = self.serial.iter().any(|other| other.state.values(field) == self.race.state.values(field));
        match field.source {
            Source::Table => Some(LOST_UPDATE),
            // A slow reader can fill almost any cache with an old value, and most applications accept that.
            _ if held.only_reads && !self.script.is_symmetric() => None,
            _ if rival.only_reads != held.only_reads || is_mixed => Some(STALE_CACHE),
            _ => Some(LOST_UPDATE),
        }
    }

    /// Returns whether a collection has gained a row of a kind that no serial order writes, such as the log of a conflict.
    fn has_new_kind_of_row(&self, rows: &Field) -> bool {
        let (ours, rows) = (&self.race.state, Field { path: None, ..rows.clone() });
        let has_new_word = |field: &Field| {
            let usual = self.serial.iter().flat_map(|other| other.state.values(field).keys());
            let usual: VecSet<&str> = usual.flat_map(|value| fixed_words(value)).collect();
            // A random token has short pieces, or both cases.
            let is_word = |it: &str| it.len() > 3 && (it[1..] == it[1..].to_lowercase() || it == it.to_uppercase());
            ours.values(field).keys().flat_map(|value| fixed_words(value)).any(|it| is_word(it) && !usual.contains(it))
        };
        let mut fields = ours.fields().filter(|it| it.collection == rows.collection && !self.noise.contains(it));
        // A table that each start leaves empty holds work that is still to be done.
        let is_backlog = self.script.is_of_start() && self.serial.iter().all(|other| other.state.count(&rows) == 0);
        ours.count(&rows) > self.serial[0].state.count(&rows) && (is_backlog || fields.any(has_new_word))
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

    /// Returns whether a difference from an `allowed` state is not even worth listing.
    fn is_expected(&self, field: &Field, allowed: &State) -> bool {
        let ours = &self.race.state;
        let is_cached = self.may_be_evicted(field, ours, allowed) || self.may_be_evicted(field, allowed, ours);
        // A rate limiter also counts a refused request.
        let is_counted =
            self.race.counters.contains(&field.collection) && ours.values(field) == self.serial[0].state.values(field);
        let is_refusal = field.source == Source::Replies && self.has_refusal();
        ours.is_renumbered(field, allowed) || self.uses_tables() && is_cached || is_counted || is_refusal
    }

    pub(super) fn has_refusal(&self) -> bool {
        SIDES.into_iter().any(|side| self.race.is_refused(side, &self.serial[side as usize]))
    }

    pub(super) fn other_difference(&self) -> Option<Anomaly> {
        let [(_, held), (_, rival)] = &self.race.results;
        let notable = |other: &Outcome| -> Vec<Field> {
            self.differences(&self.race.state, &other.state).filter(|it| !self.is_expected(it, &other.state)).collect()
        };
        match self.allowed.iter().map(|other| (notable(other), other)).min_by_key(|(fields, _)| fields.len()) {
            Some((fields, nearest)) => Some(self.of_field(None, fields.first()?, nearest)),
            // A serial order has an error instead of this result.
            None if self.race.count(Status::Success) == 2 => None,
            None => Some(Anomaly { check: None, what: format!("one {held}, and the other {rival}") }),
        }
    }
}
