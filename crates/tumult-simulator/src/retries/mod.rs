//! Decides whether a retry has repeated a write, by asking the server.
//!
//! `attempts` finds the retry of the disturbed request. For each of the two, the run is repeated twice up to an `inspection`,
//! in which the server gets the bytes of that connection with and without the attempt, and nothing from other clients. The
//! `difference` between its two `dump`s is the effect of that attempt alone, apart from `generated` values.
//!
//! *Must never* infer an effect from the wording of a request, or take an unknown effect for none.

mod attempts;
mod difference;
mod dump;
mod generated;
mod inspection;

use std::cell::LazyCell;

use tumult_base::message::Meaning;
use tumult_runner::search::census::{DisturbedRun, Retry};
use tumult_scenario::requests::{Exchange, transactions};

use attempts::{Attempts, Traffic};
use difference::Difference;
pub(crate) use inspection::inspect;
use inspection::{after, before};

/// Returns the result for each write of the disturbed request that a run has retried.
pub(crate) fn check(run: &DisturbedRun<'_>) -> Vec<Retry> {
    let all = &run.listing.exchanges;
    let disturbed = &all[run.disturbed];
    if !disturbed.is_decoded || disturbed.request.iter().any(|message| message.meaning == Meaning::Encrypted) {
        let count = |all: &[Exchange]| all.iter().filter(|other| other.receiver == disturbed.receiver).count();
        let why = "requests that are encrypted, or in an unknown protocol, may have been retried";
        return Vec::from_iter((count(all) > count(run.usual)).then(|| Retry::Unchecked(why.into())));
    }
    let traffic = Traffic::of(run);
    let judge = |attempts: &Attempts<'_>| {
        judge(run, attempts)
            .unwrap_or_else(|why| Some(Retry::Unchecked(format!("`{}` was sent again, but {why}", attempts.write("")))))
    };
    traffic.attempts(run).iter().filter_map(judge).collect()
}

/// Returns `None` if the first attempt is no write, or the second no retry.
fn judge(run: &DisturbedRun<'_>, attempts: &Attempts<'_>) -> Result<Option<Retry>, String> {
    let once = after(run, &attempts.first)?;
    let untouched = before(run, &attempts.first)?;
    let first = Difference::between(&untouched, &once);
    if first.is_empty() {
        return Ok(None);
    }
    let (meanwhile, twice) = (before(run, &attempts.second)?, after(run, &attempts.second)?);
    let mut second = Difference::between(&meanwhile, &twice).without_generated(attempts.period);
    second.retain_collections_of(&first);
    let persists = |earlier| Difference::between(earlier, &twice).without_generated(attempts.period).overlaps(&second);
    // The retry may restore the result of the first attempt. That is harmless, unless another client has consumed it.
    let start;
    let is_repeated = persists(&once)
        || second.changes_length() && {
            start = inspection::before_call(run, attempts.restart)?;
            persists(&start)
        };
    if !is_repeated || attempts.takes_id {
        return Ok(Some(Retry::Harmless));
    }
    let finding = describe_repetition(run, attempts)?.map(|how| {
        let what = format!("`{}` {how}; the retry {second}", attempts.write(second.collection()));
        Retry::Duplicate(attempts.second[0].end().exchanges[1], what)
    });
    Ok(finding)
}

/// Gives the evidence that a second write is a retry, and not the next step of the test or its handling of the error.
fn describe_repetition(run: &DisturbedRun<'_>, attempts: &Attempts<'_>) -> Result<Option<String>, String> {
    let control = LazyCell::new(run.without_request);
    // A retry that reads first can write other values. It writes the same ones if the first attempt is lost.
    let is_same = attempts.is_first_among(attempts.second.iter().copied())
        || control.as_ref().is_some_and(|control| {
            let later = transactions(&control.exchanges);
            attempts.is_first_among(later.iter().filter(|other| other.end().exchanges[0] > run.disturbed))
        });
    match attempts.counts {
        _ if !is_same && !attempts.differ_only_in_numbers() => Ok(None),
        Some([usual, now]) if is_same => Ok(Some(format!("took effect {now} times instead of {usual}"))),
        _ if is_same && run.has_failed && control.as_ref().is_some_and(|control| control.passes) => {
            Ok(Some("ran twice, and the test fails; it passes if the first attempt is lost".into()))
        }
        _ => Err("it is unclear whether that was a retry or a further write; both have changed data".into()),
    }
}
