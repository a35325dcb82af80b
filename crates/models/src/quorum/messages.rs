//! The messages between clients and nodes, and between nodes.

use serde::{Deserialize, Serialize};
use tumult_invariants::RecordId;

use super::{Metrics, NewRecord, Record, WriteReply};

/// The port on which a node serves clients.
pub(super) const API: u16 = 80;
/// The port on which a node serves its peers.
pub(super) const FEDERATION: u16 = 9077;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum ApiRequest {
    Write(NewRecord),
    /// Reads the record with a title, from this node alone or from a read quorum.
    Read {
        namespace: String,
        title: String,
        quorum: bool,
    },
    /// Lists the records that this node shows in a namespace, except the first `from`.
    List {
        namespace: String,
        from: u64,
    },
    Metrics,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum ApiReply {
    Written(WriteReply),
    Read(Option<Record>),
    /// The quorum of a read did not answer.
    Unavailable,
    /// The records, and whether these are all.
    Listed(Vec<Record>, bool),
    Metrics(Metrics),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum PeerRequest {
    Store(Record),
    /// The sender no longer waits for the acknowledgement of this record. Like the end of an HTTP connection, this
    /// cancels a request that still waits for the disk.
    Abort(RecordId),
    Read {
        namespace: String,
        title: String,
    },
    /// Asks for the records from a position of the log on.
    Page {
        from: u64,
        limit: u64,
    },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum PeerReply {
    /// The peer has stored the record, under this ID.
    Stored {
        id: RecordId,
        clock: u64,
    },
    /// The peer could not store the record.
    Failed,
    Aborted,
    Read {
        record: Option<Record>,
        clock: u64,
    },
    Page {
        /// The incarnation of the peer. Positions of an earlier incarnation are invalid.
        incarnation: u32,
        records: Vec<Record>,
        /// Whether the log has no further records.
        is_last: bool,
    },
}
