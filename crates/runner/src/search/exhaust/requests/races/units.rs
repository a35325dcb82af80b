//! Divides the exchanges of an undisturbed run into [`Unit`]s of work: requests, background work and starts.

use std::time::Duration;

use super::super::distinct::is_starting;
use super::super::shape::{WORDS, main_message, outline};
use tumult_base::{OrderBy, Time, VecMap, VecSet};
use tumult_scenario::requests::{Exchange, Listing, Route};
use tumult_scenario::sim::RunOutcome;

/// A longer pause between two calls, or a longer wait for a reply, ends a piece of background work.
const PAUSE_MAX: Duration = Duration::from_millis(50);

/// A piece of work.
#[derive(Debug)]
pub(super) struct Unit {
    pub(super) origin: Origin,
    /// The process that does it.
    pub(super) process: u32,
    /// The ID of the process within that machine, if it is background work with files.
    pub(super) pid: Option<i32>,
    /// The index of its first exchange. For a request, that is the request itself.
    pub(super) start: usize,
    /// The indexes of the exchanges that it causes.
    pub(super) calls: Vec<usize>,
    pub(super) begun: Time,
    pub(super) ended: Time,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Origin {
    /// A client has asked for it.
    Request,
    /// The same, but other requests were under way, so some of its calls may be theirs.
    CrowdedRequest,
    /// A worker or a timer has begun it.
    Background,
    /// A process is starting, or a command is running.
    Start,
}

/// Returns the routes from clients to services, each with a request: one of a flow, or one during which the service has made
/// a call.
pub(super) fn entrances(Listing { exchanges: all, races: record, .. }: &Listing) -> VecMap<Route, usize> {
    let (mut outer, mut inner) = (VecMap::new(), VecSet::new());
    // Flows must have the same turns whether or not the run has watched its files.
    let counts = |call: &&Exchange| call.access.is_none() || record.workloads.is_empty();
    for (index, request) in all.iter().enumerate() {
        let calls = until_reply(all, index).map(|call| &all[call]).filter(counts).map(Exchange::route);
        for route in calls.filter(|route| route.sender == request.receiver && *route != request.route()) {
            outer.get_or_insert(request.route(), index);
            inner.insert(route);
        }
        let is_of_flow = request.is_http && record.workloads.contains(&request.sender);
        if is_of_flow && !record.dependencies.contains(&request.receiver) {
            outer.get_or_insert(request.route(), index);
        }
    }
    outer.retain(|route, _| !inner.contains(route));
    outer
}

/// Returns whether the bytes of a request mean the same on a new connection. A line of text probably does.
pub(super) fn can_copy(request: &Exchange) -> bool {
    request.is_http || !request.is_decoded && main_message(request).is_some()
}

/// Returns the indexes of the exchanges that begin between a `request` and its reply.
fn until_reply(all: &[Exchange], request: usize) -> impl Iterator<Item = usize> {
    let end = all[request].reply.as_ref().map_or(0, |reply| reply.position);
    (request + 1..all.len()).take_while(move |index| all[*index].position < end)
}

/// Returns the units of a run whose requests have taken turns, in their order.
pub(super) fn of(run: &RunOutcome) -> Vec<Unit> {
    let (all, record) = (&run.listing.exchanges, &run.listing.races);
    let mut units = requests(run);
    let claimed: VecSet<usize> = units.iter().flat_map(|it| &it.calls).chain(record.turns.keys()).copied().collect();
    // A command that sends requests is a workload, and not a piece of work.
    let command = record.test.command.filter(|command| units.iter().all(|it| all[it.start].sender != *command));
    let mut latest = VecMap::<(u32, Option<i32>), usize>::new();
    for (index, call) in all.iter().enumerate().filter(|(index, _)| !claimed.contains(index)) {
        let is_start = Some(call.sender) == command || is_starting(run, call);
        let pid = call.pid();
        // A second instance has its own disk.
        if is_start && pid.is_some() {
            continue;
        }
        let origin = if is_start { Origin::Start } else { Origin::Background };
        let is_wait = !is_start && call.ended() > call.sent + PAUSE_MAX;
        let ended = if is_wait { call.sent } else { call.ended() };
        let continues = |unit: &&mut Unit| unit.origin == origin && (is_start || call.sent <= unit.ended + PAUSE_MAX);
        if let Some(unit) = latest.get(&(call.sender, pid)).map(|unit| &mut units[*unit]).filter(continues) {
            unit.calls.push(index);
            unit.ended = unit.ended.max(ended);
        } else {
            latest.insert((call.sender, pid), units.len());
            units.push(Unit {
                origin,
                process: call.sender,
                pid,
                start: index,
                calls: vec![index],
                begun: call.sent,
                ended,
            });
        }
    }
    units.order_by(|unit| unit.start);
    omit_calls_of_workers(&mut units, all);
    units
}

/// A worker in the process of a service can make calls during a request. Those are of a kind that its background work has too,
/// and that most such requests lack.
fn omit_calls_of_workers(units: &mut [Unit], all: &[Exchange]) {
    let kind = |call: &usize| (all[*call].sender, all[*call].pid(), kind_of_call(&all[*call]));
    let background = units.iter().filter(|unit| unit.origin == Origin::Background);
    let of_workers: VecSet<_> = background.flat_map(|unit| &unit.calls).map(kind).collect();
    let mut alike = VecMap::<_, Vec<&mut Unit>>::new();
    for unit in units.iter_mut().filter(|unit| matches!(unit.origin, Origin::Request | Origin::CrowdedRequest)) {
        alike.get_or_default((unit.process, words_of(&all[unit.start]))).push(unit);
    }
    for requests in alike.into_values() {
        let (mut counts, total) = (VecMap::<_, usize>::new(), requests.len());
        let kinds = requests.iter().flat_map(|unit| unit.calls.iter().map(kind).collect::<VecSet<_>>());
        for call in kinds.filter(|call| of_workers.contains(call)) {
            *counts.get_or_default(call) += 1;
        }
        for unit in requests {
            unit.calls.retain(|call| counts.get(&kind(call)).is_none_or(|count| 2 * count >= total));
        }
    }
}

pub(super) fn words_of(request: &Exchange) -> String {
    main_message(request).map_or_default(|main| outline(main, WORDS))
}

/// Returns a text that is equal for calls that differ only in their values.
pub(super) fn kind_of_call(call: &Exchange) -> String {
    let kinds = call.operations().map(|operation| operation.kind.clone());
    kinds.reduce(|all, next| all + ";" + &next).unwrap_or_else(|| words_of(call))
}

fn requests(run: &RunOutcome) -> Vec<Unit> {
    let (all, turns) = (&run.listing.exchanges, &run.listing.races.turns);
    let mut units: Vec<Unit> = vec![];
    for (&start, turn) in turns {
        let Some(reply) = &all[start].reply else { continue };
        let (process, mut calls) = (all[start].receiver, vec![]);
        let mut involved = VecSet::from([process]);
        // A server can hold back the end of a reply until it has saved the session.
        let end = reply.ended.min(reply.sent + PAUSE_MAX);
        let is_before_end = |call: &usize| all[*call].position < reply.position || all[*call].sent < end;
        for call in (turn.exchanges..all.len()).take_while(is_before_end).filter(|call| !turns.contains_key(call)) {
            if involved.contains(&all[call].sender) {
                involved.insert(all[call].receiver);
                calls.push(call);
            }
        }
        let mut unit =
            Unit { origin: Origin::Request, process, pid: None, start, calls, begun: turn.at, ended: reply.sent };
        // A long poll must not spoil the requests within it.
        for earlier in units.iter_mut().rev().take(1).filter(|earlier| earlier.ended > turn.at) {
            earlier.origin = Origin::CrowdedRequest;
            if earlier.ended <= unit.ended {
                unit.origin = Origin::CrowdedRequest;
            }
        }
        units.push(unit);
    }
    units
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::message::Message;

    #[test]
    fn rare_call_of_a_request_is_omitted_only_if_a_worker_makes_it_too() {
        let texts = ["GET /balance", "read", "claim", "refill"];
        let all = texts.map(|text| Exchange {
            request: vec![Message { text: text.into(), ..Message::default() }],
            ..Exchange::default()
        });
        let (read, claim, refill) = (1, 2, 3);
        let unit = |origin, calls: &[usize]| Unit {
            origin,
            process: 0,
            pid: None,
            start: 0,
            calls: calls.into(),
            begun: Time::ZERO,
            ended: Time::ZERO,
        };
        let mut units = [&[read][..], &[read, claim], &[read, refill]]
            .map(|calls| unit(Origin::Request, calls))
            .into_iter()
            .chain([unit(Origin::Background, &[claim, read])])
            .collect::<Vec<_>>();
        omit_calls_of_workers(&mut units, &all);
        let calls: Vec<&[usize]> = units.iter().map(|unit| &unit.calls[..]).collect();
        assert_eq!(calls, [&[read][..], &[read], &[read, refill], &[claim, read]]);
    }
}
