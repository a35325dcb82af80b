//! [`Walk`]: tries several faults at each point of one plain run. The points are crash points, or single faults at requests.

use std::io::Write as _;
use std::time::Instant;

use super::progress::Progress;
use super::{CausedFailure, End, declared_faults, plain};
use crate::search::builder::Search;
use crate::search::found::Found;
use crate::search::main_loop::RunDigest;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::seeds::Cases;
use tumult_base::judge::Obligation;
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// A batch of runs has whole points, and at least this many faults.
pub(super) const BATCH: usize = 128;
/// The same for each job of a walk that continues after a failure.
const BATCH_PER_JOB: usize = 8;

/// The index of a point, and of one of its faults.
pub(super) type Trial = (usize, usize);

/// The runs with the same number of faults.
#[derive(Clone, Copy)]
pub(super) struct Round {
    pub(super) faults: u32,
    /// Whether it may skip the points that an interrupted search has tried.
    pub(super) can_resume: bool,
}

/// The state of a search over points.
pub(super) struct Walk<'a> {
    search: &'a Search,
    /// Decides whether the walk continues after a failure.
    runner: &'a Runner<'a>,
    progress: Progress,
    /// The run without a fault has the number 0, and the others follow in the order of the `trials`.
    pub(super) digests: Vec<(u64, RunDigest)>,
    trials: Vec<Trial>,
    test_failures: Vec<CausedFailure>,
    /// Number of points whose faults were all tried, and of all points.
    pub(super) done: usize,
    total: usize,
    can_resume: bool,
}

impl Search {
    /// Returns the settings of a run with the declared faults, and without random decisions.
    pub(super) fn plain_settings(&self, runner: &Runner<'_>) -> SimConfig {
        let config = SimConfig { choices: plain(), ..self.settings_of(runner, self.only_case().0) };
        SimConfig { plan: Some(declared_faults(&runner.run_one(&config, false, Padding::NONE))), ..config }
    }

    /// Returns the settings that an interrupted search must have had, if this one is to continue it.
    pub(super) fn identity(&self, SimConfig { seed, schedule, search, .. }: &SimConfig) -> String {
        let options = (search.disk, search.realism, search.must_pass, self.only_case().1);
        format!("{} {seed} {schedule} {options:?} {:?} {:?}", self.subject.id, self.bounds, self.focus)
    }
}

impl<'a> Walk<'a> {
    /// Begins with the `first` run. `unit` names the points, in the plural.
    pub(super) fn new(
        (search, runner): (&'a Search, &'a Runner<'a>),
        (config, first): (&SimConfig, RunOutcome),
        unit: &'static str,
        begun: Instant,
    ) -> Self {
        let progress = Progress::new(search.folder.as_deref(), &search.identity(config), &first, unit, begun);
        let digests = vec![(0, search.digest(0, config, first))];
        Self {
            search,
            runner,
            progress,
            digests,
            trials: vec![],
            test_failures: vec![],
            done: 0,
            total: 0,
            can_resume: false,
        }
    }

    /// Tries as many faults at each point as its entry of `counts` says, unless the first run has failed. A further round has
    /// further points. Also returns the result of `follow` for each run.
    pub(super) fn run<T: Send + 'static>(
        &mut self,
        Round { faults, can_resume }: Round,
        counts: &[usize],
        config_of: &(dyn Fn(Trial) -> SimConfig + Sync),
        follow: &(dyn Fn(&RunOutcome) -> T + Sync),
    ) -> (End, Vec<(Trial, T)>) {
        let mut followed = vec![];
        if self.digests[0].1.failure.is_some() {
            return (End::Failed, followed);
        }
        (self.total, self.can_resume) = (counts.len(), can_resume);
        if can_resume {
            self.done = self.done.max(self.progress.resume(faults, counts.len()));
        }
        self.search.state.plan(counts[self.done..].iter().sum());
        let (resumed, unlimited, mut has_failed) = (self.done, self.runner.without_deadline(), false);
        let mut limited = Runner { deadline: self.runner.deadline, ..self.runner.without_deadline() };
        let batch = if limited.stops_at_failure { BATCH } else { BATCH_PER_JOB.saturating_mul(limited.jobs) };
        for (point, count) in counts.iter().enumerate().skip(resumed) {
            self.trials.extend((0..*count).map(|fault| (point, fault)));
            let (before, end) = (self.digests.len(), 1 + self.trials.len());
            if point > resumed && end - before < batch && point + 1 < counts.len() {
                continue;
            }
            // The first point ignores the time budget, so that each search checks something, and the next one goes on.
            let runner = if point == resumed { &unlimited } else { &limited };
            let case = |n: u64| (n, config_of(self.trials[n as usize - 1]));
            let keep = |config: &SimConfig, outcome: RunOutcome| {
                // The report is still far away.
                if let Some(failure) = outcome.failure.as_ref().filter(|_| !runner.stops_at_failure) {
                    self.search.state.note_failure(&self.search.subject, config, failure);
                }
                (follow(&outcome), self.search.digest(before as u64, config, outcome))
            };
            let made = self.search.state.while_walking(|| runner.run_each(before as u64..end as u64, &case, &keep));
            has_failed |= made.iter().any(|(_, (_, run))| run.failure.is_some());
            // A run may have begun after the first one that the time budget has left out.
            let complete = before + (before as u64..).zip(&made).take_while(|(n, (number, _))| n == number).count();
            for (number, (result, digest)) in made {
                let trial = self.trials[number as usize - 1];
                followed.push((trial, result));
                let failure = digest.test_failure.as_deref().cloned();
                self.test_failures
                    .extend(failure.map(|failure| CausedFailure::of(failure, &self.search.subject, &config_of(trial))));
                self.digests.push((number, digest));
            }
            self.done = self.trials.get(complete - 1).map_or(point + 1, |(unfinished, _)| *unfinished);
            self.progress.update(faults, self.done, self.total, can_resume && !has_failed, complete < end);
            if complete < end || has_failed && self.runner.stops_at_failure {
                break;
            }
            if has_failed {
                limited.deadline.get_or_insert(Instant::now() + self.search.after_failure.unwrap_or_default());
            }
        }
        if !has_failed && self.done < self.total {
            return (End::Interrupted, followed);
        }
        if can_resume || has_failed {
            self.progress.clear();
        }
        (if has_failed { End::Failed } else { End::Passed }, followed)
    }

    /// Returns the runs that have failed with a fault of the search.
    pub(super) fn failures(&self) -> impl Iterator<Item = (Trial, &RunDigest)> {
        let failed = self.digests[1..].iter().filter(|(_, run)| run.failure.is_some());
        failed.map(|(number, run)| (self.trials[*number as usize - 1], run))
    }

    /// Reports the first failure with the `note`, or else prints the note of a search that has passed.
    pub(super) fn conclude(self, end: End, note: &str, begun: Instant) -> Found {
        let Self { search, runner, progress, digests, test_failures, done, total, can_resume, .. } = self;
        let mut one = Search { cases: Cases::Given(vec![search.only_case().0]), ..search.clone() };
        one.warnings.extend((end == End::Failed).then(|| note.to_owned()));
        let mut found = one.conclude(runner, &digests, None, begun.elapsed());
        found.test_failures = CausedFailure::grouped(test_failures);
        // A run that passed may turn out to be nondeterministic. Then nothing is known.
        if found.failure().is_some() {
            return found;
        }
        found.ledger.record(Obligation::Search, "", end == End::Passed, &|| {
            let (unit, fix) =
                (progress.unit, if can_resume { "run the test again to continue" } else { "allow more time" });
            format!("the time budget ended the search after {done} of {total} {unit}; {fix}")
        });
        if !search.subject.is_ordinary() && search.in_harness && end == End::Passed && total > 0 {
            // The harness would hide captured output of passing tests.
            _ = std::io::stderr().write_all(format!("note: {}: {note}\n", search.subject.path).as_bytes());
        }
        found
    }
}
