//! [`TestRuns`]: the references of a plain test, which expects no faults. They decide whether its own failure counts, and they
//! let the command find its retries.
//!
//! *Must never* fail a test for the injected error, unless it must pass.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use super::distinct::{Moment, Requests, describe};
use super::disturbances::LONG;
use super::judge::{Anomaly, record};
use super::plain_test::{PlainTestSettings, REST_OF_SUITE, is_of_test};
use super::record_omission;
use super::references::{repeat, varied};
use super::retries::{Control, DisturbedRun, Retry};
use super::shape::main_message;
use crate::search::census::{Ending, headline};
use crate::search::runner::Runner;
use tumult_base::judge::{Event, Obligation};
use tumult_base::message::{Meaning, Message, Session, Verb};
use tumult_base::{Seed, Time, shortened};
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _};
use tumult_scenario::defect::{Defect, Sign};
use tumult_scenario::fault::{ConditionInternals as _, PlannedFault, What, When};
use tumult_scenario::requests::Exchange;
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SimConfig};

/// Maximum number of characters of a message in a failure.
const SHOWN: usize = 100;
/// The records of a disturbed run that concern the deployment, and not the test.
const OF_DEPLOYMENT: [Obligation; 5] =
    [Obligation::Sample, Obligation::Check, Obligation::Server, Obligation::ComposeKey, Obligation::UnexpectedReplies];

#[derive(Debug)]
pub(super) struct TestRuns {
    /// The undisturbed runs, by their seeds. A replay or a pin makes its own.
    usual: Mutex<BTreeMap<Seed, Arc<Undisturbed>>>,
    test: &'static PlainTestSettings,
}

#[derive(Debug, Default)]
struct Undisturbed {
    exchanges: Vec<Exchange>,
    ended_at: Time,
    /// The results of the tests of a suite.
    results: Vec<(Time, bool)>,
}

/// A check that a request has failed.
struct Violation {
    /// The index of that request.
    index: usize,
    sign: Sign,
    what: String,
}

impl TestRuns {
    pub(super) fn new(test: &'static PlainTestSettings) -> Self {
        Self { usual: Mutex::default(), test }
    }

    /// Keeps the undisturbed run of a search.
    pub(super) fn remember(&self, config: &SimConfig, run: &RunOutcome) {
        self.usual.lock().unwrap_or_else(PoisonError::into_inner).insert(config.seed, Undisturbed::of(run));
    }

    /// Revises the verdict of a run that has a fault of the search.
    pub(super) fn judge(&self, runner: &Runner<'_>, config: &SimConfig, run: &mut RunOutcome) {
        let Some(fault) = config.plan.iter().flatten().rfind(|it| is_disturbance(it)) else { return };
        let ending = Ending::of(run.failure.as_ref(), run.executables.limit.clone());
        let is_at_limit = matches!(ending, Ending::Unsupported(_) | Ending::Overran(_));
        // A violated invariant of the deployment stands, and so does a failure of the simulator.
        if run.failure.as_ref().is_some_and(|it| !(is_at_limit || it.is_hang() || is_of_test(it))) {
            return;
        }
        let own = run.failure.take().filter(|_| !is_at_limit);
        // The injected error explains the other warnings, such as the panic of a task.
        run.ledger.keep_only(if self.test.has_deployment { &OF_DEPLOYMENT } else { &[] });
        // The rest of such a run could have had a finding.
        if let Ending::Unsupported(what) | Ending::Overran(what) = &ending {
            run.ledger.miss(Obligation::Search, "limit", &|| {
                format!("the run with `{} {}` could not be checked, because of {what}", fault.when, fault.what)
            });
        }
        if run.executables.test.is_interrupted {
            run.ledger.meet(Obligation::EarlyEnds, REST_OF_SUITE, 1);
        }
        let usual = self.undisturbed(runner, config);
        if let Some(disturbed) = run.listing.disturbed {
            run.ledger.meet(Obligation::Effects, &fault.what.kind().to_string(), 1);
            if loses_reply(fault, run, disturbed) {
                let has_failed = own.is_some() || run.executables.test.failure.is_some();
                self.compare((runner, config), (run, &usual), (fault, disturbed), has_failed);
            }
        } else {
            record_omission(&mut run.ledger, fault);
        }
        if let Some(own) = own.filter(|own| record_own_failure(own, fault, run, &usual)) {
            run.failure.get_or_insert(own);
        }
        if run.failure.is_some() {
            run.ledger = run.ledger.only_allowances();
        } else {
            run.ledger.close_run(run.seed);
        }
    }

    /// Looks for repeated writes, inherited transactions and missing timeouts after a lost or late reply.
    fn compare(
        &self,
        (runner, config): (&Runner<'_>, &SimConfig),
        (run, usual): (&mut RunOutcome, &Arc<Undisturbed>),
        (fault, disturbed): (&PlannedFault, usize),
        has_failed: bool,
    ) {
        let (mut usual, test) = (Arc::clone(usual), &run.executables.test);
        if let Some((end, _)) = test.results.last().filter(|_| test.is_interrupted) {
            usual = usual.of_first(test.results.len()).into();
            let len = run.listing.exchanges.partition_point(|it| it.sent < *end);
            run.listing.exchanges.truncate(len.max(disturbed + 1));
        }
        let mut other = varied(&with_fault(config, None));
        other.search.request_at = None;
        let retries = (self.test.check_retries)(&DisturbedRun {
            listing: &run.listing,
            disturbed,
            usual: &usual.exchanges,
            has_failed,
            without_request: &|| without_request((runner, config), run, fault, has_failed),
            inspect: &|inspection| repeat(runner, config.clone(), Some(inspection)).listing,
            varied: &|| self.undisturbed(runner, &other).exchanges.clone(),
            inspect_varied: &|inspection| repeat(runner, other.clone(), Some(inspection)).listing,
        });
        let mut violations: Vec<Violation> = retries.into_iter().filter_map(|retry| violation_of(run, retry)).collect();
        violations.extend(usual.open_transaction(&run.listing.exchanges, disturbed));
        let anomalies = violations.into_iter().map(|violation| violation.anomaly(run)).collect();
        record(runner, run, anomalies);
        if !has_failed && fault.lasts == Some(LONG) && usual.has_only_waited(run, disturbed) {
            let request = describe(run, &run.listing.exchanges[disturbed]);
            run.ledger.miss(Obligation::Timeout, "", &|| format!("no timeout ends a wait of {LONG:?} for {request}"));
        }
    }

    fn undisturbed(&self, runner: &Runner<'_>, config: &SimConfig) -> Arc<Undisturbed> {
        let make = || Undisturbed::of(&repeat(runner, with_fault(config, None), None));
        Arc::clone(self.usual.lock().unwrap_or_else(PoisonError::into_inner).entry(config.seed).or_insert_with(make))
    }
}

/// Records the failure or the hang of a test, and returns whether it fails the run.
fn record_own_failure(own: &Failure, fault: &PlannedFault, run: &mut RunOutcome, usual: &Undisturbed) -> bool {
    if matches!(own.cause, Cause::TimeLimit { .. }) && run.ended_at < usual.ended_at + LONG {
        let why = || {
            let at = run.ended_at;
            format!("at {at}, the test has counted as hung before a long delay could end; set a longer `timeout`")
        };
        run.ledger.miss(Obligation::Search, "long", &why);
        return false;
    }
    let (obligation, event) =
        if own.is_hang() { (Obligation::Hang, Event::Hang) } else { (Obligation::Invariant, Event::Violation) };
    let text = format!("{}, after `{} {}`", headline(own), fault.when, fault.what);
    run.ledger.miss(obligation, &own.signature(), &|| text.clone());
    run.ledger.fails_run(event, &text)
}

/// Returns the settings of a run with another `fault` in place of its disturbance.
fn with_fault(config: &SimConfig, fault: Option<PlannedFault>) -> SimConfig {
    let mut config = config.clone();
    let others = config.plan.iter().flatten().filter(|it| !is_disturbance(it)).cloned();
    config.plan = Some(others.chain(fault).collect::<Vec<_>>().try_into().expect("the IDs stay the same"));
    config.search.lists_requests = true;
    config
}

/// Lets the `fault` of a run hit the request instead of the reply, so that the client gets the same error or waits as long.
fn without_request(
    (runner, config): (&Runner<'_>, &SimConfig),
    run: &RunOutcome,
    fault: &PlannedFault,
    has_failed: bool,
) -> Option<Control> {
    let mut config = config.clone();
    match fault.what {
        What::Disconnect(_) => {}
        // A client that outwaits the delay would only retry in the other run, which says nothing about a passing test.
        What::Withhold(_) if has_failed => config.search.loses_withheld_request = true,
        _ => return None,
    }
    let requests = Requests::of(run);
    let request = requests.all.iter().find(|it| Some(it.index) == run.listing.disturbed && it.is_sent)?;
    let when = When::On(requests.condition(request, Moment::Request));
    let RunOutcome { listing, failure, executables, .. } =
        repeat(runner, with_fault(&config, Some(PlannedFault { when, ..fault.clone() })), None);
    let passes = failure.is_none() && executables.test.failure.is_none();
    (listing.disturbed == run.listing.disturbed).then_some(Control { exchanges: listing.exchanges, passes })
}

/// Records the result for a retried write, or returns its violation.
fn violation_of(run: &mut RunOutcome, retry: Retry) -> Option<Violation> {
    match retry {
        Retry::Harmless => run.ledger.meet(Obligation::Retry, "", 1),
        Retry::Duplicate(index, what) => return Some(Violation { index, sign: Sign::RepeatedRetry, what }),
        Retry::Unchecked(why) => run.ledger.miss(Obligation::Retry, &why, &|| why.clone()),
    }
    None
}

/// Returns whether a fault has kept a reply from an executable, which then cannot know the effect of its request.
fn loses_reply(fault: &PlannedFault, run: &RunOutcome, disturbed: usize) -> bool {
    matches!(fault.what, What::Disconnect(_) | What::Withhold(_))
        && matches!(&fault.when, When::On(condition) if condition.pattern().is_some_and(|it| it.reply.is_some()))
        && run.executables.launched.contains(&run.listing.exchanges[disturbed].sender)
}

fn is_disturbance(fault: &PlannedFault) -> bool {
    // A test must pass after an interrupted startup, which it never sees.
    fault.is_searched()
        && !fault.is_of_startup()
        && matches!(&fault.when, When::On(condition) if condition.pattern().is_some())
}

impl Undisturbed {
    fn of(run: &RunOutcome) -> Arc<Self> {
        let (exchanges, results) = (run.listing.exchanges.clone(), run.executables.test.results.clone());
        Arc::new(Self { exchanges, ended_at: run.ended_at, results })
    }

    /// Returns the part up to the end of a suite's first `tests`.
    fn of_first(&self, tests: usize) -> Self {
        let ended_at = self.results.get(tests - 1).map_or(self.ended_at, |(at, _)| *at);
        let exchanges = self.exchanges.iter().take_while(|it| it.sent < ended_at).cloned().collect();
        Self { exchanges, ended_at, results: vec![] }
    }

    /// Finds a statement that has inherited the transaction of the `disturbed` request.
    fn open_transaction(&self, all: &[Exchange], disturbed: usize) -> Option<Violation> {
        let next = |last: &usize| (*last..all.len()).find(|index| all[*index].previous == Some(*last));
        // One burst can end a transaction and begin the next.
        let stays_open = |it: &Exchange| {
            it.leaves_transaction_open() && it.reply_parts().iter().all(|it| it.session != Some(Session::Idle))
        };
        let mut inside = std::iter::successors(Some(disturbed), next).take_while(|it| stays_open(&all[*it])).skip(1);
        // A pool may check a connection before it rolls back.
        let sql = |it| Some(&main_message(it)?.operation().filter(|operation| operation.verb != Verb::Ping)?.kind);
        let is_nested = |it: &Exchange| it.reply_parts().iter().any(|it| it.meaning == Meaning::NestedTransaction);
        let inheriting = inside.find(|index| {
            let own = sql(&all[*index]);
            let mut usual = self.exchanges.iter().filter(|it| own.is_some() && sql(it) == own).peekable();
            let differs = |it: &Exchange| {
                it.reply.is_some() && (!it.leaves_transaction_open() || is_nested(&all[*index]) && !is_nested(it))
            };
            usual.peek().is_some() && usual.all(differs)
        })?;
        let message = shortened(&main_message(&all[inheriting])?.text, SHOWN);
        let what = format!("`{message}` ran within a transaction that an earlier request had left open");
        Some(Violation { index: inheriting, sign: Sign::OpenTransaction, what })
    }

    /// Returns whether the test has waited for the late reply to the `disturbed` request, without a retry or a new connection.
    fn has_only_waited(&self, run: &RunOutcome, disturbed: usize) -> bool {
        let all = &run.listing.exchanges;
        let connections = |all: &[Exchange]| all.iter().filter(|it| it.previous.is_none()).count();
        connections(all) == connections(&self.exchanges)
            && run.ended_at >= (all[disturbed].sent + LONG).max(self.ended_at + LONG / 2)
            && main_message(&all[disturbed]).is_some_and(|it| count(all, it) == count(&self.exchanges, it))
    }
}

/// Returns how often a message is sent.
fn count(all: &[Exchange], message: &Message) -> usize {
    all.iter().flat_map(|it| &it.request).filter(|it| it.text == message.text).count()
}

impl Violation {
    fn anomaly(self, run: &RunOutcome) -> Anomaly {
        let (Self { index, sign, what }, name) =
            (self, |process: u32| Some(run.process_names[process as usize].clone()));
        let exchange = &run.listing.exchanges[index];
        let at = Some(exchange.reply.as_ref().map_or(exchange.sent, |reply| reply.sent));
        let defect = Defect { machine: name(exchange.receiver), ..Defect::new(sign) };
        Anomaly { at, process: name(exchange.sender), ..Anomaly::new(defect, what) }
    }
}

#[cfg(test)]
mod tests {
    use tumult_base::message::Operation;
    use tumult_scenario::requests::Reply;

    use super::*;

    /// A statement, and the state of the session after it.
    type Step = (Verb, Session);

    fn connection(bursts: &[&[Step]]) -> Vec<Exchange> {
        let request = |&(verb, _): &Step| {
            Message::new(
                1,
                "",
                Meaning::Operation(Operation { kind: format!("{verb:?}"), parts: vec![], verb, targets: vec![] }),
            )
        };
        let ready = |&(_, session): &Step| Message { session: Some(session), ..Message::new(1, "", Meaning::Ready) };
        let exchange = |(index, steps): (usize, &&[Step])| Exchange {
            previous: index.checked_sub(1),
            request: steps.iter().map(request).collect(),
            reply: Some(Reply { parts: steps.iter().map(ready).collect(), ..Reply::default() }),
            ..Exchange::default()
        };
        bursts.iter().enumerate().map(exchange).collect()
    }

    #[test]
    fn transaction_can_end_within_a_burst() {
        let (idle, open) = (|verb| (verb, Session::Idle), |verb| (verb, Session::InTransaction));
        let exchanges = connection(&[&[idle(Verb::Ping)], &[idle(Verb::Statement)]]);
        let (usual, begin) = (Undisturbed { exchanges, ..Undisturbed::default() }, open(Verb::Begin(None)));
        let finding = |burst: &[Step]| {
            usual.open_transaction(&connection(&[&[begin], burst, &[open(Verb::Statement)]]), 0).map(|it| it.index)
        };
        assert_eq!(finding(&[idle(Verb::Commit), begin]), None);
        assert_eq!(finding(&[open(Verb::Ping)]), Some(2));
    }
}
