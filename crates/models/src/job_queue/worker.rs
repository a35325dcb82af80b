//! A worker: asks for a job, does it, commits its effect at the ledger, and reports to the store.
//!
//! Faults can be triggered at each step: `worker.leased`, `worker.working`, `worker.worked`, `worker.applied`,
//! `worker.committed`, `worker.done`.
//!
//! A step without a confirmation counts as failed. Requests to the store can be repeated, because a repeated step has
//! no effect. Requests to the ledger can be repeated only with an idempotency key; without one, the worker gives up the
//! attempt.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use tumult_invariants::{Answer, AttemptHistory, Counted, Status};
use tumult_sim::Process;
use tumult_sim::fault::point;
use tumult_sim::net::rpc::Client;
use tumult_sim::task::spawn;
use tumult_sim::time::sleep;

use super::lease_time::Held;
use super::messages::{Lease, LedgerReply, LedgerRequest, PORT, QueueReply, QueueRequest, StoreReply, StoreRequest};
use super::policies::{Calls, beat};
use super::queue::PARKED;
use super::renewal::{Renewal, Renewing, heard_of};
use super::{Observers, Policy};

/// Timeout of a call to the store or to the ledger.
const DEADLINE: Duration = Duration::from_millis(100);
/// Maximum number of tries of a step that can be repeated.
const TRIES: u32 = 3;
/// Pause after the queue did not answer.
const REST: Duration = Duration::from_millis(50);

/// The configuration of a worker.
#[derive(Clone)]
pub(super) struct Worker {
    pub(super) name: String,
    pub(super) queue: Process,
    pub(super) store: Process,
    pub(super) ledger: Process,
    pub(super) policy: Policy,
    pub(super) seen: Observers,
}

/// A running worker with its connections.
struct Connected {
    worker: Worker,
    queue: Client<QueueRequest, QueueReply>,
    store: Client<StoreRequest, StoreReply>,
    ledger: Client<LedgerRequest, LedgerReply>,
    calls: Calls,
}

/// The attempt was given up, with the answer to the step that failed.
struct GivenUp(Answer);

impl Worker {
    /// Runs the worker: the process function.
    pub(super) async fn run(self) -> io::Result<()> {
        let guards = &self.policy.guards;
        let queue = Client::<QueueRequest, QueueReply>::connect((self.queue, guards.control.port())).await?;
        if let Some(heartbeats) = guards.heartbeats {
            spawn(beat(self.name.clone(), self.queue, guards.control, heartbeats.every));
        }
        let calls = Calls::new(guards);
        let store = Client::connect((self.store, PORT)).await?;
        let ledger = Client::connect((self.ledger, PORT)).await?;
        if self.policy.store.renewal == Renewal::ByQueue {
            spawn(heard_of(self.name.clone(), self.queue, self.policy.lease / 3));
        }
        let connected = Connected { worker: self, queue, store, ledger, calls };
        loop {
            connected.calls.ready(async || connected.probe().await).await;
            let request = QueueRequest::Lease { worker: connected.worker.name.clone() };
            match connected.queue.call(&request, PARKED + DEADLINE).await {
                Ok(QueueReply::Leased(lease)) => connected.attempt(&lease).await,
                Ok(QueueReply::Nothing) => {}
                _ => sleep(REST).await,
            }
        }
    }
}

impl Connected {
    /// Attempts a job and records the result.
    async fn attempt(&self, lease: &Lease) {
        let held = Rc::new(Cell::new(Held::begins(lease, &self.worker.policy)));
        let renewing = self.renews(lease, &held);
        let result = self.execute(lease, &held).await;
        drop(renewing);
        let (answer, counted) = match result {
            Ok(()) => (Answer::Confirmed, Counted::Success),
            Err(GivenUp(answer)) => (answer, Counted::Failure),
        };
        let Worker { name, seen, .. } = &self.worker;
        seen.ends(format!("{} by {name}", lease.execution), answer, counted);
        match counted {
            Counted::Success => seen.work.update(|w| w.completed(lease.job)),
            Counted::Failure => self.gives_up(lease).await,
        }
    }

    /// Reports the failure to the store. If the store does not answer, the worker returns the job through the queue, if
    /// that is enabled; otherwise the lease expires.
    async fn gives_up(&self, lease: &Lease) {
        let Worker { name, policy, .. } = &self.worker;
        let told = self.progress(lease, Status::Aborted, 1).await;
        if policy.store.hand_back && matches!(told, Err(GivenUp(Answer::Silence))) {
            let request = QueueRequest::HandBack { worker: name.clone(), execution: lease.execution };
            let _ = self.queue.call(&request, PARKED).await;
        }
    }

    /// Renews the lease during the attempt, if renewal is the worker's task.
    fn renews(&self, lease: &Lease, held: &Rc<Cell<Held>>) -> Option<Renewing> {
        let policy = &self.worker.policy;
        (policy.store.renewal == Renewal::ByStore)
            .then(|| Renewing::begins(self.store.clone(), lease.execution, policy.lease / 3, Rc::clone(held)))
    }

    async fn execute(&self, lease: &Lease, held: &Cell<Held>) -> Result<(), GivenUp> {
        point("worker.leased").await;
        self.progress(lease, Status::InProgress, TRIES).await?;
        point("worker.working").await;
        if !self.is_applied(lease).await? {
            self.work(lease).await?;
            point("worker.worked").await;
            if held.get().is_over() {
                return Err(GivenUp(Answer::Refused));
            }
            self.apply(lease).await?;
        }
        point("worker.applied").await;
        self.progress(lease, Status::Committed, TRIES).await?;
        point("worker.committed").await;
        self.progress(lease, Status::Done, TRIES).await?;
        point("worker.done").await;
        Ok(())
    }

    /// Returns the key with which the ledger applies the job's effect once, however often it is requested.
    fn idempotency_key(&self, lease: &Lease) -> Option<String> {
        self.worker.policy.idempotent_commit.then(|| lease.key.clone())
    }

    /// Returns whether an earlier attempt already applied the effect, so that no work remains.
    async fn is_applied(&self, lease: &Lease) -> Result<bool, GivenUp> {
        if self.worker.policy.store.recorded_keys && lease.attempt > 1 {
            return self.is_recorded(lease).await;
        }
        let Some(idempotency_key) = self.idempotency_key(lease).filter(|_| lease.attempt > 1) else { return Ok(false) };
        let reply = self.ask_ledger(&LedgerRequest::Lookup { idempotency_key }, TRIES).await?;
        Ok(reply == LedgerReply::AlreadyApplied)
    }

    /// Returns whether the store has recorded the job's key as committed.
    async fn is_recorded(&self, lease: &Lease) -> Result<bool, GivenUp> {
        for _ in 0..TRIES {
            if let Ok(reply) = self.store.call(&StoreRequest::Recorded { job: lease.job }, DEADLINE).await {
                return Ok(reply == StoreReply::Recorded(true));
            }
        }
        Err(GivenUp(Answer::Silence))
    }

    /// Applies the effect at the ledger, unless the store does that.
    async fn apply(&self, lease: &Lease) -> Result<(), GivenUp> {
        if self.worker.policy.store.outbox {
            return Ok(());
        }
        let (key, execution) = (lease.key.clone(), lease.execution);
        let idempotency_key = self.idempotency_key(lease);
        let tries = if idempotency_key.is_some() { TRIES } else { 1 };
        self.ask_ledger(&LedgerRequest::Apply { key, execution, idempotency_key }, tries).await?;
        Ok(())
    }

    async fn ask_ledger(&self, request: &LedgerRequest, tries: u32) -> Result<LedgerReply, GivenUp> {
        for before in 0..tries {
            if !self.calls.may(before).await {
                break;
            }
            if let Some(reply) = self.call_ledger(request).await {
                return Ok(reply);
            }
        }
        Err(GivenUp(Answer::Silence))
    }

    async fn call_ledger(&self, request: &LedgerRequest) -> Option<LedgerReply> {
        self.worker.seen.attempts.update(AttemptHistory::calls);
        let reply = self.ledger.call(request, DEADLINE).await.ok();
        if reply.is_some() {
            self.calls.succeeded();
        } else {
            self.calls.failed();
        }
        reply
    }

    /// Makes the one call that a half-open breaker permits. It changes nothing at the ledger.
    async fn probe(&self) -> bool {
        self.worker.seen.attempts.update(AttemptHistory::calls);
        let request = LedgerRequest::Lookup { idempotency_key: String::new() };
        self.ledger.call(&request, DEADLINE).await.is_ok()
    }

    /// Does the work. The work of a poison job never ends, so the worker gives up at the end of the lease.
    async fn work(&self, lease: &Lease) -> Result<(), GivenUp> {
        let policy = &self.worker.policy;
        if policy.surroundings.poison.contains(&lease.key) {
            sleep(policy.lease).await;
            return Err(GivenUp(Answer::Silence));
        }
        sleep(policy.work).await;
        Ok(())
    }

    /// Changes the execution's status at the store.
    async fn progress(&self, lease: &Lease, to: Status, tries: u32) -> Result<(), GivenUp> {
        let request = StoreRequest::Progress { execution: lease.execution, to };
        for _ in 0..tries {
            match self.store.call(&request, DEADLINE).await {
                Ok(StoreReply::Progressed) => return Ok(()),
                Ok(_) => return Err(GivenUp(Answer::Refused)),
                Err(_) => {}
            }
        }
        Err(GivenUp(Answer::Silence))
    }
}
