//! The messages between the processes of the queue.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_invariants::{ExecutionId, JobId, Status};

use super::{Event, JobState, Outgoing, Reconciled, Refusal, Stamp};

/// The port of the queue, the store and the ledger, each on its own host.
pub(super) const PORT: u16 = 7000;

/// A leased job, as its worker receives it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Lease {
    pub(super) execution: ExecutionId,
    pub(super) job: JobId,
    pub(super) key: String,
    pub(super) payload: Vec<u8>,
    pub(super) attempt: u32,
    /// The end of the lease, by the store's lease clock.
    pub(super) until: Stamp,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum QueueRequest {
    Submit {
        key: String,
        payload: Vec<u8>,
    },
    /// Like [`Submit`](Self::Submit), with the time after which the client gives up on the job.
    SubmitWithin {
        key: String,
        payload: Vec<u8>,
        within: Duration,
    },
    /// A worker reports that it is alive.
    Heartbeat {
        worker: String,
    },
    /// An idle worker asks for a job. The queue answers when a job is available, or after a timeout.
    Lease {
        worker: String,
    },
    State {
        key: String,
    },
    /// A worker asks for the renewal of all its leases.
    Renew {
        worker: String,
    },
    /// A worker returns a job that it could not do, because it cannot reach the store.
    HandBack {
        worker: String,
        execution: ExecutionId,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum QueueReply {
    Accepted(JobId),
    Leased(Lease),
    Nothing,
    State(Option<JobState>),
    Unavailable,
    Heard,
    /// The request was not carried out and will not be.
    Refused(Refusal),
    Alive,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum StoreRequest {
    Submit {
        key: String,
        payload: Vec<u8>,
    },
    SubmitWithin {
        key: String,
        payload: Vec<u8>,
        within: Duration,
    },
    Lease {
        worker: String,
    },
    Progress {
        execution: ExecutionId,
        to: Status,
    },
    Reconcile,
    State {
        key: String,
    },
    /// Asks whether the job's key is recorded as committed.
    Recorded {
        job: JobId,
    },
    /// A worker asks for the renewal of one execution's lease.
    Renew {
        execution: ExecutionId,
    },
    /// The queue asks for the renewal of all leases of a worker that it has heard from.
    RenewAll {
        worker: String,
    },
    /// A worker could not do its job.
    HandBack {
        execution: ExecutionId,
    },
    /// A replica asks for the operations with numbers from `from` on.
    Operations {
        from: u64,
    },
    /// A replica asks for a part of a copy of the state, after the first `skip` events, which it already has.
    Copy {
        skip: u64,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum StoreReply {
    Accepted(JobId),
    Leased(Lease),
    /// No job is available, at least for this time.
    Nothing(Option<Duration>),
    Progressed,
    Refused(Refusal),
    Reconciled(Reconciled),
    State(Option<JobState>),
    Recorded(bool),
    /// The new end of the lease, by the store's lease clock.
    Renewed(Stamp),
    Operations(Vec<Event>),
    /// The requested operations were deleted: the replica must fetch a copy of the state.
    Gone,
    /// A part of a copy of the state. `events` is empty at the end of the copy; `next` is the number of the first
    /// operation after the copy.
    Copy {
        next: u64,
        events: Vec<Event>,
    },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum LedgerRequest {
    /// Applies the effect for `key`. With an idempotency key, the ledger applies it once for that key.
    Apply { key: String, execution: ExecutionId, idempotency_key: Option<String> },
    /// Applies an effect from the store's outbox, unless its number or its idempotency key was seen before.
    Deliver { outgoing: Outgoing, idempotency_key: Option<String> },
    /// Asks whether the effect with this idempotency key was applied.
    Lookup { idempotency_key: String },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum LedgerReply {
    Applied,
    AlreadyApplied,
    NotApplied,
}

/// An operation that the store sends to its replicas.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Operation {
    pub(super) number: u64,
    pub(super) event: Event,
}
