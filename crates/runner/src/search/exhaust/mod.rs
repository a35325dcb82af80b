//! An exhaustive search: runs every plan with up to a number of faults, fewer faults first.
//!
//! All runs have the same seed, and no other random decision: messages have the median latency of their link, and tasks
//! run in the order in which they were woken. So a run depends on its plan alone.
//!
//! The plans with one fault more follow from each run itself ([`step`]): a fault can lose a message that arrived in the
//! run, or crash a process at a time at which it did something. Only faults after the last one of the plan are added, so
//! that no plan is tried twice, and none is missed: a fault has no effect on earlier messages. Plans that differ only in
//! symmetric processes are tried once ([`symmetry`]).
//!
//! A search of crash points ([`crash_points`]) has the same plain runs, each with one power cycle. `crash_causes` continues it
//! after a failure. A search of [`requests`] has other points and faults, and shares the [`walk`] over them. [`auto`] divides its
//! time among the cases of these searches.
//!
//! *Must never* report that no counterexample exists if a plan was left out, except for those that an interrupted search
//! of the same test program has run ([`progress`]).

mod auto;
mod bounds;
mod caused_failure;
#[cfg(feature = "command")]
pub(super) mod crash_causes;
mod crash_points;
mod progress;
mod requests;
mod step;
mod symmetry;
mod walk;

use std::time::{Duration, Instant};

use super::builder::Search;
use super::environment::Check;
use super::found::Found;
use super::main_loop::RunDigest;
use super::padding::Padding;
use super::runner::Runner;
use super::seeds::{Cases, Shard, seed_of};
pub(crate) use bounds::SearchKind;
pub(super) use bounds::{Bounds, CompleteBounds};
pub use caused_failure::CausedFailure;
pub use crash_points::CrashStates;
use progress::Progress;
pub use requests::{CheckRetries, Control, DisturbedRun, PLAIN_TEST, PlainTestSettings, REST_OF_SUITE, Retry};
pub(super) use requests::{Judge, describe_disturbances};
use step::{Step, extensions, plan, steps};
use symmetry::{difference, is_least};
use tumult_base::judge::Obligation;
use tumult_base::{Choices, Drawn, Seed};
use tumult_scenario::fault::Plan;
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Number of runs between two updates of the progress.
const BATCH: usize = 1_024;
/// Number of runs whose settings are kept, to repeat some of them. Their plans need much memory.
const KEPT: usize = 1_000;

/// The plans with the same number of faults, and the results of their runs.
struct Level {
    plans: Vec<Vec<Step>>,
    /// The plans with one fault more.
    next: Vec<Vec<Step>>,
}

/// The end of a level.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    Passed,
    Failed,
    /// The time budget ended the search.
    Interrupted,
}

/// Everything that the levels of a search have in common.
struct ExhaustiveSearch<'a> {
    search: &'a Search,
    runner: &'a Runner<'a>,
    bounds: CompleteBounds,
    /// The settings of a run without further faults.
    config: SimConfig,
    /// The faults that the test declares itself.
    declared: Plan,
    /// The outcome of the first run.
    first: RunOutcome,
    digests: Vec<(u64, RunDigest)>,
    progress: Progress,
}

impl Search {
    /// Runs every plan within `bounds` until one fails.
    #[track_caller]
    pub(super) fn exhaust(&self, bounds: CompleteBounds, runner: &Runner<'_>, begun: Instant) -> Found {
        let (seed, shard) = self.only_case();
        let config = SimConfig { choices: plain(), ..self.settings_of(runner, seed) };
        let first = runner.run_one(&config, true, Padding::NONE);
        let declared = declared_faults(&first);
        if let Some(difference) = difference(&first) {
            panic!("failed to search exhaustively: {difference}");
        }
        let models = (config.search.disk, config.search.realism);
        let identity = format!("{} {seed} {} {models:?} {bounds:?} {shard:?}", self.subject.id, config.schedule);
        let progress = Progress::new(self.folder.as_deref(), &identity, &first, "plans", begun);
        let mut walk =
            ExhaustiveSearch { search: self, runner, bounds, config, declared, first, digests: vec![], progress };
        let mut level = Level { plans: vec![vec![]], next: vec![] };
        let (mut faults, mut tolerated) = (0, None);
        let end = loop {
            let end = walk.level(faults, &mut level);
            if end != End::Passed {
                break end;
            }
            tolerated = Some(faults);
            if faults == bounds.faults {
                break end;
            }
            level = Level { plans: std::mem::take(&mut level.next), next: vec![] };
            if faults == 0 && shard != Shard::WHOLE {
                let mut number = 0;
                level.plans.retain(|_| {
                    number += 1;
                    number % shard.count == shard.index % shard.count
                });
            }
            faults += 1;
        };
        walk.conclude(seed, tolerated, end, begun)
    }

    /// Returns the seed of all runs, and the share of them that this machine makes.
    fn only_case(&self) -> (Seed, Shard) {
        match &self.cases {
            Cases::Numbered { test, shard, .. } => (seed_of(test, 0), *shard),
            Cases::Given(seeds) => (seeds[0], Shard::WHOLE),
        }
    }

    /// Returns the digest of a run in a batch that follows `before` runs.
    fn digest(&self, before: u64, config: &SimConfig, outcome: RunOutcome) -> RunDigest {
        let mut digest = self.digest_of_case(config, outcome);
        let kept = self.check == Check::All || before < KEPT as u64 || digest.failure.is_some();
        digest.config = kept.then(|| Box::new(SimConfig { record: false, ..config.clone() }));
        digest
    }
}

impl ExhaustiveSearch<'_> {
    /// Runs the plans of a level, up to the first one that fails.
    fn level(&mut self, faults: u32, level: &mut Level) -> End {
        let is_last = faults == self.bounds.faults;
        let total = level.plans.len();
        // Levels before the last one run again: their runs show which faults can follow. They are a small part.
        let mut done = if is_last { self.progress.resume(faults, total) } else { 0 };
        let (first, unlimited) = (done, self.runner.without_deadline());
        while done < total {
            // The first plan ignores the time budget, so that a continued search always advances.
            let (runner, len) = if done == first { (&unlimited, 1) } else { (self.runner, BATCH) };
            let until = total.min(done + len);
            let before = self.digests.len() as u64;
            let case = |n: u64| {
                let plan = plan(&self.declared, &level.plans[n as usize], &self.first.process_names);
                let config = SimConfig { plan: Some(plan), record: !is_last, ..self.config.clone() };
                (before + n - done as u64, config)
            };
            let keep = |config: &SimConfig, mut outcome: RunOutcome| {
                let steps = outcome.recording.take().map(|recording| steps(&recording, &outcome.roles, &self.bounds));
                (self.search.digest(before, config, outcome), steps)
            };
            let made = runner.run_each(done as u64..until as u64, &case, &keep);
            let complete = made.len() == until - done;
            for (plan, (number, (digest, steps))) in level.plans[done..].iter().zip(made) {
                let failed = digest.failure.is_some();
                self.digests.push((number, digest));
                if failed {
                    self.progress.clear();
                    return End::Failed;
                }
                done += 1;
                let longer = extensions(plan, steps.unwrap_or_default(), &self.bounds);
                level.next.extend(longer.filter(|plan| is_least(plan, &self.first.roles.symmetric)));
            }
            self.progress.update(faults, done, total, is_last, !complete);
            if !complete {
                return End::Interrupted;
            }
        }
        if is_last {
            self.progress.clear();
        }
        End::Passed
    }

    fn conclude(self, seed: Seed, tolerated: Option<u32>, end: End, begun: Instant) -> Found {
        let Self { search, runner, bounds, digests, .. } = self;
        let runs = digests.len();
        let mut one = Search { cases: Cases::Given(vec![seed]), ..search.clone() };
        let note = match (end, tolerated) {
            (End::Failed, None) => "the run fails without any fault of the search".to_owned(),
            (End::Failed, Some(held)) => {
                format!("this counterexample is minimal: every plan with at most {held} faults passes")
            }
            (End::Passed, _) => {
                let took = Duration::from_millis(begun.elapsed().as_millis() as u64);
                format!("no counterexample with at most {} faults ({runs} plans, {took:?})", bounds.faults)
            }
            (End::Interrupted, held) => {
                let held = held.unwrap_or_default();
                // Only the last level continues where it was interrupted.
                let fix = if held + 1 == bounds.faults { "run the test again to continue" } else { "allow more time" };
                format!(
                    "the time budget ended the search after {runs} plans, all with at most {held} faults passed; {fix}"
                )
            }
        };
        if end == End::Failed {
            one.warnings.push(note);
        } else if end == End::Interrupted {
            search.state.ledger().miss(Obligation::Search, "", &|| note.clone());
        } else if search.in_harness {
            eprintln!("note: {note}");
        }
        let found = one.conclude(runner, &digests, None, begun.elapsed());
        // A run that passed may turn out to be nondeterministic. Then nothing is known.
        let sound = end == End::Failed || found.failure().is_none();
        Found { tolerated: tolerated.filter(|_| sound), ..found }
    }
}

/// Returns the plan of a run without the faults that a profile has drawn, which would make the verdict depend on the seed.
pub(super) fn declared_faults(run: &RunOutcome) -> Plan {
    let mut declared = run.plan.clone();
    declared.retain(|fault| !fault.id.starts_with('g'));
    declared
}

/// Returns choices with which a run depends on its plan alone.
pub(super) fn plain() -> Choices {
    Choices {
        messages: Some(vec![]),
        latency: Drawn::Never,
        schedule: Drawn::Never,
        buggify: Some(vec![]),
        ..Choices::default()
    }
}
