//! The limit of real time for shrinking and explaining a failure, and the display of their progress.
//!
//! A run of executables can take seconds, so a run starts only if it can be expected to end in time.

use std::io::{IsTerminal as _, Write as _};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// Minimum time between two updates of the progress on a terminal.
const TERMINAL_INTERVAL: Duration = Duration::from_millis(250);
/// Minimum time between two lines of progress in a log.
const LOG_INTERVAL: Duration = Duration::from_secs(5);
/// A log shows progress only if a run takes at least this long.
const SLOW_RUN: Duration = Duration::from_millis(100);

/// The time that remains for the runs that examine one failure.
#[derive(Debug)]
pub(super) struct TimeLimit<'a> {
    /// The name of the test.
    test: &'a str,
    begun: Instant,
    budget: Duration,
    runs: Mutex<Runs>,
}

/// The runs so far.
#[derive(Debug)]
struct Runs {
    count: u32,
    duration: Duration,
    /// The time after the start at which the progress was last shown; zero if it never was.
    shown_at: Duration,
}

impl<'a> TimeLimit<'a> {
    /// Starts the `budget`. `first_run` is the duration of the failing run.
    pub(super) fn start(test: &'a str, budget: Duration, first_run: Duration) -> Self {
        let runs = Mutex::new(Runs { count: 1, duration: first_run, shown_at: Duration::ZERO });
        Self { test, begun: Instant::now(), budget, runs }
    }

    /// Returns the time since the start.
    pub(super) fn elapsed(&self) -> Duration {
        self.begun.elapsed()
    }

    /// Returns the mean duration of a run.
    pub(super) fn time_per_run(&self) -> Duration {
        let runs = self.runs();
        runs.duration / runs.count
    }

    /// Returns the time that is left after `count` further runs.
    pub(super) fn left_after(&self, count: u32) -> Duration {
        self.budget.saturating_sub(self.elapsed() + self.time_per_run() * count)
    }

    /// Returns the time in which shrinking may start runs. It needs one more to record its result, and leaves an eighth
    /// of the budget for the explanation.
    pub(super) fn left_for_shrinking(&self) -> Duration {
        self.left_after(2).saturating_sub(self.budget / 8)
    }

    /// Returns the time to set aside for `count` later runs: at most an eighth of the budget.
    pub(super) fn reserve(&self, count: u32) -> Duration {
        (self.time_per_run() * count).min(self.budget / 8)
    }

    /// Returns whether `count` further runs would end in time.
    pub(super) fn allows(&self, count: u32) -> bool {
        !self.left_after(count).is_zero()
    }

    /// Shows the progress, which `step` describes, and calls `run`, which makes one run.
    pub(super) fn run<R>(&self, step: &dyn Fn() -> String, run: impl FnOnce() -> R) -> R {
        self.show_progress(step);
        let begun = Instant::now();
        let result = run();
        let mut runs = self.runs();
        (runs.count, runs.duration) = (runs.count + 1, runs.duration + begun.elapsed());
        result
    }

    /// Shows the progress if it is due, directly on standard error: the harness captures what tests print until they fail.
    pub(super) fn show_progress(&self, step: &dyn Fn() -> String) {
        let (elapsed, is_slow) = (self.elapsed(), self.time_per_run() >= SLOW_RUN);
        let mut runs = self.runs();
        let since = elapsed.saturating_sub(runs.shown_at);
        if since < TERMINAL_INTERVAL {
            return;
        }
        let mut err = std::io::stderr();
        let progress = || format!("{}, {} s of at most {} s", step(), elapsed.as_secs(), self.budget.as_secs());
        let text = if err.is_terminal() {
            format!("\r {:<70}\r", progress())
        } else if is_slow && since >= LOG_INTERVAL {
            format!("note: {} has failed; {}\n", self.test, progress())
        } else {
            return;
        };
        runs.shown_at = elapsed;
        // Progress output is best effort: write errors are ignored.
        drop(err.write_all(text.as_bytes()));
    }

    fn runs(&self) -> MutexGuard<'_, Runs> {
        self.runs.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Removes the progress from a terminal.
impl Drop for TimeLimit<'_> {
    fn drop(&mut self) {
        let mut err = std::io::stderr();
        if !self.runs().shown_at.is_zero() && err.is_terminal() {
            drop(write!(err, "\r{:71}\r", ""));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;
    use crate::search::Search;
    use tumult_scenario::fault::Fault;
    use tumult_scenario::sim::Sim;

    const HOUR: Duration = Duration::from_secs(3600);

    #[test]
    fn run_that_would_end_too_late_is_not_allowed() {
        let limit = TimeLimit::start("test", 10 * HOUR, 3 * HOUR);
        assert!(limit.allows(3) && !limit.allows(4));
        limit.run(&String::new, || ());
        assert!(limit.allows(6) && !limit.allows(7), "the mean is half as long now");
    }

    /// Returns the report of a failure that needs three faults, and the number of runs.
    fn explained(time_per_run: Duration, budget: Duration) -> (String, u32) {
        let runs = AtomicU32::new(0);
        let found = Search::new("slow").seeds(1).jobs(1).explain(budget).run(|sim: &mut Sim| {
            runs.fetch_add(1, Ordering::Relaxed);
            tumult_interpose::outside(|| std::thread::sleep(time_per_run));
            let starts = std::rc::Rc::new(std::cell::Cell::new(0));
            let server = sim.process("server", move || {
                starts.set(starts.get() + 1);
                assert!(starts.get() < 4, "too many starts");
                std::future::pending::<()>()
            });
            sim.client("client", || tumult_runtime::time::sleep(10 * HOUR));
            for hour in 1..4 {
                sim.fault(Fault::restart(server).at(hour * HOUR));
            }
            sim.run();
        });
        (found.report().unwrap().to_owned(), runs.into_inner())
    }

    #[test]
    fn slow_runs_end_at_the_time_limit() {
        // The search makes one run, and the report records and confirms it with six.
        let (report, runs) = explained(Duration::from_millis(100), Duration::from_millis(500));
        assert!(runs <= 7 + 5, "{runs} runs:\n{report}");
        assert!(report.contains("stopped at the time limit") && report.contains("replayed 3 times"), "{report}");
        assert!(!report.contains(" of 0 runs"), "{report}");

        let (report, _) = explained(Duration::ZERO, HOUR);
        assert_eq!(report.matches("without it 0 of 100 runs fail").count(), 3, "{report}");
    }
}
