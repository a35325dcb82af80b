//! [`Race`]: two overlapping pieces of work. Its references are their serial orders, and those without a side that has declined.
//!
//! `replies` finds the sides that have declined their work, and `columns` names the harm in the data.
//!
//! *Must never* take a mere difference for a bug. It fails a run only if a missing or a repeated side explains it.

mod columns;
mod replies;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use crate::mismatch::{Mismatch, mismatches};
use crate::noise::{Noise, View};
use crate::observation::{Answer, KEY, Observation, Place, Question, Round, Source};
use crate::{Difference, Harm, Operation, Value};
use columns::Columns;

/// The index of the side that is held.
pub const HELD: usize = 0;
/// The index of its rival.
pub const RIVAL: usize = 1;
/// The question whose answers are the replies to the two sides.
pub const OWN: Question = Question { operation: Operation { client: 0, step: 0 }, pass: None, round: Round::Read };

/// The end of a race, or of one of its references.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The result of each side: a success, a refusal or an error.
    pub answers: [Answer; 2],
    /// The reply to each side.
    pub replies: [String; 2],
    /// The data, the calls, the replies to later reads, and the successful replies as those to [`OWN`].
    pub state: Arc<Observation>,
}

/// A reference of a race.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Order {
    /// Only these sides run, one after the other.
    Serial(Vec<usize>),
    /// The same, with other clocks and other random numbers.
    Varied(Vec<usize>),
    /// Both sides run in their order, in a run that has another seed from its beginning. There may be none.
    Reseeded,
    /// The first side is held as long as in the race, but has no rival.
    Delayed,
}

/// The kinds of work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// A request that at most fills a cache.
    Read,
    /// A request that is idempotent by definition.
    Replacement,
    /// Any other request.
    Write,
    /// The start of a process.
    Start,
    /// The work of a process, which no reference can leave out.
    Background,
}

/// The facts about a race.
#[expect(missing_debug_implementations, reason = "it has closures")]
pub struct Race<'a> {
    /// Its sides.
    pub sides: [Side; 2],
    /// Whether the rival is a copy.
    pub is_copy: bool,
    /// Its outcome.
    pub outcome: &'a Outcome,
    /// Returns whether a service has sent a value to a place during it, and does not do so without the rival.
    pub has_sent: &'a dyn Fn(&Place, &str) -> bool,
    /// Returns whether a value comes from the request of a client.
    pub is_given: &'a dyn Fn(&str) -> bool,
    /// The keys that it has changed only by atomic increments, which cannot be lost.
    pub counters: Vec<String>,
    /// Returns a reference, or the reason for which there is none.
    pub references: &'a dyn Fn(Order) -> Result<Arc<Outcome>, String>,
}

/// A way in which a race differs from all of its references.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Anomaly {
    /// This side has an error.
    Error(usize),
    /// Both sides succeed, although the second one is otherwise refused.
    BothSucceed,
    /// The sides have another combination of results.
    Results,
    /// The data or a later reply differs.
    Data(Difference),
    /// A row of the background work is missing. It is lost if a much later outcome has the same anomaly.
    Behind(Difference),
}

/// The judgement of a race.
#[derive(Debug, Default)]
pub struct Ruling {
    /// The anomalies, each with whether it fails the run. The gravest comes first.
    pub anomalies: Vec<(Anomaly, bool)>,
    /// The stored fields whose values could not be compared.
    pub varying: Vec<(Place, String)>,
}

/// A race with the references that all of its rules need.
struct Case<'a> {
    race: &'a Race<'a>,
    /// The outcomes in which each side is the first.
    serial: [Arc<Outcome>; 2],
    varied: [Arc<Outcome>; 2],
    reseeded: Option<Arc<Outcome>>,
    noise: Noise,
    view: View,
}

impl Race<'_> {
    /// Compares the race with its references.
    ///
    /// # Errors
    /// Returns the reason for which a reference is missing.
    pub fn judge(&self) -> Result<Ruling, String> {
        let serial = self.for_each_side(|first| Order::Serial(vec![first, RIVAL - first]))?;
        let plain = Noise::new(&serial.each_ref().map(|outcome| &*outcome.state));
        let view = plain.view(&self.outcome.state);
        let is_same = |other: &Arc<Outcome>| {
            other.answers == self.outcome.answers && mismatches(&view, &plain.view(&other.state), &[]).is_empty()
        };
        if serial.iter().any(is_same) {
            return Ok(Ruling::default());
        }
        let varied = self.for_each_side(|first| Order::Varied(vec![first, RIVAL - first]))?;
        let mut case = Case::new(self, serial, varied, None)?;
        let mut anomalies = case.anomalies()?;
        // Most programs have seeded their generators long before the race, so a varied order has the same random IDs.
        if matches!(anomalies.first(), Some((Anomaly::BothSucceed | Anomaly::Data(_), _)))
            && let Ok(reseeded) = (self.references)(Order::Reseeded)
        {
            case = Case::new(self, case.serial, case.varied, Some(reseeded))?;
            anomalies = case.anomalies()?;
        }

        // The hold alone may have exceeded a timeout, or have changed a recorded duration.
        let is_doubtful = matches!(anomalies.first(), Some((Anomaly::Error(_), _) | (_, false)));
        if is_doubtful && self.sides[RIVAL] != Side::Background {
            let (delayed, prompt) = ((self.references)(Order::Delayed)?, (self.references)(Order::Serial(vec![HELD]))?);
            if delayed.errors() > prompt.errors() {
                return Ok(Ruling::default());
            }
            case.noise.learn([&delayed.state, &prompt.state]);
            case.view = case.noise.view(&self.outcome.state);
            anomalies = case.anomalies()?;
        }
        let stored = case.view.groups.keys().map(|(place, _)| place).filter(|place| place.source.server().is_some());
        let varying = stored.flat_map(|place| case.noise.varying(place).map(|path| (place.clone(), path.into())));
        Ok(Ruling { anomalies, varying: varying.collect() })
    }

    fn for_each_side(&self, order: impl Fn(usize) -> Order) -> Result<[Arc<Outcome>; 2], String> {
        Ok([(self.references)(order(HELD))?, (self.references)(order(RIVAL))?])
    }

    fn is_counter(&self, key: &Value) -> bool {
        self.counters.iter().any(|name| key.text() == Some(name))
    }

    fn has(&self, side: Side) -> bool {
        self.sides.contains(&side)
    }
}

impl Outcome {
    fn errors(&self) -> usize {
        self.answers.iter().filter(|answer| **answer == Answer::Error).count()
    }
}

impl<'a> Case<'a> {
    fn new(
        race: &'a Race<'a>,
        serial: [Arc<Outcome>; 2],
        varied: [Arc<Outcome>; 2],
        reseeded: Option<Arc<Outcome>>,
    ) -> Result<Self, String> {
        let all = serial.iter().chain(&varied).chain(&reseeded);
        let mut noise = Noise::new(&all.map(|outcome| &*outcome.state).collect::<Vec<_>>());
        if let Some(reseeded) = &reseeded {
            noise.learn_random_values([&serial[HELD].state, &reseeded.state]);
            // A client may have drawn other amounts.
            let (before, alone) =
                ((race.references)(Order::Serial(vec![]))?, (race.references)(Order::Serial(vec![HELD]))?);
            let rival = if race.has(Side::Background) {
                Arc::clone(&alone)
            } else {
                (race.references)(Order::Serial(vec![RIVAL]))?
            };
            noise.keep_counters([[&before.state, &alone.state], [&rival.state, &serial[RIVAL].state]]);
        }
        serial.iter().zip(&varied).for_each(|(one, other)| noise.learn([&one.state, &other.state]));
        Ok(Self { race, serial, varied, reseeded, view: noise.view(&race.outcome.state), noise })
    }

    fn anomalies(&self) -> Result<Vec<(Anomaly, bool)>, String> {
        let (race, answers) = (self.race, self.race.outcome.answers);
        let declined = [self.has_declined(HELD)?, self.has_declined(RIVAL)?];
        let has_refusal = declined.contains(&true) || answers != [Answer::Success; 2];
        let mut allowed: Vec<_> = self.serial.iter().filter(|other| other.answers == answers).cloned().collect();
        let matches_one = |all: &[Arc<Outcome>]| all.iter().any(|other| self.mismatches(other, has_refusal).is_empty());
        let accepted: Vec<usize> = [HELD, RIVAL].into_iter().filter(|side| !declined[*side]).collect();
        if accepted.len() < 2 && accepted.iter().all(|side| answers[*side] == Answer::Success) && !matches_one(&allowed)
        {
            allowed.push((race.references)(Order::Serial(accepted))?);
        }
        if matches_one(&allowed) {
            return Ok(vec![]);
        }

        let failed = answers.iter().position(|answer| *answer == Answer::Error);
        if let Some(side) = failed.filter(|_| self.serial.iter().all(|other| other.errors() < race.outcome.errors())) {
            // A wait for background work can exceed a timeout, and no run can tell that from the effect of that work.
            let is_reliable =
                race.sides[RIVAL] != Side::Background || matches!(race.sides[side], Side::Start | Side::Background);
            return Ok(vec![(Anomaly::Error(side), is_reliable)]);
        }
        if !has_refusal && self.is_exclusive()? {
            return Ok(vec![(Anomaly::BothSucceed, !self.is_harmless_success()?)]);
        }
        // A refused request may leave the rows of its compensation. A start may fail just because of an extra row.
        if !has_refusal || race.has(Side::Start) {
            let columns = Columns::of(self, &allowed);
            let harms = columns.harms(!has_refusal)?;
            if !harms.is_empty() {
                return Ok(harms.into_iter().map(|difference| (Anomaly::Data(difference), true)).collect());
            }
            if let Some(missing) = columns.missing_row().filter(|_| race.has(Side::Background)) {
                return Ok(vec![(Anomaly::Behind(missing), false)]);
            }
        }
        let nearest =
            allowed.iter().map(|other| (self.notable(other, has_refusal), other)).min_by_key(|(all, _)| all.len());
        let listed = match nearest {
            Some((all, other)) => {
                let views = [&self.view, &self.noise.view(&other.state)];
                let mismatch = all.iter().min_by_key(|mismatch| mismatch.group.0.source.is_reply());
                mismatch.map(|mismatch| Anomaly::Data(Difference::of(mismatch, views, Harm::Wrong, false)))
            }
            // A serial order has an error instead of this result.
            None => has_refusal.then_some(Anomaly::Results),
        };
        Ok(listed.into_iter().map(|anomaly| (anomaly, false)).collect())
    }

    fn has_tables(&self) -> bool {
        self.view.groups.keys().any(|(place, _)| place.source.is_table())
    }

    /// Returns the mismatches with an outcome. The words of a refusal depend on the place at which a conflict is noticed.
    fn mismatches(&self, other: &Outcome, has_refusal: bool) -> Vec<Mismatch> {
        let theirs = self.noise.view(&other.state);
        let is_expected = |mismatch: &Mismatch| {
            has_refusal && mismatch.group.1 == Some(OWN) || mismatch.is_renumbered(&self.view, &theirs)
        };
        mismatches(&self.view, &theirs, &[]).into_iter().filter(|mismatch| !is_expected(mismatch)).collect()
    }

    /// Returns those that are worth listing.
    fn notable(&self, other: &Outcome, has_refusal: bool) -> Vec<Mismatch> {
        let has_tables = self.has_tables();
        let is_expected = |mismatch: &Mismatch| {
            let is_other_key = || mismatch.fields().iter().flatten().any(|(path, _)| path == KEY);
            // A cache can drop any key, and a rate limiter also counts a refused request.
            let is_counter =
                || mismatch.actual.iter().flatten().any(|(path, name)| path == KEY && self.race.is_counter(name));
            mismatch.group.0.source.is_key() && (has_tables && is_other_key() || has_refusal && is_counter())
        };
        self.mismatches(other, has_refusal).into_iter().filter(|mismatch| !is_expected(mismatch)).collect()
    }

    /// Returns whether two states have the same data at the `chosen` sources.
    fn is_alike(&self, states: [&Observation; 2], chosen: impl Fn(Source) -> bool) -> bool {
        let [ours, theirs] = states.map(|state| self.noise.view(state));
        let is_same = |mismatch: &Mismatch| !chosen(mismatch.group.0.source) || mismatch.is_renumbered(&ours, &theirs);
        mismatches(&ours, &theirs, &[]).iter().all(is_same)
    }

    /// Returns whether a side changes no data if it runs second.
    fn is_idle_second(&self, side: usize) -> Result<bool, String> {
        let first = RIVAL - side;
        let alone = (self.race.references)(Order::Serial(vec![first]))?;
        Ok(self.is_alike([&self.serial[first].state, &alone.state], is_stored))
    }
}

const fn is_stored(source: Source) -> bool {
    source.server().is_some()
}
