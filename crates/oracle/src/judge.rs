//! [`judge`]: names the harm in each mismatch between a run and its nearest reference.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::mismatch::{Mismatch, mismatches};
use crate::nearest::{self, Bounds, Candidate, Nearest};
use crate::noise::{Noise, Row, View};
use crate::observation::{Answer, Observation, Place, Question, Round, STATUS, Source};
use crate::profile::{Effect, effects_between};
use crate::{Difference, Extent, Harm, History, Operation, Profile, References, Schedule, Value};

/// The effort with which a difference is checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rigour {
    /// Only the noise of the profile is excused.
    Suspect,
    /// The nearest reference is also repeated with variations, which excuses the noise of its own schedule.
    Confirm,
}

/// The result of a comparison.
#[derive(Clone, Debug, Default)]
pub struct Judgement {
    /// The differences, the gravest first. The run passes if there are none, and if the judgement is complete.
    pub differences: Vec<Difference>,
    /// The reference that they refer to.
    pub nearest: Schedule,
    /// Whether each mismatch is decided. A run can have too many possible references, or one that cannot be made.
    pub is_complete: bool,
}

impl Judgement {
    /// Returns the gravest difference of each read, and of each write whose harm no read shows. The others follow from these.
    pub fn causes(&self) -> impl Iterator<Item = &Difference> {
        let (mut reads, mut writes) = (BTreeSet::new(), BTreeSet::new());
        let shown =
            self.differences.iter().filter(|difference| difference.is_reliable && difference.question.is_some());
        writes.extend(shown.map(|difference| difference.operation));
        self.differences.iter().filter(move |difference| match difference.question {
            Some(question) => reads.insert(question.operation),
            None => writes.insert(difference.operation),
        })
    }
}

/// Compares a run with the references of its history.
pub fn judge(
    run: &Observation,
    history: &History,
    profile: &Profile,
    references: References<'_>,
    rigour: Rigour,
) -> Judgement {
    let references = &|schedule: &Schedule| references(schedule).filter(|run| run.unread.is_subset(&profile.unread));
    let with = |noise: &Noise| {
        let run = noise.view(run);
        let nearest = nearest::find(&run, history, noise, references)?;
        let Candidate { extents, view, .. } = &nearest.candidate;
        let totals = LazyCell::new(|| {
            let half = references(&history.schedule(extents, false).first_half());
            half.map_or_default(|half| effects_between(&noise.view(&half), view))
        });
        let case = Case { run: &run, history, profile, nearest: &nearest, totals: &|place| totals.get(place) };
        Some((case.judgement(), extents.clone()))
    };
    let Some((judgement, extents)) = with(&profile.noise) else { return Judgement::default() };
    if rigour == Rigour::Suspect || judgement.differences.is_empty() && judgement.is_complete {
        return judgement;
    }
    let Some((usual, varied)) = references(&judgement.nearest).zip(references(&history.schedule(&extents, true)))
    else {
        return judgement;
    };
    let mut noise = profile.noise.clone();
    noise.learn([&usual, &varied]);
    let mut judgement = with(&noise).map_or_default(|(judgement, _)| judgement);
    // The requests of different clients can overlap too. A place is in order if it matches after any of their orders.
    for schedule in judgement.nearest.in_fixed_orders() {
        let other = (!judgement.differences.is_empty()).then(|| references(&schedule)).flatten();
        if let Some(other) = other.filter(|other| other.answered == usual.answered) {
            let left = mismatches(&noise.view(run), &noise.view(&other), &[]);
            judgement.differences.retain(|difference| left.iter().any(|mismatch| mismatch.group.0 == difference.place));
        }
    }
    judgement
}

struct Case<'a> {
    run: &'a View,
    history: &'a History,
    profile: &'a Profile,
    nearest: &'a Nearest,
    /// Returns the change of a place by the later passes of the nearest reference. The profile knows only first passes,
    /// which create an item that the others add to.
    totals: &'a dyn Fn(&Place) -> Option<&'a Effect>,
}

/// A harm, whether it is reliable, and its write.
type Finding = (Harm, bool, Option<Operation>);

impl Case<'_> {
    fn judgement(&self) -> Judgement {
        let Nearest { candidate, is_certain, .. } = self.nearest;
        // A later round only tells something new if the earlier ones are as usual.
        let round = |mismatch: &Mismatch| mismatch.group.1.map(|question| question.round);
        let rounds: BTreeSet<Round> = candidate.mismatches.iter().filter_map(round).collect();
        let mut differences = self.differences(&|mismatch| round(mismatch) <= rounds.first().copied());
        // A failed write may leave something behind, but that does not excuse an acknowledged retry without its effect.
        if rounds == [Round::Read, Round::Reread].into() && !differences.iter().any(|known| known.is_reliable) {
            differences.extend(self.differences(&|mismatch| self.lacks_effect_of_retry(mismatch)));
        }
        differences.sort_by_key(|difference| (!difference.is_reliable, difference.harm));
        Judgement { differences, nearest: self.history.schedule(&candidate.extents, false), is_complete: *is_certain }
    }

    fn lacks_effect_of_retry(&self, mismatch: &Mismatch) -> bool {
        let is_of_retry = |question: Question| question.round == Round::Reread && self.failed_write(question).is_some();
        mismatch.group.1.is_some_and(is_of_retry) && !mismatch.fields()[0].is_empty()
    }

    /// Names the harm in the chosen mismatches of the nearest reference.
    fn differences(&self, is_chosen: &dyn Fn(&Mismatch) -> bool) -> Vec<Difference> {
        let Nearest { candidate, bounds, is_certain } = self.nearest;
        let mut differences: Vec<Difference> = vec![];
        for mismatch in candidate.mismatches.iter().filter(|mismatch| is_chosen(mismatch)) {
            let is_confirmed = bounds.as_ref().is_some_and(|bounds| bounds.confirm(self.run, mismatch));
            if !is_confirmed && !is_certain {
                continue;
            }
            let finding = match mismatch.group.1 {
                Some(question) => self.of_reply(mismatch, question, is_confirmed),
                None => self.of_data(mismatch, is_confirmed),
            };
            let Some((harm, is_reliable, operation)) = finding else { continue };
            let is_reliable =
                is_reliable && !(self.history.has_repetitions && matches!(harm, Harm::Duplicated | Harm::Wrong));
            let place = &mismatch.group.0;
            let operation = operation.map(|write| self.sent_writer(write, place));
            let is_same = |known: &&mut Difference| {
                (known.harm, known.is_reliable, known.operation, &known.place) == (harm, is_reliable, operation, place)
            };
            if let Some(known) = differences.iter_mut().find(is_same) {
                known.count += 1;
                continue;
            }
            let views = [self.run, &candidate.view];
            differences.push(Difference { operation, ..Difference::of(mismatch, views, harm, is_reliable) });
        }
        differences
    }

    /// Returns the `usual` writer of a place, or one that takes its role if its client has sent nothing.
    fn sent_writer(&self, usual: Operation, place: &Place) -> Operation {
        let mut writers = [usual].into_iter().chain(self.profile.writers(place).map(|(writer, _)| writer));
        writers.find(|writer| self.history.passes.iter().any(|pass| pass.client == writer.client)).unwrap_or(usual)
    }

    /// Returns the doubtful steps, each with its pass and its extent in the nearest reference.
    fn doubts(&self) -> impl Iterator<Item = (Operation, u64, Extent)> {
        self.history.doubts.iter().zip(&self.nearest.candidate.extents).map(|(doubt, extent)| {
            let pass = &self.history.passes[doubt.pass];
            (Operation { client: pass.client, step: pass.acknowledged }, pass.number, *extent)
        })
    }

    /// Returns the failed write that a question is about, if it names a pass.
    fn failed_write(&self, question: Question) -> Option<(Operation, Extent)> {
        let mut passes = self.history.passes.iter();
        let pass =
            passes.find(|pass| (pass.client, Some(pass.number)) == (question.operation.client, question.pass))?;
        let write = Operation { client: pass.client, step: pass.acknowledged };
        let extent =
            self.doubts().find(|(step, number, _)| (*step, *number) == (write, pass.number)).map(|doubt| doubt.2);
        let extent = extent.or((question.round > Round::Read).then_some(Extent::Nothing))?;
        self.profile.effects.contains_key(&write).then_some((write, extent))
    }

    /// Returns a failed write that changes a place, or else any.
    fn failed_writer(&self, place: &Place) -> Option<Operation> {
        let mut failed = self.doubts().map(|(step, ..)| step).filter(|step| self.profile.effects.contains_key(step));
        let first = failed.next()?;
        let writes = |step: &Operation| self.profile.writers(place).any(|(writer, _)| writer == *step);
        [first].into_iter().chain(failed).find(writes).or(Some(first))
    }

    fn of_reply(&self, mismatch: &Mismatch, question: Question, is_confirmed: bool) -> Option<Finding> {
        let (place, [lacks, adds]) = (&mismatch.group.0, mismatch.fields());
        let has_status = |row: &Row, answer: Answer| {
            row.iter().any(|(path, code)| path == STATUS && code.text() == Some(answer.code()))
        };
        let failed = self.failed_write(question);
        if question.round == Round::Retry {
            let is_blocked = has_status(&adds, Answer::Error) || has_status(&adds, Answer::Conflict);
            let is_undone = failed.is_some_and(|(_, extent)| extent == Extent::Nothing);
            return has_status(&lacks, Answer::Success).then_some((
                Harm::Partial,
                is_blocked && is_undone,
                Some(question.operation),
            ));
        }
        let writer = self.profile.writers(place).next_back().map(|(writer, _)| writer);
        let is_written = |path: &String| self.profile.writers(place).any(|(_, effect)| effect.paths.contains(path));
        let is_missed = |(path, value): &(String, Value)| {
            !value.is_blank() && (mismatch.actual.is_none() || path == STATUS || is_written(path))
        };
        let (harm, is_reliable) = if mismatch.expected.is_none() {
            return self.of_excess(mismatch, is_confirmed).map(|(harm, _, write)| (harm, true, write));
        } else if lacks.iter().any(is_missed) {
            let is_number = lacks.iter().all(|(path, _)| path != STATUS) && mismatch.numbers().is_some();
            (if is_number { Harm::Wrong } else { Harm::Lost }, true)
        } else {
            // In a text, a second item mostly adds words that are there already.
            let is_copy = |field: &&(String, Value)| {
                is_written(&field.0) && mismatch.expected.as_ref().is_some_and(|row| row.binary_search(field).is_ok())
            };
            let is_repetition = lacks.is_empty() && 2 * adds.iter().filter(is_copy).count() >= adds.len();
            (if is_repetition { Harm::Duplicated } else { Harm::Wrong }, is_repetition)
        };
        // Only an earlier write can have made the data that is gone.
        let is_gone = has_status(&adds, Answer::Absent) && is_confirmed && question.round == Round::Read;
        match failed {
            Some((write, _)) if !is_gone => Some((Harm::Partial, is_reliable, Some(write))),
            None if !is_confirmed || question.round == Round::Reread => {
                Some((Harm::Partial, is_reliable, self.failed_writer(place).or(writer)))
            }
            _ => Some((harm, is_reliable, writer)),
        }
    }

    fn of_data(&self, mismatch: &Mismatch, is_confirmed: bool) -> Option<Finding> {
        let place = &mismatch.group.0;
        let Some((first, _)) = self.profile.writers(place).next() else {
            if mismatch.actual.as_ref().is_some_and(|row| self.run.cached.contains(&(place.clone(), row.clone()))) {
                return Some((Harm::Lost, true, None));
            }
            // A system also logs its errors, and keeps records about itself. Only the loss of its first data is notable.
            return (mismatch.actual.is_none() && place.source != Source::Call).then_some((Harm::Lost, false, None));
        };
        let (harm, is_reliable, write) = match (&mismatch.expected, &mismatch.actual) {
            (None, _) => self.of_excess(mismatch, is_confirmed)?,
            (Some(_), Some(_)) => self.of_change(mismatch).unwrap_or((Harm::Wrong, false, Some(first))),
            (Some(row), None) => {
                let adding = self.profile.writers(place).find(|(_, effect)| effect.adds);
                let is_data = !(place.source.is_table() && self.profile.noise.is_mark_of_time(place, row));
                (Harm::Lost, is_data, Some(adding.map_or(first, |(writer, _)| writer)))
            }
        };
        let Some(failed) = self.failed_writer(place).filter(|_| !is_confirmed) else {
            return Some((harm, is_reliable, write));
        };
        // If the reads show no effect, the rest is a leftover. Around a call, a pending row is the usual design.
        let is_incomplete = if self.profile.shows_at(failed, Source::is_reply) {
            harm == Harm::Lost || mismatch.expected.is_none() && self.has_removed(failed, place)
        } else {
            !self.profile.shows_at(failed, |source| source == Source::Call) && !self.has_recorded_failure()
        };
        Some((Harm::Partial, is_reliable && is_incomplete, Some(failed)))
    }

    /// Returns whether a `failed` write has taken effect, and should so have removed an item from a place.
    fn has_removed(&self, failed: Operation, place: &Place) -> bool {
        self.doubts().any(|(step, _, extent)| step == failed && extent != Extent::Nothing)
            && self.profile.writers(place).any(|(write, effect)| write == failed && effect.removes && !effect.adds)
    }

    /// Returns whether a row has a text that no reference has, such as the state of work that has been given up.
    fn has_recorded_failure(&self) -> bool {
        let views = self.nearest.bounds.iter().flat_map(Bounds::views);
        let is_new = |mismatch: &Mismatch| {
            let rows = || views.clone().filter_map(|view| view.groups.get(&mismatch.group)).flat_map(BTreeMap::keys);
            let is_text = |value: &Value| value.text().is_some() && !value.is_blank() && value.number().is_none();
            mismatch.fields()[1].iter().any(|field| is_text(&field.1) && rows().all(|row| !row.contains(field)))
        };
        let mut written = self.nearest.candidate.mismatches.iter();
        written.any(|mismatch| self.profile.writers(&mismatch.group.0).next().is_some() && is_new(mismatch))
    }

    /// Judges an item that the reference lacks.
    fn of_excess(&self, mismatch: &Mismatch, is_confirmed: bool) -> Option<Finding> {
        let (group, row) = (&mismatch.group, mismatch.actual.as_ref()?);
        let (place, nearest) = (&group.0, &self.nearest.candidate.view);
        if !is_confirmed {
            return Some((Harm::Partial, true, self.failed_writer(place)));
        }
        if self.run.size(group) <= nearest.size(group) {
            // It replaces an item whose loss is a mismatch too.
            return None;
        }
        let views = self.nearest.bounds.as_ref()?.views();
        let is_copy = views.iter().any(|view| view.count(group, row).sure > 0);
        let [adding, removing] = [true, false].map(|adds| {
            let mut writers = self.profile.writers(place);
            writers.find(|(_, effect)| if adds { effect.adds } else { effect.removes }).map(|(writer, _)| writer)
        });
        if is_copy {
            Some((Harm::Duplicated, true, adding))
        } else if views.iter().any(|view| self.run.size(group) <= view.size(group))
            && self.failed_writer(place).is_some()
        {
            Some((Harm::Partial, false, self.failed_writer(place)))
        } else if removing.is_some() {
            Some((Harm::Lost, true, removing))
        } else {
            Some((Harm::Duplicated, adding.is_some(), adding))
        }
    }

    /// Judges a stored item with other values. Returns `None` unless a lost or a repeated write explains one of them.
    fn of_change(&self, mismatch: &Mismatch) -> Option<Finding> {
        let (place, [lacks, adds]) = (&mismatch.group.0, mismatch.fields());
        let number = |row: &Row, path: &String| row.iter().find(|field| field.0 == *path)?.1.number();
        let present: BTreeSet<&String> =
            adds.iter().filter(|(_, value)| !value.is_blank()).map(|(path, _)| path).collect();
        let repeated = mismatch.repeated_paths();
        let of_sum = |effect: &Effect| {
            let is_ahead =
                |(path, grows): (&String, &bool)| Some((number(&adds, path)? > number(&lacks, path)?) == *grows);
            let is_longer = repeated.as_ref().is_some_and(|paths| paths.is_subset(&effect.updates));
            let is_ahead = effect.counters.iter().find_map(is_ahead).or(is_longer.then_some(true))?;
            Some(if is_ahead { Harm::Duplicated } else { Harm::Lost })
        };
        let of_write = |(write, effect): (Operation, &Effect)| {
            let is_emptied = |(path, value): &(String, Value)| {
                !value.is_blank() && effect.paths.contains(path) && !present.contains(path)
            };
            let is_stale = adds.iter().any(|field| effect.overwrites.contains(field)) || lacks.iter().any(is_emptied);
            Some((of_sum(effect).or(is_stale.then_some(Harm::Lost))?, write))
        };
        let (harm, write) = self.profile.writers(place).rev().find_map(of_write).or_else(|| {
            let may_be_sum = repeated.is_some() || mismatch.numbers().is_some();
            let harm = may_be_sum.then(|| of_sum((self.totals)(place)?))??;
            Some((harm, self.profile.writers(place).next_back()?.0))
        })?;
        Some((harm, true, Some(write)))
    }
}
