//! Parameters of link traffic: bandwidth and burst loss.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Probability;

/// The capacity of a link in bytes per second, headers included.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Bandwidth(u64);

impl Bandwidth {
    /// Creates a bandwidth of `n` bytes per second. With 0, no packet passes.
    pub const fn bytes_per_second(n: u64) -> Self {
        Self(n)
    }

    /// Creates a bandwidth of `n` kilobits per second (1,000 bits).
    pub const fn kbit(n: u64) -> Self {
        Self(n.saturating_mul(1_000 / 8))
    }

    /// Creates a bandwidth of `n` megabits per second (1,000,000 bits).
    pub const fn mbit(n: u64) -> Self {
        Self(n.saturating_mul(1_000_000 / 8))
    }

    /// Creates a bandwidth of `n` gigabits per second (1,000,000,000 bits).
    pub const fn gbit(n: u64) -> Self {
        Self(n.saturating_mul(1_000_000_000 / 8))
    }

    /// Returns the bytes per second.
    pub const fn get(self) -> u64 {
        self.0
    }
}

/// The parts of [`Bandwidth`] that only tumult's own crates use.
#[doc(hidden)]
pub trait BandwidthInternals: Sized {
    /// Returns the nanoseconds that `bytes` bytes take; `u64::MAX` if the bandwidth is 0.
    fn takes_ns(self, bytes: u64) -> u64;

    /// Returns the number of bytes that pass in `ns` nanoseconds.
    fn passes(self, ns: u64) -> u64;
}

impl BandwidthInternals for Bandwidth {
    fn takes_ns(self, bytes: u64) -> u64 {
        let ns = u128::from(bytes) * 1_000_000_000;
        ns.checked_div(u128::from(self.0)).map_or(u64::MAX, |ns| u64::try_from(ns).unwrap_or(u64::MAX))
    }

    fn passes(self, ns: u64) -> u64 {
        u64::try_from(u128::from(ns) * u128::from(self.0) / 1_000_000_000).unwrap_or(u64::MAX)
    }
}

impl fmt::Display for Bandwidth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}B/s", self.0)
    }
}

/// Packet loss in bursts: a Markov chain with the states good and bad, which makes one step per packet. Each state has
/// its own loss probability (Gilbert 1960, "Capacity of a Burst-Noise Channel", Bell System Technical Journal 39;
/// Elliott 1963, "Estimates of Error Rates for Codes on Burst-Noise Channels", Bell System Technical Journal 42). The
/// average burst is 1 / `leave` packets long, and `enter / (enter + leave)` of all packets fall into a burst.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct BurstLoss {
    /// Probability that a burst begins at a packet.
    pub enter: Probability,
    /// Probability that a burst ends at a packet.
    pub leave: Probability,
    /// Probability that a packet outside bursts is lost.
    pub good: Probability,
    /// Probability that a packet in a burst is lost.
    pub bad: Probability,
}

impl BurstLoss {
    /// Creates bursts in which every packet is lost, without losses outside them.
    pub const fn new(enter: Probability, leave: Probability) -> Self {
        Self { enter, leave, good: Probability::NEVER, bad: Probability::ALWAYS }
    }

    /// Returns the fraction of packets that are lost in the long run.
    pub fn mean(&self) -> f64 {
        let both = self.enter.get() + self.leave.get();
        let bad = if both > 0.0 { self.enter.get() / both } else { 0.0 };
        bad * self.bad.get() + (1.0 - bad) * self.good.get()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bandwidth_converts_between_bytes_and_time() {
        assert_eq!(Bandwidth::mbit(8), Bandwidth::bytes_per_second(1_000_000));
        assert_eq!(Bandwidth::kbit(8).takes_ns(1_500), 1_500_000_000);
        assert_eq!(Bandwidth::kbit(8).passes(1_500_000_000), 1_500);
        assert_eq!(Bandwidth::bytes_per_second(0).takes_ns(1), u64::MAX);
        assert_eq!(Bandwidth::gbit(u64::MAX).passes(u64::MAX), u64::MAX);
    }

    #[test]
    fn mean_burst_loss_matches_the_markov_chain() {
        let p = |x| Probability::new(x).unwrap();
        assert!((BurstLoss::new(p(0.01), p(0.09)).mean() - 0.1).abs() < 1e-12);
        assert!(BurstLoss::new(Probability::NEVER, Probability::NEVER).mean() < 1e-12);
    }
}
