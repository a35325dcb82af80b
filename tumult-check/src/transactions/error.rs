//! Histories that cannot be judged.

use std::error::Error;
use std::fmt;

/// A history that is not well formed, so that nothing can be concluded from it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryError {
    pub(super) transaction: usize,
    pub(super) problem: Problem,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Problem {
    Unsorted,
    CompletedBeforeInvoked,
    /// The client had not completed its previous transaction.
    ClientBusy {
        client: u64,
    },
    OutcomeDiffers,
    WrittenTwice {
        key: String,
        value: String,
    },
}

impl HistoryError {
    /// The index of the rejected transaction in [`History::operations`](crate::History::operations).
    pub fn transaction(&self) -> usize {
        self.transaction
    }
}

impl fmt::Display for HistoryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let index = self.transaction;
        match &self.problem {
            Problem::Unsorted => write!(
                f,
                "transaction {index} was invoked before the preceding transaction: \
                 sort the operations by the time of their invocation"
            ),
            Problem::CompletedBeforeInvoked => {
                write!(f, "transaction {index} completed before it was invoked: check the times of the history")
            }
            Problem::ClientBusy { client } => write!(
                f,
                "client {client} invoked transaction {index} before it completed the previous one: \
                 give concurrent transactions different clients"
            ),
            Problem::OutcomeDiffers => write!(
                f,
                "the outcome of transaction {index} has other operations than its request: \
                 record the requested operations, with the values that the reads returned"
            ),
            Problem::WrittenTwice { key, value } => write!(
                f,
                "transaction {index} writes the value {value} to key {key}, which was written before: \
                 write each value to a key at most once"
            ),
        }
    }
}

impl Error for HistoryError {}
