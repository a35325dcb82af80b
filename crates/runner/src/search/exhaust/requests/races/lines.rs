//! Describes a race for the lines of CAUSE.

use std::ops::Range;
use std::sync::Arc;

use super::super::distinct::describe;
use super::super::shape::main_reply;
use super::footprint::touches_data;
use super::outcome::{Outcome, results};
use tumult_base::{VecSet, shortened};
use tumult_scenario::races::{Hold, Script, Side, Work};
use tumult_scenario::requests::Exchange;
use tumult_scenario::sim::RunOutcome;

/// Maximum number of calls before the hold, during it and after it.
const CALLS_MAX: usize = 6;
/// Maximum number of characters of a reply.
const REPLY_MAX: usize = 48;

/// Names both sides.
pub(super) fn describe_pair(script: &Script) -> String {
    format!("{} and {}", script.party(Side::Held).words, describe_rival(script))
}

fn describe_rival(script: &Script) -> &str {
    match script.party(Side::Rival) {
        rival if matches!(rival.work, Work::Start { .. }) => "a second instance",
        _ if script.is_symmetric() => "its copy",
        rival => &rival.words,
    }
}

/// Lists the calls of both sides in their order, and then the results of the race and of the `serial` orders.
pub(super) fn explain(run: &RunOutcome, script: &Script, serial: &[Option<Arc<Outcome>>; 2]) -> Vec<String> {
    let ((held, hold), all, course) = (script.hold(), &run.listing.exchanges, run.listing.races.course.as_ref());
    let Some(call) = all.get(held) else { return vec![] };
    let released = course.map_or(all.len(), |course| course.overlap.end);
    let end = course.map_or(all.len(), |course| all.partition_point(|it| it.sent < course.ended_at));
    let workers = script.parties.each_ref().map(|party| match &party.work {
        Work::Request(request) => request.route.receiver,
        Work::Background(process) | Work::Start { process, .. } => *process,
    });
    let mut involved: VecSet<u32> = workers.into_iter().chain(run.listing.races.twin).collect();
    for exchange in &all[script.start..] {
        involved.extend(involved.contains(&exchange.sender).then_some(exchange.receiver));
    }
    let calls = |indexes: Range<usize>| -> Vec<&Exchange> {
        all[indexes]
            .iter()
            .filter(|it| involved.contains(&it.sender) && it.bytes.is_empty() && touches_data(it))
            .collect()
    };
    let line = |label: &str, it: &Exchange| {
        let reply = main_reply(it).map(|reply| format!("   ({})", shortened(&reply.text, REPLY_MAX)));
        format!("{label:7} {}{}", describe(run, it), reply.unwrap_or_default())
    };
    // The calls next to the held one say most.
    let rows = |label: &str, calls: &[&Exchange], end: usize| {
        let shown = &calls[end.min(calls.len()).saturating_sub(CALLS_MAX)..end.min(calls.len())];
        let rest = Some(calls.len() - shown.len()).filter(|rest| *rest > 0);
        let rest = rest.map(|rest| format!("{label:7} … and {rest} more"));
        shown.iter().map(|it| line(label, it)).chain(rest).collect::<Vec<_>>()
    };

    let resumed = held + usize::from(hold != Hold::Request);
    let (before, during) = (calls(script.start..resumed), calls(held + 1..released));
    let same = during.iter().position(|it| it.operations().map(|it| &it.kind).eq(call.operations().map(|it| &it.kind)));
    let has_waited = course.is_some_and(|course| course.has_waited);
    let mut lines =
        vec![format!("race    A is {}, and B is {}", script.party(Side::Held).words, describe_rival(script))];
    lines.extend(rows("A", &before, before.len()));
    lines.extend((hold == Hold::Commit).then(|| "A       has not committed that statement yet".into()));
    lines.extend((hold == Hold::Reply).then(|| "A       has not got that reply yet".into()));
    lines.extend(rows("B", &during, same.map_or(during.len(), |same| CALLS_MAX.max(same + 2))));
    lines.extend(has_waited.then(|| "B       waits, so A continues".into()));
    lines.extend(rows("A", &calls(resumed..held + 1), 1));
    lines.extend(rows(if has_waited { "A or B" } else { "A" }, &calls(released..end.max(released)), CALLS_MAX));
    let [first, second] = serial.each_ref().map(|outcome| Some(outcome.as_ref()?.results.clone()));
    let second = second.filter(|_| !script.is_symmetric());
    for (label, results) in
        [("result ", results(run, script)), ("serial  A first:", first), ("serial  B first:", second)]
    {
        lines.extend(results.map(|[(_, held), (_, rival)]| format!("{label} A {held}; B {rival}")));
    }
    lines
}
