//! Runs in their own processes: when they are needed, and the pool of workers that makes them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use super::padding::Padding;
use super::runner::Runner;
use super::worker::{RunRequest, START_LIMIT, SearchPosition, Worker};
use tumult_base::Time;
use tumult_interpose::fork::{FORKS, SLOWDOWN_MAX};
use tumult_runtime::runtime::Cause;
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Whether the runs of a search are made outside the process of the test.
///
/// Such a run sees no effects of other runs. If it aborts, crashes, exits or runs out of memory, the run
/// fails and the test continues. The cost is at most a fork: a process that can undo its run makes the next one too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Isolation {
    /// Only runs with unmodified programs are isolated; the others share the process of the test.
    #[default]
    Auto,
    /// All runs are: for native code that keeps state in statics or may end its process. Requires Linux with glibc.
    Process,
    /// No run is. Runs with unmodified programs execute one at a time, and see shared statics as the previous run
    /// left them.
    None,
}

/// The pool of processes that make the runs of a search.
#[derive(Debug)]
pub(super) struct Isolator {
    pub(super) isolation: Isolation,
    pub(super) position: SearchPosition,
    /// A run that takes longer is killed.
    pub(super) patience: Duration,
    /// Whether a run has requested its own process.
    asked: AtomicBool,
    /// Workers without a current run. There are at most as many workers as jobs.
    idle: Mutex<Vec<Worker>>,
}

/// Duration of a run that repeats one which hung.
const BRIEF: Duration = Duration::from_secs(3);
/// Default limit of real time after which a run counts as hung.
pub(super) const PATIENCE: Duration = Duration::from_secs(120);

impl Isolator {
    pub(super) fn new(isolation: Isolation, position: SearchPosition, patience: Duration) -> Self {
        Self { isolation, position, patience, asked: AtomicBool::new(false), idle: Mutex::default() }
    }

    /// Returns whether runs have their own processes.
    pub(super) fn is_on(&self) -> bool {
        self.isolation == Isolation::Process || self.asked.load(Ordering::Relaxed)
    }

    /// Gives each further run its own process.
    pub(super) fn turn_on(&self) {
        self.asked.store(true, Ordering::Relaxed);
    }

    fn worker(&self) -> Result<Worker, String> {
        if !FORKS {
            return Err("this requires Linux with glibc".into());
        }
        let idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
        idle.map_or_else(|| Worker::start(&self.position, true), Ok)
    }

    fn ask(&self, request: &RunRequest) -> Result<RunOutcome, String> {
        let mut worker = self.worker()?;
        let outcome = worker.ask(request, self.patience.saturating_mul(SLOWDOWN_MAX).saturating_add(START_LIMIT))?;
        self.idle.lock().unwrap_or_else(PoisonError::into_inner).push(worker);
        Ok(outcome)
    }
}

impl Runner<'_> {
    /// Makes one run in its own process.
    ///
    /// All these runs have the same addresses, and depend on that: the fairness of `parking_lot`'s locks, which tokio
    /// uses with all features enabled, depends on the addresses of neighbouring locks. So the heap is never padded
    /// here.
    pub(super) fn run_in_worker(&self, config: &SimConfig, record: bool) -> RunOutcome {
        self.run_in_worker_within(self.isolator.patience, config, record)
    }

    /// Repeats a run that has not ended, to record its last events. It is ended after a few seconds.
    pub(super) fn record_hung_run(&self, config: &SimConfig) -> RunOutcome {
        self.run_in_worker_within(BRIEF.min(self.isolator.patience), config, true)
    }

    fn run_in_worker_within(&self, patience: Duration, config: &SimConfig, record: bool) -> RunOutcome {
        let request = RunRequest::new(config, record, Padding::NONE, Some(patience));
        self.isolator.ask(&request).unwrap_or_else(|why| {
            let message =
                format!("failed to run in a separate process: {why}; TUMULT_ISOLATION=none runs in this process");
            RunOutcome::failed(config.seed, Cause::Setup { message }, Time::ZERO)
        })
    }
}
