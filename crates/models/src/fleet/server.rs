//! The control plane: an HTTP service over the store.

use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use tumult_invariants::PlanId;
use tumult_sim::disk::{self, File};
use tumult_sim::mem::{self, Bytes, Reservation};
use tumult_sim::net::{TcpListener, TcpSocket, TcpStream, UdpSocket};
use tumult_sim::process::incarnation;
use tumult_sim::task::spawn;
use tumult_sim::time::{SystemTime, sleep, timeout};

use super::api::{METRICS_PORT, PORT};
use super::lock::{Lock, Locked};
use super::plan::Plan;
use super::refusal::Refusal;
use super::rollouts::{Change, Rollouts};
use super::store::Store;
use super::{Defect, Observers, Policy, http, routes};

/// The port at which an operator can start a control plane that has no supervisor.
pub(super) const START_PORT: u16 = 22;
/// The time after which an idle connection is closed: longer than the interval at which devices poll.
const IDLE: Duration = Duration::from_secs(3600);
const RETRY: Duration = Duration::from_secs(1);

/// The control plane, as its requests see it.
pub(super) struct Control {
    pub(super) policy: Policy,
    pub(super) seen: Observers,
    store: Lock<Slot>,
    /// The number of answers with each status code.
    pub(super) answers: RefCell<BTreeMap<u16, u64>>,
    /// The memory that is never freed.
    leaked: RefCell<Vec<Reservation>>,
    /// Whether this incarnation has created a plan.
    pub(super) has_created: Cell<bool>,
}

/// The place of the store.
#[derive(Debug, Default)]
pub(super) struct Slot {
    /// `None` until the store has been opened, and after an error of the disk.
    store: Option<Store>,
}

impl Slot {
    /// Returns a plan.
    pub(super) async fn plan(&self, id: PlanId) -> Result<Cow<'_, Plan>, Refusal> {
        let Some(store) = &self.store else { return Err(FAILED) };
        store.plan(id).await.map_err(|error| refusal(&error))?.ok_or(Refusal::Unknown(id))
    }

    /// Returns the plans, or an error if the store was closed by an error of the disk.
    pub(super) fn plans(&self) -> Result<&Rollouts, Refusal> {
        self.store.as_ref().map(Store::rollouts).ok_or(FAILED)
    }

    /// Writes the settled plans and the audit log to their files. An error closes the store.
    pub(super) async fn checkpoint(&mut self) -> Result<(), Refusal> {
        let Some(store) = &mut self.store else { return Err(FAILED) };
        // Rare and large futures are in boxes, so that those of all requests are small.
        let done = Box::pin(store.checkpoint()).await;
        if done.is_err() {
            self.store = None;
        }
        done.map_err(|error| refusal(&error))
    }
}

/// Runs the control plane.
pub(super) async fn run(policy: Policy, seen: Observers) {
    if incarnation().0 > 0 && (!policy.supervised || policy.defect == Some(Defect::NoSupervisor)) {
        wait_for_operator().await;
    }
    // Best effort: a full disk does not prevent a start.
    let _ = record_start().await;
    let control = Rc::new(Control {
        store: Lock::default(),
        answers: RefCell::default(),
        leaked: RefCell::default(),
        has_created: Cell::new(false),
        policy,
        seen,
    });
    while control.store().await.is_err() {
        sleep(RETRY).await;
    }
    if control.policy.defect == Some(Defect::SlowFirstStart) && incarnation().0 == 0 {
        sleep(Defect::START).await;
    }
    let metrics = listen(METRICS_PORT, control.policy.reuse_port).await;
    spawn(accept(Rc::clone(&control), metrics));
    let api = listen(PORT, control.policy.reuse_port).await;
    accept(control, api).await;
}

/// Writes the number of this incarnation to `/cp.pid`, and a line to `/cp.log`.
async fn record_start() -> io::Result<()> {
    let number = incarnation().0 + 1;
    disk::write("/cp.pid", format!("{number}\n")).await?;
    let mut log = File::options().create(true).append(true).open("/cp.log").await?;
    log.write_all(format!("{} started, incarnation {number}\n", now_ms()).as_bytes()).await
}

async fn wait_for_operator() {
    if let Ok(socket) = UdpSocket::bind(START_PORT).await {
        // The content of the datagram does not matter.
        let _ = socket.recv_datagram().await;
    }
}

/// Listens at a port. While the port is in use, it tries again each second.
async fn listen(port: u16, reuse: bool) -> TcpListener {
    loop {
        let socket = TcpSocket::new_v4().and_then(|socket| socket.set_reuseaddr(reuse).map(|()| socket));
        match socket.and_then(|socket| socket.bind(port).and_then(|()| socket.listen(1024))) {
            Ok(listener) => return listener,
            Err(_) => sleep(RETRY).await,
        }
    }
}

async fn accept(control: Rc<Control>, listener: TcpListener) {
    while let Ok((stream, _)) = listener.accept().await {
        spawn(serve(Rc::clone(&control), stream));
    }
}

/// Answers the requests of a connection until the client closes it.
async fn serve(control: Rc<Control>, mut stream: TcpStream) {
    while let Ok(Ok(Some(request))) = timeout(IDLE, http::read(&mut stream)).await {
        let answer = routes::answer(&control, &request).await;
        *control.answers.borrow_mut().entry(answer.status).or_default() += 1;
        let routes::Answer { status, kind, body } = answer;
        let response = http::message(format_args!("HTTP/1.1 {status} {}", routes::phrase(status)), kind, &body);
        if stream.write_all(&response).await.is_err() {
            return;
        }
    }
}

impl Control {
    /// Returns the store. After an error of the disk, the store is opened again first.
    pub(super) async fn store(&self) -> Result<Locked<'_, Slot>, Refusal> {
        let mut slot = self.store.lock().await;
        if slot.store.is_none() {
            let store = Box::pin(Store::open(self.policy.sync)).await.map_err(|e| refusal(&e))?;
            self.seen.recovered(store.rollouts(), store.chain());
            slot.store = Some(store);
        }
        Ok(slot)
    }

    /// Makes a change durable. An error closes the store, because the change may or may not be durable, unless the disk is
    /// full.
    pub(super) async fn commit(&self, slot: &mut Slot, change: Change) -> Result<(), Refusal> {
        if change.plans.is_empty() && change.events.is_empty() {
            return Ok(());
        }
        let Some(store) = &mut slot.store else { return Err(FAILED) };
        match store.commit(&change).await {
            Ok(entries) => self.seen.changed(&change, &entries),
            Err(error) => {
                if error.kind() != io::ErrorKind::StorageFull {
                    slot.store = None;
                }
                return Err(refusal(&error));
            }
        }
        store.apply(change);
        if store.needs_checkpoint() {
            // The change is durable, so an error of the checkpoint does not concern the client.
            let _ = slot.checkpoint().await;
        }
        Ok(())
    }

    /// Uses the CPU as the creation of a plan does if `count` plans exist.
    pub(super) async fn look_up(&self, count: usize) {
        let scans = !self.policy.index || self.policy.defect == Some(Defect::TableScan);
        // The index grows slowly with the table.
        let plan = if scans { self.policy.scan } else { Duration::from_micros(1) };
        tumult_sim::cpu::work(Duration::from_millis(1) + plan * count as u32).await;
    }

    /// Leaks the memory that the policy names.
    pub(super) async fn leak(&self) {
        let bytes = self.policy.leak;
        if bytes > Bytes::kib(0) {
            let more = mem::reserve(bytes).await;
            self.leaked.borrow_mut().push(more);
        }
    }
}

/// The reason that a client gets while the store is closed.
const FAILED: Refusal = Refusal::Unavailable("the disk of the control plane has failed: try again");

/// Returns the reason that a client gets for an error of the disk.
fn refusal(error: &io::Error) -> Refusal {
    if error.kind() == io::ErrorKind::StorageFull { Refusal::Full } else { FAILED }
}

/// Returns the time of the control plane's clock, in milliseconds since the start of 1970.
pub(super) fn now_ms() -> u64 {
    (SystemTime::now().unix_nanos() / 1_000_000).max(0) as u64
}
