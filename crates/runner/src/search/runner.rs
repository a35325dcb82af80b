//! Runs seeds in parallel, each on a fresh thread or in its own process.
//!
//! A fresh thread has fresh thread-locals, so no run sees what another one left there. While they run, the workers
//! share two atomic integers and no lock: the number of the next case and the lowest case that has failed. Workers claim
//! cases in order, so every case below a failing one was claimed before it and runs to its end. The first failure
//! therefore does not depend on the number or the speed of the workers.

use std::any::Any;
use std::borrow::Cow;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use std::time::Instant;

use super::debug;
use super::exhaust::Judge;
use super::findings::Key;
use super::isolation::{Isolation, Isolator, PATIENCE};
use super::mode::Symptoms;
use super::padding::Padding;
use super::portfolio::Strategy;
use super::starts::seed_of_run;
use super::threads::{in_parallel, in_series};
use super::worker::SearchPosition;
use crate::protocols;
use tumult_base::{OrderBy, Seed};
use tumult_interpose::ReusableThread;
use tumult_runtime::runtime::{Failure, FailureInternals as _};
use tumult_scenario::sim::{RunOutcome, RunServices, Sim, SimConfig, run_once};

/// Maximum number of threads that make runs, whatever the user asks for.
const JOBS_MAX: usize = 1024;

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

/// A run that a worker has claimed.
struct Claimed {
    number: u64,
    case: u64,
    config: SimConfig,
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

    /// Returns the settings with the script of their race, if they have a prepared one.
    fn staged<'c>(&self, config: &'c SimConfig) -> Cow<'c, SimConfig> {
        self.judge.as_ref().and_then(|judge| judge.races.staged(config)).map_or(Cow::Borrowed(config), Cow::Owned)
    }

    /// Returns the settings with which a run must be repeated, because it has shown what its faults need.
    pub(super) fn replacement(&self, config: &SimConfig, outcome: &RunOutcome) -> Option<SimConfig> {
        with_early_faults(config, outcome)
            .or_else(|| self.judge.as_ref()?.races.prepare(self, config, outcome))
            .or_else(|| self.judge.as_ref()?.timings.correct(self, config, outcome))
    }

    /// Changes the verdict of a run, if the search expects its failure or has checks of its own.
    fn revise(&self, config: &SimConfig, outcome: &mut RunOutcome) {
        self.judge.as_ref().inspect(|judge| judge.revise(self, config, outcome));
        self.symptoms.inspect(|it| it.accept(outcome));
    }

    /// Makes one run on the calling thread, which is new. Returns `None` if this and all further runs need their own
    /// process.
    fn try_in_process(&self, config: SimConfig, padding: Padding) -> Option<RunOutcome> {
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

    /// Makes the runs with these numbers, as far as the deadline and failures allow. Returns the case number and the
    /// result of `keep` for each, in their order. `keep` runs on the thread of the run, so that large outcomes are freed there.
    pub(super) fn run_each<T: Send + 'static>(
        &self,
        numbers: Range<u64>,
        case: CaseOf<'_>,
        keep: &(dyn Fn(&SimConfig, RunOutcome) -> T + Sync),
    ) -> Vec<(u64, T)> {
        let boxed = self.run_each_boxed(numbers, case, &|config, outcome| Box::new(keep(config, outcome)));
        boxed.into_iter().map(|(case, kept)| (case, *kept.downcast().expect("`keep` returns this type"))).collect()
    }

    /// Implements [`run_each`](Self::run_each) once for all types of results.
    fn run_each_boxed(
        &self,
        numbers: Range<u64>,
        case: CaseOf<'_>,
        keep: &(dyn Fn(&SimConfig, RunOutcome) -> Box<dyn Any + Send> + Sync),
    ) -> Vec<(u64, Box<dyn Any + Send>)> {
        let all = Mutex::new(vec![]);
        let (first, end) = (numbers.start, numbers.end);
        let next = AtomicU64::new(first);
        let failed = AtomicU64::new(u64::MAX);
        let claim = || {
            let n = next.fetch_add(1, Ordering::Relaxed);
            let late = n > 0 && self.deadline.is_some_and(|at| Instant::now() >= at);
            (n < end && n <= failed.load(Ordering::Relaxed) && !late).then(|| {
                let (case, config) = case(n);
                Claimed { number: n, case, config }
            })
        };
        let seed_in_process =
            |run: &Option<Claimed>| run.as_ref().filter(|_| !self.isolator.is_on()).map(|run| seed_of_run(&run.config));
        let worker = || {
            let mut kept = vec![];
            let mut finish = |run: Claimed, mut outcome: RunOutcome| {
                match self.replacement(&run.config, &outcome) {
                    Some(other) => outcome = self.run_one(&other, other.record, Padding::NONE),
                    None => self.revise(&run.config, &mut outcome),
                }
                let counts = |failure: &Failure| !(self.passes_over_unsupported && failure.is_unsupported());
                if self.stops_at_failure && outcome.failure.as_ref().is_some_and(counts) {
                    failed.fetch_min(run.number, Ordering::Relaxed);
                }
                kept.push((run.number, run.case, keep(&run.config, outcome)));
            };
            let mut claimed = claim();
            if let Some(seed) = seed_in_process(&claimed) {
                in_series(ReusableThread::start().as_ref(), seed, &mut || {
                    let outcome = self.try_in_process(claimed.as_ref()?.config.clone(), Padding::NONE)?;
                    finish(claimed.take()?, outcome);
                    claimed = claim();
                    seed_in_process(&claimed)
                });
            }
            // This and all further runs need their own process, on which their settings can depend.
            claimed = claimed.map(|run| Claimed { config: case(run.number).1, ..run });
            while let Some(run) = claimed.filter(|run| run.number <= failed.load(Ordering::Relaxed)) {
                let outcome = self.run_in_worker(&run.config, run.config.record, Padding::NONE);
                finish(run, outcome);
                claimed = claim();
            }
            all.lock().unwrap_or_else(PoisonError::into_inner).append(&mut kept);
        };
        let jobs = self.jobs.min(usize::try_from(end - first).unwrap_or(usize::MAX)).clamp(1, JOBS_MAX);
        in_parallel(jobs, &worker);
        let mut all = all.into_inner().unwrap_or_else(PoisonError::into_inner);
        all.order_by(|kept| kept.0);
        let failed = failed.into_inner();
        all.into_iter().filter(|kept| kept.0 <= failed).map(|(_, case, kept)| (case, kept)).collect()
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::seeds::{Cases, Shard};
    use crate::search::{Check, Search};
    use std::thread;
    use tumult_runtime::runtime::Cause;
    use tumult_scenario::sim::SimInternals as _;

    fn cases(total: u64) -> Cases {
        Cases::Numbered { test: "runner".into(), total, shard: Shard::WHOLE }
    }

    fn run<T: Send + 'static>(runner: &Runner<'_>, cases: &Cases, keep: fn(RunOutcome) -> T) -> Vec<(u64, T)> {
        runner.run_each(0..cases.len(), &|n| (n, runner.config_of(cases.get(n).1)), &|_, outcome| keep(outcome))
    }

    fn outcomes(runner: &Runner<'_>, seeds: &[Seed]) -> Vec<RunOutcome> {
        let cases = Cases::Given(seeds.to_vec());
        run(runner, &cases, |outcome| outcome).into_iter().map(|(_, outcome)| outcome).collect()
    }

    fn seed_of(case: u64) -> Seed {
        cases(1).get(case).1
    }

    #[test]
    fn outcomes_have_the_order_of_the_seeds() {
        let test = |sim: &mut Sim| {
            sim.run();
        };
        let seeds: Vec<Seed> = (0..50).map(seed_of).collect();
        for jobs in [1, 2, 7] {
            let outcomes = outcomes(&Runner::new(&test, SimConfig::default(), jobs), &seeds);
            assert_eq!(outcomes.iter().map(|o| o.seed).collect::<Vec<_>>(), seeds);
        }
    }

    #[test]
    fn lowest_failing_case_is_kept_if_a_later_one_fails_first() {
        // Case 2 fails only after case 3 is about to fail, regardless of thread speed.
        let (low, high) = (seed_of(2), seed_of(3));
        let later_fails = AtomicU64::new(0);
        let test = |sim: &mut Sim| {
            if sim.seed() == high {
                later_fails.store(1, Ordering::Release);
                panic!("the later one");
            }
            if sim.seed() == low {
                while later_fails.load(Ordering::Acquire) == 0 {
                    thread::yield_now();
                }
                panic!("the earlier one");
            }
            sim.run();
        };
        let mut runner = Runner::new(&test, SimConfig::default(), 2);
        runner.stops_at_failure = true;
        let kept = run(&runner, &cases(100), |outcome| outcome.failure.is_some());
        assert_eq!(kept, [(0, false), (1, false), (2, true)]);
    }

    #[test]
    fn unsupported_run_does_not_hide_a_later_failure() {
        for is_portfolio in [false, true] {
            let search = |failing: u64| {
                Search::new("runner").seeds(20).portfolio(is_portfolio).check(Check::Off).run(|sim| {
                    assert!(sim.seed() != seed_of(failing), "it is planted");
                    sim.inner().fail(Cause::Unsupported { message: "it needs an executable".into() }, None);
                    sim.run();
                })
            };
            assert!(search(9).failure().unwrap().to_string().contains("it is planted"));
            assert!(search(99).failure().unwrap().is_unsupported());
        }
    }

    #[test]
    fn without_stopping_every_case_runs() {
        let test = |_: &mut Sim| panic!("always");
        let runner = Runner::new(&test, SimConfig::default(), 2);
        assert_eq!(run(&runner, &cases(20), |outcome| outcome.failure.is_some()).len(), 20);
    }

    #[test]
    fn after_the_deadline_only_the_first_case_runs() {
        let test = |sim: &mut Sim| {
            sim.run();
        };
        let mut runner = Runner::new(&test, SimConfig::default(), 1);
        runner.deadline = Some(Instant::now());
        assert_eq!(run(&runner, &cases(20), |_| ()).len(), 1);
    }

    #[test]
    fn each_run_has_a_thread_of_its_own() {
        thread_local!(static RUNS: std::cell::Cell<u32> = const { std::cell::Cell::new(0) });
        let test = |sim: &mut Sim| {
            assert_eq!(RUNS.replace(1), 0);
            assert!(thread::current().name().is_some_and(|n| n == format!("seed {}", sim.seed())));
            sim.run();
        };
        let runner = Runner::new(&test, SimConfig::default(), 2);
        assert!(outcomes(&runner, &[Seed(1), Seed(2), Seed(3)]).iter().all(|o| o.failure.is_none()));
    }
}
