//! Reports a native process that computes without end. Its run never continues, so it cannot report it itself.

use std::sync::atomic::{AtomicI32, AtomicU64, Ordering};
use std::time::Duration;

use tumult_base::Seed;
use tumult_interpose::fork;
use tumult_runtime::runtime::busy_thread::{self, INTERVAL_MS, limits, polls, spent_ms, this_thread};
use tumult_runtime::runtime::isolation::isolated;
use tumult_scenario::linux;

/// The time in which a run with a busy executable notices that it is overdue, also on a busy machine.
const NOTICE: Duration = Duration::from_millis(500);

/// The current run of a series, as another thread sees it.
#[derive(Debug, Default)]
pub(super) struct WatchedRun {
    /// The kernel thread of the run.
    thread: AtomicI32,
    seed: AtomicU64,
    /// Number of runs that have begun.
    runs: AtomicU64,
}

impl WatchedRun {
    /// Notes that a run begins on the calling thread.
    pub(super) fn record_start(&self, seed: Seed) {
        self.thread.store(this_thread(), Ordering::Relaxed);
        self.seed.store(seed.0, Ordering::Relaxed);
        self.runs.fetch_add(1, Ordering::Relaxed);
    }

    /// Watches the runs until the last one has ended. `has_ended` waits for that, at most for some time.
    ///
    /// After 5 s in the same poll, a message names the process and its lines; after 60 s the program is aborted. The
    /// watchdog of unmodified programs does the same for these.
    pub(super) fn until_end(&self, has_ended: &dyn Fn(Duration) -> bool) {
        let Some((warn, abort)) = limits() else { return };
        let [warn_ms, abort_ms] = [warn, abort].map(|limit| limit.as_millis() as u64);
        let (warn, abort, interval_ms) = (warn.as_secs_f64(), abort.as_secs_f64(), (warn_ms / 2).max(INTERVAL_MS));
        // The number of polls at the last check, and the time that the thread has spent since it changed.
        let (mut last, mut cpu_ms, mut all_ms) = (None, 0, 0);
        let mut last_runs = 1;
        while !self.wait(has_ended, interval_ms) {
            // A check interrupts the thread, so short runs are left alone.
            let runs = self.runs.load(Ordering::Relaxed);
            let is_long = runs == last_runs;
            last_runs = runs;
            let (thread, seed) = (self.thread.load(Ordering::Relaxed), Seed(self.seed.load(Ordering::Relaxed)));
            let (now, spent) = (is_long.then(|| polls(thread)).flatten(), spent_ms(thread, cpu_ms, interval_ms));
            cpu_ms = spent.0;
            if now.is_none() || now != last {
                (last, all_ms) = (now, 0);
                continue;
            }
            let before_ms = all_ms;
            all_ms += spent.1;
            if all_ms >= abort_ms {
                fork::print_now(format_args!("tumult: seed {seed} has not awaited anything for {abort} s: aborting"));
                busy_thread::give_up(thread);
            } else if before_ms < warn_ms && all_ms >= warn_ms {
                busy_thread::warn(
                    thread,
                    format_args!(
                        "tumult: seed {seed} cannot continue, because it has not awaited anything for {warn} s; the program \
                     is aborted after {abort} s (TUMULT_WATCHDOG)"
                    ),
                );
            }
        }
    }

    /// Waits for at most `ms` milliseconds, and returns whether the runs have ended. In a process for isolated runs, this
    /// thread also does the work of the watchdog of unmodified programs, which saves the creation of a thread.
    fn wait(&self, has_ended: &dyn Fn(Duration) -> bool, ms: u64) -> bool {
        if !isolated() {
            return has_ended(Duration::from_millis(ms));
        }
        for _ in 0..(ms / INTERVAL_MS).max(1) {
            if has_ended(Duration::from_millis(INTERVAL_MS)) {
                return true;
            }
            if fork::is_overdue() {
                std::thread::sleep(NOTICE);
                if !busy_thread::ENDS_ITSELF.load(Ordering::Relaxed) {
                    busy_thread::give_up(self.thread.load(Ordering::Relaxed));
                }
            }
            linux::check_threads();
        }
        false
    }
}
