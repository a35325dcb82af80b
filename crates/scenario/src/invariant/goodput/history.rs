//! [`History`]: the times of requests, attempts and answers, and their numbers in a period.

use std::fmt::Write as _;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use super::{Goodput, Judgement, LoadRate, Window};
use tumult_base::Time;

/// A phase of the timeline is divided only if its columns get this many requests on average.
const REQUESTS_PER_COLUMN: usize = 5;

/// The events of a load, each list in order.
#[derive(Debug, Default)]
pub(crate) struct History {
    requests: Vec<Entry>,
    attempts: Vec<Time>,
    retries: Vec<Time>,
    pub(super) result: Option<(Goodput, Judgement)>,
}

/// One request.
#[derive(Debug)]
struct Entry {
    made: Time,
    is_sent: bool,
    done: Option<Time>,
    /// The client shares this index until it has its answer or gives up.
    index: Arc<usize>,
}

/// The numbers of events in a period.
#[derive(Clone, Copy, Debug)]
pub(super) struct Counts {
    pub(super) requests: usize,
    pub(super) attempts: usize,
    pub(super) retries: usize,
    pub(super) answers: usize,
}

impl History {
    /// Adds a request, and returns its index.
    pub(super) fn add_request(&mut self, now: Time) -> Arc<usize> {
        let index = Arc::new(self.requests.len());
        self.requests.push(Entry { made: now, is_sent: false, done: None, index: Arc::clone(&index) });
        index
    }

    pub(super) fn add_attempt(&mut self, index: usize, now: Time) {
        self.attempts.push(now);
        if std::mem::replace(&mut self.requests[index].is_sent, true) {
            self.retries.push(now);
        }
    }

    pub(super) fn add_answer(&mut self, index: usize, now: Time) {
        self.requests[index].done = Some(now);
    }

    /// Returns the periods of a [`Goodput`]: before, during and after the faults.
    pub(super) fn periods(&self, window: &Window) -> [Range<Time>; 3] {
        let trigger = window.trigger.unwrap_or(window.since);
        let first = self.requests.first().map_or(trigger, |first| first.made.min(trigger));
        [first..trigger, trigger..window.since, window.half()..window.until]
    }

    pub(super) fn counts(&self, period: &Range<Time>) -> Counts {
        let within = |at: &Time| period.contains(at);
        Counts {
            requests: self.requests.iter().map(|it| it.made).filter(within).count(),
            attempts: self.attempts.iter().copied().filter(within).count(),
            retries: self.retries.iter().copied().filter(within).count(),
            answers: self.requests.iter().filter_map(|it| it.done).filter(within).count(),
        }
    }

    /// Returns the longest response time of the requests that were done in a period.
    pub(super) fn slowest_answer(&self, period: &Range<Time>) -> Duration {
        let took = |it: &Entry| Some(it.done.filter(|at| period.contains(at))?.saturating_since(it.made));
        self.requests.iter().filter_map(took).max().unwrap_or_default()
    }

    /// Counts the requests of a period that are open at its end, and at most `age` old.
    pub(super) fn in_flight(&self, period: &Range<Time>, age: Duration) -> usize {
        let recent = self.requests.iter().filter(|it| period.contains(&it.made) && it.made + age >= period.end);
        recent.filter(|it| it.done.is_none_or(|at| at >= period.end)).count()
    }

    pub(super) fn has_answer(&self) -> bool {
        self.requests.iter().any(|it| it.done.is_some())
    }

    pub(super) fn has_waiting_client(&self) -> bool {
        self.requests.iter().any(|it| Arc::strong_count(&it.index) > 1)
    }

    pub(super) fn ends_without_answer(&self) -> bool {
        self.requests.last().is_some_and(|last| last.done.is_none())
    }

    pub(super) fn goodput(&self, window: &Window) -> Goodput {
        let [before, during, after] = self.periods(window).map(|period| {
            let Counts { requests, attempts, answers, .. } = self.counts(&period);
            LoadRate {
                requests: rate(requests, &period),
                goodput: rate(answers, &period),
                amplification: attempts as f64 / requests.max(1) as f64,
            }
        });
        Goodput { before, during, after }
    }

    /// Returns a table of the rates over time, with a line break before each row.
    pub(super) fn timeline(&self, window: &Window) -> String {
        let [before, during, _] = self.periods(window);
        let phases = [("before", before, 2), ("faults", during, 2), ("after", window.since..window.until, 4)];
        let mut rows = ["", "from", "offered/s", "retries/s", "goodput/s"].map(|label| format!("\n{label:<9}"));
        for (phase, whole, columns_max) in phases.into_iter().filter(|(_, whole, _)| !whole.is_empty()) {
            let columns = (self.counts(&whole).requests / REQUESTS_PER_COLUMN).clamp(1, columns_max) as u32;
            let start = |n: u32| whole.start + whole.end.saturating_since(whole.start) * n / columns;
            for period in (0..columns).map(|n| start(n)..start(n + 1)) {
                let Counts { requests, retries, answers, .. } = self.counts(&period);
                let heads = [phase.to_owned(), format!("{:.2}s", period.start.since_start().as_secs_f64())];
                let rates = [requests, retries, answers].map(|count| format!("{:.1}", rate(count, &period)));
                for (row, cell) in rows.iter_mut().zip(heads.iter().chain(&rates)) {
                    _ = write!(row, " {cell:>8}");
                }
            }
        }
        rows.concat()
    }
}

/// Returns the events per second; 0 for an empty period.
fn rate(count: usize, period: &Range<Time>) -> f64 {
    if period.is_empty() { 0.0 } else { count as f64 / period.end.saturating_since(period.start).as_secs_f64() }
}
