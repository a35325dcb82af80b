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
mod tests;
