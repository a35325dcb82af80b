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
//! after a failure. A search of [`requests`] has other points and faults. All three [`walk`] over their points, and
//! [`auto`] takes its cases from them.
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
pub(super) use requests::Judge;
pub use requests::{CheckRetries, Control, DisturbedRun, PLAIN_TEST, PlainTestSettings, REST_OF_SUITE, Retry};
use step::{Step, extensions, plan, steps};
use symmetry::{difference, is_least};
use tumult_base::{Choices, Drawn, Seed};
use tumult_scenario::fault::Plan;
use tumult_scenario::sim::{RunOutcome, SimConfig};
use walk::{Depth, Trial, Walk};

/// Number of runs whose settings are kept, to repeat some of them. Their plans need much memory.
const KEPT: usize = 1_000;

/// The end of a round.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    Passed,
    Failed,
    /// The time budget ended the search.
    Interrupted,
}

impl Search {
    /// Runs every plan within `bounds` until one fails.
    #[track_caller]
    pub(super) fn exhaust(&self, bounds: CompleteBounds, runner: &Runner<'_>, begun: Instant) -> Found {
        let config = SimConfig { choices: plain(), ..self.settings_of(runner, self.only_case().0) };
        let survey = runner.run_one(&config, true, Padding::NONE);
        let declared = declared_faults(&survey);
        if let Some(difference) = difference(&survey) {
            panic!("failed to search exhaustively: {difference}");
        }
        let config_of = |steps: &[Step], record: bool| SimConfig {
            plan: Some(plan(&declared, steps, &survey.process_names)),
            record,
            ..config.clone()
        };
        let steps_of =
            |run: &RunOutcome| run.recording.as_ref().map_or_default(|events| steps(events, &run.roles, &bounds));
        let longer = |plan: &[Step], steps: Vec<Step>| {
            let all = extensions(plan, steps, &bounds);
            all.filter(|plan| is_least(plan, &survey.roles.symmetric)).collect::<Vec<_>>()
        };
        let plain = config_of(&[], true);
        let first = runner.run_one(&plain, true, Padding::NONE);
        let (mut plans, mut tolerated) = (vec![], first.failure.is_none().then_some(0));
        let mut next = longer(&[], steps_of(&first));
        let mut walk = Walk::new((self, runner), (&plain, first), "plans");
        let mut end = if tolerated.is_some() { End::Passed } else { End::Failed };
        for faults in 1..=bounds.faults {
            plans.append(&mut next);
            // The earlier rounds run again, because their runs show which faults can follow. They are a small part.
            let depth = Depth { faults, can_resume: faults == bounds.faults };
            let config_of = |(point, _): Trial| config_of(&plans[point], faults < bounds.faults);
            let followed;
            (end, followed) = walk.run(depth, &vec![1; plans.len()], &config_of, &steps_of);
            if end != End::Passed {
                break;
            }
            tolerated = Some(faults);
            next.extend(followed.into_iter().flat_map(|((point, _), steps)| longer(&plans[point], steps)));
        }
        let note = match (end, tolerated) {
            (End::Failed, None) => "the run fails without any fault of the search".to_owned(),
            (End::Failed, Some(held)) => {
                format!("this counterexample is minimal: every plan with at most {held} faults passes")
            }
            (End::Passed | End::Interrupted, _) => {
                let (runs, took) = (walk.digests.len(), Duration::from_millis(begun.elapsed().as_millis() as u64));
                format!("no counterexample with at most {} faults ({runs} plans, {took:?})", bounds.faults)
            }
        };
        let found = walk.conclude(end, &note, begun);
        // A run that passed may turn out to be nondeterministic. Then nothing is known.
        let sound = end == End::Failed || found.failure().is_none();
        Found { tolerated: tolerated.filter(|_| sound), ..found }
    }

    /// Returns the seed of all runs, and the share of them that this machine makes.
    fn only_case(&self) -> (Seed, Shard) {
        match &self.cases {
            Cases::Numbered { test, shard, .. } => (seed_of(test, 0), *shard),
            Cases::Given(seeds) => (seeds[0], Shard::WHOLE),
        }
    }

    /// Returns the digest of a run that follows `before` others.
    fn digest(&self, before: u64, config: &SimConfig, outcome: RunOutcome) -> RunDigest {
        let mut digest = self.digest_of_case(config, outcome);
        let kept = self.check == Check::All || before < KEPT as u64 || digest.failure.is_some();
        digest.config = kept.then(|| Box::new(SimConfig { record: false, ..config.clone() }));
        digest.lacks_config = !kept;
        digest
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
