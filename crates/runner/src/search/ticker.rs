//! [`Ticker`]: prints the state of a long search, and its failure before the report is ready.
//!
//! The lines go directly to standard error, because the harness captures the output of a test until its end. A separate
//! thread prints them, so that they also appear during one long run.

use std::io::{IsTerminal as _, Write as _};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use super::census::headline;
use super::diagnose::settings_of_token;
use super::starts::seed_of_run;
use super::subject::Subject;
use super::token::Token;
use crate::text::visible;
use tumult_base::judge::Ledger;
use tumult_runtime::runtime::Failure;
use tumult_scenario::sim::SimConfig;

/// Default time until the first line about the state.
pub(super) const INTERVAL: Duration = Duration::from_secs(10);
/// The time between two such lines doubles, up to this number of intervals.
const INTERVALS_MAX: u32 = 6;
/// Number of times in an interval at which the thread looks for a failure.
const TICKS: u32 = 10;
/// Minimum time between two of them.
const TICK_MIN: Duration = Duration::from_millis(1);

/// Returns the beginning of each line of progress of a test.
pub fn progress_prefix(test: &str) -> String {
    visible(&format!("progress: {test}: "))
}

/// The state of a search, which it shares with its ticker.
#[derive(Debug, Default)]
pub(super) struct SearchState {
    /// Number of cases that have ended.
    runs: AtomicU64,
    /// The number at which a search of requests or crash points ends; 0 while it is unknown.
    planned: AtomicU64,
    /// The sum of their ledgers. A search of a million runs could not keep one for each.
    ledger: Mutex<Ledger>,
    /// The current work, if it replaces the number of runs, and the time that the search still needs if that is known.
    activity: Mutex<Option<(String, Option<Duration>)>>,
    /// Whether cases go on after a failure.
    is_walking: AtomicBool,
    /// The lines about the first failure.
    failure: OnceLock<Vec<String>>,
    /// The announcements that are not yet printed.
    news: Mutex<Vec<String>>,
}

impl SearchState {
    /// Notes the end of a case.
    pub(super) fn count_run(&self) {
        self.runs.fetch_add(1, Ordering::Relaxed);
    }

    /// Notes that this number of cases is left.
    pub(super) fn plan(&self, further: usize) {
        self.planned.store(self.runs.load(Ordering::Relaxed) + further as u64, Ordering::Relaxed);
    }

    pub(super) fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Calls `work`, whose runs are not among the cases. Meanwhile the progress shows `activity` instead of their number.
    pub(super) fn while_doing<R>(&self, activity: &'static str, work: impl FnOnce() -> R) -> R {
        let outer = self.activity().replace((activity.into(), None));
        let result = work();
        *self.activity() = outer;
        result
    }

    /// Lets the progress show this `activity` from now on, and the time that the search still `needs`.
    pub(super) fn describe(&self, activity: String, needs: Option<Duration>) {
        *self.activity() = Some((activity, needs));
    }

    /// Calls `work`, whose cases go on after a failure.
    pub(super) fn while_walking<R>(&self, work: impl FnOnce() -> R) -> R {
        self.is_walking.store(true, Ordering::Relaxed);
        let result = work();
        self.is_walking.store(false, Ordering::Relaxed);
        result
    }

    fn activity(&self) -> MutexGuard<'_, Option<(String, Option<Duration>)>> {
        self.activity.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Prints a line about a result after which the search goes on.
    pub(super) fn announce(&self, line: String) {
        self.news().push(line);
    }

    fn news(&self) -> MutexGuard<'_, Vec<String>> {
        self.news.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes the failure of the run with these settings, unless another one is known.
    pub(super) fn note_failure(&self, subject: &Subject, config: &SimConfig, failure: &Failure) {
        self.failure.get_or_init(|| {
            let what = format!("WHAT: seed {}: {}", seed_of_run(config), headline(failure));
            let token =
                settings_of_token(config).map(|it| Token { is_unexplained: true, ..Token::of(&subject.id, &it) });
            [what].into_iter().chain(token.map(|token| format!("REPLAY: {}", subject.command(&token)))).collect()
        });
    }
}

/// The thread that prints the progress. It ends when this value is dropped.
#[derive(Debug)]
pub(super) struct Ticker {
    stop: Sender<()>,
    thread: Option<JoinHandle<()>>,
}

impl Ticker {
    /// Starts to print the `state` of a search with this number of `seeds`, unless it is exhaustive, and this time `budget`.
    pub(super) fn start(
        test: &str,
        state: Arc<SearchState>,
        (seeds, budget): (Option<u64>, Option<Duration>),
        interval: Duration,
    ) -> Self {
        let (prefix, begun, (stop, stopped)) = (progress_prefix(test), Instant::now(), channel());
        let mut lines = Lines { budget, ..Lines::new(seeds, interval) };
        let print = move || {
            while stopped.recv_timeout((interval / TICKS).max(TICK_MIN)) == Err(RecvTimeoutError::Timeout) {
                for line in lines.due(&state, begun.elapsed()) {
                    let mut err = std::io::stderr();
                    // On a terminal, the line replaces that of an explanation.
                    let erase = if err.is_terminal() { "\x1b[K" } else { "" };
                    // Progress output is best effort: errors are ignored, also that of starting the thread.
                    drop(err.write_all(format!("{erase}{prefix}{}\n", visible(&line)).as_bytes()));
                }
            }
        };
        Self { stop, thread: thread::Builder::new().name("progress".into()).spawn(print).ok() }
    }
}

/// Waits for the thread, so that no line interrupts the report.
impl Drop for Ticker {
    fn drop(&mut self) {
        _ = self.stop.send(());
        drop(self.thread.take().map(JoinHandle::join));
    }
}

/// Decides which lines are printed at which time.
struct Lines {
    seeds: Option<u64>,
    budget: Option<Duration>,
    interval: Duration,
    /// The time after the start at which the state is printed next.
    next: Duration,
    has_shown_failure: bool,
}

impl Lines {
    const fn new(seeds: Option<u64>, interval: Duration) -> Self {
        Self { seeds, budget: None, interval, next: interval, has_shown_failure: false }
    }

    fn due(&mut self, state: &SearchState, elapsed: Duration) -> Vec<String> {
        if let Some(lines) = state.failure.get().filter(|_| !self.has_shown_failure) {
            self.has_shown_failure = true;
            return lines.clone();
        }
        if elapsed < self.next {
            return std::mem::take(&mut state.news());
        }
        self.next = elapsed + elapsed.min(self.interval * INTERVALS_MAX);
        let (runs, activity) = (state.runs.load(Ordering::Relaxed), state.activity().clone());
        let (total, unit) = self.seeds.map_or((state.planned.load(Ordering::Relaxed), "runs"), |all| (all, "seeds"));
        let after = format!("after {} s", elapsed.as_secs());
        vec![match activity {
            _ if self.has_shown_failure && !state.is_walking.load(Ordering::Relaxed) => {
                format!("examining the failure {after}")
            }
            Some((activity, needs)) => {
                format!("{activity} {after}{}", self.time_left(needs.map(|time| time.as_secs()), elapsed))
            }
            None if total > 1 => {
                let needed = elapsed.as_secs().saturating_mul(total.saturating_sub(runs)).checked_div(runs);
                format!("{runs} of {total} {unit} done {after}{}", self.time_left(Some(needed.unwrap_or(0)), elapsed))
            }
            None if runs > 1 => format!("{runs} runs done {after}{}", self.time_left(None, elapsed)),
            None => format!("still running {after}"),
        }]
    }

    /// Describes the time until the budget ends, or until the remaining cases have had the seconds that they `need`.
    fn time_left(&self, need: Option<u64>, elapsed: Duration) -> String {
        let rest = self.budget.map(|budget| budget.saturating_sub(elapsed).as_secs());
        match need.into_iter().chain(rest).min().unwrap_or(0) {
            0 => String::new(),
            seconds => format!(", {} left", roughly(Duration::from_secs(seconds))),
        }
    }
}

/// Describes an estimated time, as in "about 3 min".
pub(super) fn roughly(time: Duration) -> String {
    match time.as_secs().max(1) {
        seconds @ ..120 => format!("about {seconds} s"),
        seconds => format!("about {} min", seconds / 60),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_become_rarer_and_a_failure_is_shown_once() {
        let (state, mut lines) = (SearchState::default(), Lines::new(Some(5), INTERVAL));
        let mut due = |seconds| lines.due(&state, Duration::from_secs(seconds));
        assert_eq!((0..200).filter(|at| !due(*at).is_empty()).collect::<Vec<_>>(), [10, 20, 40, 80, 140]);
        state.count_run();
        assert_eq!(due(200), ["1 of 5 seeds done after 200 s, about 13 min left"]);
        state.failure.set(vec!["lost".into()]).unwrap();
        assert_eq!([due(201), due(202), due(260)].concat(), ["lost", "examining the failure after 260 s"]);
    }

    #[test]
    fn exhaustive_search_shows_its_total_and_ends_with_its_budget() {
        let state = SearchState::default();
        state.count_run();
        state.plan(4);
        let line = |budget| Lines { budget, ..Lines::new(None, INTERVAL) }.due(&state, INTERVAL);
        assert_eq!(line(None), ["1 of 5 runs done after 10 s, about 40 s left"]);
        assert_eq!(line(Some(3 * INTERVAL)), ["1 of 5 runs done after 10 s, about 20 s left"]);
    }

    #[test]
    fn search_without_a_total_shows_its_budget_and_each_announcement_once() {
        let (state, mut lines) = (SearchState::default(), Lines::new(None, INTERVAL));
        lines.budget = Some(3 * INTERVAL);
        state.runs.store(7, Ordering::Relaxed);
        state.announce("lost".into());
        let all = [1, 2, 10].map(|seconds| lines.due(&state, Duration::from_secs(seconds))).concat();
        assert_eq!(all, ["lost", "7 runs done after 10 s, about 20 s left"]);
    }

    #[test]
    fn activity_replaces_the_number_of_seeds_while_it_lasts() {
        let (state, mut lines) = (SearchState::default(), Lines::new(Some(5), INTERVAL));
        let mut due = |seconds| lines.due(&state, Duration::from_secs(seconds));
        assert_eq!(state.while_doing("counting", || due(10)), ["counting after 10 s"]);
        assert_eq!(due(20), ["0 of 5 seeds done after 20 s"]);
        state.describe("case 3".into(), Some(30 * INTERVAL));
        assert_eq!(due(40), ["case 3 after 40 s, about 5 min left"]);
    }
}
