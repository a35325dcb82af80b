//! A node: stores records on its disk, serves clients, and copies records to its peers.
//!
//! Faults can be triggered at these points: `quorum.written` (records are written, but not synced), `quorum.committed`
//! (a client's record is stored on this node only).

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use tumult_invariants::RecordId;
use tumult_sim::fault::point;
use tumult_sim::net::rpc::{Client, Server};
use tumult_sim::process::{incarnation, note};
use tumult_sim::task::spawn;
use tumult_sim::time::{Instant, SystemTime, UNIX_EPOCH, now, timeout};

use super::contract::{DEADLINE, RETRY};
use super::log::{Log, Queue};
use super::messages::{API, ApiReply, ApiRequest, FEDERATION, PeerReply, PeerRequest};
use super::observers::title;
use super::replica::message;
use super::{
    Acknowledgements, Counted, Membership, Merge, Metrics, NewRecord, Observers, Policy, QuorumNotMet, Reason, Record,
    Replica, WriteReply,
};

/// The configuration of all nodes.
#[derive(Clone, Debug)]
pub(super) struct Config {
    pub(super) members: Membership,
    pub(super) policy: Policy,
    pub(super) sync_every: Duration,
    pub(super) seen: Observers,
}

/// A running node.
pub(super) struct Node {
    index: usize,
    pub(super) config: Config,
    pub(super) replica: RefCell<Replica>,
    queue: Queue,
    /// The other nodes with their numbers.
    pub(super) peers: Vec<(usize, Client<PeerRequest, PeerReply>)>,
    pub(super) metrics: RefCell<Metrics>,
    in_flight: RefCell<BTreeSet<RecordId>>,
}

/// Runs node `index`: the process function.
pub(super) async fn run(config: Config, index: usize) -> io::Result<()> {
    let (log, records) = Log::open(config.policy.sync).await?;
    let mut peers = vec![];
    for (n, name) in config.members.names().iter().enumerate().filter(|(n, _)| *n != index) {
        peers.push((n, Client::connect((name.as_str(), FEDERATION)).await?));
    }
    let replica = RefCell::new(Replica::new(config.policy.merge));
    let (queue, metrics, in_flight) = (Queue::default(), RefCell::default(), RefCell::default());
    let node = Rc::new(Node { index, config, replica, queue, peers, metrics, in_flight });
    node.recover(records);
    let writer = Rc::clone(&node);
    spawn(async move { log.run(&writer.queue, |record| writer.add(record, writer.config.policy.sync)).await });
    let api = Server::<ApiRequest, ApiReply>::bind(API).await?;
    let federation = Server::<PeerRequest, PeerReply>::bind(FEDERATION).await?;
    let server = Rc::clone(&node);
    spawn(federation.serve(move |request, _| Rc::clone(&server).answer_peer(request)));
    for n in 0..node.peers.len() {
        spawn(Rc::clone(&node).catch_up_with(n));
    }
    api.serve(move |request, _| Rc::clone(&node).answer_client(request)).await
}

impl Node {
    fn recover(&self, records: Vec<Record>) {
        let (seen, index) = (&self.config.seen, self.index);
        seen.copies.update(|c| c.restarts(index));
        seen.merges.update(|m| m.restarts(index));
        for record in records {
            self.add(record, true);
        }
        seen.copies.update(|c| c.recovered(index, now()));
    }

    /// Adds a record of the log to the state.
    fn add(&self, record: Record, synced: bool) {
        let version = (record.id, record.updated_at);
        let mut replica = self.replica.borrow_mut();
        let shown = replica.add(record);
        self.config.seen.stores(self.index, version, shown, synced);
    }

    /// Stores a record on the disk and returns the ID under which the node keeps it.
    pub(super) async fn store(&self, record: Record) -> io::Result<RecordId> {
        let (namespace, title, id) = (record.namespace.clone(), record.title.clone(), record.id);
        let is_stored = self.replica.borrow().has(&record);
        if !is_stored {
            self.queue.push(record).done().await?;
        }
        match self.config.policy.merge {
            Merge::Newest => Ok(id),
            Merge::FirstArrival => Ok(self.replica.borrow().get(&namespace, &title).map_or(id, |kept| kept.id)),
        }
    }

    /// Stores records that a peer has sent. Returns false if one of them could not be stored.
    pub(super) async fn store_all(&self, records: Vec<Record>) -> bool {
        let missing = records.into_iter().filter(|record| !self.replica.borrow().has(record));
        let commits: Vec<_> = missing.map(|record| self.queue.push(record)).collect();
        for commit in commits {
            if commit.done().await.is_err() {
                return false;
            }
        }
        true
    }

    // ---- peers

    async fn answer_peer(self: Rc<Self>, request: PeerRequest) -> PeerReply {
        match request {
            PeerRequest::Store(record) => match self.store(record).await {
                Ok(id) => PeerReply::Stored { id, clock: clock() },
                Err(_) => PeerReply::Failed,
            },
            PeerRequest::Abort(id) => {
                self.queue.abort(id);
                PeerReply::Aborted
            }
            PeerRequest::Read { namespace, title } => {
                let record = self.replica.borrow().get(&namespace, &title).cloned();
                PeerReply::Read { record, clock: clock() }
            }
            PeerRequest::Page { from, limit } => {
                let replica = self.replica.borrow();
                let (records, is_last) = message(replica.page(from as usize, usize::MAX), limit as usize);
                PeerReply::Page { incarnation: incarnation().0, records, is_last }
            }
        }
    }

    fn compare_clocks(&self, peer: u64) {
        if let Some(warning) = self.metrics.borrow_mut().compare_clocks(clock(), peer) {
            note(warning);
        }
    }

    // ---- clients

    async fn answer_client(self: Rc<Self>, request: ApiRequest) -> ApiReply {
        match request {
            ApiRequest::Write(new) => ApiReply::Written(self.write(new).await),
            ApiRequest::Read { namespace, title, quorum: false } => {
                ApiReply::Read(self.replica.borrow().get(&namespace, &title).cloned())
            }
            ApiRequest::Read { namespace, title, quorum: true } => self.read(&namespace, &title).await,
            ApiRequest::List { namespace, from } => {
                let replica = self.replica.borrow();
                let (records, is_last) = message(replica.list(&namespace).skip(from as usize), usize::MAX);
                ApiReply::Listed(records, is_last)
            }
            ApiRequest::Metrics => ApiReply::Metrics(self.metrics.borrow().clone()),
        }
    }

    async fn write(self: &Rc<Self>, new: NewRecord) -> WriteReply {
        let (id, title) = (new.id, title(&new.namespace, &new.title));
        if !self.in_flight.borrow_mut().insert(id) {
            self.metrics.borrow_mut().fails(Reason::InFlight);
            let needed = self.config.members.quorum();
            return WriteReply::QuorumNotMet(QuorumNotMet { got: 0, needed, reason: Reason::InFlight });
        }
        let reply = self.write_new(new).await;
        self.in_flight.borrow_mut().remove(&id);
        match &reply {
            WriteReply::Created(_) => {
                self.metrics.borrow_mut().quorum_ack += 1;
                self.config.seen.copies.update(|c| c.acknowledges(self.index, title, id, now()));
            }
            WriteReply::QuorumNotMet(missed) => self.metrics.borrow_mut().fails(missed.reason),
            WriteReply::LocalWriteFailed(_) => {}
        }
        reply
    }

    async fn write_new(self: &Rc<Self>, new: NewRecord) -> WriteReply {
        let begun = Instant::now();
        let stored = self.replica.borrow().stored(new.id).cloned();
        let record = if let Some(earlier) = stored {
            // A retry continues the earlier write.
            earlier
        } else {
            let newest = self.newest(&new).await;
            Record::new(new, clock().max(newest + 1))
        };
        if let Err(error) = self.store(record.clone()).await {
            return WriteReply::LocalWriteFailed(format!("failed to store {}: {error}", record.id));
        }
        point("quorum.committed").await;
        match self.copy(&record, begun).await {
            Ok(()) => WriteReply::Created(record),
            Err(missed) => WriteReply::QuorumNotMet(missed),
        }
    }

    /// Returns the newest time of a title that a read quorum knows. A write that exceeds it wins over every earlier
    /// one, even if the clock of this node is behind. Without a read quorum the write continues after [`RETRY`],
    /// because it needs only a write quorum.
    async fn newest(self: &Rc<Self>, new: &NewRecord) -> u64 {
        if !self.config.policy.newest_time {
            return 0;
        }
        let (namespace, title) = (new.namespace.clone(), new.title.clone());
        let own = self.replica.borrow().get(&namespace, &title).map_or(0, |record| record.updated_at);
        let mut missing = self.config.members.read_quorum() - 1;
        let mut newest = own;
        if missing > 0 {
            let (replies, _) = self.ask_peers(&PeerRequest::Read { namespace, title }, RETRY);
            let enough = replies.until(|_, reply| {
                if let PeerReply::Read { record, clock } = reply {
                    self.compare_clocks(clock);
                    newest = newest.max(record.map_or(0, |record| record.updated_at));
                    missing -= 1;
                }
                missing == 0
            });
            let _ = timeout(RETRY, enough).await;
        }
        newest
    }

    /// Copies a record that this node has stored to its peers, until the write quorum has it. The other copies continue
    /// in the background.
    async fn copy(self: &Rc<Self>, record: &Record, begun: Instant) -> Result<(), QuorumNotMet> {
        let Policy { finish_copies, distinct_peers, .. } = self.config.policy;
        let mut write = Acknowledgements::new(record.id, self.config.members.quorum(), distinct_peers);
        write.commits();
        let left = DEADLINE.saturating_sub(begun.elapsed());
        let (replies, tasks) = self.ask_peers(&PeerRequest::Store(record.clone()), left);
        if !write.is_met() {
            let enough = replies.until(|peer, reply| {
                if let PeerReply::Stored { id, clock } = reply {
                    self.compare_clocks(clock);
                    if write.acknowledges(peer, id) == Counted::IdDrift {
                        self.metrics.borrow_mut().id_drift += 1;
                    }
                }
                write.is_met()
            });
            let in_time = timeout(left, enough).await;
            if in_time.is_err() {
                return Err(write.missed());
            }
        }
        if !finish_copies {
            tasks.iter().for_each(tumult_sim::task::JoinHandle::abort);
            for (_, client) in self.peers.iter().filter(|(peer, _)| !write.has(*peer)) {
                self.metrics.borrow_mut().fanout_aborted += 1;
                spawn(client.call(&PeerRequest::Abort(record.id), RETRY));
            }
        }
        Ok(())
    }

    /// Reads from a read quorum. The newest record is copied to a write quorum before it is returned, so that no later
    /// read returns an older one.
    async fn read(self: &Rc<Self>, namespace: &str, title: &str) -> ApiReply {
        let begun = Instant::now();
        let own = self.replica.borrow().get(namespace, title).cloned();
        let mut read = vec![own];
        let quorum = self.config.members.read_quorum();
        if read.len() < quorum {
            let request = PeerRequest::Read { namespace: namespace.into(), title: title.into() };
            let (replies, _) = self.ask_peers(&request, DEADLINE);
            let enough = replies.until(|_, reply| {
                if let PeerReply::Read { record, .. } = reply {
                    read.push(record);
                }
                read.len() >= quorum
            });
            if timeout(DEADLINE, enough).await.is_err() {
                return ApiReply::Unavailable;
            }
        }
        let copies = read.len();
        let merge = |a: Record, b: Record| self.config.policy.merge.merge(&a, &b);
        let Some(newest) = read.iter().flatten().cloned().reduce(merge) else { return ApiReply::Read(None) };
        let is_everywhere = read.iter().all(|r| r.as_ref() == Some(&newest)) && copies >= self.config.members.quorum();
        if !is_everywhere && (self.store(newest.clone()).await.is_err() || self.copy(&newest, begun).await.is_err()) {
            return ApiReply::Unavailable;
        }
        ApiReply::Read(Some(newest))
    }
}

/// Returns the wall-clock time of this process in milliseconds since 1970.
pub(super) fn clock() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_millis() as u64)
}
