//! The handle of an installed fleet: its processes, and clients for scenarios.

use std::rc::Rc;
use std::time::Duration;

use tumult_invariants::{PagingHistory, PlanId};
use tumult_sim::journal::Phase;
use tumult_sim::net::UdpSocket;
use tumult_sim::time::{now, sleep};
use tumult_sim::{Experiment, Process, Sim};

use super::client::{CallError, Client};
use super::definition::Definition;
use super::recovery::Strategy;
use super::server::START_PORT;
use super::{Created, Observers};

/// The time after which a client gives up on an answer, and the pause before it repeats the request.
const PATIENCE: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(500);

/// An installed fleet.
#[derive(Clone, Debug)]
pub struct Handle {
    pub(super) control: Process,
    pub(super) promoter: Process,
    pub(super) devices: Vec<Process>,
    pub(super) seen: Observers,
}

impl Handle {
    /// Returns the process of the control plane.
    pub fn control(&self) -> Process {
        self.control
    }

    /// Returns the process that promotes stages.
    pub fn promoter(&self) -> Process {
        self.promoter
    }

    /// Returns the devices. Device 1 is the first one.
    pub fn devices(&self) -> &[Process] {
        &self.devices
    }

    /// Returns the observed states of the fleet.
    pub fn observers(&self) -> &Observers {
        &self.seen
    }

    /// Returns an operator, who repeats each request until it is answered.
    pub fn operator(&self) -> Operator {
        Operator { client: Client::new(self.control, PATIENCE), seen: self.seen.clone() }
    }

    /// Starts the control plane from the calling process, like an operator on its machine. This has an effect only if
    /// the control plane is down and has no supervisor.
    ///
    /// # Errors
    /// All errors of the socket.
    pub async fn start_control(&self) -> std::io::Result<()> {
        let socket = UdpSocket::bind(0).await?;
        socket.send_to(b"start", (self.control, START_PORT)).await.map(drop)
    }

    /// Adds a client that creates plans: the first one after the time `after`, and then one in each `interval`.
    pub fn create(
        &self,
        sim: &mut Sim,
        name: &str,
        (after, interval): (Duration, Duration),
        plans: Vec<Definition>,
    ) -> Process {
        let (operator, plans) = (self.operator(), Rc::new(plans));
        sim.client(name, move || {
            let (operator, plans) = (operator.clone(), Rc::clone(&plans));
            async move {
                sleep(after).await;
                operator.create_all(&plans, interval).await;
            }
        })
    }

    /// Adds an operator who acts when the phase DURING begins.
    pub fn act_during(&self, x: &mut Experiment<'_>, name: &str, act: impl AsyncFn(Operator) + 'static) -> Process {
        let (operator, phases, act) = (self.operator(), x.phases(), Rc::new(act));
        x.process(name, move || {
            let (operator, phases, act) = (operator.clone(), phases.clone(), Rc::clone(&act));
            async move {
                phases.reached(Phase::During).await;
                act(operator).await;
            }
        })
    }
}

/// A client that repeats a request until the control plane answers it, and reports what it sees to the observers.
#[derive(Clone, Debug)]
pub struct Operator {
    client: Client,
    seen: Observers,
}

impl Operator {
    /// Returns the client whose requests are not repeated.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// Repeats a request while it fails for a temporary reason.
    async fn until_answered<T>(&self, call: impl AsyncFn() -> Result<T, CallError>) -> Result<T, CallError> {
        let sender = tumult_sim::process::name();
        self.seen.control.update(|control| control.arrives(&sender, now()));
        loop {
            let answer = call().await;
            self.seen.control.update(|control| control.looks(now()));
            if !matches!(&answer, Err(error) if error.is_temporary()) {
                self.seen.control.update(|control| control.serves(&sender, now()));
                return answer;
            }
            sleep(PAUSE).await;
        }
    }

    /// Creates a plan and relies on it from then on.
    ///
    /// # Panics
    /// Panics if the control plane refuses the plan.
    pub async fn create(&self, definition: &Definition) -> PlanId {
        self.seen.goodput.update(|goodput| goodput.asks(&definition.name, now()));
        let created = self.until_answered(async || self.client.create(definition).await).await;
        let Created { id, .. } = created.unwrap_or_else(|e| panic!("failed to create {}: {e}", definition.name));
        let digest = definition.digest();
        self.seen.plans.update(|plans| plans.acknowledged(id, &definition.name, digest));
        id
    }

    /// Creates plans, one in each `interval`.
    ///
    /// # Panics
    /// Panics if the control plane refuses a plan.
    pub async fn create_all(&self, plans: &[Definition], interval: Duration) {
        for plan in plans {
            self.create(plan).await;
            sleep(interval).await;
        }
    }

    /// Recovers a plan.
    ///
    /// # Errors
    /// Returns the reason if the control plane refuses the recovery.
    pub async fn recover(&self, id: PlanId, strategy: Strategy, reason: &str) -> Result<(), CallError> {
        self.until_answered(async || self.client.recover(id, strategy, reason).await).await.map(drop)
    }

    /// Recovers each plan without progress for the time `threshold`, as the control plane advises. Returns the number
    /// of recovered plans.
    ///
    /// # Errors
    /// Fails if the control plane refuses the request for the stuck plans.
    pub async fn recover_stuck(&self, threshold: Duration) -> Result<usize, CallError> {
        let found = self.until_answered(async || self.client.stuck(threshold).await).await?;
        let mut recovered = 0;
        for (plan, strategy) in found.stuck.iter().filter_map(|stuck| Some((stuck.plan, stuck.strategy?))) {
            recovered += usize::from(self.recover(plan, strategy, "auto-recovery").await.is_ok());
        }
        Ok(recovered)
    }

    /// Reads the pages of `limit` plans from `cursor` to the last one. Returns the plans on them and the cursor with
    /// which a later reading continues.
    ///
    /// # Errors
    /// Fails if the control plane refuses a request.
    pub async fn read(&self, limit: usize, cursor: &str) -> Result<(usize, String), CallError> {
        let (mut cursor, mut count) = (cursor.to_owned(), 0);
        if cursor.is_empty() {
            self.seen.paging.update(PagingHistory::begins);
        }
        loop {
            self.seen.paging.update(PagingHistory::requests);
            let page = self.until_answered(async || self.client.page(limit, &cursor).await).await?;
            let last = page.next_cursor.is_empty();
            self.seen.paging.update(|paging| paging.receives(page.plans.iter().map(|plan| plan.id), last));
            count += page.plans.len();
            if last {
                return Ok((count, page.plans.last().map_or(cursor, |plan| plan.id.0.to_string())));
            }
            cursor = page.next_cursor;
        }
    }
}
