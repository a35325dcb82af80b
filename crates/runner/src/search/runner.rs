//! [`Runner`]: makes one run, on a fresh thread or in its own process, and lets the judge revise its verdict.
//!
//! A fresh thread has fresh thread-locals, so no run sees what another one left there.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Instant;

use super::debug;
use super::exhaust::Judge;
use super::findings::Key;
use super::isolation::{Isolation, Isolator, PATIENCE};
use super::mode::Symptoms;
use super::padding::Padding;
use super::portfolio::Strategy;
use super::starts::seed_of_run;
use super::threads::in_series;
use super::worker::SearchPosition;
use crate::protocols;
use tumult_base::Seed;
use tumult_scenario::sim::{RunOutcome, RunServices, Sim, SimConfig, run_once};

/// The function under test, called once for each run.
pub(crate) type Test<'a> = &'a (dyn Fn(&mut Sim) + Sync);

/// Returns the case number and the settings of the `n`th run.
pub(super) type CaseOf<'a> = &'a (dyn Fn(u64) -> (u64, SimConfig) + Sync);

/// Settings for making runs.
pub(crate) struct Runner<'a> {
    pub(crate) test: Test<'a>,
    /// The settings of every run, except for the seed.
    pub(crate) config: SimConfig,
    pub(super) strategy: Strategy,
    pub(crate) jobs: usize,
    /// After this instant no further case starts, except for the first.
    pub(crate) deadline: Option<Instant>,
    /// Whether cases after a failed one are skipped.
    pub(crate) stops_at_failure: bool,
    /// Whether they still run if the platform does not support that one.
    pub(super) passes_over_unsupported: bool,
    /// The failures with which a run passes.
    pub(super) symptoms: Option<Symptoms>,
    /// The finding that is the failure of a run with several.
    pub(super) wanted: Option<Key>,
    /// Compares each disturbed run with its references, which have none.
    pub(super) judge: Option<Arc<Judge>>,
    /// Makes the runs that need their own process.
    pub(super) isolator: Arc<Isolator>,
}

impl<'a> Runner<'a> {
    /// Creates a runner that runs every seed to its end.
    pub(crate) fn new(test: Test<'a>, config: SimConfig, jobs: usize) -> Self {
        let isolator = Arc::new(Isolator::new(Isolation::None, SearchPosition::unknown(), PATIENCE));
        Self {
            test,
            config,
            strategy: Strategy::Seeds,
            jobs,
            deadline: None,
            stops_at_failure: false,
            passes_over_unsupported: false,
            symptoms: None,
            wanted: None,
            judge: Some(Arc::default()),
            isolator,
        }
    }

    /// Returns a copy that does not stop at a failure, but at `deadline`.
    pub(super) fn without_stopping(&self, deadline: impl Into<Option<Instant>>) -> Self {
        Self { deadline: deadline.into(), stops_at_failure: false, ..self.without_deadline() }
    }

    /// Returns a copy that makes its runs even if the time budget is spent.
    pub(super) fn without_deadline(&self) -> Self {
        Self {
            test: self.test,
            config: self.config.clone(),
            strategy: self.strategy,
            jobs: self.jobs,
            deadline: None,
            stops_at_failure: self.stops_at_failure,
            passes_over_unsupported: self.passes_over_unsupported,
            symptoms: self.symptoms,
            wanted: self.wanted.clone(),
            judge: self.judge.clone(),
            isolator: Arc::clone(&self.isolator),
        }
    }

    /// Returns the settings of the run with this seed.
    pub(crate) fn config_of(&self, seed: Seed) -> SimConfig {
        self.strategy.settings(seed, &self.config)
    }

    /// Makes one run with these settings, in its own process if it needs one. A run that is padded, or recorded
    /// although its settings do not ask for that, confirms another. So it never uses a snapshot.
    pub(crate) fn run_one(&self, config: &SimConfig, record: bool, padding: Padding) -> RunOutcome {
        let (config, mut outcome) = (&*self.staged(config), None);
        if !self.isolator.is_on() {
            in_series(None, seed_of_run(config), &mut || {
                outcome = self.try_in_process(SimConfig { record, ..config.clone() }, padding);
                None
            });
        }
        let mut outcome = outcome.unwrap_or_else(|| self.run_in_worker(config, record, padding));
        if let Some(other) = self.replacement(config, &outcome) {
            return self.run_one(&other, record, padding);
        }
        self.revise(config, &mut outcome);
        outcome.recording.iter_mut().for_each(protocols::describe_segments);
        outcome
    }

    /// Returns the settings with the script of their race, if they are known to have one.
    fn staged<'c>(&self, config: &'c SimConfig) -> Cow<'c, SimConfig> {
        self.judge
            .as_ref()
            .and_then(|judge| judge.races.staged(self, config, config.plan.as_ref()))
            .map_or(Cow::Borrowed(config), Cow::Owned)
    }

    /// Returns the settings with which a run must be repeated, because it has shown what its faults need.
    pub(super) fn replacement(&self, config: &SimConfig, outcome: &RunOutcome) -> Option<SimConfig> {
        with_early_faults(config, outcome)
            .or_else(|| self.judge.as_ref()?.races.staged(self, config, Some(&outcome.plan)))
            .or_else(|| self.judge.as_ref()?.timings.correct(self, config, outcome))
    }

    /// Changes the verdict of a run, if the search expects its failure or has checks of its own.
    pub(super) fn revise(&self, config: &SimConfig, outcome: &mut RunOutcome) {
        self.judge.as_ref().inspect(|judge| judge.revise(self, config, outcome));
        self.symptoms.inspect(|it| it.accept(outcome));
    }

    /// Makes one run on the calling thread, which is new. Returns `None` if this and all further runs need their own
    /// process.
    pub(super) fn try_in_process(&self, config: SimConfig, padding: Padding) -> Option<RunOutcome> {
        let offers_isolation = self.isolator.isolation != Isolation::None;
        let outcome = self.run_in_process(config, padding, RunServices { offers_isolation, ..RunServices::default() });
        if outcome.is_none() {
            self.isolator.turn_on();
        }
        outcome
    }

    /// Makes one run on the calling thread, which is new. Returns `None` if the run needs its own process.
    pub(super) fn run_in_process(
        &self,
        config: SimConfig,
        padding: Padding,
        services: RunServices,
    ) -> Option<RunOutcome> {
        let _padded = padding.apply();
        match config.search.stop {
            None => run_once(config, services, self.test),
            Some(moment) => run_once(config, services, &|sim| debug::run_until(moment, sim, self.test)),
        }
    }
}

/// Returns the settings of the run that replaces a passing one, if some of its faults match only during the startup.
fn with_early_faults(config: &SimConfig, run: &RunOutcome) -> Option<SimConfig> {
    (!run.listing.early_faults.is_empty() && run.failure.is_none() && config.search.early_faults.is_empty()).then(
        || {
            let mut config = config.clone();
            config.search.early_faults.clone_from(&run.listing.early_faults);
            config
        },
    )
}

impl std::fmt::Debug for Runner<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Runner").field("jobs", &self.jobs).finish_non_exhaustive()
    }
}
