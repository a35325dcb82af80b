//! The handle of an installed queue: its processes, faults, clients and recovery.

use std::io;
use std::time::Duration;

use tumult_sim::fault::{Condition, Fault};
use tumult_sim::journal::Phase;
use tumult_sim::net::rpc::Client;
use tumult_sim::time::sleep;
use tumult_sim::{Experiment, Process, Sim};

use super::client::Submitter;
use super::messages::{PORT, StoreReply, StoreRequest};
use super::{Observers, Reconciled};

/// Timeout of an operator's call to the store, and the pause before the next try.
const DEADLINE: Duration = Duration::from_millis(200);

/// An installed job queue: its processes and observers, with methods that add faults and clients.
#[derive(Clone, Debug)]
pub struct Handle {
    pub(super) queue: Process,
    pub(super) store: Process,
    pub(super) ledger: Process,
    pub(super) workers: Vec<(String, Process)>,
    pub(super) replicas: Vec<(String, Process)>,
    pub(super) effects: Effects,
    pub(super) payload: usize,
    /// Whether the store deletes completed jobs.
    pub(super) forgets: bool,
    pub(super) seen: Observers,
}

/// The processes that apply effects at the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effects {
    /// Each worker applies the effects of its jobs.
    Worker,
    /// The store delivers the effects of its outbox.
    Store,
}

impl Handle {
    /// Returns the process that accepts jobs from clients and assigns them to workers.
    pub fn queue(&self) -> Process {
        self.queue
    }

    /// Returns the process that decides all changes of state and owns the log.
    pub fn store(&self) -> Process {
        self.store
    }

    /// Returns the ledger, which represents the outside world.
    pub fn ledger(&self) -> Process {
        self.ledger
    }

    /// Returns the worker with the name `name`.
    ///
    /// # Panics
    /// Panics if the queue has no such worker.
    #[track_caller]
    pub fn worker(&self, name: &str) -> Process {
        match self.workers.iter().find(|(n, _)| n == name) {
            Some((_, process)) => *process,
            None => panic!("unknown worker `{name}`: the queue has {:?}", self.names()),
        }
    }

    fn names(&self) -> Vec<&str> {
        self.workers.iter().map(|(n, _)| n.as_str()).collect()
    }

    /// Returns all workers in the order of their declaration.
    pub fn workers(&self) -> impl Iterator<Item = Process> + '_ {
        self.workers.iter().map(|(_, process)| *process)
    }

    /// Returns the observed states of the queue.
    pub fn observers(&self) -> &Observers {
        &self.seen
    }

    // ---- faults

    /// Returns a fault that pauses the worker `name` for the duration `lasts` after it has started to work on a job.
    #[track_caller]
    pub fn stall_worker(&self, name: &str, lasts: Duration) -> Fault {
        let worker = self.worker(name);
        Fault::pause(worker).on(Condition::point("worker.working").by(worker)).lasting(lasts)
    }

    /// Returns faults that crash all workers after the worker `name` has committed a job's effect, and before it
    /// reports the job as done.
    #[track_caller]
    pub fn crash_after_commit(&self, name: &str) -> Vec<Fault> {
        let worker = self.worker(name);
        let committed = Condition::point("worker.committed").by(worker);
        self.workers().map(|process| Fault::kill(process).on(committed.clone())).collect()
    }

    /// Returns a fault that crashes the worker `name` after it has started to work on a job, and restarts it after the
    /// duration `lasts`. The new incarnation knows nothing of the job.
    #[track_caller]
    pub fn kill_worker(&self, name: &str, lasts: Duration) -> Fault {
        let worker = self.worker(name);
        Fault::kill(worker).on(Condition::point("worker.working").by(worker)).lasting(lasts)
    }

    // ---- clients

    /// Adds a client that submits `jobs` jobs, starting at the time `after`. The run waits until all of them have
    /// ended; the client's output is the number of accepted jobs.
    pub fn submit(&self, sim: &mut Sim, name: &str, after: Duration, jobs: u32) -> Process {
        let submitter = self.submitter(name, jobs);
        sim.client(name, move || {
            let submitter = submitter.clone();
            async move {
                sleep(after).await;
                let accepted = submitter.submit().await?;
                submitter.settled().await?;
                Ok::<_, io::Error>(accepted)
            }
        })
    }

    /// Adds a client like [`submit`](Self::submit), except that the run does not wait until the jobs have ended.
    pub fn submit_only(&self, sim: &mut Sim, name: &str, after: Duration, jobs: u32) -> Process {
        let submitter = self.submitter(name, jobs);
        sim.client(name, move || {
            let submitter = submitter.clone();
            async move {
                sleep(after).await;
                submitter.submit().await
            }
        })
    }

    /// Adds a client that submits `jobs` jobs sequentially, starting with phase DURING.
    pub fn submit_during(&self, x: &mut Experiment<'_>, jobs: u32) -> Process {
        let (submitter, phases) = (self.submitter("client", jobs), x.phases());
        x.process("client", move || {
            let (submitter, phases) = (submitter.clone(), phases.clone());
            async move {
                phases.reached(Phase::During).await;
                submitter.submit().await
            }
        })
    }

    /// Submits `jobs` jobs sequentially in the current process and returns the number of accepted jobs. Does not wait
    /// until the jobs have ended. The future borrows nothing.
    ///
    /// # Errors
    /// Returns an error if the current process has ended.
    pub fn submits(&self, name: &str, jobs: u32) -> impl Future<Output = io::Result<u32>> + use<> {
        let submitter = self.submitter(name, jobs);
        async move { submitter.submit().await }
    }

    fn submitter(&self, name: &str, jobs: u32) -> Submitter {
        let (queue, payload, forgets, seen) = (self.queue, self.payload, self.forgets, self.seen.clone());
        Submitter { name: name.to_string(), queue, jobs, payload, forgets, seen }
    }

    // ---- recovery

    /// Reconciles the store, as an operator does after a crash. The store first finishes all COMMITTED executions, then
    /// aborts the executions whose lease expired before they committed. Await the future in a process; it borrows
    /// nothing.
    ///
    /// # Errors
    /// Returns an error if the current process has ended.
    pub fn reconcile(&self) -> impl Future<Output = io::Result<Reconciled>> + use<> {
        let store = self.store;
        async move {
            let client = Client::<StoreRequest, StoreReply>::connect((store, PORT)).await?;
            loop {
                match client.call(&StoreRequest::Reconcile, DEADLINE).await {
                    Ok(StoreReply::Reconciled(reconciled)) => return Ok(reconciled),
                    Err(error) if error.is_closed() => return Err(error.into()),
                    // A repeated reconciliation is harmless: it only has less to do.
                    Ok(_) | Err(_) => sleep(DEADLINE).await,
                }
            }
        }
    }
}
