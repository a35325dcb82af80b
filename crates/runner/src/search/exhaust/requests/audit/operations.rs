//! The parts of an audit that belong to shutdowns, rollbacks and failovers.

use std::sync::Arc;

use super::super::distinct::describe;
use super::super::judge::{Anomaly, Judge};
use super::super::observed::observation;
use super::wording::Wording;
use crate::search::findings::checks::{LOST_EFFECT, heading};
use crate::search::runner::Runner;
use tumult_base::Time;
use tumult_base::judge::Obligation;
use tumult_oracle::Schedule;
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::audit::{Item, Shutdown};
use tumult_scenario::defect::{Defect, Sign};
use tumult_scenario::fault::{FaultKind, PlannedFault, Rollout, What};
use tumult_scenario::requests::Exchange;
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SimConfig};

const ASYNCHRONOUS: &str = "asynchronous replication has lost a write in a failover";

/// Returns the shutdown of a run, if the search has added no other fault than a busy connection.
pub(in crate::search::exhaust) fn only_shutdown(run: &RunOutcome) -> Option<&Shutdown> {
    let faults = run.plan.iter().filter(|fault| fault.is_searched() && fault.what.kind() != FaultKind::KeepBusy);
    run.listing.observations.shutdowns.first().filter(|_| faults.count() == 1)
}

/// Finds what a machine has done wrong in that shutdown. It may stop abruptly unless it handles the signal.
pub(super) fn of_shutdown(run: &RunOutcome) -> Vec<Anomaly> {
    let (listing, observed) = (&run.listing, &run.listing.observations);
    let shutdown = only_shutdown(run).filter(|shutdown| !observed.dependencies.contains(&shutdown.machine));
    let Some(Shutdown { machine, grace, accepted, is_handled, was_killed }) = shutdown else { return vec![] };
    let name = &run.process_names[*machine as usize];
    let anomaly = |sign, what| Anomaly::new(Defect { machine: Some(name.clone()), ..Defect::new(sign) }, what);
    // An earlier release may have pinned a shorter time.
    let has_had_time = *grace >= observed.machines[machine].grace;
    if *is_handled && *was_killed && has_had_time {
        return vec![anomaly(Sign::Killed, format!("it handles the signal, but still runs after {grace:?}"))];
    }
    // The long poll of a worker may end at any time.
    let is_awaited = |request: &Exchange| {
        run.roles.clients.contains(&request.sender) || listing.handled_by(request.sender, request.sent).is_some()
    };
    let mut requests = accepted.iter().map(|index| &listing.exchanges[*index]);
    let dropped = requests.find(|request| request.is_http && request.reply.is_none() && is_awaited(request));
    let describe = |request: &Exchange| {
        let handler = if *is_handled { "handles the signal" } else { "has no handler for the signal" };
        let what = format!("it {handler}, and exits without a reply to {}", describe(run, request));
        let item = Item { request: Some((request.sender, request.sent..request.sent)), ..Item::default() };
        Anomaly { item: Some(item), ..anomaly(Sign::Dropped, what) }.listed_unless(*is_handled && has_had_time)
    };
    dropped.map(describe).into_iter().collect()
}

/// Fails a deploy for each listed value, such as a misread field of a job, that restarts of the old release leave as usual.
/// The settings are those of the run, and `differences` judges another one.
pub(super) fn blame_deploy(
    config: &SimConfig,
    anomalies: &mut [Anomaly],
    differences: impl FnOnce(&SimConfig) -> Vec<Anomaly>,
) {
    let is_suspect = |anomaly: &Anomaly| anomaly.review.is_some() && anomaly.is_replacement;
    let (mut searched, mut faults): (Vec<PlannedFault>, Vec<PlannedFault>) =
        config.plan.iter().flatten().cloned().partition(PlannedFault::is_searched);
    let [PlannedFault { what: What::Deploy(_, rollout), .. }] = &mut searched[..] else { return };
    if std::mem::replace(rollout, Rollout::Unchanged) == Rollout::Unchanged || !anomalies.iter().any(is_suspect) {
        return;
    }
    faults.append(&mut searched);
    let restarts = SimConfig { plan: faults.try_into().ok(), ..config.clone() };
    let usual = differences(&restarts);
    let is_new = |anomaly: &Anomaly| usual.iter().all(|other| other.defect.data != anomaly.defect.data);
    anomalies.iter_mut().filter(|anomaly| is_suspect(anomaly) && is_new(anomaly)).for_each(Anomaly::confirm);
}

impl Judge {
    /// Finds a reply after a deploy that neither release gives for its `schedule`. The settings ask for the new release.
    pub(super) fn misread_reply(
        &self,
        (runner, config): (&Runner<'_>, &SimConfig),
        wording: &Wording<'_>,
        schedule: &Schedule,
        run: &RunOutcome,
    ) -> Option<Anomaly> {
        let mut old_release = config.clone();
        old_release.search.starts_new_release = false;
        let profile = self.replays.profile(runner, &old_release, &wording.usual.flows)?;
        let old = self.replays.reference(runner, &old_release, schedule)?;
        let new =
            |is_varied| self.replays.of_release(runner, config.clone(), &Schedule { is_varied, ..schedule.clone() });
        let both = || Some([new(false)?, new(true)?].map(|new| Arc::clone(&new.observation)));
        let difference = tumult_oracle::misread(&observation(run, Time::ZERO), (&profile, &old.observation), both)?;
        Some(wording.anomaly(&difference, &new(false)?.replies))
    }
}

/// Only lists a loss after a failover to a standby that need not have had all writes.
pub(super) fn blame_replication(run: &RunOutcome, anomalies: &mut [Anomaly]) {
    let losses = anomalies.iter_mut().filter(|anomaly| heading(&anomaly.defect).0 == LOST_EFFECT);
    for loss in losses.filter(|_| run.listing.operations.may_lose_writes) {
        (loss.review, loss.what) = (Some(ASYNCHRONOUS.into()), format!("{ASYNCHRONOUS}: {}", loss.what));
    }
}

/// Lists the failure of an old release that refuses to start after a rollback, which protects its data. Returns whether it has.
pub(super) fn excuse_refused_rollback(run: &mut RunOutcome) -> bool {
    let why_down = |machine: &u32| {
        let name = &run.process_names[*machine as usize];
        let why = match &run.failure {
            Some(Failure { cause: Cause::NotReady { what, .. }, process: Some(own), .. }) if own == name => what,
            _ => run.listing.observations.down.get(machine)?,
        };
        Some((format!("{name} does not start after a rollback"), why.clone()))
    };
    let Some((subject, why)) = run.listing.operations.rolled_back.iter().find_map(why_down) else { return false };
    (run.failure, run.ledger) = (None, run.ledger.only_allowances());
    run.ledger.miss(Obligation::Outcome, &subject, &|| format!("{subject}: {why}"));
    true
}
