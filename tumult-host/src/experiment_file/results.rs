//! [`Results`]: the answers that a client has got, and the figures that follow from them.

use std::time::Duration;

use tumult_sim::invariant::InvariantInfo;
use tumult_sim::{Invariant, Time, Verdict, violated};

use super::definition::Client;

/// The state of a client, outside its process.
#[derive(Debug)]
pub(super) struct Results {
    client: &'static Client,
    /// The number of requests that have begun.
    pub(super) begun: u64,
    /// The requests in the order in which they have ended.
    pub(super) ended: Vec<Ended>,
    /// The progress of `verify`, from the start of POST.
    pub(super) read_back: Option<ReadBack>,
}

/// A request that has ended.
#[derive(Clone, Debug)]
pub(super) struct Ended {
    /// The value of `{n}`; `None` for a request of the setup.
    pub(super) number: Option<u64>,
    pub(super) at: Time,
    pub(super) took: Duration,
    /// The value in the answer, or the reason of the failure.
    pub(super) value: Result<String, String>,
}

/// The progress of `verify`.
#[derive(Debug, Default)]
pub(super) struct ReadBack {
    /// The numbers of the requests that have succeeded.
    pub(super) due: Vec<u64>,
    /// The number of entries of `due` for which `verify` has succeeded.
    pub(super) done: usize,
    /// The reason why `verify` has failed for the next entry.
    pub(super) error: Option<String>,
}

/// The invariant of a client with `verify`. Its tag makes it the journal's check for data loss.
pub(super) const READ_BACK: Invariant<Results> = Invariant {
    info: &InvariantInfo {
        id: "DATA",
        title: "acknowledged requests can be read back",
        tags: &["data"],
        name: "verify",
        module: "",
        file: "",
        line: 0,
    },
    check: Results::is_read_back,
};

impl Results {
    pub(super) fn new(client: &'static Client) -> Self {
        Self { client, begun: 0, ended: vec![], read_back: None }
    }

    /// Returns the requests that have ended within `over` before `now`. If there is none, it returns the latest one, unless
    /// the next one is overdue.
    pub(super) fn recent(&self, now: Time, over: Duration) -> Recent<'_> {
        let since = |age: Duration| &self.ended[self.ended.partition_point(|ended| ended.at + age <= now)..];
        match since(over) {
            [] => {
                let fresh = since(2 * self.client.every.0 + self.client.request.longest());
                Recent(&fresh[fresh.len().saturating_sub(1)..])
            }
            within => Recent(within),
        }
    }

    /// Returns the numbers of the requests that have succeeded.
    pub(super) fn acknowledged(&self) -> Vec<u64> {
        self.ended.iter().filter(|ended| ended.value.is_ok()).filter_map(|ended| ended.number).collect()
    }

    fn is_read_back(&self) -> Verdict {
        let Some(ReadBack { due, done, error }) = &self.read_back else { return Verdict::Holds };
        let name = &self.client.name;
        match (due.get(*done), error) {
            (None, _) if due.is_empty() => {
                let why = Recent(&self.ended).failure();
                violated!("no request of `{name}` has succeeded, so nothing was verified\n{why}")
            }
            (None, _) => Verdict::Holds,
            (Some(number), Some(error)) => {
                violated!("request {number} of `{name}` has succeeded, but `verify` fails for it\n{error}")
            }
            (Some(_), None) => violated!(
                "POST has ended when {done} of {} requests of `{name}` were verified; lengthen `phases.baseline`",
                due.len()
            ),
        }
    }
}

/// Some requests of a client. Their figures are `None` if there is no request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Recent<'a>(&'a [Ended]);

impl<'a> Recent<'a> {
    /// Returns the share of requests that have succeeded.
    pub(super) fn availability(self) -> Option<f64> {
        let succeeded = self.0.iter().filter(|ended| ended.value.is_ok()).count();
        (!self.0.is_empty()).then(|| succeeded as f64 / self.0.len() as f64)
    }

    /// Returns the longest duration, if all have succeeded.
    pub(super) fn latency(self) -> Option<Duration> {
        self.value().and(self.0.iter().map(|ended| ended.took).max())
    }

    /// Returns the latest value, if all have succeeded.
    pub(super) fn value(self) -> Option<&'a str> {
        self.0.last()?.value.as_deref().ok().filter(|_| self.0.iter().all(|ended| ended.value.is_ok()))
    }

    /// Describes the latest failure; empty if all have succeeded.
    pub(super) fn failure(self) -> String {
        if self.0.is_empty() {
            return "no request has ended".to_owned();
        }
        let failure = self.0.iter().rev().find_map(|ended| {
            let request = ended.number.map_or_else(|| "the setup".to_owned(), |number| format!("request {number}"));
            Some(format!("{request} failed at {}: {}", ended.at, ended.value.as_ref().err()?))
        });
        failure.unwrap_or_default()
    }
}
