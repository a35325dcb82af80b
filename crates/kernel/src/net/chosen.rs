//! Selects which random decisions about messages take effect. Shrinking uses it to switch off decisions that a failure
//! does not need.

use tumult_base::collections::HashSet;
use tumult_base::{Counter, CounterInternals as _, Drawn, Probability, ProbabilityInternals as _, ProcessId, Time};

/// The selection for all messages of a run.
#[derive(Debug)]
pub(crate) struct DrawSelection {
    /// The messages that may be lost, duplicated, corrupted or reordered at random, as sender, receiver and number.
    /// `None` allows all.
    pub(crate) messages: Option<HashSet<(ProcessId, ProcessId, u64)>>,
    pub(crate) latency: Drawn,
    /// Whether latencies are drawn from the ends of their range.
    pub(crate) edges: bool,
}

/// The random decisions that take effect for one message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EnabledDraws {
    /// Whether it may be lost, duplicated, corrupted or reordered at random.
    pub(super) random_events: bool,
    /// Whether its latency is drawn. Otherwise the middle of the distribution is used.
    pub(super) latency: bool,
    /// Whether its latency is drawn from the ends of the range.
    edges: bool,
}

impl EnabledDraws {
    pub(super) const ALL: Self = Self { random_events: true, latency: true, edges: false };

    /// Returns the random number from which the latency is sampled.
    #[inline]
    pub(super) fn latency(self, draw: u64) -> u64 {
        match (self.latency, self.edges) {
            (true, false) => draw,
            (true, true) => edge(draw),
            (false, _) => Counter::MIDDLE,
        }
    }

    /// Returns whether an event with this probability, given as a bound on 53 bits, may happen. Certain events always
    /// may.
    #[inline]
    pub(super) fn allows(self, bound: u64) -> bool {
        self.random_events || bound >= Probability::ALWAYS.bound()
    }
}

/// Moves a draw to within 1/32 of the low or the high end of the range.
const fn edge(draw: u64) -> u64 {
    let near = draw >> 5;
    if draw & 1 == 0 { near } else { !near }
}

impl DrawSelection {
    pub(super) fn draws(&self, now: Time, from: ProcessId, to: ProcessId, number: u64) -> EnabledDraws {
        let random_events = self.messages.as_ref().is_none_or(|those| those.contains(&(from, to, number)));
        EnabledDraws { random_events, latency: self.latency.at(now), edges: self.edges }
    }
}
