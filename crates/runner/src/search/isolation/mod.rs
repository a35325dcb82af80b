//! Runs in their own processes: when they are needed, and the pool of workers that makes them.

mod continued;
mod cutoff;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::padding::Padding;
use super::runner::Runner;
use super::snapshots::{Lineage, Snapshots};
use super::starts::seed_of_run;
use super::worker::{RunRequest, START_LIMIT, SearchPosition, Worker};
use tumult_base::Time;
use tumult_interpose::fork::{FORKS, SLOWDOWN_MAX};
use tumult_runtime::runtime::Cause;
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Whether a search executes its runs outside the test's process.
///
/// Such a run sees no effects of other runs. If it aborts, crashes, exits or runs out of memory, the run fails and the
/// test continues. The cost is at most a fork: a process that can undo its run is reused for the next one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Isolation {
    /// Only runs with unmodified programs are isolated; the others share the test's process.
    #[default]
    Auto,
    /// Every run is isolated. Use this for model processes that keep state in statics or may exit the operating system
    /// process. Requires Linux with glibc.
    Process,
    /// No run is isolated. Runs with unmodified programs execute one at a time, and see shared statics as the previous
    /// run left them.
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
    /// Workers without a current run, the one that was used last at the end. There are fewer than jobs and kept starts together.
    idle: Mutex<Vec<(Worker, Lineage)>>,
    snapshots: Mutex<Snapshots>,
    cutoff: Mutex<Option<Instant>>,
}

/// Duration of a run that repeats one which hung.
const BRIEF: Duration = Duration::from_secs(3);
/// Default limit of real time after which a run counts as hung.
pub(super) const PATIENCE: Duration = Duration::from_secs(120);
/// The limit to which a time budget can shorten it.
pub(super) const PATIENCE_MIN: Duration = Duration::from_secs(20);

impl Isolator {
    pub(super) fn new(isolation: Isolation, position: SearchPosition, patience: Duration) -> Self {
        Self {
            isolation,
            position,
            patience,
            asked: AtomicBool::new(false),
            idle: Mutex::default(),
            snapshots: Mutex::default(),
            cutoff: Mutex::default(),
        }
    }

    /// Returns whether runs have their own processes.
    pub(super) fn is_on(&self) -> bool {
        self.isolation == Isolation::Process || self.asked.load(Ordering::Relaxed)
    }

    /// Gives each further run its own process.
    pub(super) fn turn_on(&self) {
        self.asked.store(true, Ordering::Relaxed);
    }

    fn snapshots(&self) -> MutexGuard<'_, Snapshots> {
        self.snapshots.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes the idle worker with the latest snapshot for a run, if it may use one. The run replaces the snapshots of
    /// another start only if this number of `starts` is kept.
    fn worker(&self, config: Option<&SimConfig>, starts: u64) -> Result<(Worker, Lineage), String> {
        if !FORKS {
            return Err("this requires Linux with glibc".into());
        }
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let latest = (0..idle.len()).filter_map(|n| Some((idle[n].1.latest_for(config?)?, n))).max();
        let oldest = (idle.len() as u64 >= starts).then_some(0);
        let chosen = latest.map(|(_, n)| n).or_else(|| idle.iter().rposition(|(_, kept)| kept.is_empty())).or(oldest);
        let worker = chosen.map(|n| idle.remove(n));
        drop(idle);
        worker.map_or_else(|| Ok((Worker::start(&self.position, true)?, Lineage::default())), Ok)
    }

    fn release(&self, worker: Worker, lineage: Lineage) {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner).push((worker, lineage));
    }

    fn ask(&self, worker: &mut Worker, request: &RunRequest) -> Result<RunOutcome, String> {
        let patience = self.patience.saturating_mul(SLOWDOWN_MAX).saturating_add(START_LIMIT);
        // A worker that is still busy at the cutoff has not failed.
        let outcome = worker.ask(request, &|| patience.min(self.time_left())).inspect_err(|_| _ = self.time_left())?;
        self.snapshots().has_executables |= !outcome.executables.files.is_empty();
        Ok(outcome)
    }

    fn run_from_zero(&self, request: &RunRequest) -> Result<RunOutcome, String> {
        let (mut worker, lineage) = self.worker(None, 1)?;
        self.ask(&mut worker, request).inspect(|_| self.release(worker, lineage))
    }
}

impl Runner<'_> {
    /// Makes one run in its own process.
    ///
    /// All these runs have the same addresses, and depend on that: the fairness of `parking_lot`'s locks, which tokio
    /// uses with all features enabled, depends on the addresses of neighbouring locks. So the heap is never padded
    /// here.
    pub(super) fn run_in_worker(&self, config: &SimConfig, record: bool, padding: Padding) -> RunOutcome {
        let isolator = &self.isolator;
        let request = RunRequest::new(config, record, Padding::NONE, Some(isolator.patience));
        let confirms = record != config.record || padding != Padding::NONE;
        let uses_snapshots = !confirms && isolator.snapshots().budget > 0;
        let result = if uses_snapshots {
            isolator.run_with_snapshots(config, request)
        } else {
            isolator.run_from_zero(&request)
        };
        result.unwrap_or_else(|why| refused(config, &why))
    }

    /// Repeats a run that has not ended, to record its last events. It is ended after a few seconds.
    pub(super) fn record_hung_run(&self, config: &SimConfig) -> RunOutcome {
        let request = RunRequest::new(config, true, Padding::NONE, Some(BRIEF.min(self.isolator.patience)));
        self.isolator.run_from_zero(&request).unwrap_or_else(|why| refused(config, &why))
    }
}

/// Returns the outcome of a run that no worker has made.
fn refused(config: &SimConfig, why: &str) -> RunOutcome {
    let message = format!("failed to run in a separate process: {why}; TUMULT_ISOLATION=none runs in this process");
    RunOutcome::failed(seed_of_run(config), Cause::Setup { message }, Time::ZERO)
}
