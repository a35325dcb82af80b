//! [`Judgement`]: decides whether a load has recovered, from the shares of answered requests and of first attempts.
//!
//! A drop of a share counts only if it is large, and if chance does not explain it.

use super::{Goodput, History, Window};

/// The goodput has recovered if it reaches at least this part of its usual value.
pub(super) const GOODPUT_SHARE_MIN: f64 = 0.8;
/// The load has recovered if each request takes less than this multiple of the usual attempts.
pub(super) const AMPLIFICATION_MAX: f64 = 2.0;
/// Fewer requests are neither a baseline nor proof of a recovery.
pub(super) const REQUESTS_MIN: usize = 8;
/// The share that stands in for a missing baseline. It is low, because a healthy system may shed load.
const ASSUMED_SHARE: f64 = 0.5;
/// The log-likelihood ratio from which a drop is real. Independent requests reach it by chance in a few runs of a million.
const EVIDENCE_MIN: f64 = 10.0;

/// The state of a load at the end of its time to recover.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Judgement {
    Recovered,
    /// Nothing looks wrong, but there were too few requests to tell.
    Unknown,
    /// The load looks degraded, but that may be chance, or the clients may have stopped on purpose.
    Doubtful,
    Degraded,
    /// No request of the whole run was done, so the faults need not be the cause.
    NeverServed,
    /// The clients wait for a reply, and make no more requests.
    Stalled,
}

impl Judgement {
    pub(super) fn of(history: &History, window: &Window) -> Self {
        let [early, _, late] = history.periods(window);
        let (before, after) = (history.counts(&early), history.counts(&late));
        let is_idle = after.requests + after.answers == 0;
        if is_idle && history.has_waiting_client() {
            return Self::Stalled;
        }
        // The system may not have worked before the faults either, or the clients do not call `done`.
        if before.requests >= REQUESTS_MIN && !history.has_answer() {
            return Self::Doubtful;
        }
        // A recent request may still get its answer. The limit keeps one very slow answer from excusing all others.
        let slowest = history.slowest_answer(&late).min(late.end.saturating_since(late.start) / 2);
        let age = history.slowest_answer(&early).max(slowest);
        let [served_before, served] = [(before, &early), (after, &late)].map(|(counts, period)| {
            let due = counts.requests - history.in_flight(period, age);
            Share { good: counts.answers, bad: due.saturating_sub(counts.answers) }
        });
        let [fresh_before, fresh] = [before, after].map(|it| Share { good: it.requests, bad: it.retries });
        // Without an answer, the response time is unknown, so all requests may have been in flight.
        let has_baseline = served_before.total() >= REQUESTS_MIN && before.answers > 0;
        let usual = |share: Share| if has_baseline { Usual::Measured(share) } else { Usual::Assumed };
        let (usually_served, usually_fresh) = (usual(served_before), usual(fresh_before));

        // A system at its capacity serves a smaller share of a load that has grown.
        let Goodput { before: rate_before, after: rate, .. } = history.goodput(window);
        let keeps_rate = has_baseline && rate.goodput >= GOODPUT_SHARE_MIN * rate_before.goodput;
        let is_low = !keeps_rate && served.ratio() < GOODPUT_SHARE_MIN * usually_served.ratio();
        let is_amplified = fresh.ratio() * AMPLIFICATION_MAX <= usually_fresh.ratio();
        if is_low && usually_served.differs_from(served) || is_amplified && usually_fresh.differs_from(fresh) {
            if history.has_answer() { Self::Degraded } else { Self::NeverServed }
        } else if is_low || is_amplified || is_idle && (has_baseline || history.ends_without_answer()) {
            Self::Doubtful
        } else if served.good >= REQUESTS_MIN && (before.answers >= REQUESTS_MIN || served.ratio() >= GOODPUT_SHARE_MIN)
        {
            Self::Recovered
        } else {
            Self::Unknown
        }
    }

    pub(super) const fn is_failure(self) -> bool {
        matches!(self, Self::Degraded | Self::NeverServed | Self::Stalled)
    }
}

/// The numbers of good and bad outcomes in a period.
#[derive(Clone, Copy, Debug)]
struct Share {
    good: usize,
    bad: usize,
}

impl Share {
    const fn total(self) -> usize {
        self.good + self.bad
    }

    /// Returns the part of the outcomes that is good; 1 if there are none.
    fn ratio(self) -> f64 {
        if self.bad == 0 { 1.0 } else { self.good as f64 / self.total() as f64 }
    }

    /// Returns the log-likelihood ratio against the hypothesis that an outcome is good with this `probability`.
    fn evidence_against(self, probability: f64) -> f64 {
        let term = |count: usize, probability: f64| match count {
            0 => 0.0,
            _ => count as f64 * libm::log(count as f64 / (probability * self.total() as f64)),
        };
        term(self.good, probability) + term(self.bad, 1.0 - probability)
    }
}

/// A share without faults.
#[derive(Clone, Copy, Debug)]
enum Usual {
    Measured(Share),
    Assumed,
}

impl Usual {
    fn ratio(self) -> f64 {
        match self {
            Self::Measured(share) => share.ratio(),
            Self::Assumed => ASSUMED_SHARE,
        }
    }

    /// Returns whether chance cannot explain the difference, by a G-test.
    fn differs_from(self, share: Share) -> bool {
        let evidence = match self {
            Self::Measured(usual) => {
                let pooled = Share { good: usual.good + share.good, bad: usual.bad + share.bad }.ratio();
                usual.evidence_against(pooled) + share.evidence_against(pooled)
            }
            Self::Assumed => share.evidence_against(ASSUMED_SHARE),
        };
        evidence >= EVIDENCE_MIN
    }
}
