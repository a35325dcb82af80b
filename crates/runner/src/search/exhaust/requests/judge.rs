//! [`Judge`]: revises the verdict of a finished run by its references.
//!
//! *Must never* expect anything that does not hold without faults, or excuse a failure that no reference shares.

use std::sync::Arc;

use super::audit::{Replays, Usual};
use super::races::Races;
use super::references::{References, unrecorded};
use super::starts::Start;
use super::test_runs::TestRuns;
use super::timing::Timings;
use crate::search::findings::checks::{CHECKS, heading};
use crate::search::former_names::former_wording;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::secrets::masked_value;
use tumult_base::judge::{Event, Obligation};
use tumult_base::{OrderBy, Time};
use tumult_oracle::Baseline;
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _, intern_str, plain_checks};
use tumult_scenario::audit::Item;
use tumult_scenario::defect::Defect;
use tumult_scenario::fault::PlannedFault;
use tumult_scenario::races::{Order, Side};
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SimConfig, SourceLines};

/// The references of one search.
#[derive(Debug, Default)]
pub(in crate::search) struct Judge {
    /// The undisturbed runs of workloads.
    pub(super) usual: References<Option<Arc<Usual>>>,
    /// Those of clients that follow a schedule.
    pub(super) replays: Replays,
    /// Those of other clients.
    pub(super) baselines: References<Arc<Baseline>>,
    pub(super) starts: References<Option<Arc<Start>>>,
    pub(in crate::search) races: Races,
    /// The times at which an audit must look.
    pub(in crate::search) timings: Timings,
    /// The recorded runs with which stories compare. They are large.
    good_runs: References<Arc<RunOutcome>, 2>,
    /// Set for a plain test.
    pub(super) test: Option<TestRuns>,
}

/// A difference from the references.
#[derive(Debug)]
pub(super) struct Anomaly {
    pub(super) defect: Defect,
    pub(super) what: String,
    /// The subject under which it is only listed for review. Any other one fails the run.
    pub(super) review: Option<String>,
    /// Its time, if that is not the end of the run.
    pub(super) at: Option<Time>,
    /// The process that has caused it, if a single event has.
    pub(super) process: Option<String>,
    /// The data that differs.
    pub(super) item: Option<Item>,
    /// Whether texts stand in the place of other texts, which no further attempt of an operation explains.
    pub(super) is_replacement: bool,
}

impl Anomaly {
    /// Creates one that fails the run.
    pub(super) const fn new(defect: Defect, what: String) -> Self {
        Self { defect, what, review: None, at: None, process: None, item: None, is_replacement: false }
    }

    /// Lists it for review under its title, unless it `is_reliable`.
    pub(super) fn listed_unless(self, is_reliable: bool) -> Self {
        let (_, title) = heading(&self.defect);
        if is_reliable { self } else { Self { what: format!("{title}: {}", self.what), review: Some(title), ..self } }
    }

    /// Lets it fail the run after all, without the title that [`listed_unless`](Self::listed_unless) has added.
    pub(super) fn confirm(&mut self) {
        if let Some(title) = self.review.take() {
            self.what = self.what.replacen(&format!("{title}: "), "", 1);
        }
    }
}

impl Judge {
    /// Creates the judge of a plain test.
    #[cfg(feature = "command")]
    pub(in crate::search) fn of_test(test: &'static super::PlainTestSettings) -> Self {
        Self { test: Some(TestRuns::new(test)), ..Self::default() }
    }

    /// Keeps the undisturbed run of a plain test.
    pub(in crate::search) fn remember_test(&self, config: &SimConfig, run: &RunOutcome) {
        self.test.as_ref().inspect(|test| test.remember(config, run));
    }

    /// Records the run that is like a `failing` one with these settings, but has no fault, or runs the sides of its race in turn.
    pub(in crate::search) fn good_run(
        &self,
        runner: &Runner<'_>,
        config: &SimConfig,
        failing: &RunOutcome,
    ) -> Option<Arc<RunOutcome>> {
        let staged = self.races.staged(runner, config, Some(&failing.plan));
        let mut good = SimConfig { log: config.log.clone(), ..unrecorded(staged.as_ref().unwrap_or(config)) };
        (good.search.lines, good.search.request_at, good.search.lists_requests) = (SourceLines::OfEvents, None, true);
        let script = good.search.staging.as_mut().and_then(|staging| staging.script.as_mut().ok());
        let script = script.map(|script| {
            script.order = Order::Serial(vec![Side::Held, Side::Rival]);
            script.clone()
        });
        if script.is_none() {
            let has_searched = failing.plan.iter().any(PlannedFault::is_searched);
            good.plan.insert(failing.plan.clone()).retain(|fault| has_searched && !fault.is_searched());
        }
        let run = self.good_runs.get(good.clone(), || {
            let plain = Runner { judge: None, symptoms: None, ..runner.without_deadline() };
            let mut run = plain.run_one(&good, true, Padding::NONE);
            run.listing.races.script = script;
            Arc::new(run)
        });
        // A race ends its run.
        (run.failure.is_none() || run.listing.races.course.is_some()).then_some(run)
    }

    /// Revises the verdict of a run by its references.
    pub(in crate::search) fn revise(&self, runner: &Runner<'_>, config: &SimConfig, run: &mut RunOutcome) {
        if !self.races.judge(runner, config, run) && !self.excuse_installer(runner, config, run) {
            self.test.as_ref().inspect(|test| test.judge(runner, config, run));
            self.judge_start(runner, config, run);
            self.audit(runner, config, run);
        }
    }
}

/// Fails a run for each reliable anomaly that it does not allow, and lists the first other one for review.
pub(super) fn record(runner: &Runner<'_>, run: &mut RunOutcome, mut anomalies: Vec<Anomaly>) {
    let rank = |anomaly: &Anomaly| CHECKS.iter().position(|id| *id == heading(&anomaly.defect).0);
    anomalies.order_by(|anomaly| (anomaly.review.is_some(), rank(anomaly)));
    let mut findings = run.listing.observations.findings.clone();
    let known = findings.len().max(run.failure.iter().len());
    if findings.is_empty() {
        findings.extend(own_failures(run).map(|failure| (failure, None)));
    }
    let mut items = vec![];
    for Anomaly { defect, what, review, at, process, item, .. } in anomalies {
        if let Some(subject) = review {
            run.listing.observations.item = item.filter(|_| run.failure.is_none());
            run.listing.observations.listed = Some(defect);
            run.ledger.miss(Obligation::Outcome, &subject, &|| what.clone());
            break;
        }
        let (id, title) = heading(&defect);
        let cause = Cause::Violation { id, title: intern_str(&title), what, site: String::new() };
        let failure = Failure { cause, at: at.unwrap_or(run.ended_at), process };
        if !findings.iter().flat_map(|(_, other)| other).any(|other| other.covers(&defect)) && fails_for(run, &failure)
        {
            items.push((failure.clone(), item));
            findings.push((failure, Some(defect)));
        }
    }
    if findings.len() == known {
        return;
    }
    let is_wanted = |(failure, defect): &(Failure, Option<Defect>)| {
        runner.symptoms.is_some_and(|bug| run.failure.is_none() && bug.match_failure(failure))
            || runner.wanted.as_ref().is_some_and(|key| key.names(failure, masked_value(defect).as_ref().as_ref()))
    };
    let wanted = findings.iter().position(is_wanted);
    findings[..=wanted.unwrap_or(0)].rotate_right(1);
    run.listing.observations.item =
        items.into_iter().find(|(failure, _)| *failure == findings[0].0).and_then(|(_, item)| item);
    let others: Vec<String> = findings[1..].iter().map(|(failure, _)| failure.symptom()).collect();
    if let (Cause::Violation { what, .. }, false) = (&mut findings[0].0.cause, others.is_empty()) {
        what.extend(["\nthis run also has ", &others.join(", and ")]);
    }
    run.failure = Some(findings[0].0.clone());
    run.listing.observations.findings = findings;
    run.ledger = run.ledger.only_allowances();
}

/// Returns the failure of a run, and the violations of other invariants that an experiment file declares.
fn own_failures(run: &RunOutcome) -> impl Iterator<Item = Failure> {
    let is_further = |other: &Failure| {
        let is_declared = |id| !CHECKS.contains(&id) && plain_checks::ALL.iter().all(|check| check.0 != id);
        !run.listing.observations.flows.is_empty()
            && other.invariant().is_some_and(is_declared)
            && run.failure.as_ref().is_some_and(|main| main.invariant() != other.invariant())
            && run.ledger.fails_run(Event::Violation, &other.to_string())
    };
    run.failure.clone().into_iter().chain(run.violations.iter().map(Failure::from).filter(is_further))
}

/// Records a failure in the ledger of a run, and returns whether the run does not allow it.
pub(super) fn fails_for(run: &mut RunOutcome, finding: &Failure) -> bool {
    let wordings = [finding.to_string(), former_wording(&finding.to_string())];
    let message = wordings.iter().find(|text| run.ledger.allows(Obligation::Invariant, text)).unwrap_or(&wordings[0]);
    run.ledger.miss(Obligation::Invariant, &finding.signature(), &|| message.clone());
    run.ledger.fails_run(Event::Violation, message)
}
