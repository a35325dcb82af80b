//! Builder methods for the settings of the store and of the processes that rely on its leases.

use std::time::Duration;

use super::{Checkpoints, JobQueue, LeaseClock, Renewal};

impl JobQueue {
    /// Sets whether a transaction is written as one frame of the log, so that a crash keeps or loses it as a whole.
    pub fn atomic_commits(mut self, on: bool) -> Self {
        self.policy.store.atomic_commits = on;
        self
    }

    /// Sets whether the store verifies the checksum of each frame when it reads its log.
    pub fn checksums(mut self, on: bool) -> Self {
        self.policy.store.checksums = on;
        self
    }

    /// Sets the minimum length of the payload of the clients' jobs, in bytes. A power loss can tear a record that is
    /// longer than a disk sector.
    pub fn payload(mut self, bytes: usize) -> Self {
        self.payload = bytes;
        self
    }

    /// Sets whether the effect is part of the transaction that commits the execution; the store then delivers it.
    pub fn outbox(mut self, on: bool) -> Self {
        self.policy.store.outbox = on;
        self
    }

    /// Sets whether a worker asks the store, before a further attempt at a job, whether the job's key is recorded as
    /// committed.
    pub fn recorded_keys(mut self, on: bool) -> Self {
        self.policy.store.recorded_keys = on;
        self
    }

    /// Sets the clock with which leases are measured.
    pub fn lease_clock(mut self, clock: LeaseClock) -> Self {
        self.policy.store.lease_clock = clock;
        self
    }

    /// Sets how long the store waits after the end of a lease before it reassigns the job.
    pub fn drift_margin(mut self, margin: Duration) -> Self {
        self.policy.store.drift_margin = margin;
        self
    }

    /// Sets whether a worker applies no effect after its lease has expired by its own clock.
    pub fn lease_check(mut self, on: bool) -> Self {
        self.policy.store.lease_check = on;
        self
    }

    /// Sets the way in which leases are renewed.
    pub fn renewal(mut self, by: Renewal) -> Self {
        self.policy.store.renewal = by;
        self
    }

    /// Sets whether a worker returns a job through the queue if it can neither do the job nor report that to the store.
    pub fn hand_back(mut self, on: bool) -> Self {
        self.policy.store.hand_back = on;
        self
    }

    /// Adds replicas of the store with these names.
    pub fn replicas<'a>(mut self, names: impl IntoIterator<Item = &'a str>) -> Self {
        self.replicas = names.into_iter().map(str::to_string).collect();
        self
    }

    /// Sets whether replicas apply operations in the order of their numbers, and none twice.
    pub fn sequenced(mut self, on: bool) -> Self {
        self.policy.store.sequenced = on;
        self
    }

    /// Sets when a snapshot replaces the store's log. `None` disables snapshots.
    pub fn checkpoints(mut self, checkpoints: Option<Checkpoints>) -> Self {
        self.policy.store.checkpoints = checkpoints;
        self
    }

    /// Sets whether replicas fetch missing operations from the store before they continue.
    pub fn reconciled(mut self, on: bool) -> Self {
        self.policy.store.reconciled = on;
        self
    }
}
