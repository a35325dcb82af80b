//! The checks of a workload that need no declaration. They compare a disturbed run with fault-free ones.
//!
//! The `evidence` for each write comes from the `flows` of the clients. `recovery` checks that machines start and flows work again, and `operations` that they stop cleanly. If the
//! clients can `replay` the schedules of a `history`, the oracle gets these references, and otherwise only the `whole` undisturbed
//! run. `wording` and `statements` describe the result.

mod evidence;
pub(in crate::search::exhaust) mod flows;
mod history;
mod operations;
mod recovery;
mod replay;
mod statements;
mod whole;
mod wording;

use std::sync::Arc;

use super::contrast::Given;
use super::judge::{Anomaly, Judge, record};
use super::observed::{gaps, observation};
use super::references::{run_plainly, unrecorded};
use crate::search::runner::Runner;
pub(in crate::search::exhaust) use operations::only_shutdown;
pub(super) use replay::Replays;
use statements::Statements;
use tumult_base::judge::{Ledger, Obligation};
use tumult_base::{Time, VecMap, VecSet};
use tumult_oracle::{Difference, Observation, Rigour, Schedule};
use tumult_runtime::runtime::Failure;
use tumult_scenario::audit::{Audit, Flow};
use tumult_scenario::defect::{Defect, Sign};
use tumult_scenario::fault::{FaultKind, PlannedFault};
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SearchOptions, SimConfig};
use wording::Wording;

const NO_PROFILE: &str = "the data was not compared, because a flow fails or a store cannot be read in a short run without faults; let each pass work without earlier ones";

/// The behaviour of the undisturbed run.
#[derive(Debug)]
pub(super) struct Usual {
    flows: Vec<Flow>,
    /// Its data and its calls, unless its clients can follow a schedule.
    state: Option<Observation>,
    /// The passes of its flows without steps.
    whole_passes: Vec<(u32, u64, bool)>,
    statements: Statements,
    /// The first machine to which each client sends each step, by the index and the words of that step.
    machines: VecMap<(u32, usize, String), String>,
    /// The servers that have ended by themselves.
    ended: VecSet<u32>,
}

impl Usual {
    fn of(run: &RunOutcome) -> Option<Arc<Self>> {
        let (flows, observed) = (run.failure.is_none().then(|| flows::of(run))?, &run.listing.observations);
        let machine = |flow: &Flow, step: usize| {
            let time = flow.passes.iter().find_map(|pass| pass.sent.get(step))?;
            let mut requests = run.listing.exchanges.iter().filter(|request| request.sender == flow.client);
            let receiver = requests.find(|request| (time.start..=time.end).contains(&request.sent))?.receiver;
            Some(((flow.client, step, flow.steps[step].words.clone()), run.process_names[receiver as usize].clone()))
        };
        let machines =
            flows.iter().flat_map(|flow| (0..flow.steps.len()).filter_map(|step| machine(flow, step))).collect();
        let state = observed.flows.is_empty().then(|| whole::state_of(run));
        Some(
            Self {
                flows,
                state,
                whole_passes: observed.whole_passes.clone(),
                statements: Statements::of(run),
                machines,
                ended: observed.down.keys().copied().collect(),
            }
            .into(),
        )
    }

    fn machine_of(&self, flow: &Flow, step: usize) -> Option<String> {
        self.machines.get(&(flow.client, step, flow.steps[step].words.clone())).cloned()
    }
}

impl Judge {
    /// Keeps the undisturbed run of `auto`. Returns a ledger with what the checks compare, and with what they cannot see.
    pub(in crate::search::exhaust) fn remember(
        &self,
        runner: &Runner<'_>,
        config: &SimConfig,
        run: &RunOutcome,
    ) -> Ledger {
        self.remember_test(config, run);
        let (mut ledger, config) = (Ledger::default(), undisturbed(config));
        let Some(usual) = self.usual.get(usual_settings(&config, run), || Usual::of(run)) else { return ledger };
        for flow in &run.listing.observations.flows {
            let Some((step, reply)) = recovery::latest_failure(flow) else { continue };
            let name = &run.process_names[flow.client as usize];
            let why = || format!("`{}` of `{name}` fails without any fault of the search: {}", step.words, reply.text);
            ledger.miss(Obligation::Search, name, &why);
        }
        if let Some(baseline) = self.baseline(runner, &config, &usual) {
            let places: Vec<String> = baseline.places().map(|place| format!("`{}`", place.name)).collect();
            ledger.meet(
                Obligation::Compared,
                &format!("the workload by {}", places.join(" and ")),
                u64::from(!places.is_empty()),
            );
        } else if usual.state.is_none() && failing_flow(run).is_none() {
            self.record_evidence((runner, &config), &usual, run, &mut ledger);
        }
        ledger
    }

    /// Revises the verdict of a run with a fault of the search. If the run has continued after a violation, that hides nothing.
    pub(super) fn audit(&self, runner: &Runner<'_>, config: &SimConfig, run: &mut RunOutcome) {
        if config.search.audit.is_some()
            && run.plan.iter().any(PlannedFault::is_searched)
            && operations::excuse_refused_rollback(run)
        {
            return;
        }
        let observed = &run.listing.observations;
        let is_whole = |failure: &Failure| failure.invariant().is_some() && !observed.flows.is_empty();
        let is_due = observed.findings.is_empty()
            && run.failure.as_ref().is_none_or(is_whole)
            && run.plan.iter().any(PlannedFault::is_searched);
        let Some(audit) = config.search.audit.filter(|_| is_due) else { return };
        let (disturbed, mut config) = (config, undisturbed(config));
        let key = usual_settings(&config, run);
        let Some(usual) = self.usual.get(key.clone(), || Usual::of(&run_plainly(runner, &key))) else {
            let why = || "a run was not compared with the undisturbed one, which fails if it lasts longer".into();
            return run.ledger.miss(Obligation::Search, "audit", &why);
        };
        run.ledger.meet(Obligation::Check, "the undisturbed run", 1);
        let (flows, mut anomalies) = (flows::of(run), recovery::of_machines(run, &usual.ended));
        if anomalies.is_empty() {
            anomalies.extend(flows.iter().filter_map(|flow| recovery::of_flow(flow, &usual, run, audit)));
        }
        // The data of a system that has not recovered says nothing more. Its outage is one finding, however many flows and
        // declared checks fail.
        if let Some(outage) = anomalies.iter().position(|anomaly| anomaly.review.is_none()) {
            let outage = run.failure.is_none().then(|| anomalies.swap_remove(outage));
            return record(runner, run, outage.into_iter().collect());
        }
        // Whatever differs between the two releases is no evidence against their deploy.
        config.search.starts_new_release = !run.listing.operations.starts.is_empty();
        let differences = |run: &mut RunOutcome| {
            // No reference has the requests of a busy connection, which a service may log or count.
            if run.plan.iter().any(|fault| fault.what.kind() == FaultKind::KeepBusy) {
                vec![]
            } else if usual.state.is_none() {
                self.compare((runner, &config), audit, &usual, run)
            } else {
                self.compare_whole((runner, &config), &usual, &flows::of(run), run)
            }
        };
        anomalies.extend(differences(run));
        if audit == Audit::Patient {
            operations::blame_deploy(disturbed, &mut anomalies, |other| differences(&mut run_plainly(runner, other)));
        }
        // Lost work is the better evidence of a worker that has stopped.
        if anomalies.iter().all(|anomaly| anomaly.review.is_some()) && run.failure.is_none() {
            anomalies.extend(self.stalled_write((runner, &config), audit, run));
        }
        operations::blame_replication(run, &mut anomalies);
        anomalies.extend(operations::of_shutdown(run));
        // The clients record the data that they could not read back.
        for (subject, why) in run.ledger.take_misses(Obligation::Comparison) {
            run.ledger.miss(evidence::need_for_sight(run), &subject, &|| why.clone());
        }
        let states = run.listing.observations.last_state.iter();
        for gap in states.flat_map(|state| gaps(&state.dumps, &run.process_names)) {
            run.ledger.miss(Obligation::Comparison, &gap, &|| format!("some data was not compared: {gap}"));
        }
        // A longer fault loses more of the requests that it meets, although the bug is the same.
        let met = passes_during_faults(run, &flows);
        for size in anomalies.iter_mut().filter_map(|anomaly| anomaly.defect.size.as_mut()) {
            *size = size.saturating_sub(met);
        }
        record(runner, run, anomalies);
    }

    /// Asks the oracle about a run whose clients can follow a schedule.
    fn compare(
        &self,
        (runner, config): (&Runner<'_>, &SimConfig),
        audit: Audit,
        usual: &Usual,
        run: &mut RunOutcome,
    ) -> Vec<Anomaly> {
        let flows = &run.listing.observations.flows;
        let undecided = |why: String| Anomaly::new(Defect::new(Sign::Undecided), why).listed_unless(false);
        if flows.len() != usual.flows.len() || usual.flows.iter().any(|flow| recovery::latest_failure(flow).is_some()) {
            return vec![];
        }
        let mut failures = flows.iter().filter_map(recovery::latest_failure);
        if let Some((step, _)) = failures.find(|(_, reply)| reply.answer.is_error()) {
            return vec![undecided(format!("`{}` still fails at its end", step.words))];
        }
        let Some(profile) = self.replays.profile(runner, config, &usual.flows) else {
            run.ledger.miss(Obligation::Comparison, "", &|| NO_PROFILE.into());
            return vec![];
        };
        let reference = |schedule: &Schedule| self.replays.reference(runner, config, schedule);
        let references = |schedule: &Schedule| Some(Arc::clone(&reference(schedule)?.observation));
        let rigour = if audit == Audit::Patient { Rigour::Confirm } else { Rigour::Suspect };
        let history = history::history(run, &usual.flows);
        let judgement = tumult_oracle::judge(&observation(run, Time::ZERO), &history, &profile, &references, rigour);
        let wording = Wording { flows, usual };
        let nearest = judgement.differences.first().and_then(|_| reference(&judgement.nearest));
        let describe =
            |difference| Some(wording.anomaly(&Given::of(run).first_in(difference), &nearest.as_ref()?.replies));
        // The `verify` or the `effects` of a client may have reported the harm to its writes already.
        let reported = run.executables.requests.as_ref().map(|requests| requests.client);
        let is_new = |difference: &&Difference| difference.operation.is_none_or(|write| Some(write.client) != reported);
        let mut anomalies: Vec<Anomaly> = judgement.causes().filter(is_new).filter_map(describe).collect();
        if config.search.starts_new_release && anomalies.is_empty() && judgement.is_complete {
            anomalies.extend(self.misread_reply((runner, config), &wording, &judgement.nearest, run));
        }
        if !judgement.is_complete {
            anomalies.push(undecided(format!(
                "no reference was found for the {} requests that have failed",
                history.doubts.len()
            )));
        }
        anomalies
    }
}

/// Returns the number of passes that have had a success between the start of the first fault and the end of the last.
fn passes_during_faults(run: &RunOutcome, flows: &[Flow]) -> u64 {
    let searched = run.faults.iter().filter(|outcome| outcome.fault.is_searched());
    let (start, end) = (searched.filter_map(|outcome| outcome.injected_at).min(), run.listing.observations.calm_since);
    let passes = flows.iter().flat_map(|flow| &flow.passes).map(|pass| &pass.sent[..pass.acknowledged()]);
    passes.filter(|steps| steps.iter().any(|time| Some(time.end) >= start && time.start <= end)).count() as u64
}

/// Describes a flow that still fails at the end of a run.
pub(in crate::search::exhaust) fn failing_flow(run: &RunOutcome) -> Option<String> {
    let (step, reply) = run.listing.observations.flows.iter().find_map(recovery::latest_failure)?;
    Some(format!("`{}` gets {}", step.words, reply.text))
}

/// Returns the settings of the `undisturbed` run with which a run is compared. Recorded flows are the same under each audit.
fn usual_settings(undisturbed: &SimConfig, run: &RunOutcome) -> SimConfig {
    let mut config = undisturbed.clone();
    if !run.listing.observations.flows.is_empty() {
        (config.search.audit, config.search.timing) = (Some(Audit::Brief), None);
    }
    config
}

/// Returns the settings of the run that has all flows, and only the declared faults.
fn undisturbed(config: &SimConfig) -> SimConfig {
    let config = unrecorded(config);
    let search = SearchOptions { request_at: None, only_flow: None, ..config.search };
    let search = SearchOptions { skips_random_faults: true, lists_requests: true, ..search };
    SimConfig { plan: None, search, ..config }
}
