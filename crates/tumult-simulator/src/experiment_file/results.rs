//! [`Results`]: the answers that a client has got, and the figures that follow from them.

use std::time::Duration;

use tumult_scenario::flows::Record;
use tumult_sim::{Process, Time};

use super::audit::{PassState, steps};
use super::definition::Client;
use super::http::Browser;
use super::placeholders::Capture;
use super::read_back::ReadBack;

/// The state of a client, outside its process.
#[derive(Debug)]
pub(super) struct Results {
    pub(super) client: &'static Client,
    pub(super) flow: Record<PassState>,
    /// The requests in the order in which they have ended.
    pub(super) ended: Vec<Ended>,
    pub(super) read_back: ReadBack,
    /// The time at which the setup was last repeated.
    pub(super) logged_in_at: Option<Time>,
    /// The named groups of the setup.
    pub(super) captures: Vec<Capture>,
    pub(super) browser: Browser,
}

/// A request that has ended.
#[derive(Clone, Debug)]
pub(super) struct Ended {
    /// The value of `{n}`; `None` for a request of the setup.
    pub(super) number: Option<u64>,
    pub(super) begun: Time,
    pub(super) at: Time,
    /// The time until the last byte of the answer, or until the failure.
    pub(super) took: Duration,
    /// The value in the answer, or the reason of the failure.
    pub(super) value: Result<String, String>,
    /// The named groups of the answer and of the setup.
    pub(super) captures: Vec<Capture>,
}

/// The requests that one check of a hypothesis judges.
#[derive(Clone, Copy, Debug)]
pub(super) struct Window {
    /// The start of the phase. A request that waits then belongs to this phase too, as if it had begun with it.
    pub(super) phase: Time,
    /// The time of the check.
    pub(super) end: Time,
    pub(super) length: Duration,
}

impl Window {
    fn contains(self, begun: Time, ended: Time) -> bool {
        let enters_phase = begun <= self.phase && self.phase < ended && self.end <= self.phase + self.length;
        enters_phase || begun <= self.end && self.end < begun + self.length
    }
}

impl Results {
    pub(super) fn new(client: &'static Client, process: Process, is_probe: bool) -> Self {
        let mut flow = Record::new(process, steps::of(client), client.every.0);
        flow.is_probe = is_probe;
        Self {
            client,
            flow,
            ended: vec![],
            read_back: ReadBack::default(),
            logged_in_at: None,
            captures: vec![],
            browser: Browser::new(client),
        }
    }

    /// Returns the requests of a window, or `None` while one of them waits.
    pub(super) fn within(&self, window: Window) -> Option<Recent<'_>> {
        if self.flow.waiting.values().any(|begun| window.contains(*begun, Time::MAX)) {
            return None;
        }
        let later = &self.ended[self.ended.partition_point(|ended| ended.at + window.length <= window.end)..];
        Some(later.iter().filter(|ended| window.contains(ended.begun, ended.begun + ended.took)).collect())
    }

    /// Returns the requests for a sample: those that have ended within `over` before `now`, or else the latest one, unless
    /// the next one is overdue.
    pub(super) fn recent(&self, now: Time, over: Duration) -> Recent<'_> {
        let since = |age: Duration| &self.ended[self.ended.partition_point(|ended| ended.at + age <= now)..];
        match since(over) {
            [] => {
                let fresh = since(2 * self.client.every.0);
                fresh.last().into_iter().collect()
            }
            within => within.iter().collect(),
        }
    }
}

/// Some requests of a client. Their figures are `None` if there is no request.
#[derive(Debug, Default)]
pub(super) struct Recent<'a>(Vec<&'a Ended>);

impl<'a> FromIterator<&'a Ended> for Recent<'a> {
    fn from_iter<I: IntoIterator<Item = &'a Ended>>(requests: I) -> Self {
        Self(requests.into_iter().collect())
    }
}

impl<'a> Recent<'a> {
    /// Returns the share of requests that have succeeded.
    pub(super) fn availability(&self) -> Option<f64> {
        let succeeded = self.0.iter().filter(|ended| ended.value.is_ok()).count();
        (!self.0.is_empty()).then(|| succeeded as f64 / self.0.len() as f64)
    }

    /// Returns the longest duration, if all have succeeded.
    pub(super) fn latency(&self) -> Option<Duration> {
        self.value().and(self.0.iter().map(|ended| ended.took).max())
    }

    /// Returns the latest value, if all have succeeded.
    pub(super) fn value(&self) -> Option<&'a str> {
        self.0.last()?.value.as_deref().ok().filter(|_| self.0.iter().all(|ended| ended.value.is_ok()))
    }

    /// Describes the latest failure; empty if all have succeeded.
    pub(super) fn failure(&self) -> String {
        if self.0.is_empty() {
            return "no request has ended in the time that the check judges".to_owned();
        }
        let failure = self.0.iter().rev().find_map(|ended| {
            let request = ended.number.map_or_else(|| "the setup".to_owned(), |number| format!("request {number}"));
            Some(format!("{request} failed at {:.3}: {}", ended.at, ended.value.as_ref().err()?))
        });
        failure.unwrap_or_default()
    }
}
