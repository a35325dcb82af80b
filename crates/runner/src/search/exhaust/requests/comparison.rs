//! [`Comparison`]: judges a disturbed run of an ordinary test by its requests, and by those of the undisturbed run.
//!
//! *Must never* report a test that merely fails with the injected error.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use super::distinct::describe;
use super::disturbances::LONG;
use super::effects::applied;
use super::shape::{WORDS_OF_STATEMENT, main_message, outline, statement};
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use tumult_base::judge::Obligation;
use tumult_base::{Seed, Time, shortened};
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::fault::{ConditionInternals as _, PlannedFault, When};
use tumult_scenario::requests::Exchange;
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SimConfig};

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

impl Comparison {
    /// Replaces the verdict of a run that has a fault of the search.
    pub(in crate::search) fn judge(&self, runner: &Runner<'_>, config: &SimConfig, run: &mut RunOutcome) {
        let Some(fault) = config.plan.iter().flatten().find(|it| is_disturbance(it)) else { return };
        let cause = run.failure.as_ref().map(|it| &it.cause);
        if matches!(cause, Some(Cause::Setup { .. } | Cause::Simulator { .. } | Cause::Crashed { .. })) {
            return;
        }
        let has_passed = run.failure.take().is_none();
        run.ledger = run.ledger.only_allowances();
        if let Some(disturbed) = run.listing.disturbed {
            let usual = self.undisturbed(runner, config);
            run.failure = usual.repeated_effect(run, disturbed).or_else(|| usual.open_transaction(run, disturbed));
            run.ledger.meet(Obligation::Effects, &fault.what.kind().to_string(), 1);
            if has_passed && fault.lasts == Some(LONG) && usual.has_only_waited(run, disturbed) {
                let request = describe(run, &run.listing.exchanges[disturbed]);
                let why = || format!("no timeout ends a wait of {LONG:?} for a reply, for example to {request}");
                run.ledger.miss(Obligation::Timeout, "", &why);
            }
        } else {
            run.ledger.meet(Obligation::Omissions, &format!("`{}` {}", fault.what, fault.when), 1);
        }
        run.ledger.close_run(run.seed);
    }

    fn undisturbed(&self, runner: &Runner<'_>, config: &SimConfig) -> Arc<Undisturbed> {
        let make = || {
            let mut config = config.clone();
            config.plan.get_or_insert_default().retain(|it| !is_disturbance(it));
            (config.search.lists_requests, config.search.inquiry.echo) = (true, None);
            let run = runner.run_one(&config, false, Padding::NONE);
            Arc::new(Undisturbed { exchanges: run.listing.exchanges, ended_at: run.ended_at })
        };
        Arc::clone(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(config.seed).or_insert_with(make))
    }
}

fn is_disturbance(fault: &PlannedFault) -> bool {
    fault.is_searched() && matches!(&fault.when, When::On(condition) if condition.pattern().is_some())
}

impl Undisturbed {
    /// Finds a write that the `disturbed` request has committed, and that takes effect once more than it is usually sent.
    fn repeated_effect(&self, run: &RunOutcome, disturbed: usize) -> Option<Failure> {
        let applied = applied(&run.listing.exchanges);
        let own = || applied.iter().filter(|(index, _)| *index == disturbed).map(|(_, write)| *write);
        own().find_map(|write| {
            let times: Vec<usize> = applied.iter().filter(|(_, it)| *it == write).map(|(index, _)| *index).collect();
            let (usual, again) = (count(&self.exchanges, write), *times.iter().find(|index| **index > disturbed)?);
            // A periodic write merely occurs more often in a longer run.
            (usual > 0 && times.len() == usual + own().filter(|it| *it == write).count()).then(|| {
                let what =
                    format!("`{}` took effect {} times instead of {usual}", shortened(write, SHOWN), times.len());
                violation(run, again, ("DUPLICATE", "a retry repeats no effect"), what)
            })
        })
    }

    /// Finds a statement that has inherited the transaction of the `disturbed` request.
    fn open_transaction(&self, run: &RunOutcome, disturbed: usize) -> Option<Failure> {
        let all = &run.listing.exchanges;
        let next = |last: &usize| (*last..all.len()).find(|index| all[*index].previous == Some(*last));
        let mut inside =
            std::iter::successors(Some(disturbed), next).take_while(|it| all[*it].leaves_transaction_open()).skip(1);
        let sql = |it: &Exchange| {
            main_message(it).filter(|it| statement(it).is_some()).map(|it| outline(it, WORDS_OF_STATEMENT))
        };
        let is_nested = |it: &Exchange| it.reply_parts().iter().any(|it| it.starts_with(ACTIVE_TRANSACTION));
        let stranger = inside.find(|index| {
            let own = sql(&all[*index]);
            let mut usual = self.exchanges.iter().filter(|it| own.is_some() && sql(it) == own).peekable();
            let differs = |it: &Exchange| {
                it.reply.is_some() && (!it.leaves_transaction_open() || is_nested(&all[*index]) && !is_nested(it))
            };
            usual.peek().is_some() && usual.all(differs)
        })?;
        let message = shortened(main_message(&all[stranger])?, SHOWN);
        let what = format!("`{message}` ran within a transaction that an earlier request had left open");
        Some(violation(run, stranger, ("TRANSACTION", "a reused connection has no open transaction"), what))
    }

    /// Returns whether the test has waited for the late reply to the `disturbed` request, and has not sent that again.
    fn has_only_waited(&self, run: &RunOutcome, disturbed: usize) -> bool {
        let all = &run.listing.exchanges;
        run.ended_at >= (all[disturbed].sent + LONG).max(self.ended_at + LONG / 2)
            && main_message(&all[disturbed]).is_some_and(|it| count(all, it) == count(&self.exchanges, it))
    }
}

/// Returns how often a message is sent.
fn count(all: &[Exchange], message: &str) -> usize {
    all.iter().flat_map(|it| &it.request).filter(|it| *it == message).count()
}

/// Returns a failure at the request with this index.
fn violation(run: &RunOutcome, index: usize, (id, title): (&'static str, &'static str), what: String) -> Failure {
    let exchange = &run.listing.exchanges[index];
    let process = Some(run.process_names[exchange.sender as usize].clone());
    let at = exchange.reply.as_ref().map_or(exchange.sent, |it| it.sent);
    Failure { cause: Cause::Violation { id, title, what, site: String::new() }, at, process }
}
