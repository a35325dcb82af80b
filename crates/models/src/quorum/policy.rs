//! The policies that protect the store. Each can be removed, to show the failure that it prevents.

use super::Merge;

/// The policies of nodes and clients. The default has all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each policy is independent of the others")]
pub struct Policy {
    /// Nodes sync a record before they acknowledge it.
    pub sync: bool,
    /// Requests to the remaining peers continue when the quorum is reached. Without this policy they are aborted.
    pub finish_copies: bool,
    /// The rule by which replicas merge records.
    pub merge: Merge,
    /// Acknowledgements are counted by peer, so that a repeated one counts once.
    pub distinct_peers: bool,
    /// Before a write, the node asks a read quorum for the newest time of the title, and exceeds it.
    pub newest_time: bool,
    /// The default quorum is a majority, ⌊N/2⌋ + 1. Without this policy it is ⌈N/2⌉.
    pub majority: bool,
    /// A client retries a write with the same ID after a 503. Without this policy it takes the 503 as a failure and
    /// creates the record again.
    pub same_id: bool,
    /// The sync daemon asks for further pages until it has all missing records.
    pub all_pages: bool,
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            sync: true,
            finish_copies: true,
            merge: Merge::Newest,
            distinct_peers: true,
            newest_time: true,
            majority: true,
            same_id: true,
            all_pages: true,
        }
    }
}
