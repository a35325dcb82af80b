//! The metrics of a node.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde::{Deserialize, Serialize};

use super::Reason;

/// Difference between two clocks, in seconds, above which a node logs a warning.
pub(super) const SKEW_WARNING_S: f64 = 30.0;

/// The metrics of a node, since its start.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Metrics {
    /// Writes that reached their quorum.
    pub quorum_ack: u64,
    /// Writes without a quorum, by reason.
    pub quorum_failures: BTreeMap<Reason, u64>,
    /// Acknowledgements that carried another record ID.
    pub id_drift: u64,
    /// The greatest difference between the clocks of this node and of a peer, in seconds.
    pub clock_skew_s: f64,
    /// Repeated requests to peers.
    pub fanout_retry: u64,
    /// Copies that were given up because the peer did not acknowledge them in time.
    pub fanout_unanswered: u64,
    /// Copies that the node itself aborted when the quorum was reached. This happens only without the policy
    /// [`finish_copies`](super::Policy::finish_copies).
    pub fanout_aborted: u64,
}

impl Metrics {
    /// Records the times in milliseconds that this node and a peer read from their clocks at about the same instant.
    /// Returns a warning if the difference exceeds 30 s for the first time. A difference never fails a
    /// write.
    pub fn compare_clocks(&mut self, own: u64, peer: u64) -> Option<String> {
        let skew = own.abs_diff(peer) as f64 / 1000.0;
        let before = self.clock_skew_s;
        self.clock_skew_s = before.max(skew);
        (before <= SKEW_WARNING_S && skew > SKEW_WARNING_S)
            .then(|| format!("warning: the clock of a peer differs by {skew:.1} s, more than {SKEW_WARNING_S} s"))
    }

    /// Counts a write without a quorum.
    pub fn fails(&mut self, reason: Reason) {
        *self.quorum_failures.entry(reason).or_default() += 1;
    }

    /// Returns the metrics in the text format of Prometheus.
    pub fn text(&self) -> String {
        let mut text = String::new();
        let mut line = |name: &str, value: &dyn std::fmt::Display| {
            writeln!(text, "{name} {value}").expect("a string has room");
        };
        line("replication_quorum_ack_total", &self.quorum_ack);
        for reason in [Reason::Unreachable, Reason::Timeout, Reason::InFlight] {
            let count = self.quorum_failures.get(&reason).copied().unwrap_or(0);
            line(&format!("replication_quorum_failures_total{{reason=\"{}\"}}", reason.as_str()), &count);
        }
        line("replication_id_drift_total", &self.id_drift);
        line("replication_clock_skew_seconds", &self.clock_skew_s);
        line("federation_fanout_retry_total", &self.fanout_retry);
        line("federation_fanout_dropped_total{reason=\"unanswered\"}", &self.fanout_unanswered);
        line("federation_fanout_dropped_total{reason=\"aborted\"}", &self.fanout_aborted);
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_skew_above_thirty_seconds_gives_a_warning_and_only_once() {
        let mut metrics = Metrics::default();
        assert_eq!(metrics.compare_clocks(40_000, 10_000), None);
        let warning = metrics.compare_clocks(10_000, 40_100).unwrap();
        assert_eq!(warning, "warning: the clock of a peer differs by 30.1 s, more than 30 s");
        assert_eq!(metrics.compare_clocks(10_000, 90_000), None);
        assert!((metrics.clock_skew_s - 80.0).abs() < 1e-9);
    }

    #[test]
    fn metrics_have_their_documented_names() {
        let mut metrics = Metrics { quorum_ack: 7, clock_skew_s: 1.5, ..Metrics::default() };
        metrics.fails(Reason::Timeout);
        let expected = "replication_quorum_ack_total 7\n\
                        replication_quorum_failures_total{reason=\"unreachable\"} 0\n\
                        replication_quorum_failures_total{reason=\"timeout\"} 1\n\
                        replication_quorum_failures_total{reason=\"in_flight\"} 0\n\
                        replication_id_drift_total 0\n\
                        replication_clock_skew_seconds 1.5\n\
                        federation_fanout_retry_total 0\n\
                        federation_fanout_dropped_total{reason=\"unanswered\"} 0\n\
                        federation_fanout_dropped_total{reason=\"aborted\"} 0\n";
        assert_eq!(metrics.text(), expected);
    }
}
