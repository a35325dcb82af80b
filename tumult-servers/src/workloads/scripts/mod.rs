//! The operations of each kind of workload: their random choice, and the calls of a client that perform them.

mod append;
mod bank;
mod queue;
mod register;
mod set;

use tumult_sim::check::transactions;
use tumult_sim::history::Recorded;

pub(super) use append::{AppendScript, has_append};
pub(super) use bank::BankScript;
pub(super) use queue::QueueScript;
pub(super) use register::RegisterScript;
pub(super) use set::SetScript;

use super::Workload;
use crate::clients::Error;

const DEFAULT_KEYS: u64 = 3;
const DEFAULT_WRITES_PER_KEY: u64 = 16;

pub(super) type Input<S> = <<S as Script>::Recorded as Recorded>::Input;
pub(super) type Output<S> = <<S as Script>::Recorded as Recorded>::Output;

/// The generator of one kind of workload, which all its clients share.
///
/// A script draws from the random numbers of the client, and never from the seed, so that seeds can share a start-up.
pub(super) trait Script: Clone + Send + 'static {
    type Client: ?Sized;
    type Recorded: Recorded<Input: Clone, Output: Clone>;

    fn prepare(&self, client: &mut Self::Client) -> Result<(), Error>;

    fn draw(&mut self) -> Input<Self>;

    fn perform(&self, client: &mut Self::Client, input: &Input<Self>) -> Result<Output<Self>, Error>;

    /// Returns whether an operation changes data. Others are recorded as failed after any error, which shortens the check.
    fn is_write(input: &Input<Self>) -> bool;

    /// Returns the kind of an operation. Each kind must succeed in some seed.
    fn name(input: &Input<Self>) -> &'static str {
        if Self::is_write(input) { "write" } else { "read" }
    }

    /// Returns whether a write with this answer has changed data.
    fn has_written(_: &Output<Self>) -> bool {
        true
    }

    /// Returns the operations that read all data at the end.
    fn last_operations(&self) -> Vec<Input<Self>>;

    /// Completes an operation after the history has recorded its answer.
    fn confirm(_: &mut Self::Client, _: &Output<Self>) -> Result<(), Error> {
        Ok(())
    }

    /// Returns whether one of the last operations is finished with this answer, and need not be repeated.
    fn is_last(_: &Output<Self>) -> bool {
        true
    }
}

/// Returns the settings for a generator of transactions with up to `max_len` operations.
fn transactions_of(workload: &Workload, max_len: u64) -> transactions::Workload {
    transactions::Workload {
        keys: workload.keys.unwrap_or(DEFAULT_KEYS),
        operations: 1..=max_len,
        writes_per_key: workload.writes_per_key.unwrap_or(DEFAULT_WRITES_PER_KEY),
    }
}
