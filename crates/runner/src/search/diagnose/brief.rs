//! Reports that take few runs, because the user wants no explanation, or because each run takes long.

use std::time::Duration;

use super::{Case, Diagnosis, describe_faults, settings_of_token, with_source};
use crate::report::Details;
use crate::report::threads::Threads;
use crate::search::confirm::Replays;
use crate::search::course::{describe_causes, describe_race, fails_in_set_up};
use crate::search::evidence::Evidence;
use crate::search::explain::source::Source;
use crate::search::found::Failed;
use crate::search::shrink::with_fewer_faults;
use crate::search::time_limit::TimeLimit;
use tumult_runtime::runtime::{Failure, FailureInternals as _};
use tumult_scenario::fault::Plan;
use tumult_scenario::sim::RunOutcome;

/// An explanation takes at least this number of runs just to record and confirm its result.
const RUNS_MIN: u32 = 4;
/// The number of runs with which it says something.
const USEFUL_RUNS: u32 = 30;
/// A run whose executables cost less is never slow, however short the limit or busy the machine.
const COST_MIN: Duration = Duration::from_secs(1);

impl Diagnosis<'_> {
    /// Reports a case from a single recorded run, if it needs no explanation and that run suffices.
    pub(super) fn of_unexplained(&self, case: &Case, failure: &Failure) -> Option<Box<Failed>> {
        // Users compare printed events with those of passing runs, which lack the details of a run with source lines.
        if self.explains.is_some() || !failure.is_reproducible() || self.logs.is_asked_for() {
            return None;
        }
        let case = Case { config: settings_of_token(&case.config)?, ..case.clone() };
        let run = self.detailed_replay(&case, failure)?;
        let details = Details {
            plan: describe_faults(&run.faults),
            located: run.failure.clone(),
            race: describe_race(&case.config, &run),
            ..describe_causes(&case.config, &run, &run, failure, vec![], &|| self.good_run(&case.config, &run))
        };
        let steps = self.shows_steps(failure).then(|| Source::of_steps(&Threads::new(run.executables.clone(), true)));
        let source = Source { why: run.executables.endless_loop.clone(), ..steps.unwrap_or_default() };
        let mut failed = self.replay_and_report(&case, failure, with_source(details, source), &[("as found", &run)]);
        failed.evidence = Evidence::of_recorded(self.determinism.subject, &case.config, run);
        Some(failed)
    }

    /// Only drops faults, if the `recorded` run of executables `took` too long for an explanation.
    pub(super) fn of_slow(
        &self,
        case: &Case,
        failure: &Failure,
        recorded: &RunOutcome,
        took: Duration,
    ) -> Option<Box<Failed>> {
        let budget = self.explains.filter(|budget| *budget < took * RUNS_MIN)?;
        if recorded.executables.cost < COST_MIN || recorded.trace != case.trace || fails_in_set_up(recorded) {
            return None;
        }
        let limit = TimeLimit::start(&self.determinism.subject.path, budget.saturating_sub(took), took);
        let shrink = || with_fewer_faults(self.determinism.runner, &case.config, recorded, failure, &limit);
        let (config, trace) = self.shrinks.then(shrink).flatten().unwrap_or_else(|| (case.config.clone(), case.trace));
        drop(limit);
        let (all, minutes) = (recorded.plan.len(), (took * USEFUL_RUNS).as_secs() / 60 + 1);
        let left = config.plan.as_ref().map(Plan::len).filter(|left| *left < all);
        let shrunk = left.map_or_default(|left| format!("shrunk to {left} of {all} faults; "));
        let note = format!("{shrunk}a run takes {took:.0?}, so an explanation needs TUMULT_EXPLAIN={minutes}m");
        let warnings = [self.warnings, &[note]].concat();
        Diagnosis { explains: None, replays: Replays::One, warnings: &warnings, ..*self }
            .of_unexplained(&Case { config, trace, ..case.clone() }, failure)
    }
}
