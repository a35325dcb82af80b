//! [`Auditor`]: the checks that need no declaration. They compare a disturbed run with the undisturbed one.
//!
//! The evidence comes from the `flows` of the clients. `recovery` checks that machines start and flows work again. `readings`
//! looks for the effects of requests in the replies to later reads, and `effects` in the calls that the services make.
//!
//! *Must never* expect anything that does not hold for every request of the undisturbed run.

mod effects;
pub(in crate::search::exhaust) mod flows;
mod readings;
mod recovery;
mod tallies;

use std::sync::Arc;

use super::references::{References, run_plainly, unrecorded};
use super::revision::record_finding;
use crate::search::former_names::DUPLICATED;
use crate::search::runner::Runner;
use effects::Laws;
use tumult_base::judge::{Ledger, Obligation};
use tumult_base::{OrderBy, VecSet};
use tumult_runtime::runtime::{Cause, Failure, intern_str};
use tumult_scenario::audit::{Flow, Step};
use tumult_scenario::fault::{PlannedFault, What};
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SearchOptions, SimConfig};

pub(in crate::search) const NO_RESTART: &str = "NO_RESTART";
pub(in crate::search) const NO_RECOVERY: &str = "NO_RECOVERY";
pub(in crate::search) const LOST_EFFECT: &str = "LOST_EFFECT";
pub(in crate::search) const WRONG_EFFECT: &str = "WRONG_EFFECT";
pub(in crate::search) const PARTIAL_EFFECT: &str = "PARTIAL_EFFECT";
/// The IDs of all checks, the gravest first.
const CHECKS: [&str; 6] = [NO_RESTART, NO_RECOVERY, LOST_EFFECT, WRONG_EFFECT, PARTIAL_EFFECT, DUPLICATED];
/// The start of the title of `DUPLICATED` here. The checks of jobs and of retries have the same ID.
const REPETITION: &str = "one request repeats its";

/// A difference from the undisturbed run.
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
    laws: Laws,
    /// The servers that have ended by themselves.
    ended: VecSet<u32>,
}

impl Usual {
    fn of(run: &RunOutcome) -> Option<Arc<Self>> {
        let (flows, ended) = (flows::of(run), run.listing.observations.down.keys().copied().collect());
        run.failure.is_none().then(|| Self { laws: Laws::of(run, &flows), flows, ended }.into())
    }

    /// Records the writes of a flow whose loss no check would notice.
    fn record_unseen_writes(&self, flow: &Flow, ledger: &mut Ledger) {
        const FIX: &str = "read its data back in a later step with an `expect`, and mark reads other than `GET` with `only_reads = true`";
        let writes = flow.steps.iter().enumerate().filter(|(_, step)| !step.is_read);
        for (index, Step { words, .. }) in writes {
            if !readings::shows_effect(flow, index) && !self.laws.cover(words) {
                ledger.miss(Obligation::Comparison, words, &|| {
                    format!("nothing shows whether `{words}` takes effect; {FIX}")
                });
            }
        }
    }
}

/// The undisturbed runs of one search.
#[derive(Debug, Default)]
pub(in crate::search) struct Auditor(References<Option<Arc<Usual>>>);

impl Auditor {
    /// Keeps the undisturbed run of a search, and records the checks for which it gives no basis.
    pub(in crate::search::exhaust) fn remember(&self, config: &SimConfig, run: &RunOutcome, ledger: &mut Ledger) {
        let Some(usual) = self.0.get(undisturbed(config), || Usual::of(run)) else { return };
        for message in usual.laws.uncounted() {
            ledger.meet(Obligation::Omissions, &format!("the loss of a `{message}`"), 1);
        }
        for flow in &run.listing.observations.flows {
            let name = &run.process_names[flow.client as usize];
            if let Some((step, reply)) = recovery::latest_failure(flow) {
                let why =
                    || format!("`{}` of `{name}` fails without any fault of the search: {}", step.words, reply.text);
                ledger.miss(Obligation::Search, name, &why);
            } else if run.listing.races.test.has_no_checks {
                usual.record_unseen_writes(flow, ledger);
            }
        }
    }

    /// Revises the verdict of a run that has passed its own checks despite a fault of the search.
    pub(in crate::search) fn judge(&self, runner: &Runner<'_>, config: &SimConfig, run: &mut RunOutcome) {
        let is_due = run.failure.is_none() && run.plan.iter().any(PlannedFault::is_searched);
        let Some(audit) = config.search.audit.filter(|_| is_due) else { return };
        let reference = undisturbed(config);
        let Some(usual) = self.0.get(reference.clone(), || Usual::of(&run_plainly(runner, &reference))) else {
            let why = || "a run was not compared with the undisturbed one, which fails if it lasts longer".into();
            return run.ledger.miss(Obligation::Search, "audit", &why);
        };
        run.ledger.meet(Obligation::Check, "the undisturbed run", 1);
        let has_clock_fault = run.plan.iter().any(|fault| matches!(fault.what, What::Clock(..)));
        let (flows, mut anomalies) = (flows::of(run), recovery::of_machines(run, &usual.ended));
        for (flow, other) in flows.iter().filter_map(|flow| Some((flow, flows::counterpart(flow, &usual.flows)?))) {
            anomalies.extend(recovery::of_flow(flow, other, run.listing.observations.calm_since, audit));
            anomalies.extend(readings::compare(flow, other, has_clock_fault));
        }
        let (mut of_effects, detour) = usual.laws.check(run, &flows);
        if let Some(detour) = detour {
            let excuse = format!("\nthat is a bug unless `{detour}`, which no undisturbed run has, makes up for it");
            let partial = anomalies.iter_mut().filter(|it| it.id == PARTIAL_EFFECT);
            for anomaly in partial.chain(&mut of_effects).filter(|it| it.is_reliable) {
                anomaly.is_reliable = false;
                anomaly.what += &excuse;
            }
        }
        anomalies.extend(of_effects);
        // The others mostly follow from the gravest one.
        anomalies.order_by(|it| (!it.is_reliable, CHECKS.iter().position(|id| *id == it.id)));
        for Anomaly { id, title, what, is_reliable } in anomalies {
            if !is_reliable {
                run.ledger.miss(Obligation::Outcome, &title, &|| format!("{title}: {what}"));
                break;
            }
            let cause = Cause::Violation { id, title: intern_str(&title), what, site: String::new() };
            record_finding(run, Failure { cause, at: run.ended_at, process: None });
        }
        if run.failure.is_some() {
            run.ledger = run.ledger.only_allowances();
        }
    }
}

/// Returns whether one of these checks has found a failure.
pub(in crate::search) fn has_found(failure: &Failure) -> bool {
    let Cause::Violation { id, title, .. } = failure.cause else { return false };
    CHECKS.contains(&id) && (id != DUPLICATED || title.starts_with(REPETITION))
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
