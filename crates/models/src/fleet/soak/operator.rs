//! The operator: a client process that performs the rounds.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::fleet::{CallError, Client, Definition, Gate, Handle, Stage, Strategy};
use tumult_invariants::{PagingHistory, PlanId};
use tumult_sim::Observed;
use tumult_sim::time::{Instant, now, sleep, sleep_until};

use super::Seen;
use super::round::{Create, INTERVAL, Recovered, Round};

/// Number of plans that a round creates.
pub(super) const PLANS: u32 = 10;
/// Number of devices of a plan. The first one is the canary.
const DEVICES: u32 = 5;
/// The time without progress after which a plan is stuck.
const STUCK: Duration = Duration::from_secs(3600);
/// Maximum number of recoveries in a round.
const RECOVERIES_MAX: usize = 50;
/// Number of plans on a page.
const PAGE: usize = 100;
/// Time limits: for an answer, for a supervisor to restart the control plane, for a start by the operator, and for a
/// request with all its repetitions.
const ANSWER: Duration = Duration::from_secs(10);
const SUPERVISOR: Duration = Duration::from_secs(15);
const START: Duration = Duration::from_secs(30);
const REQUEST: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(500);

/// The operator, with what it remembers from earlier rounds.
#[derive(Clone, Debug)]
pub(super) struct Operator {
    fleet: Handle,
    client: Client,
    devices: u32,
    seen: Observed<Seen>,
    /// The cursor after the last page, and the number of plans up to there.
    read: (String, usize),
    /// The created plans, with the digests of what the operator sent.
    created: Vec<(PlanId, u64)>,
    /// The state of the current round.
    restarted: bool,
}

impl Operator {
    pub(super) fn new(fleet: Handle, devices: u32, seen: Observed<Seen>) -> Self {
        let client = Client::new(fleet.control(), ANSWER);
        Self { fleet, client, devices, seen, read: (String::new(), 0), created: vec![], restarted: false }
    }

    /// Performs all rounds, and then compares every plan with what the operator created.
    pub(super) async fn run(mut self, rounds: u32) {
        let begun = Instant::now();
        while self.client.health().await.is_err() && begun.elapsed() < START {
            sleep(Duration::from_millis(100)).await;
        }
        self.seen.update(|seen| seen.started_in = begun.elapsed());
        for number in 0..rounds {
            sleep_until(begun + INTERVAL * number).await;
            let round = self.round(number).await;
            self.seen.update(|seen| seen.rounds.push(round));
        }
        self.compare().await;
        let _ = self.answered(async |client| client.checkpoint().await).await;
    }

    /// Reads all pages, and compares every plan with what the operator created.
    async fn compare(&mut self) {
        let (mut found, mut cursor) = (BTreeMap::new(), String::new());
        while let Ok(page) = self.answered(async |client| client.page(PAGE, &cursor).await).await {
            found.extend(page.plans.iter().map(|plan| (plan.id, plan.definition.digest())));
            cursor = page.next_cursor;
            if cursor.is_empty() {
                break;
            }
        }
        for (id, digest) in std::mem::take(&mut self.created) {
            let found = if let Some(digest) = found.get(&id) {
                Some(*digest)
            } else {
                // A plan that is on no page is read by itself.
                let plan = self.answered(async |client| client.plan(id).await).await;
                plan.ok().map(|plan| plan.definition.digest())
            };
            let is_same = found == Some(digest);
            self.seen.update(|seen| if is_same { seen.same += 1 } else { seen.different.push(id) });
        }
    }

    async fn round(&mut self, number: u32) -> Round {
        let at_s = now().since_start().as_secs();
        self.restarted = false;
        if self.client.health().await.is_err() {
            self.restart().await;
        }
        let mut round = Round { number, at_s, ..Round::default() };
        for n in 1..=PLANS {
            let definition = self.definition(number * PLANS + n - 1, format!("soak-{at_s}-{n:02}"));
            round.creates.push(self.create(&definition).await);
        }
        self.recover(&mut round).await;
        round.plan_count = self.read().await;
        round.metrics = self.answered(async |client| client.metrics().await).await.unwrap_or_default();
        round.device_rollouts = metric(&round.metrics, "cp_device_rollouts").unwrap_or_default();
        (round.healthy, round.restarted) = (!self.restarted, self.restarted);
        round
    }

    /// Returns the definition of a plan for a canary and four further devices, which differ from plan to plan.
    fn definition(&self, plan: u32, name: String) -> Definition {
        let device = |n: u32| (plan * DEVICES + n) % self.devices + 1;
        let gates = vec![Gate::TimeSoak(1800), Gate::Metric(0)];
        let stage =
            |devices: std::ops::Range<u32>| Stage { devices: devices.map(device).collect(), gates: gates.clone() };
        Definition { name, version: plan + 2, previous: plan + 1, stages: vec![stage(0..1), stage(1..DEVICES)] }
    }

    async fn create(&mut self, definition: &Definition) -> Create {
        let begun = Instant::now();
        let seen = self.fleet.observers().clone();
        seen.goodput.update(|goodput| goodput.asks(&definition.name, now()));
        // Only a missing answer is repeated: the name identifies the plan, so a repetition creates no second one.
        let created = loop {
            match self.client.create(definition).await {
                Err(CallError::Transport(_)) if begun.elapsed() < REQUEST => self.wait(begun).await,
                answer => break answer,
            }
        };
        let took = begun.elapsed();
        let status = match created {
            Ok(created) => {
                let digest = definition.digest();
                seen.plans.update(|plans| plans.acknowledged(created.id, &definition.name, digest));
                self.created.push((created.id, digest));
                201
            }
            Err(error) => status(&error),
        };
        Create { status, took }
    }

    /// Looks for stuck plans, and recovers them as the control plane advises.
    async fn recover(&mut self, round: &mut Round) {
        match self.answered(async |client| client.stuck(STUCK).await).await {
            Ok(found) => (round.scan, round.stuck) = ((200, true), found.stuck),
            Err(error) => round.scan = (status(&error), false),
        }
        let advised = round.stuck.iter().filter_map(|stuck| Some((stuck.plan, stuck.strategy?)));
        for (plan, strategy) in advised.take(RECOVERIES_MAX).collect::<Vec<(PlanId, Strategy)>>() {
            let answer = self.answered(async |client| client.recover(plan, strategy, "soak-auto-recovery").await).await;
            let error = answer.err().map(|error| error.to_string());
            round.recoveries.push(Recovered { plan: plan.0, strategy, error });
        }
    }

    /// Reads the plans since the last page of the round before, and returns the number of plans on all pages so far.
    async fn read(&mut self) -> usize {
        let paging = self.fleet.observers().paging.clone();
        loop {
            let (cursor, count) = self.read.clone();
            paging.update(PagingHistory::requests);
            let Ok(page) = self.answered(async |client| client.page(PAGE, &cursor).await).await else { return count };
            let last = page.next_cursor.is_empty();
            paging.update(|paging| paging.receives(page.plans.iter().map(|plan| plan.id), last));
            let end = page.plans.last().map_or(cursor, |plan| plan.id.0.to_string());
            self.read = (if last { end } else { page.next_cursor }, count + page.plans.len());
            if last {
                return self.read.1;
            }
        }
    }

    /// Repeats a request while it fails for a temporary reason.
    async fn answered<T>(&mut self, call: impl AsyncFn(&Client) -> Result<T, CallError>) -> Result<T, CallError> {
        let begun = Instant::now();
        loop {
            match call(&self.client).await {
                Err(error) if error.is_temporary() && begun.elapsed() < REQUEST => self.wait(begun).await,
                answer => return answer,
            }
        }
    }

    /// Waits before a repetition. If the control plane has been down for too long since `begun`, restarts it.
    async fn wait(&mut self, begun: Instant) {
        sleep(PAUSE).await;
        if begun.elapsed() > SUPERVISOR && !self.restarted && self.client.health().await.is_err() {
            self.restart().await;
        }
    }

    /// Restarts a dead control plane and waits until it is healthy. The round counts as failed in any case.
    async fn restart(&mut self) {
        self.restarted = true;
        let begun = Instant::now();
        while begun.elapsed() < START {
            // A lost datagram is sent again with the next attempt.
            let _ = self.fleet.start_control().await;
            sleep(PAUSE).await;
            if self.client.health().await.is_ok() {
                return;
            }
        }
    }
}

/// Returns the status code of a failed request; 0 if there was no answer.
fn status(error: &CallError) -> u16 {
    match error {
        CallError::Transport(_) => 0,
        CallError::Status(status, _) => *status,
        CallError::Answer(_) => 200,
    }
}

/// Returns the value of a metric without labels.
pub(super) fn metric(metrics: &str, name: &str) -> Option<usize> {
    metrics.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
}
