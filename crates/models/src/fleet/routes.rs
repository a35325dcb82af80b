//! The routes of the control plane's API.

use std::fmt::Write as _;
use std::rc::Rc;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tumult_invariants::PlanId;
use tumult_sim::fault::point;
use tumult_sim::process::incarnation;
use tumult_sim::time::{now, sleep};

use super::Defect;
use super::api::{Created, Instructions, Listed, Page, Poll, Problem, Promoted, Recovery, StuckPlans};
use super::audit::Action;
use super::definition::Definition;
use super::http::Message;
use super::refusal::Refusal;
use super::server::{Control, Slot, now_ms};

/// Maximum number of plans on a page.
const PAGE_MAX: usize = 100;

/// An answer to a request.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) status: u16,
    pub(super) kind: &'static str,
    pub(super) body: Vec<u8>,
}

/// Returns the phrase of a status code.
pub(super) fn phrase(status: u16) -> &'static str {
    match status {
        200 => "OK",
        201 => "Created",
        400 => "Bad Request",
        403 => "Forbidden",
        404 => "Not Found",
        409 => "Conflict",
        429 => "Too Many Requests",
        503 => "Service Unavailable",
        507 => "Insufficient Storage",
        _ => "Internal Server Error",
    }
}

/// Answers a request.
pub(super) async fn answer(control: &Control, request: &Message) -> Answer {
    let mut words = request.first.split(' ');
    let (method, target) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let parts: Vec<&str> = path.trim_start_matches('/').split('/').collect();
    let request = Request { control, query, body: &request.body };
    let answered = match (method, &parts[..]) {
        ("GET", ["v1", "health"]) => Ok(json(200, &"ok")),
        ("GET", ["metrics"]) => request.metrics().await,
        ("POST", ["v1", "rollouts"]) => request.create().await,
        ("GET", ["v1", "rollouts"]) => request.page().await,
        ("GET", ["v1", "rollouts", "stuck"]) => request.stuck().await,
        ("GET", ["v1", "rollouts", id]) => request.plan(id).await,
        ("POST", ["v1", "rollouts", id, "rollback"]) => request.recover(id).await,
        ("POST", ["v1", "rollouts", id, action]) => request.operate(id, action).await,
        ("POST", ["v1", "checkpoint"]) => request.checkpoint().await,
        ("POST", ["v1", "promotions"]) => request.promote().await,
        ("POST", ["v1", "devices", device, "poll"]) => request.poll(device).await,
        ("GET", ["v1", "versions", _]) => request.download().await,
        _ => Err(Refusal::Invalid(format!("there is no `{method} {path}`: see the routes of the control plane"))),
    };
    answered.unwrap_or_else(|refusal| json(refusal.status(), &Problem { error: refusal.to_string() }))
}

fn json(status: u16, body: &impl Serialize) -> Answer {
    let body = serde_json::to_vec(body).expect("the bodies of the API are JSON");
    Answer { status, kind: "application/json", body }
}

/// A request, with the parts of it that the routes need.
struct Request<'a> {
    control: &'a Control,
    query: &'a str,
    body: &'a [u8],
}

fn number<T: std::str::FromStr>(name: &str, text: &str) -> Result<T, Refusal> {
    text.parse().map_err(|_| Refusal::Invalid(format!("invalid {name} `{text}`: expected a number")))
}

impl Request<'_> {
    /// Returns a parameter of the query, or `default` if it is missing or empty.
    fn parameter<T: std::str::FromStr>(&self, name: &str, default: T) -> Result<T, Refusal> {
        let pairs = self.query.split('&').filter_map(|pair| pair.split_once('='));
        let found = pairs.filter(|(key, value)| *key == name && !value.is_empty()).map(|(_, value)| value).next();
        found.map_or(Ok(default), |value| number(name, value))
    }

    fn parse<T: DeserializeOwned>(&self) -> Result<T, Refusal> {
        serde_json::from_slice(self.body).map_err(|e| Refusal::Invalid(format!("invalid body: {e}")))
    }

    fn is(&self, defect: Defect) -> bool {
        self.control.policy.defect == Some(defect)
    }

    async fn create(&self) -> Result<Answer, Refusal> {
        let definition: Definition = self.parse()?;
        let policy = &self.control.policy;
        self.control.leak().await;
        let mut store = self.control.store().await?;
        let count = store.plans()?.len();
        if self.is(Defect::Quota) && count >= Defect::QUOTA {
            return Err(Refusal::Forbidden("the quota of plans is used up"));
        }
        if self.is(Defect::ColdCache) && count < Defect::COLD.1 as usize {
            sleep(Defect::COLD.0).await;
        }
        self.control.look_up(count).await;
        let (id, change) = store.plans()?.create(definition, policy.unique_names, now_ms())?;
        let (status, phase) = match change.plans.first() {
            Some(plan) => (201, Some(plan.phase)),
            None => (200, store.plans()?.phase(id)),
        };
        self.control.commit(&mut store, change).await?;
        point("control.created").await;
        if self.is(Defect::EarlyHealth) && !self.control.has_created.replace(true) {
            return Err(Refusal::Unavailable("the control plane is still starting: try again"));
        }
        Ok(json(status, &Created { id, phase: phase.ok_or(Refusal::Unknown(id))? }))
    }

    async fn plan(&self, id: &str) -> Result<Answer, Refusal> {
        let id = PlanId(number("plan", id)?);
        let store = self.control.store().await?;
        Ok(json(200, &*store.plan(id).await?))
    }

    /// Returns a page. The cursor is the ID of the last plan of the page before, so plans that are created meanwhile do
    /// not move the next page.
    async fn page(&self) -> Result<Answer, Refusal> {
        let limit = self.parameter("limit", PAGE_MAX)?.clamp(1, PAGE_MAX);
        let cursor: u64 = self.parameter("cursor", 0)?;
        let store = self.control.store().await?;
        let count = store.plans()?.len() as u64;
        let mut plans = vec![];
        for n in (cursor..count).take(limit) {
            let id = PlanId(if self.control.policy.cursors { n + 1 } else { count - n });
            let plan = store.plan(id).await?;
            plans.push(Listed { id, phase: plan.phase, definition: Rc::clone(&plan.definition) });
        }
        let next = cursor + plans.len() as u64;
        let next_cursor = if next < count { next.to_string() } else { String::new() };
        if self.is(Defect::ShortPages) {
            plans.pop();
        }
        Ok(json(200, &Page { plans, next_cursor }))
    }

    async fn stuck(&self) -> Result<Answer, Refusal> {
        let threshold = Duration::from_secs(self.parameter("threshold_seconds", 3600)?);
        let store = self.control.store().await?;
        let stuck = store.plans()?.stuck(threshold, &self.control.policy, now_ms());
        if self.is(Defect::NullList) && stuck.is_empty() {
            return Ok(json(200, &serde_json::json!({ "stuck": null })));
        }
        Ok(json(200, &StuckPlans { stuck }))
    }

    async fn recover(&self, id: &str) -> Result<Answer, Refusal> {
        let (id, recovery): (_, Recovery) = (PlanId(number("plan", id)?), self.parse()?);
        if self.is(Defect::ExpiredCredential) && now().since_start() > Defect::VALID {
            return Err(Refusal::Forbidden("the operator's credential has expired: renew it"));
        }
        let mut store = self.control.store().await?;
        let policy = &self.control.policy;
        let plan = store.plan(id).await?.into_owned();
        let mut change = plan.recover(recovery.strategy, &recovery.reason, policy, now_ms())?;
        if self.is(Defect::LostGates) {
            let stages = change.plans.iter_mut().flat_map(|plan| &mut Rc::make_mut(&mut plan.definition).stages);
            stages.for_each(|stage| stage.gates.clear());
        }
        self.control.commit(&mut store, change).await?;
        point("control.recovered").await;
        if self.is(Defect::FirstRecoveriesFail) && store.plans()?.recoveries() <= Defect::FAILED_RECOVERIES {
            return Ok(json(500, &Problem { error: "the recovery has failed".to_owned() }));
        }
        Self::state(&store, id)
    }

    async fn operate(&self, id: &str, action: &str) -> Result<Answer, Refusal> {
        let id = PlanId(number("plan", id)?);
        let action = match action {
            "approve" => Action::Approve,
            "pause" => Action::Pause,
            "resume" => Action::Resume,
            "cancel" => Action::Cancel,
            _ => {
                return Err(Refusal::Invalid(format!(
                    "unknown action `{action}`: use approve, pause, resume or cancel"
                )));
            }
        };
        let mut store = self.control.store().await?;
        let change = store.plan(id).await?.into_owned().operate(action, "operator", now_ms())?;
        self.control.commit(&mut store, change).await?;
        Self::state(&store, id)
    }

    fn state(slot: &Slot, id: PlanId) -> Result<Answer, Refusal> {
        let phase = slot.plans()?.phase(id).ok_or(Refusal::Unknown(id))?;
        Ok(json(200, &Created { id, phase }))
    }

    async fn promote(&self) -> Result<Answer, Refusal> {
        let limit = self.parameter("limit", PAGE_MAX)?;
        let mut store = self.control.store().await?;
        let change = store.plans()?.promote(limit, now_ms());
        let plans = change.plans.len();
        self.control.commit(&mut store, change).await?;
        Ok(json(200, &Promoted { plans }))
    }

    async fn poll(&self, device: &str) -> Result<Answer, Refusal> {
        let (device, poll): (_, Poll) = (number("device", device)?, self.parse()?);
        let mut store = self.control.store().await?;
        let change = store.plans()?.poll(device, &poll.reports, now_ms());
        self.control.commit(&mut store, change).await?;
        let wanted = store.plans()?.wanted(device);
        Ok(json(200, &Instructions { wanted }))
    }

    /// Writes the settled plans and the audit log to their files, before a backup.
    async fn checkpoint(&self) -> Result<Answer, Refusal> {
        self.control.store().await?.checkpoint().await?;
        Ok(json(200, &"ok"))
    }

    async fn download(&self) -> Result<Answer, Refusal> {
        tumult_sim::cpu::work(self.control.policy.download).await;
        Ok(Answer { status: 200, kind: "application/octet-stream", body: vec![] })
    }

    async fn metrics(&self) -> Result<Answer, Refusal> {
        let store = self.control.store().await?;
        let (all, mut text) = (store.plans()?, String::new());
        let mut write = |line: std::fmt::Arguments<'_>| writeln!(text, "{line}").expect("a string has room");
        write(format_args!("# TYPE cp_http_requests_total counter"));
        for (status, count) in &*self.control.answers.borrow() {
            write(format_args!("cp_http_requests_total{{code=\"{status}\"}} {count}"));
        }
        write(format_args!("# TYPE cp_starts_total counter\ncp_starts_total {}", incarnation().0 + 1));
        write(format_args!("# TYPE cp_rollout_plans_total counter\ncp_rollout_plans_total {}", all.len()));
        write(format_args!("# TYPE cp_rollout_plans_running gauge\ncp_rollout_plans_running {}", all.count_running()));
        write(format_args!("# TYPE cp_device_rollouts gauge\ncp_device_rollouts {}", all.in_progress()));
        Ok(Answer { status: 200, kind: "text/plain; version=0.0.4", body: text.into_bytes() })
    }
}
