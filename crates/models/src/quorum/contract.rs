//! The write contract: the acknowledgements that a write needs, and the replies to the client.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_invariants::RecordId;

use super::Record;

/// Time after which a write without a quorum fails.
pub const DEADLINE: Duration = Duration::from_secs(2);
/// Time after which a node repeats its request to a peer, once.
pub const RETRY: Duration = Duration::from_millis(250);
/// The value of the header `Retry-After` of a 503.
pub const RETRY_AFTER: Duration = Duration::from_secs(2);

/// The reason why a write has no quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// No peer acknowledged the record before the deadline.
    Unreachable,
    /// Some peers acknowledged the record before the deadline, but too few.
    Timeout,
    /// The node is still working on an earlier request with the same ID.
    InFlight,
}

impl Reason {
    /// Returns the reason as it appears in replies and metrics.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Unreachable => "unreachable",
            Self::Timeout => "timeout",
            Self::InFlight => "in_flight",
        }
    }
}

/// The reply to a write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WriteReply {
    /// 201: the quorum has the record.
    Created(Record),
    /// 503: the outcome is unknown. The record stays on the node and may still spread.
    QuorumNotMet(QuorumNotMet),
    /// 500: the node could not store the record, so the record is not written.
    LocalWriteFailed(String),
}

/// The body of a 503.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuorumNotMet {
    /// The number of copies, including the local one.
    pub got: usize,
    /// The write quorum.
    pub needed: usize,
    /// The reason.
    pub reason: Reason,
}

impl WriteReply {
    /// Returns the HTTP status.
    pub const fn status(&self) -> u16 {
        match self {
            Self::Created(_) => 201,
            Self::QuorumNotMet(_) => 503,
            Self::LocalWriteFailed(_) => 500,
        }
    }

    /// Returns the body as JSON text.
    pub fn body(&self) -> String {
        let json = match self {
            Self::Created(record) => serde_json::to_string(record),
            Self::QuorumNotMet(missed) => serde_json::to_string(&ErrorBody { error: "quorum_not_met", missed }),
            Self::LocalWriteFailed(why) => serde_json::to_string(&serde_json::json!({ "error": why })),
        };
        json.expect("the bodies have only text keys")
    }
}

#[derive(Serialize)]
struct ErrorBody<'a> {
    error: &'static str,
    #[serde(flatten)]
    missed: &'a QuorumNotMet,
}

impl fmt::Display for QuorumNotMet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "quorum not met: got {} of {} copies, reason `{}`", self.got, self.needed, self.reason.as_str())
    }
}

/// The effect of an acknowledgement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Counted {
    /// The answer counts towards the quorum.
    Yes,
    /// The peer has already acknowledged the record.
    Repeated,
    /// The peer acknowledged another record ID.
    IdDrift,
}

/// The copies of one record that have been confirmed.
#[derive(Clone, Debug)]
pub struct Acknowledgements {
    record: RecordId,
    needed: usize,
    /// Whether acknowledgements are counted by peer. Otherwise a peer that answers twice counts twice.
    by_peer: bool,
    local: bool,
    peers: BTreeSet<usize>,
    counted: usize,
}

impl Acknowledgements {
    /// Begins a write that needs `needed` copies.
    pub fn new(record: RecordId, needed: usize, by_peer: bool) -> Self {
        Self { record, needed, by_peer, local: false, peers: BTreeSet::new(), counted: 0 }
    }

    /// Records that the node itself has committed the record.
    pub fn commits(&mut self) {
        self.local = true;
    }

    /// Records that `peer` has acknowledged the record with the ID `record`.
    pub fn acknowledges(&mut self, peer: usize, record: RecordId) -> Counted {
        if record != self.record {
            return Counted::IdDrift;
        }
        let is_new = self.peers.insert(peer);
        if is_new || !self.by_peer {
            self.counted += 1;
        }
        if is_new { Counted::Yes } else { Counted::Repeated }
    }

    /// Returns whether `peer` has acknowledged the record.
    pub fn has(&self, peer: usize) -> bool {
        self.peers.contains(&peer)
    }

    /// Returns whether the write has succeeded: the node has committed it, and enough peers have acknowledged it.
    pub fn is_met(&self) -> bool {
        self.local && 1 + self.counted >= self.needed
    }

    /// Returns the result of a write whose deadline has passed.
    pub fn missed(&self) -> QuorumNotMet {
        let reason = if self.counted == 0 { Reason::Unreachable } else { Reason::Timeout };
        QuorumNotMet { got: usize::from(self.local) + self.counted, needed: self.needed, reason }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: RecordId = RecordId(1);

    #[test]
    fn quorum_needs_the_local_commit() {
        let mut write = Acknowledgements::new(ONE, 2, true);
        write.acknowledges(1, ONE);
        write.acknowledges(2, ONE);
        assert!(!write.is_met());
        write.commits();
        assert!(write.is_met());
    }

    #[test]
    fn repeated_acknowledgement_of_one_peer_counts_once() {
        let mut write = Acknowledgements::new(ONE, 3, true);
        write.commits();
        assert_eq!(write.acknowledges(1, ONE), Counted::Yes);
        assert_eq!(write.acknowledges(1, ONE), Counted::Repeated);
        assert!(!write.is_met());
        assert_eq!(write.missed(), QuorumNotMet { got: 2, needed: 3, reason: Reason::Timeout });
        write.acknowledges(2, ONE);
        assert!(write.is_met());
    }

    #[test]
    fn acknowledgement_of_another_id_does_not_count() {
        let mut write = Acknowledgements::new(ONE, 2, true);
        write.commits();
        assert_eq!(write.acknowledges(1, RecordId(9)), Counted::IdDrift);
        assert_eq!(write.missed(), QuorumNotMet { got: 1, needed: 2, reason: Reason::Unreachable });
    }

    #[test]
    fn reply_without_a_quorum_is_a_503_with_the_reason() {
        let missed = QuorumNotMet { got: 1, needed: 2, reason: Reason::InFlight };
        let reply = WriteReply::QuorumNotMet(missed);
        assert_eq!(reply.status(), 503);
        assert_eq!(reply.body(), r#"{"error":"quorum_not_met","got":1,"needed":2,"reason":"in_flight"}"#);
    }

    #[test]
    fn single_node_needs_no_peer() {
        let mut write = Acknowledgements::new(ONE, 1, true);
        write.commits();
        assert!(write.is_met());
    }
}
