//! A job queue: at-least-once delivery by leases, and exactly-once effects by an idempotent commit.
//!
//! ```text
//! client --submit--> queue --lease--> store (write-ahead log on its disk)
//!                      |                ^
//!                      +--lease--> worker A, B ... --effect--> ledger (outside the system)
//! ```
//!
//! Each of these is a separate process on the simulated network. An execution goes LEASED → `IN_PROGRESS` → COMMITTED →
//! DONE, or becomes ABORTED; a job's state is a projection of its executions ([`JobState::of`]). Only the store changes
//! the state, and its log is durable before a change takes effect. A worker commits the job's effect at the ledger and
//! then reports it to the store. Most failures happen between these two steps.
//!
//! The policies that protect the invariants are settings in [`Policy`], and each can be removed. With an
//! [outbox](JobQueue::outbox) the store applies the effects, after the transaction that contains them.
//! [Replicas](JobQueue::replicas) of the store are further processes, which receive each operation.
//!
//! ```
//! use std::time::Duration;
//! use tumult_models::job_queue::JobQueue;
//! use tumult_sim::Sim;
//!
//! let mut sim = Sim::new(1);
//! let queue = JobQueue::new().lease(Duration::from_secs(5)).install_in(&mut sim);
//! let client = queue.submit(&mut sim, "client", Duration::ZERO, 3);
//! assert_eq!(sim.run().output::<std::io::Result<u32>>(client).unwrap().as_ref().unwrap(), &3);
//! assert_eq!(queue.observers().effects.read(|ledger| ledger.len()), 3);
//! ```

mod client;
mod event;
mod guard;
mod handle;
mod job;
mod jobs;
mod lease_time;
mod ledger;
mod load;
mod messages;
mod observers;
mod outbox;
mod policies;
mod policy;
mod queue;
mod recovery;
mod renewal;
mod replica;
mod retention;
mod shipping;
mod snapshot;
mod stamp;
mod store;
mod store_faults;
mod store_options;
mod store_policy;
#[cfg(test)]
mod tests;
mod wal;
mod watch;
mod worker;

use std::time::Duration;

use tumult_invariants::Bounds;
use tumult_sim::experiments::Unit;
use tumult_sim::{Experiment, Sim};

pub use event::Event;
pub use guard::Guard;
pub use handle::Handle;
pub use job::{Abort, Execution, Job, JobState};
pub use jobs::{Jobs, Reconciled, Refusal};
pub use load::Load;
pub use observers::Observers;
pub use outbox::Outgoing;
pub use policies::{Backoff, Breaker, Control, Guards, Heartbeats, RetryBudget, Surroundings};
pub use policy::Policy;
pub use renewal::Renewal;
pub use retention::Checkpoints;
pub use stamp::Stamp;
pub use store_policy::{LeaseClock, StorePolicy};

use handle::Effects;
use ledger::Ledger;
use replica::Replica;
use store::Store;
use worker::Worker;

/// Interval of the probes.
const PROBED: Duration = Duration::from_millis(100);

/// A job queue before its installation in a simulation.
#[derive(Clone, Debug)]
pub struct JobQueue {
    policy: Policy,
    workers: Vec<String>,
    replicas: Vec<String>,
    payload: usize,
    bounds: Bounds,
}

impl Default for JobQueue {
    fn default() -> Self {
        let workers = vec!["A".into(), "B".into()];
        Self { policy: Policy::default(), workers, replicas: vec![], payload: 0, bounds: Bounds::default() }
    }
}

impl JobQueue {
    /// Returns a queue with two workers, `A` and `B`, and the defaults of [`Policy`].
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets how long a worker holds the lease of a job.
    pub fn lease(mut self, lease: Duration) -> Self {
        self.policy.lease = lease;
        self
    }

    /// Sets how long the work on a job takes.
    pub fn work(mut self, work: Duration) -> Self {
        self.policy.work = work;
        self
    }

    /// Sets whether the ledger gets the job's key with each effect, so that it applies no effect twice.
    pub fn idempotent_commit(mut self, on: bool) -> Self {
        self.policy.idempotent_commit = on;
        self
    }

    /// Sets whether only the latest lease of a job may change the status of its execution.
    pub fn fencing(mut self, on: bool) -> Self {
        self.policy.fencing = on;
        self
    }

    /// Sets whether the store rejects undeclared status transitions. Turn it off to show that `INV_003` detects the
    /// defect.
    pub fn transition_check(mut self, on: bool) -> Self {
        self.policy.transition_check = on;
        self
    }

    /// Sets whether the store syncs its log before an event takes effect. Without it, a power loss can delete
    /// acknowledged changes.
    pub fn sync(mut self, on: bool) -> Self {
        self.policy.sync = on;
        self
    }

    /// Replaces the workers by workers with these names.
    pub fn workers<'a>(mut self, names: impl IntoIterator<Item = &'a str>) -> Self {
        self.workers = names.into_iter().map(str::to_string).collect();
        self
    }

    /// Adds the queue's processes, invariants and probes to an experiment.
    ///
    /// # Panics
    /// Panics for the same reason as [`install_in`](Self::install_in).
    #[track_caller]
    pub fn install(self, x: &mut Experiment<'_>) -> Handle {
        let handle = self.install_in(x);
        let ends = handle.seen.ends.clone();
        x.probe("open jobs", Unit::Gauge, PROBED, move || ends.read(|e| e.jobs_open() as f64));
        handle
    }

    /// Adds the queue's processes and invariants to a simulation.
    ///
    /// # Panics
    /// Panics if the simulation already has a process with the name `queue`, `store`, `ledger`, or the name of a worker
    /// or replica.
    #[track_caller]
    pub fn install_in(self, sim: &mut Sim) -> Handle {
        let Self { policy, workers, replicas, payload, bounds } = self;
        let seen = Observers::install(sim, bounds, policy.surroundings.patience);
        let effects = if policy.store.outbox { Effects::Store } else { Effects::Worker };
        let forgets = policy.store.checkpoints.is_some();
        let ledger = Ledger::new(seen.effects.clone(), policy.surroundings.ledger_cost);
        let outside = seen.clone();
        let ledger = sim.process("ledger", move || watch::beside(outside.clone(), ledger.clone().run()));
        let store = Store { policy: policy.clone(), ledger, replicas: replicas.clone(), seen: seen.clone() };
        let store = sim.process("store", move || store.clone().run());
        let front = (policy.clone(), seen.clone());
        let queue = sim.process("queue", move || queue::run(store, front.0.clone(), front.1.clone()));
        let replicas = replicas
            .into_iter()
            .map(|name| {
                let (policy, seen) = (policy.store.clone(), seen.replicas.clone());
                let replica = Replica { name: name.clone(), store, policy, seen };
                let process = sim.process(&name, move || replica.clone().run());
                (name, process)
            })
            .collect();
        let workers = workers
            .into_iter()
            .map(|name| {
                let (policy, seen) = (policy.clone(), seen.clone());
                let worker = Worker { name: name.clone(), queue, store, ledger, policy, seen };
                let process = sim.process(&name, move || worker.clone().run());
                (name, process)
            })
            .collect();
        Handle { queue, store, ledger, workers, replicas, effects, payload, forgets, seen }
    }
}
