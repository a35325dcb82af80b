//! The requests of a client, one of which a failure names. The report follows it, and compares it with another one.

use serde::{Deserialize, Serialize};
use tumult_base::Time;

/// The requests of a client that opens a connection for each.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Requests {
    /// The number of the client's process.
    pub client: u32,
    /// The word for one of them, such as `job`.
    pub noun: String,
    /// All that have ended.
    pub all: Vec<Request>,
    /// The index of the one that the failure names.
    pub failed: usize,
}

/// One request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// The number by which reports name it.
    pub number: u64,
    /// The time at which the client began it.
    pub begun: Time,
    /// The time of its reply or its failure.
    pub ended: Time,
    /// Whether it has succeeded, and its effect has been verified.
    pub is_good: bool,
}
