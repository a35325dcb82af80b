//! Faults of the store, its clock, and the processes that rely on its leases.

use std::time::Duration;

use tumult_sim::Process;
use tumult_sim::fault::{Condition, Fault};

use super::Handle;
use super::handle::Effects;

impl Handle {
    /// Returns the replica with the name `name`.
    ///
    /// # Panics
    /// Panics if the queue has no such replica.
    #[track_caller]
    pub fn replica(&self, name: &str) -> Process {
        match self.replicas.iter().find(|(n, _)| n == name) {
            Some((_, process)) => *process,
            None => panic!("unknown replica `{name}`: add it with `JobQueue::replicas`"),
        }
    }

    /// Returns a fault that pauses the worker `name` for the duration `lasts` after its work is done and before it
    /// commits.
    #[track_caller]
    pub fn stall_before_commit(&self, name: &str, lasts: Duration) -> Fault {
        let worker = self.worker(name);
        Fault::pause(worker).on(Condition::point("worker.worked").by(worker)).lasting(lasts)
    }

    /// Returns a fault that crashes the process that applies the effect of this worker's job, after the ledger has
    /// confirmed the effect and before that is recorded. This is the worker or, with an outbox, the store.
    #[track_caller]
    pub fn crash_after_effect(&self, name: &str, lasts: Duration) -> Fault {
        let (process, point) = match self.effects {
            Effects::Worker => (self.worker(name), "worker.applied"),
            Effects::Store => (self.store, "store.applied"),
        };
        Fault::kill(process).on(Condition::point(point).by(process)).lasting(lasts)
    }

    /// Returns a power loss of the store after it has written a transaction of several records and before it syncs
    /// them.
    pub fn power_loss_in_commit(&self, lasts: Duration) -> Fault {
        Fault::power_loss(self.store).on(Condition::point("store.written").by(self.store)).lasting(lasts)
    }

    /// Returns a partition between the worker `name` and the store. Both still reach all other processes.
    #[track_caller]
    pub fn part_from_store(&self, name: &str) -> Fault {
        Fault::partition(&[&[self.worker(name)], &[self.store]])
    }

    /// Returns a fault that changes the store's wall clock by `ns` nanoseconds when the worker `name` starts to work on
    /// a job.
    #[track_caller]
    pub fn store_clock_step(&self, name: &str, ns: i64) -> Fault {
        let worker = self.worker(name);
        Fault::clock_step(self.store, ns).on(Condition::point("worker.working").by(worker))
    }
}
