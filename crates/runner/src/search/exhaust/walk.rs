//! [`Walk`]: tries several faults at each point of one plain run. The points are crash points, single faults at requests,
//! races, or the plans of an exhaustive search.

use std::io::Write as _;
use std::ops::ControlFlow;
use std::time::Instant;

use super::progress::Progress;
use super::{CausedFailure, End, declared_faults, plain};
use crate::search::builder::Search;
use crate::search::explore::{Limits, Round};
use crate::search::found::Found;
use crate::search::main_loop::RunDigest;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::seeds::Cases;
use tumult_base::judge::Obligation;
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// The index of a point, and of one of its faults.
pub(super) type Trial = (usize, usize);

/// The runs with the same number of faults.
#[derive(Clone, Copy)]
pub(super) struct Depth {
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
    /// The name of its points, in the plural.
    unit: &'static str,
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
    ) -> Self {
        let progress = Progress::new(search.folder.as_deref(), &search.identity(config), &first);
        let digests = vec![(0, search.digest(0, config, first))];
        Self {
            search,
            runner,
            progress,
            unit,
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
        Depth { faults, can_resume }: Depth,
        counts: &[usize],
        config_of: &(dyn Fn(Trial) -> SimConfig + Sync),
        follow: &(dyn Fn(&RunOutcome) -> T + Sync),
    ) -> (End, Vec<(Trial, T)>) {
        let Self { search, runner, progress, unit, digests, trials, test_failures, done, .. } = self;
        let (search, runner, mut followed, mut has_failed) = (*search, *runner, vec![], false);
        if digests[0].1.failure.is_some() {
            return (End::Failed, followed);
        }
        (self.total, self.can_resume) = (counts.len(), can_resume);
        let saved = can_resume.then(|| progress.load::<(u32, usize)>()).flatten();
        if let Some((_, passed)) = saved.filter(|(round, passed)| *round == faults && *passed <= counts.len()) {
            eprintln!(
                "note: continuing an interrupted search: {passed} of {} {unit} have passed already",
                counts.len()
            );
            *done = passed.max(*done);
        }
        let first = digests.len() as u64;
        // The first point ignores the time budget, so that each search checks something, and the next one goes on.
        let exempt = first + counts.get(*done).map_or(0, |count| *count as u64);
        trials.extend((*done..counts.len()).flat_map(|point| (0..counts[point]).map(move |fault| (point, fault))));
        let trial = |number: u64| trials.get(number as usize - 1).copied();
        let points_before = |number: u64| trial(number).map_or(counts.len(), |(point, _)| point);
        search.state.plan(counts[*done..].iter().sum());
        *done = points_before(first);
        let digest = |number: u64, config: &SimConfig, outcome: RunOutcome| {
            // The report is still far away.
            if let Some(failure) = outcome.failure.as_ref().filter(|_| !runner.stops_at_failure) {
                search.state.note_failure(&search.subject, config, failure);
            }
            let caused = outcome.executables.test.failure.clone();
            let caused = caused.map(|failure| CausedFailure::of(failure, &search.subject, config));
            (follow(&outcome), caused, search.digest(number, config, outcome))
        };
        let observe = &mut |number: u64, (result, caused, digest): (T, Option<CausedFailure>, RunDigest)| {
            has_failed |= digest.failure.is_some();
            followed.extend(trial(number).map(|trial| (trial, result)));
            test_failures.extend(caused);
            digests.push((number, digest));
            *done = points_before(number + 1);
            if can_resume && !has_failed {
                progress.update((faults, *done));
            }
            ControlFlow::Continue(())
        };
        let case = &|number: u64| (number, config_of(trials[number as usize - 1]));
        let round = Round { numbers: first..trials.len() as u64 + 1, case, digest: &digest, observe };
        let limits = Limits { exempt, after_failure: search.after_failure, ..Limits::default() };
        search.state.while_walking(|| runner.explore(round, limits));
        let end = match (has_failed, *done < counts.len()) {
            (true, _) => End::Failed,
            (false, true) => End::Interrupted,
            (false, false) => End::Passed,
        };
        if can_resume || has_failed {
            progress.end((end == End::Interrupted).then_some((faults, *done)));
        }
        (end, followed)
    }

    /// Returns the runs that have failed with a fault of the search.
    pub(super) fn failures(&self) -> impl Iterator<Item = (Trial, &RunDigest)> {
        let failed = self.digests[1..].iter().filter(|(_, run)| run.failure.is_some());
        failed.map(|(number, run)| (self.trials[*number as usize - 1], run))
    }

    /// Reports the first failure with the `note`, or else prints the note of a search that has passed.
    pub(super) fn conclude(self, end: End, note: &str, begun: Instant) -> Found {
        let Self { search, runner, unit, digests, test_failures, done, total, can_resume, .. } = self;
        let mut one = Search { cases: Cases::Given(vec![search.only_case().0]), ..search.clone() };
        one.warnings.extend((end == End::Failed).then(|| note.to_owned()));
        let mut found = one.conclude(runner, &digests, None, begun.elapsed());
        found.test_failures = CausedFailure::grouped(test_failures);
        // A run that passed may turn out to be nondeterministic. Then nothing is known.
        if found.failure().is_some() {
            return found;
        }
        found.ledger.record(Obligation::Search, "", end == End::Passed, &|| {
            let fix = if can_resume { "run the test again to continue" } else { "allow more time" };
            format!("the time budget ended the search after {done} of {total} {unit}; {fix}")
        });
        if !search.subject.is_ordinary() && search.in_harness && end == End::Passed && total > 0 {
            // The harness would hide captured output of passing tests.
            _ = std::io::stderr().write_all(format!("note: {}: {note}\n", search.subject.path).as_bytes());
        }
        found
    }
}
