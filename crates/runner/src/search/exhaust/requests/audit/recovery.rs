//! Checks that each machine starts again after the faults, and that each flow works again under its usual load.

use std::ops::Range;
use std::time::Duration;

use super::super::judge::Anomaly;
use super::Usual;
use tumult_base::{Time, VecSet};
use tumult_scenario::audit::{Answer, Audit, Flow, Item, Pass, Reading, Step};
use tumult_scenario::defect::{Defect, Sign};
use tumult_scenario::sim::RunOutcome;

/// A flow is listed if it still fails when its client ends, at least this long after the faults.
const SUSPECT: Duration = Duration::from_secs(5);
/// The traffic does not show whether a client has given up. So a reply is useless if it is not fast, and exceeds this
/// multiple of the slowest usual one.
const SLOWDOWN: u32 = 10;

/// Finds the servers that are down, except for those that have also `ended` in the undisturbed run.
pub(super) fn of_machines(run: &RunOutcome, ended: &VecSet<u32>) -> Vec<Anomaly> {
    let down = run.listing.observations.down.iter().filter(|(server, _)| !ended.contains(server));
    let anomaly = |(server, why): (&u32, &String)| {
        let machine = Some(run.process_names[*server as usize].clone());
        Anomaly::new(Defect { machine, ..Defect::new(Sign::Down) }, why.clone())
    };
    down.map(anomaly).collect()
}

/// Returns the step at which a flow has last failed, and its reply, unless the flow works at the end of the run.
pub(super) fn latest_failure(flow: &Flow) -> Option<(&Step, &Reading)> {
    flow.passes.iter().rev().take(flow.streak()).find_map(|pass| failure_of(flow, pass))
}

fn failure_of<'a>(flow: &'a Flow, pass: &'a Pass) -> Option<(&'a Step, &'a Reading)> {
    flow.steps.get(pass.acknowledged()).zip(pass.failure.as_ref())
}

/// Returns the failure of a pass, or a reply that has taken longer than `limit`.
fn complaint<'a>(flow: &'a Flow, pass: &'a Pass, limit: Duration) -> Option<(&'a Step, Reading)> {
    failure_of(flow, pass).map(|(step, reply)| (step, reply.clone())).or_else(|| {
        let (step, took) = flow.steps.iter().zip(pass.sent.iter().map(latency)).find(|(_, took)| *took > limit)?;
        Some((step, Reading { answer: Answer::Error, text: format!("its reply after {took:.1?}") }))
    })
}

fn latency(sent: &Range<Time>) -> Duration {
    sent.end.saturating_since(sent.start)
}

/// Finds a flow that still fails long after the faults of a `run`, although the `undisturbed` one never does once it has begun to work.
pub(super) fn of_flow(flow: &Flow, undisturbed: &Usual, run: &RunOutcome, audit: Audit) -> Option<Anomaly> {
    let calm_since = run.listing.observations.calm_since;
    let usual = super::flows::counterpart(flow, &undisturbed.flows)?;
    let has_failed = |pass: &&Pass| pass.failure.is_some();
    let mut later = usual.passes.iter().skip_while(has_failed).filter(|pass| pass.sent[0].start > calm_since);
    if latest_failure(usual).is_some() || later.any(|pass| has_failed(&pass)) {
        return None;
    }
    let slowest = usual.passes.iter().flat_map(|pass| &pass.sent).map(latency).max()?;
    let complaint = |pass| complaint(flow, pass, Pass::FAST.max(slowest * SLOWDOWN));
    let (age, last, (step, reply)) =
        flow.passes.iter().rev().enumerate().find_map(|(age, it)| Some((age, it, complaint(it)?)))?;
    let (is_stuck, lasted) = (age < flow.streak(), last.sent[0].start.saturating_since(calm_since));
    // An interrupted pass can leave data with a fixed name, which is the client's own doing. So is a rate limit.
    let is_excused =
        reply.answer == Answer::Status(429) || !step.is_specific && matches!(reply.answer, Answer::Status(400..500));
    (lasted >= if is_stuck { SUSPECT } else { Audit::SLOW_RECOVERY }).then(|| {
        let index = flow.steps.iter().position(|other| std::ptr::eq(other, step)).unwrap_or_default();
        let (machine, operation) = (undisturbed.machine_of(flow, index), Some(step.words.clone()));
        let defect =
            Defect { machine, operation, ..Defect::new(if is_stuck { Sign::Outage } else { Sign::SlowRecovery }) };
        let what = format!("{} s after the last fault, it gets {}", lasted.as_secs(), reply.text);
        // The story of a deploy or a failover has no disturbed request, so it shows the first that has failed afterwards.
        let mut later = flow.passes.iter().filter(|pass| pass.sent[0].start > calm_since && pass.failure.is_some());
        let first = later.next().filter(|_| !run.listing.operations.steps.is_empty());
        let item = first.map(|pass| Item {
            request: Some((flow.client, pass.sent[pass.acknowledged()].clone())),
            ..Item::default()
        });
        Anomaly { item, ..Anomaly::new(defect, what) }
            .listed_unless(is_stuck && lasted >= audit.recovery() * 3 / 4 && !is_excused)
    })
}
