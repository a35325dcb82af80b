//! The records of the store's log. The state of the queue is the result of applying them in order.

use serde::{Deserialize, Serialize};
use tumult_invariants::{ExecutionId, JobId, Status};

use super::{Abort, Outgoing, Stamp};

/// A change of the queue's state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// A job was accepted.
    Accepted {
        /// The job's ID.
        job: JobId,
        /// The client's name for the job.
        key: String,
        /// The job's payload.
        payload: Vec<u8>,
        /// The time of acceptance.
        at: Stamp,
    },
    /// A worker got the lease of a job, which starts an execution.
    Leased {
        /// The new execution.
        execution: ExecutionId,
        /// The leased job.
        job: JobId,
        /// The worker that holds the lease.
        owner: String,
        /// The start of the lease.
        at: Stamp,
        /// The end of the lease.
        expires_at: Stamp,
    },
    /// An execution changed its status.
    Moved {
        /// The execution.
        execution: ExecutionId,
        /// The new status.
        to: Status,
        /// The reason, if it was aborted.
        abort: Option<Abort>,
        /// The time of the change.
        at: Stamp,
    },
    /// The end of an execution's lease was changed.
    LeaseEnds {
        /// The execution.
        execution: ExecutionId,
        /// The new end of its lease.
        at: Stamp,
    },
    /// An effect was added to the outbox, from which it is delivered to the ledger.
    Queued(Outgoing),
    /// The ledger confirmed an effect of the outbox.
    Delivered {
        /// The effect's number.
        number: u64,
        /// The time of the confirmation.
        at: Stamp,
    },
    /// A job got a deadline, after which its client no longer needs the result.
    Due {
        /// The job.
        job: JobId,
        /// The client's deadline.
        by: Stamp,
    },
    /// The store deleted completed jobs that no client asks for any more.
    Forgotten {
        /// The deleted jobs.
        jobs: Vec<JobId>,
        /// All executions of the deleted jobs.
        executions: Vec<ExecutionId>,
    },
}
