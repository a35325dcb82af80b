//! Runs in their own processes: when they are needed, and the pool of workers that makes them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::padding::Padding;
use super::runner::Runner;
use super::snapshots::{Lineage, Snapshots};
use super::starts::{STARTS, seed_of_run};
use super::worker::{RunRequest, START_LIMIT, SearchPosition, Worker};
use tumult_base::{Bytes, Seed, Time};
use tumult_interpose::fork::{FORKS, SLOWDOWN_MAX, Slots};
use tumult_runtime::runtime::{Cause, Failure, snapshots::Wanted};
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
    /// Workers without a current run, the one that was used last at the end. There are fewer than jobs and [`STARTS`] together.
    idle: Mutex<Vec<(Worker, Lineage)>>,
    snapshots: Mutex<Snapshots>,
}

/// Duration of a run that repeats one which hung.
const BRIEF: Duration = Duration::from_secs(3);
/// Default limit of real time after which a run counts as hung.
pub(super) const PATIENCE: Duration = Duration::from_secs(120);

impl Isolator {
    pub(super) fn new(isolation: Isolation, position: SearchPosition, patience: Duration) -> Self {
        Self {
            isolation,
            position,
            patience,
            asked: AtomicBool::new(false),
            idle: Mutex::default(),
            snapshots: Mutex::default(),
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

    /// Lets runs take snapshots, which keep at most this much memory.
    pub(super) fn allow_snapshots(&self, budget: Bytes) {
        *self.snapshots() = Snapshots::within(budget);
    }

    /// Lets all further runs start from zero.
    pub(super) fn give_up_snapshots(&self, reason: String) {
        self.snapshots().give_up(reason);
    }

    /// Returns whether a run of this seed has continued from a snapshot.
    pub(super) fn has_continued(&self, seed: Seed) -> bool {
        self.snapshots().continued_by.contains(&seed)
    }

    /// Returns whether a run of this seed has continued from a snapshot or taken one.
    pub(super) fn has_used_snapshot(&self, seed: Seed) -> bool {
        self.has_continued(seed) || self.snapshots().taken_by.contains(&seed)
    }

    pub(super) fn continued_runs(&self) -> u64 {
        self.snapshots().continued_runs
    }

    /// Says why runs could not use snapshots.
    pub(super) fn note(&self) -> Option<String> {
        self.snapshots().obstacle.as_ref().map(|why| format!("runs started from zero, which takes longer: {why}"))
    }

    /// Takes the idle worker with the latest snapshot for a run, if it may use one. A run that `keeps_start` leaves the
    /// snapshots of the other starts alone.
    fn worker(&self, config: Option<&SimConfig>, keeps_start: bool) -> Result<(Worker, Lineage), String> {
        if !FORKS {
            return Err("this requires Linux with glibc".into());
        }
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let latest = (0..idle.len()).filter_map(|n| Some((idle[n].1.latest_for(config?)?, n))).max();
        let oldest = (idle.len() as u64 >= if keeps_start { STARTS } else { 1 }).then_some(0);
        let chosen = latest.map(|(_, n)| n).or_else(|| idle.iter().rposition(|(_, kept)| kept.is_empty())).or(oldest);
        let worker = chosen.map(|n| idle.remove(n));
        drop(idle);
        worker.map_or_else(|| Ok((Worker::start(&self.position, true)?, Lineage::default())), Ok)
    }

    fn release(&self, worker: Worker, lineage: Lineage) {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner).push((worker, lineage));
    }

    fn ask(&self, worker: &mut Worker, request: &RunRequest) -> Result<RunOutcome, String> {
        let outcome = worker.ask(request, self.patience.saturating_mul(SLOWDOWN_MAX).saturating_add(START_LIMIT))?;
        self.snapshots().has_executables |= !outcome.executables.files.is_empty();
        Ok(outcome)
    }

    fn run_from_zero(&self, request: &RunRequest) -> Result<RunOutcome, String> {
        let (mut worker, lineage) = self.worker(None, false)?;
        self.ask(&mut worker, request).inspect(|_| self.release(worker, lineage))
    }

    /// Makes a run that may continue from a snapshot, and may take one.
    fn run_with_snapshots(&self, config: &SimConfig, request: RunRequest) -> Result<RunOutcome, String> {
        let wanted = self.snapshots().wanted_by(config);
        let (mut worker, mut lineage) = self.worker(Some(config), wanted == Some(Wanted::SharedStart))?;
        let from = lineage.latest_for(config).map(|(_, slot)| slot);
        let ((into, freed), size_before) = (lineage.vacancy(from), lineage.size());
        let (slots, room) = (Slots { from, into: wanted.map(|_| into) }, self.snapshots().room(freed));
        let request = request.with_snapshots(slots, wanted.map(|wanted| (wanted, room)));
        let outcome = self.ask(&mut worker, &request)?;
        if slots != Slots::default()
            && let Some(failure) = early_end(&outcome)
        {
            self.snapshots().size -= size_before;
            drop(worker);
            return if from.is_some() { self.confirm_early_end(failure, request) } else { Ok(outcome) };
        }
        let taken = outcome.executables.snapshot.clone().transpose().unwrap_or_else(|reason| {
            self.snapshots().obstacle.get_or_insert(reason);
            None
        });
        lineage.update(slots, config, taken);
        let (seed, is_first) = (seed_of_run(config), self.snapshots().taken_by.is_empty());
        self.snapshots().taken_by.extend(taken.map(|_| seed));
        if taken.is_some() && is_first {
            // The end of a run can change what no snapshot contains, such as a real file that the test has created.
            let again = self.ask(&mut worker, &request.with_snapshots(Slots { from: Some(into), into: None }, None))?;
            if (again.trace, &again.failure) != (outcome.trace, &outcome.failure) {
                let how = again.failure.map_or_else(|| "another trace".to_owned(), |it| format!("this failure: {it}"));
                self.give_up_snapshots(format!("a run that continued from its own snapshot had {how}"));
            }
        }
        if self.snapshots().count_run(from.map(|_| seed), size_before, lineage.size()) {
            self.release(worker, lineage);
        }
        Ok(outcome)
    }

    /// Repeats a continued run from zero, because its process has crashed or hung.
    fn confirm_early_end(&self, failure: &Failure, request: RunRequest) -> Result<RunOutcome, String> {
        let outcome = self.run_from_zero(&request.with_snapshots(Slots::default(), None))?;
        if early_end(&outcome).is_none() {
            self.give_up_snapshots(format!("a run that continued from a snapshot had this failure: {failure}"));
        }
        Ok(outcome)
    }
}

/// Returns the failure of a run whose process has ended before it.
fn early_end(outcome: &RunOutcome) -> Option<&Failure> {
    outcome.failure.as_ref().filter(|failure| matches!(failure.cause, Cause::Crashed { .. } | Cause::Hung { .. }))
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
        let uses_snapshots = !record && padding == Padding::NONE && isolator.snapshots().budget > 0;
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
    RunOutcome::failed(config.seed, Cause::Setup { message }, Time::ZERO)
}
