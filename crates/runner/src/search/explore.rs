//! The loop that runs the cases of every search: in parallel, within its time limits, and with its results in order.
//!
//! Jobs claim the cases of a [`Round`] in order, and each claimed case runs to its end. The search sees the results in that
//! order too. So the number and the speed of the jobs decide only where a time limit ends a round, and never a result.

use std::any::Any;
use std::collections::VecDeque;
use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use super::padding::Padding;
use super::runner::{CaseOf, Runner};
use super::starts::seed_of_run;
use super::threads::{in_parallel, in_series};
use tumult_interpose::ReusableThread;
use tumult_runtime::runtime::{Failure, FailureInternals as _};
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Maximum number of threads that make runs, whatever the user asks for.
const JOBS_MAX: usize = 1024;

/// Cases that do not depend on each other's results.
pub(super) struct Round<'a, T> {
    pub(super) numbers: Range<u64>,
    pub(super) case: CaseOf<'a>,
    /// Gets the case number, the settings and the outcome of a run. It is called on the thread of that run, so that large
    /// outcomes are freed there.
    pub(super) digest: &'a (dyn Fn(u64, &SimConfig, RunOutcome) -> T + Sync),
    /// Gets each case number with its digest, in order. Other jobs go on meanwhile.
    pub(super) observe: &'a mut (dyn FnMut(u64, T) -> ControlFlow<()> + Send),
}

/// The limits of a round, besides the deadline of its runner.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Limits {
    /// The cases with lower numbers ignore the deadline, so that each search advances.
    pub(super) exempt: u64,
    /// The time for further cases after the first failure, if there is no deadline.
    pub(super) after_failure: Option<Duration>,
    /// The instant at which isolated runs are abandoned.
    pub(super) cutoff: Option<Instant>,
    /// Whether the results of runs in this process may wait for the end of the round, which saves a switch of threads for each.
    pub(super) observes_late: bool,
}

/// A digest of any type. The loop is compiled only once.
type Digest = Box<dyn Any + Send>;
type Observer<'a> = &'a mut (dyn FnMut(u64, Digest) -> ControlFlow<()> + Send);

/// The state that the jobs of a round share.
struct Loop<'a> {
    runner: &'a Runner<'a>,
    case: CaseOf<'a>,
    digest: &'a (dyn Fn(u64, &SimConfig, RunOutcome) -> Digest + Sync),
    limits: Limits,
    /// The number of the next case to claim, and of the first one that is not needed.
    next: AtomicU64,
    end: AtomicU64,
    deadline: OnceLock<Instant>,
    results: Mutex<Results>,
    observer: Mutex<Observer<'a>>,
}

/// The results that are not yet observed.
struct Results {
    /// The number of the first of them.
    first: u64,
    /// Each with its case number; `None` while it runs.
    waiting: VecDeque<Option<(u64, Digest)>>,
}

/// A run that a job has claimed.
struct Claimed {
    number: u64,
    case: u64,
    config: SimConfig,
}

impl Runner<'_> {
    /// Runs the cases of a round until none or no time is left, a failure stops this runner, or the observer breaks.
    pub(super) fn explore<T: Send + 'static>(&self, round: Round<'_, T>, limits: Limits) {
        let Round { numbers, case, digest, observe } = round;
        let mut observe = |case, digest: Digest| observe(case, *digest.downcast().expect("`digest` returns this type"));
        Loop {
            runner: self,
            case,
            digest: &|case, config, outcome| Box::new(digest(case, config, outcome)),
            limits,
            next: numbers.start.into(),
            end: numbers.end.into(),
            deadline: self.deadline.map_or_default(OnceLock::from),
            results: Results { first: numbers.start, waiting: VecDeque::new() }.into(),
            observer: Mutex::new(&mut observe),
        }
        .run();
    }

    /// Runs a round in which only the run 0 ignores the deadline. Returns the case number and the result of `keep` for each.
    pub(super) fn run_each<T: Send + 'static>(
        &self,
        numbers: Range<u64>,
        case: CaseOf<'_>,
        keep: &(dyn Fn(&SimConfig, RunOutcome) -> T + Sync),
    ) -> Vec<(u64, T)> {
        let mut all = vec![];
        let observe = &mut |case, kept| {
            all.push((case, kept));
            ControlFlow::Continue(())
        };
        let round = Round { numbers, case, digest: &|_, config, outcome| keep(config, outcome), observe };
        self.explore(round, Limits { exempt: 1, observes_late: true, ..Limits::default() });
        all
    }
}

impl Loop<'_> {
    fn run(&self) {
        let len = self.end.load(Ordering::Relaxed).saturating_sub(self.next.load(Ordering::Relaxed));
        let jobs = self.runner.jobs.min(usize::try_from(len).unwrap_or(usize::MAX)).clamp(1, JOBS_MAX);
        self.until_cutoff(|| in_parallel(jobs, &|| self.work()));
        self.deliver(&mut *self.observer.lock().unwrap_or_else(PoisonError::into_inner));
    }

    /// Calls `work`. A round without a cutoff may be a part of other work that has one.
    fn until_cutoff<R>(&self, work: impl FnOnce() -> R) -> Option<R> {
        if self.limits.cutoff.is_some() { self.runner.isolator.until(self.limits.cutoff, work) } else { Some(work()) }
    }

    /// Does the work of one job.
    fn work(&self) {
        let runner = self.runner;
        let seed_in_process = |run: &Option<Claimed>| {
            run.as_ref().filter(|_| !runner.isolator.is_on()).map(|run| seed_of_run(&run.config))
        };
        let mut claimed = self.claim();
        let thread = seed_in_process(&claimed).and_then(|_| ReusableThread::start());
        while let Some(seed) = seed_in_process(&claimed) {
            in_series(thread.as_ref(), seed, &mut || {
                let outcome = runner.try_in_process(claimed.as_ref()?.config.clone(), Padding::NONE)?;
                self.finish(claimed.take()?, outcome);
                claimed = self.limits.observes_late.then(|| self.claim())?;
                seed_in_process(&claimed)
            });
            claimed = claimed.or_else(|| self.deliver_and_claim());
        }
        drop(thread);
        // This and all further runs need their own process, on which their settings can depend.
        claimed = claimed.map(|run| Claimed { config: (self.case)(run.number).1, ..run });
        while let Some(run) = claimed.filter(|run| run.number < self.end.load(Ordering::Relaxed)) {
            let outcome = runner.run_in_worker(&run.config, run.config.record, Padding::NONE);
            self.finish(run, outcome);
            claimed = self.deliver_and_claim();
        }
    }

    fn claim(&self) -> Option<Claimed> {
        let is_late = self.deadline.get().is_some_and(|deadline| Instant::now() >= *deadline);
        let end = self.end.load(Ordering::Relaxed).min(if is_late { self.limits.exempt } else { u64::MAX });
        let number = self.next.try_update(Ordering::Relaxed, Ordering::Relaxed, |n| (n < end).then(|| n + 1)).ok()?;
        let (case, config) = (self.case)(number);
        Some(Claimed { number, case, config })
    }

    /// Judges a run, and leaves its digest for the observer.
    fn finish(&self, Claimed { number, case, config }: Claimed, mut outcome: RunOutcome) {
        let runner = self.runner;
        match runner.replacement(&config, &outcome) {
            Some(other) => outcome = runner.run_one(&other, other.record, Padding::NONE),
            None => runner.revise(&config, &mut outcome),
        }
        let counts = |failure: &Failure| !(runner.passes_over_unsupported && failure.is_unsupported());
        if outcome.failure.as_ref().is_some_and(counts) {
            if runner.stops_at_failure {
                self.end.fetch_min(number + 1, Ordering::Relaxed);
            } else if let Some(time) = self.limits.after_failure {
                self.deadline.get_or_init(|| Instant::now() + time);
            }
        }
        let digest = (self.digest)(case, &config, outcome);
        let Results { first, waiting } = &mut *self.results();
        let index = (number - *first) as usize;
        waiting.resize_with(waiting.len().max(index + 1), || None);
        waiting[index] = Some((case, digest));
    }

    /// Delivers the results that are due, unless another job does that, and claims a further case.
    fn deliver_and_claim(&self) -> Option<Claimed> {
        if let Ok(mut observe) = self.observer.try_lock() {
            self.deliver(&mut *observe);
        }
        self.claim()
    }

    fn deliver(&self, observe: &mut Observer<'_>) {
        while let Some((case, digest)) = self.next_result() {
            if self.until_cutoff(|| observe(case, digest)).is_none_or(|flow| flow.is_break()) {
                self.end.store(0, Ordering::Relaxed);
            }
        }
    }

    fn next_result(&self) -> Option<(u64, Digest)> {
        let Results { first, waiting } = &mut *self.results();
        let result = waiting.pop_front_if(|result| result.is_some() && *first < self.end.load(Ordering::Relaxed))?;
        *first += 1;
        result
    }

    fn results(&self) -> MutexGuard<'_, Results> {
        self.results.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::seeds::{Cases, Shard};
    use crate::search::{Check, Search};
    use std::thread;
    use tumult_base::Seed;
    use tumult_runtime::runtime::Cause;
    use tumult_scenario::sim::{Sim, SimInternals as _};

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

    /// Returns the cases that an observer sees if it breaks at the `last` one. The test fails for the case 3.
    fn observed(runner: impl Fn(Runner<'_>) -> Runner<'_>, limits: Limits, last: u64) -> Vec<u64> {
        let test = |sim: &mut Sim| assert!(sim.seed() != Seed(3) && sim.try_run().is_ok());
        let (runner, mut seen) = (runner(Runner::new(&test, SimConfig::default(), 1)), vec![]);
        let observe = &mut |case: u64, seed: Seed| {
            assert_eq!(seed, Seed(case));
            seen.push(case);
            if case == last { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let case = &|n| (n, runner.config_of(Seed(n)));
        runner.explore(Round { numbers: 2..60, case, digest: &|_, _, outcome| outcome.seed, observe }, limits);
        seen
    }

    #[test]
    fn observer_sees_the_cases_in_order_until_it_breaks() {
        for jobs in [1, 2, 7] {
            assert_eq!(observed(|runner| Runner { jobs, ..runner }, Limits::default(), 40), Vec::from_iter(2..=40));
        }
    }

    #[test]
    fn exempt_cases_run_after_the_deadline() {
        let limits = Limits { exempt: 5, ..Limits::default() };
        assert_eq!(
            observed(|runner| Runner { jobs: 4, ..runner.without_stopping(Instant::now()) }, limits, 40),
            [2, 3, 4]
        );
    }

    #[test]
    fn failure_starts_the_time_for_further_cases() {
        let after = |time| observed(|runner| runner, Limits { after_failure: Some(time), ..Limits::default() }, 5);
        assert_eq!([after(Duration::ZERO), after(Duration::from_hours(1))], [&[2, 3][..], &[2, 3, 4, 5]]);
    }
}
