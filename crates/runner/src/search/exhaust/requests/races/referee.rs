//! [`Referee`]: makes the further runs that a race needs, and revises its verdict by them.

use std::sync::Arc;

use super::super::plain_test::FAILED_TEST;
use super::super::references::{References, run_plainly, unrecorded};
use super::super::revision::record_finding;
use super::super::state::Source;
use super::anomaly::{self, Anomaly, ORDERS};
use super::is_race;
use super::lines::{describe_pair, explain};
use super::outcome::{Outcome, Status, results};
use crate::search::census::headline;
use crate::search::runner::Runner;
use tumult_base::VecSet;
use tumult_base::judge::{Event, Obligation};
use tumult_runtime::runtime::plain_test::TestFailure;
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::races::{Ending, Order, Script, Side, Work};
use tumult_scenario::sim::{RunOutcome, SimConfig};

#[derive(Clone, Debug)]
pub(super) struct Reference {
    outcome: Result<Arc<Outcome>, String>,
    /// The signatures of its failure and of its violations.
    failures: VecSet<String>,
}

pub(super) struct Referee<'a> {
    pub(super) runner: &'a Runner<'a>,
    pub(super) references: &'a References<Reference>,
    pub(super) config: &'a SimConfig,
    pub(super) script: &'a Script,
}

impl Referee<'_> {
    /// Replaces the verdict of the run that has followed the script.
    pub(super) fn judge(&self, run: &mut RunOutcome) {
        let (pair, has_passed) = (describe_pair(self.script), run.failure.is_none());
        let outcome = if self.script.is_observed {
            self.outcome_of(run)
        } else {
            self.reference(self.script.order.clone(), true).outcome
        };
        if run.listing.races.observation.is_some() {
            (run.failure, run.violations, run.executables.test.failure) = (None, vec![], None);
        }
        self.excuse_own_failures(run, &pair);
        match outcome.and_then(|outcome| self.anomalies(run, &outcome)) {
            Ok(all) => all.into_iter().for_each(|anomaly| record_anomaly(run, &pair, anomaly)),
            Err(why) => run.ledger.miss(Obligation::Search, &pair, &|| format!("{pair} could not be checked: {why}")),
        }
        if let Some(TestFailure { message: what, location: site, .. }) = run.executables.test.failure.take() {
            let (id, title) = FAILED_TEST;
            record_finding(
                run,
                Failure { cause: Cause::Violation { id, title, what, site }, at: run.ended_at, process: None },
            );
        }
        self.record_overlap(run);
        if run.failure.is_some() {
            run.ledger = run.ledger.only_allowances();
            let serial = ORDERS.map(|sides| self.observed(Order::Serial(sides.into())).ok());
            run.listing.races.explanation = explain(run, self.script, &serial);
        } else if !has_passed {
            run.ledger.meet(Obligation::Effects, "race", 1);
            run.ledger.close_run(run.seed);
        }
    }

    fn anomalies(&self, run: &mut RunOutcome, outcome: &Outcome) -> Result<Vec<Anomaly>, String> {
        for gap in &outcome.gaps {
            run.ledger.miss(Obligation::Comparison, gap, &|| format!("the data after a race was not compared: {gap}"));
        }
        run.ledger.meet(Obligation::Check, "the serial orders", 1);
        let found = anomaly::find(outcome, (self.script, self.delay(run)), &|order| self.observed(order))?;
        for field in found.noise.iter().filter(|field| matches!(field.source, Source::Table | Source::Key)) {
            run.ledger.meet(Obligation::Omissions, &format!("the varying values of {field}"), 1);
        }
        let has_failed =
            self.config.search.must_pass && self.script.is_of_start() && outcome.count(Status::Success) < 2;
        Ok(found
            .anomalies
            .into_iter()
            .map(|it| Anomaly { check: it.check.or(has_failed.then_some(FAILED_TEST)), ..it })
            .collect())
    }

    /// Returns the order with the same hold, but without its rival.
    fn delay(&self, run: &RunOutcome) -> Option<Order> {
        let ((call, hold), rival) = (self.script.hold(), self.script.party(Side::Rival));
        let course = run.listing.races.course.as_ref();
        let (duration, end) = course.map_or((rival.patience, run.ended_at), |it| (it.held_for, it.ended_at));
        (!matches!(rival.work, Work::Background(_))).then_some(Order::Delay(call, hold, duration, end))
    }

    /// Removes the failures that are not due to the overlap. The test expects neither a further request nor a refusal.
    fn excuse_own_failures(&self, run: &mut RunOutcome, pair: &str) {
        let mut new = failures(run);
        if new.is_empty() || run.failure.as_ref().is_some_and(|it| matches!(it.cause, Cause::Simulator { .. })) {
            return;
        }
        if results(run, self.script).is_some_and(|[(held, _), _]| held == Status::Refusal) {
            new = run.violations.iter().map(|it| Failure::from(it).signature()).collect();
        }
        for order in ORDERS.map(|sides| Order::Serial(sides.into())).into_iter().chain(self.delay(run)) {
            if !new.is_empty() {
                new = &new - &self.reference(order, self.script.is_observed).failures;
            }
        }
        run.violations.retain(|it| new.contains(&Failure::from(it).signature()));
        run.executables.test.failure.take_if(|failure| !new.contains(&failure.location));
        if new.is_empty() {
            let omission = format!("the test's own checks after {pair}, which expect no rival");
            run.ledger.meet(Obligation::Omissions, &omission, 1);
        }
        if run.failure.take_if(|failure| !new.contains(&failure.signature())).is_some() {
            let mut others = run.violations.iter().map(Failure::from);
            run.failure = others.find(|it| run.ledger.fails_run(Event::Violation, &it.to_string()));
        }
    }

    /// Records whether a service has begun to work on the rival during the hold.
    fn record_overlap(&self, run: &mut RunOutcome) {
        let (Some(course), Work::Request(rival)) = (&run.listing.races.course, &self.script.party(Side::Rival).work)
        else {
            return;
        };
        let (service, meanwhile) = (rival.route.receiver, &run.listing.exchanges[course.overlap.clone()]);
        let has_begun = !course.has_waited || meanwhile.iter().any(|it| it.sender == service && it.bytes.is_empty());
        let name = &run.process_names[service as usize];
        run.ledger.record(Obligation::Overlap, name, has_begun, &|| {
            format!(
                "{name} never worked on two requests at once; give it as many threads and machines as in production"
            )
        });
    }

    /// Returns the outcome of an order. That of a copy is the mirror image of the original's.
    fn observed(&self, mut order: Order) -> Result<Arc<Outcome>, String> {
        match &mut order {
            Order::Serial(sides) | Order::Varied(sides)
                if self.script.is_symmetric() && sides.starts_with(&[Side::Rival]) =>
            {
                *sides = ORDERS[0][..sides.len()].into();
                Ok(self.observed(order)?.mirrored().into())
            }
            _ => self.reference(order, true).outcome,
        }
    }

    fn reference(&self, order: Order, is_observed: bool) -> Reference {
        // A second instance may wait on purpose, as a standby.
        let (mut config, must_end) =
            (self.config.clone(), matches!(order, Order::Serial(_)) && !self.script.is_of_start());
        let script = Script { order, is_observed, ..self.script.clone() };
        config.search.staging.as_mut().expect("the script is from there").script = Ok(script);
        let make = || {
            let run = run_plainly(self.runner, &config);
            let is_stuck = run.listing.races.course.as_ref().is_some_and(|it| it.endings.contains(&Ending::Stuck));
            let stuck = || Err("one of them does not end even without an overlap".into());
            Reference {
                outcome: if must_end && is_stuck { stuck() } else { self.outcome_of(&run) },
                failures: failures(&run),
            }
        };
        // The fault only names the race, so all races of a pair share their references.
        let mut key = unrecorded(&config);
        key.plan.iter_mut().for_each(|plan| plan.retain(|fault| !is_race(fault)));
        self.references.get(key, make)
    }

    fn outcome_of(&self, run: &RunOutcome) -> Result<Arc<Outcome>, String> {
        let why = || run.failure.as_ref().map_or_else(|| "the run has ended before them".into(), headline);
        Outcome::of(run, self.script).map(Arc::new).ok_or_else(why)
    }
}

/// Returns the signatures of all that the test itself has found wrong.
fn failures(run: &RunOutcome) -> VecSet<String> {
    let of_test = run.executables.test.failure.iter().map(|failure| failure.location.clone());
    let own = run.violations.iter().map(Failure::from).chain(run.failure.clone()).map(|failure| failure.signature());
    own.chain(of_test).filter(|_| run.listing.races.observation.is_none()).collect()
}

/// Fails a run, unless it has failed already, or the anomaly is only listed or is allowed.
fn record_anomaly(run: &mut RunOutcome, pair: &str, Anomaly { check, what }: Anomaly) {
    let what = format!("if {pair} overlap, {what}");
    let Some((id, title)) = check else {
        let trigger = run.plan.iter().find(|fault| is_race(fault)).map(|it| format!(" (`{} {}`)", it.when, it.what));
        return run
            .ledger
            .miss(Obligation::Outcome, pair, &|| format!("{what}{}", trigger.as_deref().unwrap_or_default()));
    };
    let at = run.listing.races.course.as_ref().map_or(run.ended_at, |course| course.ended_at);
    record_finding(
        run,
        Failure { cause: Cause::Violation { id, title, what, site: String::new() }, at, process: None },
    );
}
