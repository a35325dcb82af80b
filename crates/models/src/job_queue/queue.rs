//! The front of the queue: accepts jobs and assigns them to workers, first in, first out. It has no state that a crash
//! could lose, only the list of waiting workers.
//!
//! The queue answers a worker's request for a job when a job is available, or after [`PARKED`]. It serves waiting
//! workers in the order of their names, like a pool that keeps its first members busy.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use tumult_sim::Process;
use tumult_sim::cpu;
use tumult_sim::net::rpc::{Client, Reply, Server};
use tumult_sim::select;
use tumult_sim::task::spawn;
use tumult_sim::time::{Instant, sleep, sleep_until};

use super::messages::{PORT, QueueReply, QueueRequest, StoreReply, StoreRequest};
use super::policies::{Control, Inbox, Members};
use super::renewal::ASIDE;
use super::{Observers, Policy};
use crate::bell::Bell;

/// Timeout of a call to the store: one or two disk syncs and the round trip.
const STORE_DEADLINE: Duration = Duration::from_millis(100);
/// The longest time for which a worker's request for a job waits.
pub(super) const PARKED: Duration = Duration::from_secs(1);
/// The longest pause between two requests to the store for a job while workers wait.
const SCAN: Duration = Duration::from_secs(1);

type StoreClient = Client<StoreRequest, StoreReply>;

#[derive(Default)]
struct Waiting {
    /// The waiting requests by the worker's name, each with the time of its arrival.
    workers: RefCell<BTreeMap<String, (Reply<QueueReply>, Instant)>>,
    /// The workers that have returned a job, with the time.
    aside: RefCell<BTreeMap<String, Instant>>,
    bell: Bell,
}

impl Waiting {
    /// Returns the first waiting worker by name that may get a job.
    fn first(&self) -> Option<String> {
        let mut aside = self.aside.borrow_mut();
        aside.retain(|_, since| since.elapsed() < ASIDE);
        self.workers.borrow().keys().find(|worker| !aside.contains_key(*worker)).cloned()
    }
}

/// Runs the queue: the process function.
pub(super) async fn run(store: Process, policy: Policy, seen: Observers) -> io::Result<()> {
    let server = Server::<QueueRequest, QueueReply>::bind(PORT).await?;
    let store = StoreClient::connect((store, PORT)).await?;
    let waiting = Rc::new(Waiting::default());
    spawn(dispatch(Rc::clone(&waiting), store.clone()));
    let members = Members::new(policy.guards.heartbeats, seen.clone());
    let inbox = Inbox::of(&policy, &seen);
    let front = Rc::new(Front { store, waiting, members, seen });
    front.start(policy.guards.control).await?;
    let Some(inbox) = inbox.map(Rc::new) else {
        loop {
            let (request, reply) = server.next().await?;
            front.serve(request, reply);
        }
    };
    let (cost, serving) = (policy.surroundings.queue_cost, Rc::clone(&inbox));
    spawn(async move {
        loop {
            let (request, reply) = serving.next().await;
            cpu::work(cost).await;
            front.seen.serves(&request);
            front.serve(request, reply);
        }
    });
    loop {
        inbox.takes(server.next().await?);
    }
}

/// The part of the queue that serves requests.
struct Front {
    store: StoreClient,
    waiting: Rc<Waiting>,
    members: Members,
    seen: Observers,
}

impl Front {
    /// Starts the tasks beside the serving of requests: the detection of missing heartbeats, and the separate port for
    /// control traffic, if configured.
    async fn start(self: &Rc<Self>, control: Control) -> io::Result<()> {
        let me = Rc::clone(self);
        spawn(async move {
            me.members
                .watch(|worker| {
                    // The queue drops the waiting request of a worker that it considers dead.
                    me.waiting.workers.borrow_mut().remove(worker);
                })
                .await;
        });
        if control != Control::Separate {
            return Ok(());
        }
        let (me, server) = (Rc::clone(self), Server::<QueueRequest, QueueReply>::bind(control.port()).await?);
        spawn(async move {
            while let Ok((request, reply)) = server.next().await {
                me.seen.arrives(&request);
                me.seen.serves(&request);
                me.serve(request, reply);
            }
        });
        Ok(())
    }

    fn serve(&self, request: QueueRequest, reply: Reply<QueueReply>) {
        match request {
            QueueRequest::Lease { worker } if self.members.is_alive(&worker) => {
                // A repeated request replaces the worker's previous one, which has timed out.
                self.waiting.workers.borrow_mut().insert(worker, (reply, Instant::now()));
                self.waiting.bell.ring();
            }
            QueueRequest::Lease { .. } => drop(reply.send(&QueueReply::Unavailable)),
            QueueRequest::Heartbeat { worker } => {
                self.members.hears(&worker);
                let _ = reply.send(&QueueReply::Alive);
            }
            request => {
                spawn(forward(request, reply, self.store.clone(), Rc::clone(&self.waiting)));
            }
        }
    }
}

/// Forwards a client's request to the store and sends the answer back.
async fn forward(request: QueueRequest, reply: Reply<QueueReply>, store: StoreClient, waiting: Rc<Waiting>) {
    let request = match request {
        QueueRequest::Submit { key, payload } => StoreRequest::Submit { key, payload },
        QueueRequest::State { key } => StoreRequest::State { key },
        QueueRequest::SubmitWithin { key, payload, within } => StoreRequest::SubmitWithin { key, payload, within },
        QueueRequest::Renew { worker } => StoreRequest::RenewAll { worker },
        QueueRequest::HandBack { worker, execution } => {
            waiting.aside.borrow_mut().insert(worker, Instant::now());
            StoreRequest::HandBack { execution }
        }
        QueueRequest::Lease { .. } | QueueRequest::Heartbeat { .. } => return,
    };
    let answer = match store.call(&request, STORE_DEADLINE).await {
        Ok(StoreReply::Accepted(job)) => {
            waiting.bell.ring();
            QueueReply::Accepted(job)
        }
        Ok(StoreReply::Progressed) => {
            waiting.bell.ring();
            QueueReply::Heard
        }
        Ok(StoreReply::Renewed(_)) => QueueReply::Heard,
        Ok(StoreReply::State(state)) => QueueReply::State(state),
        Ok(StoreReply::Refused(refusal)) => QueueReply::Refused(refusal),
        _ => QueueReply::Unavailable,
    };
    // Sending fails only if the process has ended; then the answer does not matter.
    let _ = reply.send(&answer);
}

/// Assigns jobs to waiting workers for as long as the process runs.
async fn dispatch(waiting: Rc<Waiting>, store: StoreClient) {
    loop {
        let pause = offer(&waiting, &store).await;
        let oldest = waiting.workers.borrow().values().map(|(_, since)| *since).min();
        let until_dismissal = oldest.map(|since| since + PARKED);
        let next = Instant::now() + pause;
        let next = until_dismissal.map_or(next, |dismissal| dismissal.min(next));
        select! {
            () = waiting.bell.heard() => (),
            () = sleep_until(next) => (),
        }
        dismiss(&waiting);
    }
}

/// Leases jobs for the waiting workers, one after the other. Returns the time until the next try.
async fn offer(waiting: &Waiting, store: &StoreClient) -> Duration {
    loop {
        let Some(worker) = waiting.first() else { return SCAN };
        match store.call(&StoreRequest::Lease { worker: worker.clone() }, STORE_DEADLINE).await {
            Ok(StoreReply::Leased(lease)) => {
                // The reply belongs to the worker's latest request, even if the worker has asked again in the meantime.
                let parked = waiting.workers.borrow_mut().remove(&worker);
                if let Some((reply, _)) = parked {
                    let _ = reply.send(&QueueReply::Leased(lease));
                }
            }
            Ok(StoreReply::Nothing(wait)) => return wait.unwrap_or(SCAN).min(SCAN),
            _ => {
                sleep(STORE_DEADLINE).await;
                return Duration::ZERO;
            }
        }
    }
}

/// Answers the workers whose requests have waited for [`PARKED`] that no job is available.
fn dismiss(waiting: &Waiting) {
    let now = Instant::now();
    loop {
        let over =
            waiting.workers.borrow().iter().find(|(_, (_, since))| now - *since >= PARKED).map(|(w, _)| w.clone());
        let Some(worker) = over else { return };
        let parked = waiting.workers.borrow_mut().remove(&worker);
        if let Some((reply, _)) = parked {
            let _ = reply.send(&QueueReply::Nothing);
        }
    }
}
