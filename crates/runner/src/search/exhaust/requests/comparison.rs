//! [`Comparison`]: judges a disturbed run of an ordinary test by its requests, and by those of the undisturbed run.
//!
//! *Must never* report a test that merely fails with the injected error.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use super::distinct::{Moment, Requests, describe};
use super::disturbances::LONG;
use super::effects::{applied, retried, starts_over, takes_id};
use super::record_omission;
use super::shape::{WORDS_OF_STATEMENT, main_message, outline, statement};
use crate::search::census::Ending;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use tumult_base::judge::Obligation;
use tumult_base::{Seed, Time, shortened};
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _};
use tumult_scenario::fault::{ConditionInternals as _, PlannedFault, What, When};
use tumult_scenario::requests::Exchange;
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SimConfig};

/// The IDs and the titles of the checks.
const DUPLICATE: (&str, &str) = ("DUPLICATE", "a retry must not repeat a write");
const TRANSACTION: (&str, &str) = ("TRANSACTION", "a reused connection must not be in a transaction");
/// The warning of Postgres for a `BEGIN` within a transaction.
const ACTIVE_TRANSACTION: &str = "NoticeResponse 25001";
/// Maximum number of characters of a message in a failure.
const SHOWN: usize = 100;

/// The undisturbed runs, by their seeds. A replay or a pin makes its own.
#[derive(Debug, Default)]
pub(in crate::search) struct Comparison(Mutex<BTreeMap<Seed, Arc<Undisturbed>>>);

#[derive(Debug)]
struct Undisturbed {
    exchanges: Vec<Exchange>,
    ended_at: Time,
}

/// A check that a request has failed.
struct Violation {
    /// The index of that request.
    index: usize,
    check: (&'static str, &'static str),
    what: String,
}

impl Comparison {
    /// Replaces the verdict of a run that has a fault of the search.
    pub(in crate::search) fn judge(&self, runner: &Runner<'_>, config: &SimConfig, run: &mut RunOutcome) {
        let Some(fault) = config.plan.iter().flatten().find(|it| is_disturbance(it)) else { return };
        let ending = Ending::of(run.failure.as_ref(), run.executables.limit.clone());
        if ending == Ending::Broken || matches!(run.failure, Some(Failure { cause: Cause::Setup { .. }, .. })) {
            return;
        }
        let own = run.failure.take();
        run.ledger = run.ledger.only_allowances();
        // The rest of such a run could have had a finding.
        if let Ending::Unsupported(what) | Ending::Overran(what) = &ending {
            run.ledger.miss(Obligation::Search, "limit", &|| {
                format!("the run with `{} {}` could not be checked, because of {what}", fault.when, fault.what)
            });
        }
        if let Some(disturbed) = run.listing.disturbed {
            let usual = self.undisturbed(runner, config);
            let healed_at = run.listing.fault.as_ref().and_then(|it| it.healed_at).unwrap_or(Time::MAX);
            let has_failed = matches!(ending, Ending::Failed { .. });
            let violation = (usual.repeated_effect(&run.listing.exchanges, disturbed, healed_at))
                .or_else(|| if has_failed { harmful_retry(runner, config, run, disturbed) } else { None })
                .or_else(|| usual.open_transaction(&run.listing.exchanges, disturbed));
            if let Some(finding) = violation.map(|it| it.into_failure(run)) {
                run.ledger.miss(Obligation::Invariant, &finding.signature(), &|| finding.to_string());
                run.failure = Some(finding).filter(|it| !run.ledger.allows(Obligation::Invariant, &it.to_string()));
            }
            run.ledger.meet(Obligation::Effects, &fault.what.kind().to_string(), 1);
            let request = describe(run, &run.listing.exchanges[disturbed]);
            let is_cut_short = run.ended_at < usual.ended_at + LONG;
            if is_cut_short && matches!(own, Some(Failure { cause: Cause::TimeLimit { .. }, .. })) {
                run.ledger
                    .miss(Obligation::Search, "long", &|| "the test polls for too long for a request search".into());
            } else if own.as_ref().is_some_and(Failure::is_hang) {
                run.ledger
                    .miss(Obligation::Timeout, "hang", &|| format!("it hangs after `{}` at {request}", fault.what));
            } else if own.is_none() && fault.lasts == Some(LONG) && usual.has_only_waited(run, disturbed) {
                run.ledger
                    .miss(Obligation::Timeout, "", &|| format!("no timeout ends a wait of {LONG:?} for {request}"));
            }
        } else {
            record_omission(&mut run.ledger, fault);
        }
        if run.failure.is_some() {
            run.ledger = run.ledger.only_allowances();
        } else {
            run.ledger.close_run(run.seed);
        }
    }

    fn undisturbed(&self, runner: &Runner<'_>, config: &SimConfig) -> Arc<Undisturbed> {
        let make = || {
            let run = run_with(runner, config, None);
            Arc::new(Undisturbed { exchanges: run.listing.exchanges, ended_at: run.ended_at })
        };
        Arc::clone(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(config.seed).or_insert_with(make))
    }
}

/// Repeats a run with another `fault` in place of its disturbance, and keeps the test's own verdict.
fn run_with(runner: &Runner<'_>, config: &SimConfig, fault: Option<PlannedFault>) -> RunOutcome {
    let mut config = config.clone();
    let others = config.plan.iter().flatten().filter(|it| !is_disturbance(it)).cloned();
    config.plan = Some(others.chain(fault).collect::<Vec<_>>().try_into().expect("the IDs stay the same"));
    (config.search.lists_requests, config.search.inquiry.echo) = (true, None);
    Runner { comparison: None, ..runner.without_deadline() }.run_one(&config, false, Padding::NONE)
}

/// Finds a write that a failed test has sent again after its reply was lost. The test may have noticed the second effect, and
/// ended before its usual writes. That is so if it passes when the write itself is lost, which gives it the same error.
fn harmful_retry(runner: &Runner<'_>, config: &SimConfig, run: &RunOutcome, disturbed: usize) -> Option<Violation> {
    let fault = config.plan.iter().flatten().find(|it| is_disturbance(it) && matches!(it.what, What::Disconnect(_)))?;
    let (again, write) = retried(&run.listing.exchanges, disturbed)?;
    let requests = Requests::of(run);
    let when = When::On(
        requests.condition(requests.all.iter().find(|it| it.index == disturbed && it.is_sent)?, Moment::Request),
    );
    let control = run_with(runner, config, Some(PlannedFault { when, ..fault.clone() }));
    (control.failure.is_none() && control.listing.disturbed == Some(disturbed)).then(|| {
        let what = format!(
            "`{}` ran twice, and the test fails; it passes if the first attempt is lost",
            shortened(write, SHOWN)
        );
        Violation { index: again, check: DUPLICATE, what }
    })
}

pub(super) fn is_duplicate(failure: &Failure) -> bool {
    matches!(failure.cause, Cause::Violation { id, title, .. } if (id, title) == DUPLICATE)
}

fn is_disturbance(fault: &PlannedFault) -> bool {
    fault.is_searched() && matches!(&fault.when, When::On(condition) if condition.pattern().is_some())
}

impl Undisturbed {
    /// Finds a write that the `disturbed` request has committed, and that takes effect once more than it is usually sent.
    fn repeated_effect(&self, all: &[Exchange], disturbed: usize, healed_at: Time) -> Option<Violation> {
        let mut commits = BTreeMap::<&str, Vec<usize>>::new();
        for (index, write) in applied(all) {
            commits.entry(write).or_default().push(index);
        }
        // A periodic write merely occurs more often in a longer run, after its reply has arrived.
        let has_seen_reply =
            |it: &Exchange| it.sent >= healed_at && it.earlier(all).any(|it| it.position == all[disturbed].position);
        commits.into_iter().filter(|(_, times)| times.contains(&disturbed)).find_map(|(write, times)| {
            let again = *times
                .iter()
                .find(|it| **it > disturbed)
                .filter(|it| !has_seen_reply(&all[**it]) && !takes_id(all, **it))
                .filter(|it| !starts_over(all, &all[disturbed], &all[**it], write))?;
            let (usual, own) = (count(&self.exchanges, write), times.iter().filter(|it| **it == disturbed).count());
            (usual > 0 && times.len() == usual + own).then(|| {
                let what =
                    format!("`{}` took effect {} times instead of {usual}", shortened(write, SHOWN), times.len());
                Violation { index: again, check: DUPLICATE, what }
            })
        })
    }

    /// Finds a statement that has inherited the transaction of the `disturbed` request.
    fn open_transaction(&self, all: &[Exchange], disturbed: usize) -> Option<Violation> {
        let next = |last: &usize| (*last..all.len()).find(|index| all[*index].previous == Some(*last));
        // One burst can end a transaction and begin the next.
        let stays_open =
            |it: &Exchange| it.leaves_transaction_open() && it.reply_parts().iter().all(|it| it != "ReadyForQuery");
        let mut inside = std::iter::successors(Some(disturbed), next).take_while(|it| stays_open(&all[*it])).skip(1);
        let sql = |it: &Exchange| {
            main_message(it).filter(|it| statement(it).is_some()).map(|it| outline(it, WORDS_OF_STATEMENT))
        };
        let is_nested = |it: &Exchange| it.reply_parts().iter().any(|it| it.starts_with(ACTIVE_TRANSACTION));
        let inheriting = inside.find(|index| {
            // A pool may check a connection with `SELECT 1` before it rolls back.
            let own = sql(&all[*index]).filter(|it| !it.is_empty() && !it.eq_ignore_ascii_case("SELECT"));
            let mut usual = self.exchanges.iter().filter(|it| own.is_some() && sql(it) == own).peekable();
            let differs = |it: &Exchange| {
                it.reply.is_some() && (!it.leaves_transaction_open() || is_nested(&all[*index]) && !is_nested(it))
            };
            usual.peek().is_some() && usual.all(differs)
        })?;
        let message = shortened(main_message(&all[inheriting])?, SHOWN);
        let what = format!("`{message}` ran within a transaction that an earlier request had left open");
        Some(Violation { index: inheriting, check: TRANSACTION, what })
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
fn count(all: &[Exchange], message: &str) -> usize {
    all.iter().flat_map(|it| &it.request).filter(|it| *it == message).count()
}

impl Violation {
    fn into_failure(self, run: &RunOutcome) -> Failure {
        let Self { index, check: (id, title), what } = self;
        let exchange = &run.listing.exchanges[index];
        let process = Some(run.process_names[exchange.sender as usize].clone());
        let at = exchange.reply.as_ref().map_or(exchange.sent, |it| it.sent);
        Failure { cause: Cause::Violation { id, title, what, site: String::new() }, at, process }
    }
}

#[cfg(test)]
mod tests {
    use super::super::effects::tests::{connection, second};
    use super::*;

    #[test]
    fn retry_that_first_deletes_its_key_repeats_nothing() {
        let usual = Undisturbed { exchanges: connection(&["INCR a => 1"]), ended_at: second(1) };
        let finding = |line| usual.repeated_effect(&connection(&["INCR a => 1", line, "INCR a => 1"]), 0, Time::MAX);
        assert!(finding("DEL a => 1").is_none() && finding("DEL b => 1").is_some());
        assert!(finding("SET a 0 NX => nil").is_some() && finding("SET b a => OK").is_some());
    }

    #[test]
    fn write_is_repeated_only_if_its_first_reply_has_not_arrived() {
        let usual = Undisturbed { exchanges: connection(&["INCR beats => 1"]), ended_at: second(1) };
        let all = connection(&["INCR beats => 1", "INCR beats => 2"]);
        assert!(usual.repeated_effect(&all, 0, second(1)).is_none());
        assert_eq!(usual.repeated_effect(&all, 0, second(2)).map(|it| it.index), Some(1));
    }

    #[test]
    fn rollback_in_the_same_burst_ends_the_transaction() {
        const OPEN: &str = "ReadyForQuery, in a transaction";
        let usual =
            Undisturbed { exchanges: connection(&["Query SELECT a FROM t => ReadyForQuery"]), ended_at: second(1) };
        let finding = |line: &str| {
            let all =
                connection(&[&format!("Query BEGIN => {OPEN}"), line, &format!("Query SELECT a FROM t => {OPEN}")]);
            usual.open_transaction(&all, 0).map(|it| it.index)
        };
        assert_eq!(finding(&format!("Query ROLLBACK; Query BEGIN => ReadyForQuery; {OPEN}")), None);
        assert_eq!(finding(&format!("Query SELECT 1 => {OPEN}")), Some(2));
    }
}
