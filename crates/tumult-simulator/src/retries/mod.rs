//! Decides whether a retry has repeated a write, by asking the server.
//!
//! `attempts` finds the retry of the disturbed request, and `earlier` the steps before it that are repeated too. For each of
//! two attempts, the run is repeated twice up to an `inspection`, in which the server gets the bytes of that connection with
//! and without the attempt, and nothing from other clients. The difference between its two dumps is the `effect` of that
//! attempt alone, and a run with another seed shows its noise. Requests are matched without their `generated` values. If the data
//! is unknown, the test can still have `noticed` a second effect.
//!
//! *Must never* infer an effect from the wording of a request, or take an unknown effect for none.

mod attempts;
mod earlier;
mod effect;
mod generated;
mod inspection;
mod noticed;

use std::cell::LazyCell;
use std::collections::BTreeSet;

use tumult_base::message::{Meaning, Operation, Verb};
use tumult_base::shortened;
use tumult_oracle::{Baseline, Observation};
use tumult_runner::search::census::{DisturbedRun, Retry};
use tumult_scenario::requests::{Exchange, transactions};
use tumult_servers::ROWS_MAX;
use tumult_sim::data::Data;

use attempts::{Attempts, Traffic, times_sent};
use earlier::Steps;
use effect::{Effect, Written};
pub(crate) use inspection::inspect;
use inspection::{after, after_varied, before, before_call};

/// Returns the result for each write that a run has repeated because of its disturbed request.
pub(crate) fn check(run: &DisturbedRun<'_>) -> Vec<Retry> {
    let all = &run.listing.exchanges;
    let disturbed = &all[run.disturbed];
    if !disturbed.is_decoded || disturbed.request.iter().any(|message| message.meaning == Meaning::Encrypted) {
        let count = |all: &[Exchange]| all.iter().filter(|other| other.receiver == disturbed.receiver).count();
        let why = "requests that are encrypted, or in an unknown protocol, may have been retried";
        return Vec::from_iter((count(all) > count(run.usual)).then(|| Retry::Unchecked(why.into())));
    }
    let (traffic, steps) = (Traffic::of(run), Steps::of(run));
    let judge = |attempts: &Attempts<'_>| {
        judge(run, attempts)
            .unwrap_or_else(|why| Some(Retry::Unchecked(format!("`{}` was sent again, but {why}", attempts.write("")))))
    };
    let earlier = steps.as_ref().map_or_default(|steps| steps.repeated(run));
    let mut own: Vec<Retry> = traffic.attempts(run).iter().filter_map(judge).chain(unconfirmed(run)).collect();
    let is_unknown = if own.is_empty() {
        // The data is not read after a method that is idempotent by definition.
        disturbed.operations().any(|operation| operation.verb == Verb::Idempotent && !operation.targets.is_empty())
    } else {
        own.iter().all(|result| matches!(result, Retry::Unchecked(_)))
    };
    if is_unknown && let Some(duplicate) = noticed::duplicate(run) {
        own = vec![duplicate];
    }
    own.into_iter().chain(earlier.iter().filter_map(judge)).collect()
}

/// Finds a repeated command that the server may have executed without a complete reply. SQL would have been rolled back.
fn unconfirmed(run: &DisturbedRun<'_>) -> Option<Retry> {
    let disturbed = &run.listing.exchanges[run.disturbed];
    let is_repeated = |operation: &Operation| {
        matches!(operation.verb, Verb::Other | Verb::Procedure)
            && times_sent(operation, &run.listing.exchanges) > times_sent(operation, run.usual).max(1)
    };
    let finished: BTreeSet<_> = disturbed.reply_parts().iter().filter_map(|it| it.session.and(it.call)).collect();
    let mut open = disturbed.request.iter().filter(|it| it.call.is_none_or(|call| !finished.contains(&call)));
    let text = shortened(&open.find(|it| it.operation().is_some_and(is_repeated))?.text, attempts::SHOWN);
    Some(Retry::Unchecked(format!("`{text}` was sent again, but the server has not confirmed the first attempt")))
}

/// Returns `None` if the first attempt is no write, or the second no retry.
fn judge(run: &DisturbedRun<'_>, attempts: &Attempts<'_>) -> Result<Option<Retry>, String> {
    let once = after(run, &attempts.first)?;
    let omitted = once.omitted.clone();
    match (compare(run, attempts, once)?, omitted) {
        (None | Some(Retry::Harmless), Some(name)) => Err(format!("`{name}` has more than {ROWS_MAX} rows")),
        (result, _) => Ok(result),
    }
}

/// Judges by the rows that could be read. `once` has those after the first attempt.
fn compare(run: &DisturbedRun<'_>, attempts: &Attempts<'_>, once: Data) -> Result<Option<Retry>, String> {
    let untouched = before(run, &attempts.first)?;
    let Some(written) = Written::between(&untouched, &once) else { return Ok(None) };
    let all = [untouched, once, before(run, &attempts.second)?, after(run, &attempts.second)?];
    let [untouched, once, meanwhile, twice] = all.map(|data| written.observe(data, run.listing.date));
    let start =
        LazyCell::new(|| Ok::<_, String>(written.observe(before_call(run, attempts.restart)?, run.listing.date)));
    // The retry may restore the result of the first attempt. That is harmless, unless another client has consumed it.
    let repetition = |baseline: &Baseline| {
        let second = Effect::of(baseline, &meanwhile, &twice);
        let persists = |earlier: &Observation| Effect::of(baseline, earlier, &twice).overlaps(&second);
        let is_repeated = persists(&once) || second.changes_length() && persists(start.as_ref().map_err(Clone::clone)?);
        Ok::<_, String>((is_repeated && !attempts.takes_id).then_some(second))
    };
    let mut baseline = Baseline::new(untouched.clone(), once.clone(), &[], &[]);
    let Some(exact) = repetition(&baseline)? else { return Ok(Some(Retry::Harmless)) };
    // A value may be new at each attempt, but an additional row is never noise.
    match after_varied(run, attempts.first[attempts.first.len() - 1]) {
        Ok((varied, date)) => {
            baseline = Baseline::new(untouched.clone(), once.clone(), &[], &[&written.observe(varied, date)]);
        }
        Err(why) if !exact.changes_length() => return Err(why),
        Err(_) => {}
    }
    baseline.keep_counters([&meanwhile, &twice]);
    let Some(second) = repetition(&baseline)? else { return Ok(Some(Retry::Harmless)) };
    let shares_row = second.adds_like(&Effect::of(&baseline, &untouched, &once));
    let finding = describe_repetition(run, attempts, shares_row)?.map(|how| {
        let what = format!("`{}` {how}; the retry {second}", attempts.write(second.collection()));
        Retry::Duplicate(attempts.second[0].end().exchanges[1], what)
    });
    Ok(finding)
}

/// Gives the evidence that a second write is a retry, and not the next step of the test or its handling of the error.
fn describe_repetition(
    run: &DisturbedRun<'_>,
    attempts: &Attempts<'_>,
    shares_row: bool,
) -> Result<Option<String>, String> {
    // A client may count or log its attempts on purpose.
    if attempts.is_acknowledged {
        return Err("only a later request had failed; it has changed data twice, which may be intended".into());
    }
    let control = LazyCell::new(run.without_request);
    // A retry that reads first can write other values. It writes the same ones if the first attempt is lost.
    let is_same = attempts.is_first_among(attempts.second.iter().copied())
        || control.as_ref().is_some_and(|control| {
            let later = transactions(&control.exchanges);
            attempts.is_first_among(later.iter().filter(|other| other.end().exchanges[0] > run.disturbed))
        });
    match attempts.counts {
        None if !is_same && !shares_row && !attempts.differ_only_in_numbers() => Ok(None),
        Some([usual, now]) if is_same => Ok(Some(format!("took effect {now} times instead of {usual}"))),
        counts
            if (is_same || counts.is_some())
                && run.has_failed
                && control.as_ref().is_some_and(|control| control.passes) =>
        {
            Ok(Some(noticed::EVIDENCE.into()))
        }
        _ => Err("it is unclear whether that was a retry or a further write; both have changed data".into()),
    }
}
