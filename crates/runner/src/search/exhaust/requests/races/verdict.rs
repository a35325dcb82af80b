//! [`Trial`]: makes the references that the oracle needs for a race, and revises its verdict by them.

use std::sync::Arc;

use super::super::contrast::{Given, contrast, item_of};
use super::super::judge::{Anomaly, fails_for, record};
use super::super::references::{run_plainly, unrecorded, varied};
use super::is_race;
use super::outcome::{Outcome, PROBES, results};
use super::staging::Races;
use crate::search::census::headline;
use crate::search::runner::Runner;
use tumult_base::VecSet;
use tumult_base::judge::{Event, Obligation};
use tumult_oracle::{Answer, Difference, Harm, Race, Source, race};
use tumult_runtime::runtime::plain_checks::FAILED_TEST;
use tumult_runtime::runtime::plain_test::TestFailure;
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::audit::Audit;
use tumult_scenario::defect::{Defect, Sign};
use tumult_scenario::races::{Ending, Order, Party, Script, Side, Work};
use tumult_scenario::requests::http;
use tumult_scenario::sim::{RunOutcome, SimConfig};

const SIDES: [Side; 2] = [Side::Held, Side::Rival];
const ORDERS: [[Side; 2]; 2] = [SIDES, [Side::Rival, Side::Held]];

#[derive(Clone, Debug)]
pub(super) struct Reference {
    outcome: Result<Arc<Outcome>, String>,
    /// Whether one of its sides has not ended.
    is_stuck: bool,
    /// The signatures of its failure and of its violations.
    failures: VecSet<String>,
}

pub(super) struct Trial<'a> {
    pub(super) runner: &'a Runner<'a>,
    pub(super) races: &'a Races,
    pub(super) config: &'a SimConfig,
    pub(super) script: &'a Script,
    /// Whether an order that begins with the rival is taken to be the mirror image of the other one, which saves its run.
    pub(super) mirrors: bool,
}

impl Trial<'_> {
    /// Replaces the verdict of the run that has followed the script.
    pub(super) fn judge(&self, run: &mut RunOutcome) {
        let (pair, has_passed) = (self.script.describe_pair(), run.failure.is_none());
        let outcome = if self.script.is_observed {
            self.outcome_of(run)
        } else {
            self.reference(self.script.order.clone(), true).outcome
        };
        if run.listing.races.observation.is_some() {
            (run.failure, run.violations, run.executables.test.failure) = (None, vec![], None);
        }
        self.excuse_own_failures(run, &pair);
        let mut anomalies = outcome.and_then(|outcome| self.anomalies(run, &outcome)).unwrap_or_else(|why| {
            run.ledger.miss(Obligation::Search, &pair, &|| format!("{pair} could not be checked: {why}"));
            vec![]
        });
        let mut own =
            run.executables.test.failure.take().map(|TestFailure { message, location, .. }| (message, location));
        // Under `--must-pass`, each of two instances must succeed.
        if self.config.search.must_pass
            && self.script.is_of_start()
            && results(run, self.script).is_some_and(|both| both.iter().any(|(answer, _)| *answer != Answer::Success))
            && let Some(listed) = anomalies.pop_if(|anomaly| anomaly.review.is_some())
        {
            own = Some((listed.what, String::new()));
        }
        record(self.runner, run, anomalies);
        if let Some((what, site)) = own {
            let cause = Cause::Violation { id: FAILED_TEST.0, title: FAILED_TEST.1, what, site };
            let failure = Failure { cause, at: run.ended_at, process: None };
            if fails_for(run, &failure) {
                run.failure.get_or_insert(failure);
            }
        }
        self.record_overlap(run);
        run.listing.races.script = Some(self.script.clone());
        if run.failure.is_some() {
            run.ledger = run.ledger.only_allowances();
        } else if !has_passed {
            run.ledger.meet(Obligation::Effects, "race", 1);
            run.ledger.close_run(run.seed);
        }
    }

    fn anomalies(&self, run: &mut RunOutcome, outcome: &Outcome) -> Result<Vec<Anomaly>, String> {
        for gap in &outcome.gaps {
            run.ledger.miss(Obligation::Comparison, gap, &|| format!("the data after a race was not compared: {gap}"));
        }
        // A thread that waits at a file can stop its whole process, so that the rival cannot come first.
        let begins_at_file = run.listing.exchanges[self.script.start].access.is_some();
        if begins_at_file && !self.mirrors && self.reference(Order::Serial(ORDERS[1].into()), true).is_stuck {
            run.ledger.meet(
                Obligation::Omissions,
                "races within background work during which a service answers nothing",
                1,
            );
            return Ok(vec![]);
        }
        run.ledger.meet(Obligation::Check, "the serial orders", 1);
        let mut ruling = self.ruling(run, outcome)?;
        if self.mirrors && matches!(ruling.anomalies[..], [(race::Anomaly::Data(_), false)]) {
            // A copy comes from another address, which a service may store.
            ruling = Trial { mirrors: false, ..*self }.ruling(run, outcome)?;
        }
        if let [(race::Anomaly::Behind(early), is_reliable)] = &mut ruling.anomalies[..] {
            let script = Script { settle: Audit::Patient.settling(), ..self.script.clone() };
            let patient = Trial { script: &script, ..*self };
            let later = patient.ruling(run, &*patient.reference(script.order.clone(), true).outcome?)?;
            // A place that has grown meanwhile may only lack a round of periodic work.
            *is_reliable = matches!(&later.anomalies[..], [(race::Anomaly::Behind(late), _)] if (&late.place, late.sizes) == (&early.place, early.sizes));
        }
        // A client's request between the start of the held work and its hold is missing from the serial orders.
        let (start, (held, _)) = (self.script.start, self.script.hold());
        let mut turns = run.listing.races.turns.iter().filter(|(request, _)| **request != start);
        if turns.any(|(_, turn)| (start + 1..=held).contains(&turn.exchanges))
            && ruling.anomalies.pop_if(|last| matches!(last, (race::Anomaly::Data(_), false))).is_some()
        {
            run.ledger.meet(Obligation::Omissions, "minor differences after work that a further request has met", 1);
        }
        for (place, path) in &ruling.varying {
            run.ledger.meet(Obligation::Omissions, &format!("the varying values of `{}{path}`", place.name), 1);
        }
        Ok(ruling
            .anomalies
            .iter()
            .map(|(anomaly, is_reliable)| self.describe(run, outcome, anomaly, *is_reliable))
            .collect())
    }

    fn ruling(&self, run: &RunOutcome, outcome: &Outcome) -> Result<race::Ruling, String> {
        let sides = |indexes: Vec<usize>| indexes.into_iter().map(|index| SIDES[index]).collect();
        let references = |order: race::Order| {
            let order = match order {
                race::Order::Serial(indexes) => Order::Serial(sides(indexes)),
                race::Order::Varied(indexes) => Order::Varied(sides(indexes)),
                race::Order::Reseeded => return Ok(Arc::clone(&self.reseeded()?.facts)),
                race::Order::Delayed => self.delay(run).expect("the rival is no background work"),
            };
            Ok(Arc::clone(&self.observed(order)?.facts))
        };
        let given = Given::of(run);
        Race {
            sides: self.script.parties.each_ref().map(kind_of),
            is_copy: self.script.is_symmetric(),
            outcome: &outcome.facts,
            has_sent: &|place, value| {
                let alone = || self.observed(Order::Serial(vec![Side::Held]));
                outcome.has_sent(place, value) && alone().is_ok_and(|alone| !alone.has_sent(place, value))
            },
            is_given: &|value| given.has(value),
            counters: outcome.counters.clone(),
            references: &references,
        }
        .judge()
    }

    fn describe(&self, run: &RunOutcome, outcome: &Outcome, anomaly: &race::Anomaly, is_reliable: bool) -> Anomaly {
        let (pair, [(_, held), (_, rival)]) = (self.script.describe_pair(), &outcome.results);
        let (sign, data, what) = match anomaly {
            race::Anomaly::Error(side) => (Sign::NewError, None, format!("one {}", outcome.results[*side].1)),
            race::Anomaly::Results => (Sign::NewError, None, format!("one {held}, and the other {rival}")),
            race::Anomaly::BothSucceed => {
                let serial = self.observed(Order::Serial(SIDES.into())).expect("the oracle has seen it");
                (Sign::DoubleSuccess, None, format!("both succeed, but in a serial order one {}", serial.results[1].1))
            }
            race::Anomaly::Data(difference) | race::Anomaly::Behind(difference) => {
                let difference @ Difference { harm, place, expected, .. } = &Given::of(run).first_in(difference);
                let probe = match place.source {
                    Source::Reply(read) if read.client == PROBES => Some(&self.script.probes[read.step].words),
                    _ => None,
                };
                let reply =
                    probe.map_or_else(|| "one of their replies".into(), |words| format!("the next reply to {words}"));
                let (sign, start) = match (harm, expected) {
                    (Harm::Duplicated, None) => (Sign::ExtraRow, ""),
                    (Harm::Duplicated, _) => {
                        (Sign::DoubleSuccess, "both take effect, but in a serial order only the first does: ")
                    }
                    (Harm::Lost, _) => (Sign::LostUpdate, ""),
                    _ => (Sign::StaleCache, ""),
                };
                (
                    sign,
                    place.source.server().map(|_| place.name.clone()),
                    start.to_owned() + &contrast(difference, &reply),
                )
            }
        };
        let machine = match &self.script.party(Side::Held).work {
            Work::Request(request) => request.route.receiver,
            Work::Background(process) | Work::Start { process, .. } => *process,
        };
        let defect = Defect { machine: Some(run.process_names[machine as usize].clone()), data, ..Defect::new(sign) };
        let fault = run.plan.iter().find(|fault| is_race(fault) && !is_reliable);
        let trigger = fault.map_or_default(|fault| format!(" (`{} {}`)", fault.when, fault.what));
        let what = format!("if {pair} overlap, {what}{trigger}");
        let at = run.listing.races.course.as_ref().map(|course| course.ended_at);
        let item = match anomaly {
            race::Anomaly::Data(difference) | race::Anomaly::Behind(difference) => Some(item_of(difference)),
            _ => None,
        };
        Anomaly { review: (!is_reliable).then_some(pair), at, item, ..Anomaly::new(defect, what) }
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
        if results(run, self.script).is_some_and(|[(held, _), _]| held == Answer::Refusal) {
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
        // A service may rightly do its own work in turns, and only a call to a server shows that it need not.
        if self.script.is_simultaneous() || run.listing.exchanges[self.script.hold().0].access.is_some() {
            return;
        }
        run.ledger.record(Obligation::Overlap, name, has_begun, &|| {
            format!(
                "{name} never worked on two requests at once; give it as many threads and machines as in production"
            )
        });
    }

    /// Returns the outcome of an order.
    fn observed(&self, mut order: Order) -> Result<Arc<Outcome>, String> {
        match &mut order {
            Order::Serial(sides) | Order::Varied(sides) if self.mirrors && sides.starts_with(&[Side::Rival]) => {
                *sides = ORDERS[0][..sides.len()].into();
                Ok(self.observed(order)?.mirrored().into())
            }
            _ => self.reference(order, true).outcome,
        }
    }

    /// Returns the outcome of the first serial order in a run with another seed, whose workload must have the same race.
    fn reseeded(&self) -> Result<Arc<Outcome>, String> {
        let mut other = varied(self.config);
        let make = || {
            other.search.request_at = None;
            other.search.staging.as_mut().expect("the script is from there").script = Err(String::new());
            let outcome = self.races.script_of(self.runner, &other).and_then(|script| {
                let (order, settle) = (Order::Serial(SIDES.into()), self.script.settle);
                let script = Script { order, is_observed: true, settle, ..script };
                // With this time, the races share the snapshots of that seed.
                other.search.request_at = Some(script.from);
                other.search.staging.as_mut().expect("it has not changed").script = Ok(script.clone());
                Outcome::of(&run_plainly(self.runner, &other), &script).ok_or_else(String::new)
            });
            Reference { outcome: outcome.map(Arc::new), is_stuck: false, failures: VecSet::new() }
        };
        self.races.references.get(key_of(&varied(&self.config_of(Order::Serial(SIDES.into()), true))), make).outcome
    }

    fn config_of(&self, order: Order, is_observed: bool) -> SimConfig {
        let (mut config, script) = (self.config.clone(), Script { order, is_observed, ..self.script.clone() });
        config.search.staging.as_mut().expect("the script is from there").script = Ok(script);
        config
    }

    fn reference(&self, order: Order, is_observed: bool) -> Reference {
        // A second instance may wait on purpose, as a standby.
        let must_end = matches!(order, Order::Serial(_)) && !self.script.is_of_start();
        let config = self.config_of(order, is_observed);
        let make = || {
            let run = run_plainly(self.runner, &config);
            let is_stuck = run.listing.races.course.as_ref().is_some_and(|it| it.endings.contains(&Ending::Stuck));
            let stuck = || Err("one of them does not end even without an overlap".into());
            Reference {
                outcome: if must_end && is_stuck { stuck() } else { self.outcome_of(&run) },
                is_stuck,
                failures: failures(&run),
            }
        };
        self.races.references.get(key_of(&config), make)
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

/// Returns the settings that decide a reference. The fault only names the race, so all races of a pair share their references.
fn key_of(config: &SimConfig) -> SimConfig {
    let mut key = unrecorded(config);
    key.search.request_at = None;
    key.plan.iter_mut().for_each(|plan| plan.retain(|fault| !is_race(fault)));
    key
}

fn kind_of(party: &Party) -> race::Side {
    match &party.work {
        Work::Request(_) if party.only_reads => race::Side::Read,
        Work::Request(request) if http::is_idempotent(&request.bytes) => race::Side::Replacement,
        Work::Request(_) => race::Side::Write,
        Work::Start { .. } => race::Side::Start,
        Work::Background(_) => race::Side::Background,
    }
}
