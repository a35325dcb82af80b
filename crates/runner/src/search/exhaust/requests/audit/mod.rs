//! [`Auditor`]: the checks that need no declaration. They compare a disturbed run with fault-free ones.
//!
//! The evidence comes from the `flows` of the clients. `recovery` checks that machines start and flows work again. If the
//! clients can `replay` a schedule, the oracle then judges what a run has `observed`, and `wording` describes the result.
//! For other clients, only the totals of their `effects` are known.
//!
//! *Must never* expect anything that does not hold without faults.

mod effects;
pub(in crate::search::exhaust) mod flows;
mod observed;
mod recovery;
mod replay;
mod tallies;
mod wording;

use std::sync::Arc;

use super::references::{References, run_plainly, unrecorded};
use super::revision::fails_for;
use crate::search::former_names::DUPLICATED;
use crate::search::runner::Runner;
use crate::secrets::masked_value;
use effects::Laws;
use replay::Replays;
use tumult_base::judge::{Ledger, Obligation};
use tumult_base::{OrderBy, VecSet};
use tumult_oracle::{Rigour, Schedule, Source};
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _, intern_str};
use tumult_scenario::audit::{Audit, Flow};
use tumult_scenario::fault::PlannedFault;
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SearchOptions, SimConfig};
use wording::Wording;

pub(in crate::search) const NO_RESTART: &str = "NO_RESTART";
pub(in crate::search) const NO_RECOVERY: &str = "NO_RECOVERY";
pub(in crate::search) const LOST_EFFECT: &str = "LOST_EFFECT";
pub(in crate::search) const WRONG_EFFECT: &str = "WRONG_EFFECT";
pub(in crate::search) const PARTIAL_EFFECT: &str = "PARTIAL_EFFECT";
/// The IDs of all checks, the gravest first.
const CHECKS: [&str; 6] = [NO_RESTART, NO_RECOVERY, LOST_EFFECT, WRONG_EFFECT, PARTIAL_EFFECT, DUPLICATED];
/// The start of the title of `DUPLICATED` for a row or a call.
const REPETITION: &str = "one request repeats its";

const NO_PROFILE: &str = "the data was not compared, because a flow fails in a short run without faults; let each pass work without earlier ones";

/// A difference from the fault-free runs.
#[derive(Debug)]
struct Anomaly {
    id: &'static str,
    /// The same for all runs with this anomaly. Known findings are recognized by it, so it must not be reworded.
    title: String,
    what: String,
    /// Whether it fails the run. Others are listed for review.
    is_reliable: bool,
}

/// The behaviour of the undisturbed run.
#[derive(Debug)]
struct Usual {
    flows: Vec<Flow>,
    /// Whether its clients can follow a schedule.
    can_replay: bool,
    laws: Laws,
    /// The servers that have ended by themselves.
    ended: VecSet<u32>,
}

impl Usual {
    fn of(run: &RunOutcome) -> Option<Arc<Self>> {
        let (flows, observed) = (flows::of(run), &run.listing.observations);
        let (can_replay, ended) = (!observed.flows.is_empty(), observed.down.keys().copied().collect());
        run.failure.is_none().then(|| Self { laws: Laws::of(run, &flows), flows, can_replay, ended }.into())
    }
}

/// The fault-free runs of one search.
#[derive(Debug, Default)]
pub(in crate::search) struct Auditor {
    usual: References<Option<Arc<Usual>>>,
    replays: Replays,
}

impl Auditor {
    /// Keeps the undisturbed run of a search. Returns a ledger with what the checks compare, and with what they cannot see.
    pub(in crate::search::exhaust) fn remember(
        &self,
        runner: &Runner<'_>,
        config: &SimConfig,
        run: &RunOutcome,
    ) -> Ledger {
        let (mut ledger, config) = (Ledger::default(), undisturbed(config));
        let Some(usual) = self.usual.get(config.clone(), || Usual::of(run)) else { return ledger };
        for flow in &run.listing.observations.flows {
            let Some((step, reply)) = recovery::latest_failure(flow) else { continue };
            let name = &run.process_names[flow.client as usize];
            let why = || format!("`{}` of `{name}` fails without any fault of the search: {}", step.words, reply.text);
            ledger.miss(Obligation::Search, name, &why);
        }
        if !usual.can_replay {
            for message in usual.laws.uncounted() {
                ledger.meet(Obligation::Omissions, &format!("the loss of a `{message}`"), 1);
            }
        } else if !has_failing_flow(run) {
            self.record_evidence((runner, &config), &usual, run.listing.races.test.has_no_checks, &mut ledger);
        }
        ledger
    }

    /// Records the places at which each write shows. One that shows nowhere needs a declared check.
    fn record_evidence(
        &self,
        (runner, config): (&Runner<'_>, &SimConfig),
        usual: &Usual,
        has_no_checks: bool,
        ledger: &mut Ledger,
    ) {
        const FIX: &str =
            "read its data back in a later step, and mark reads other than `GET` with `only_reads = true`";
        let Some(profile) = self.replays.profile(runner, config, &usual.flows) else {
            let obligation = if has_no_checks { Obligation::Evidence } else { Obligation::Comparison };
            return ledger.miss(obligation, "", &|| NO_PROFILE.into());
        };
        let wording = Wording { flows: &usual.flows, laws: &usual.laws };
        for (write, places) in profile.evidence() {
            let (write, mut names) = (wording.step(write), vec![]);
            for place in places {
                let varying: Vec<&str> = profile.varying(place).filter_map(|path| path.strip_prefix('.')).collect();
                let is_listed = matches!(place.source, Source::Table(_)) && !varying.is_empty();
                let except =
                    if is_listed { format!(" (without the values of {})", varying.join(", ")) } else { String::new() };
                names.push(format!("`{}`{except}", wording.place(place)));
            }
            names.dedup();
            if !names.is_empty() {
                ledger.meet(Obligation::Compared, &format!("`{write}` by {}", names.join(" and ")), 1);
            } else if has_no_checks {
                ledger.miss(Obligation::Evidence, write, &|| {
                    format!("nothing shows whether `{write}` takes effect; {FIX}")
                });
            }
        }
    }

    /// Revises the verdict of a run that has passed its own checks despite a fault of the search.
    pub(in crate::search) fn judge(&self, runner: &Runner<'_>, config: &SimConfig, run: &mut RunOutcome) {
        let is_due = run.failure.is_none() && run.plan.iter().any(PlannedFault::is_searched);
        let Some(audit) = config.search.audit.filter(|_| is_due) else { return };
        let config = undisturbed(config);
        let Some(usual) = self.usual.get(config.clone(), || Usual::of(&run_plainly(runner, &config))) else {
            let why = || "a run was not compared with the undisturbed one, which fails if it lasts longer".into();
            return run.ledger.miss(Obligation::Search, "audit", &why);
        };
        run.ledger.meet(Obligation::Check, "the undisturbed run", 1);
        let (flows, mut anomalies) = (flows::of(run), recovery::of_machines(run, &usual.ended));
        if anomalies.is_empty() {
            let pairs = flows.iter().filter_map(|flow| Some((flow, flows::counterpart(flow, &usual.flows)?)));
            let calm_since = run.listing.observations.calm_since;
            anomalies.extend(pairs.filter_map(|(flow, other)| recovery::of_flow(flow, other, calm_since, audit)));
        }
        // The data of a system that has not recovered says nothing more. Its outage is one finding, however many flows fail.
        if let Some(outage) = anomalies.iter().position(|anomaly| anomaly.is_reliable) {
            anomalies = vec![anomalies.swap_remove(outage)];
        } else if usual.can_replay {
            anomalies.extend(self.compare((runner, &config), audit, &usual, run));
        } else {
            anomalies.extend(usual.laws.check(run, &flows));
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
        let is_down = |flow: &Flow| recovery::latest_failure(flow).is_some_and(|(_, reply)| reply.answer.is_error());
        let works =
            flows.len() == usual.flows.len() && usual.flows.iter().all(|flow| recovery::latest_failure(flow).is_none());
        if !works || flows.iter().any(is_down) {
            return vec![];
        }
        let Some(profile) = self.replays.profile(runner, config, &usual.flows) else {
            run.ledger.miss(Obligation::Comparison, "", &|| NO_PROFILE.into());
            return vec![];
        };
        let reference = |schedule: &Schedule| self.replays.reference(runner, config, schedule);
        let references = |schedule: &Schedule| Some(Arc::clone(&reference(schedule)?.observation));
        let rigour = if audit == Audit::Patient { Rigour::Confirm } else { Rigour::Suspect };
        let history = observed::history(run, &usual.flows);
        let judgement = tumult_oracle::judge(&observed::observation(run), &history, &profile, &references, rigour);
        let wording = Wording { flows, laws: &usual.laws };
        let nearest = judgement.differences.first().and_then(|_| reference(&judgement.nearest));
        let describe = |difference| Some(wording.anomaly(difference, &nearest.as_ref()?.replies));
        let mut anomalies: Vec<Anomaly> = judgement.causes().filter_map(describe).collect();
        if !judgement.is_complete {
            let what = format!("no reference was found for the {} requests that have failed", history.doubts.len());
            let title = "the data of a run could not be compared".into();
            anomalies.push(Anomaly { id: WRONG_EFFECT, title, what, is_reliable: false });
        }
        for gap in replay::gaps(run) {
            run.ledger.miss(Obligation::Comparison, &gap, &|| format!("some data was not compared: {gap}"));
        }
        anomalies
    }
}

/// Fails a run for its reliable anomalies, or else lists the first one for review.
fn record(runner: &Runner<'_>, run: &mut RunOutcome, mut anomalies: Vec<Anomaly>) {
    anomalies.order_by(|anomaly| (!anomaly.is_reliable, CHECKS.iter().position(|id| *id == anomaly.id)));
    let (mut findings, mut titles) = (vec![], VecSet::new());
    for Anomaly { id, title, what, is_reliable } in
        anomalies.into_iter().filter(|anomaly| titles.insert(anomaly.title.clone()))
    {
        if !is_reliable {
            run.ledger.miss(Obligation::Outcome, &title, &|| format!("{title}: {what}"));
            break;
        }
        let cause = Cause::Violation { id, title: intern_str(&title), what, site: String::new() };
        findings
            .extend(Some(Failure { cause, at: run.ended_at, process: None }).filter(|finding| fails_for(run, finding)));
    }
    let is_wanted = |finding: &Failure| {
        runner.symptoms.is_some_and(|bug| bug.match_failure(finding))
            || runner.wanted == Some(masked_value(finding).symptom())
    };
    let Some(main) = findings.iter().find(|finding| is_wanted(finding)).or(findings.first()) else { return };
    let others: Vec<String> = findings.iter().filter(|other| *other != main).map(Failure::symptom).collect();
    let failure = run.failure.insert(main.clone());
    if let (Cause::Violation { what, .. }, false) = (&mut failure.cause, others.is_empty()) {
        what.extend(["\nthis run also has ", &others.join(", and ")]);
    }
    (run.ledger, run.listing.observations.findings) = (run.ledger.only_allowances(), findings);
}

/// Returns whether a flow still fails at the end of a run.
pub(in crate::search::exhaust) fn has_failing_flow(run: &RunOutcome) -> bool {
    run.listing.observations.flows.iter().any(|flow| recovery::latest_failure(flow).is_some())
}

/// Returns the settings of the run that has only the declared faults.
fn undisturbed(config: &SimConfig) -> SimConfig {
    let config = unrecorded(config);
    let search = SearchOptions { skips_random_faults: true, lists_requests: true, request_at: None, ..config.search };
    SimConfig { plan: None, search, ..config }
}
