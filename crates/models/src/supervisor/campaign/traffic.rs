//! The requests of all clients: the share that is answered, and the latencies.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use tumult_sim::Time;
use tumult_sim::time::now;

/// The time that the current ratio covers.
const WINDOW: Duration = Duration::from_secs(2);
/// The time after which a request without an answer counts as failed in the current ratio.
const LATE: Duration = Duration::from_secs(2);

/// The requests of all clients.
#[derive(Clone, Debug, Default)]
pub struct Traffic {
    /// The requests without an answer: when they began, and their number.
    pending: BTreeMap<u64, (Time, u32)>,
    next: u64,
    /// The recent requests: when they ended, their number, and whether they were answered.
    recent: VecDeque<(Time, u32, bool)>,
    /// The latencies in milliseconds, each with the number of answered requests.
    latencies: BTreeMap<u32, u64>,
    failed: u64,
}

impl Traffic {
    /// Records new requests and returns their ID.
    pub(super) fn begins(&mut self, requests: u32) -> u64 {
        self.next += 1;
        self.pending.insert(self.next, (now(), requests));
        self.next
    }

    /// Records the end of requests.
    pub(super) fn ends(&mut self, id: u64, answered: bool) {
        let Some((begun, requests)) = self.pending.remove(&id) else { return };
        let now = now();
        if answered {
            let latency = (now - begun).as_millis() as u32;
            *self.latencies.entry(latency).or_default() += u64::from(requests);
        } else {
            self.failed += u64::from(requests);
        }
        self.recent.push_back((now, requests, answered));
        while self.recent.front().is_some_and(|(at, ..)| now > *at + WINDOW) {
            self.recent.pop_front();
        }
    }

    /// Returns the share of the requests that were answered in the last seconds, or `None` without requests.
    pub fn ratio(&self) -> Option<f64> {
        let now = now();
        let recent = || self.recent.iter().filter(|(at, ..)| now <= *at + WINDOW);
        let answered: u32 = recent().filter(|(.., answered)| *answered).map(|(_, requests, _)| requests).sum();
        let all: u32 = recent().map(|(_, requests, _)| requests).sum();
        let late: u32 = self.pending.values().filter(|(at, _)| now > *at + LATE).map(|(_, requests)| requests).sum();
        (all + late > 0).then(|| f64::from(answered) / f64::from(all + late))
    }

    /// Returns the number of pending requests.
    pub fn pending(&self) -> u32 {
        self.pending.values().map(|(_, requests)| requests).sum()
    }

    /// Returns the number of answered requests.
    pub fn answered(&self) -> u64 {
        self.latencies.values().sum()
    }

    /// Returns the number of failed requests.
    pub fn failed(&self) -> u64 {
        self.failed
    }

    /// Returns the latency that 99 % of the answered requests do not exceed.
    pub fn p99(&self) -> Duration {
        let (mut above, limit) = (0, self.answered() / 100);
        for (latency, requests) in self.latencies.iter().rev() {
            above += requests;
            if above > limit {
                return Duration::from_millis(u64::from(*latency));
            }
        }
        Duration::ZERO
    }
}
