//! Policies that protect the invariants against crashes, clock errors and diverging replicas.

use std::time::Duration;

use super::{Checkpoints, Renewal};

/// The settings of a queue's store. Part of [`Policy`](super::Policy).
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each one is a separate policy that can be removed")]
pub struct StorePolicy {
    /// Whether a transaction is one frame of the log. Otherwise each of its records is a separate frame. Default: yes.
    pub atomic_commits: bool,
    /// Whether the store verifies the checksum of each frame when it reads its log. Default: yes.
    pub checksums: bool,
    /// Whether the effect is part of the transaction that commits the execution, and is delivered by the store.
    /// Otherwise the worker applies the effect and then commits. Default: no.
    pub outbox: bool,
    /// Whether a worker asks the store, before a further attempt at a job, whether the job's key is recorded as
    /// committed, and then applies no effect. Default: no; with an idempotent commit the worker asks the ledger.
    pub recorded_keys: bool,
    /// The clock with which leases are measured. Default: the wall clock.
    pub lease_clock: LeaseClock,
    /// The time between the end of a lease, by the store's clock, and the reassignment of its job. Default: zero.
    pub drift_margin: Duration,
    /// Whether a worker applies no effect after its lease has expired by its own clock. Default: no.
    pub lease_check: bool,
    /// The way in which leases are renewed. Default: never.
    pub renewal: Renewal,
    /// Whether a worker returns a job through the queue if it can neither do the job nor report that to the store.
    /// Default: no.
    pub hand_back: bool,
    /// Whether replicas apply operations in the order of their numbers, and none twice. Default: yes.
    pub sequenced: bool,
    /// Whether replicas fetch missing operations from the store before they continue. Default: yes.
    pub reconciled: bool,
    /// When a snapshot replaces the log. Default: never, so the log grows without limit.
    pub checkpoints: Option<Checkpoints>,
}

/// The clock with which leases are measured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LeaseClock {
    /// The wall clock, which may be wrong and may be set. A worker compares its own wall clock with the store's
    /// timestamp.
    #[default]
    Wall,
    /// The monotonic clock, which cannot be set. A worker measures the time since it received the lease.
    Monotonic,
}

impl Default for StorePolicy {
    fn default() -> Self {
        Self {
            atomic_commits: true,
            checksums: true,
            outbox: false,
            recorded_keys: false,
            lease_clock: LeaseClock::Wall,
            drift_margin: Duration::ZERO,
            lease_check: false,
            renewal: Renewal::Never,
            hand_back: false,
            sequenced: true,
            reconciled: true,
            checkpoints: None,
        }
    }
}
