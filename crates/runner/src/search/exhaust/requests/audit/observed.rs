//! Turns the record of a run into the facts that the oracle compares: its [`Observation`] and its [`History`].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use super::super::shape::main_message;
use super::flows::{answer_to, identity_of, is_read, name_of, status_of};
use super::tallies::has_arrived;
use tumult_base::message::Verb;
use tumult_base::{Time, VecSet};
use tumult_oracle::{self as oracle, Doubt, History, Observation, Round, Source};
use tumult_scenario::audit::{Answer, Flow, LastState, Pass};
use tumult_scenario::requests::Exchange;
use tumult_scenario::sim::RunOutcome;

/// The starts of passes are rounded to this, so that similar runs share their references.
const TICK: Duration = Duration::from_millis(100);

pub(super) fn observation(run: &RunOutcome) -> Observation {
    let (observed, mut observation) = (&run.listing.observations, Observation::default());
    let replies = || observed.flows.iter().flat_map(|flow| flow.replies.iter());
    // A token, a lock or a session of an upload may have expired. The reads after such a retry are no evidence either.
    let has_expired = |answer: Answer| answer.is_denial() || matches!(answer, Answer::Status(404 | 410 | 429));
    let can_retry = replies().all(|(question, reply)| question.round != Round::Retry || !has_expired(reply.answer));
    for (question, reply) in replies() {
        let is_evidence = match question.round {
            Round::Read => true,
            Round::Retry => !has_expired(reply.answer),
            Round::Reread => can_retry,
        };
        let answer = match reply.answer {
            Answer::Expected | Answer::Mismatch => oracle::Answer::Success,
            Answer::Status(404 | 410) => oracle::Answer::Absent,
            Answer::Status(409) => oracle::Answer::Conflict,
            Answer::Error | Answer::Status(500..) => oracle::Answer::Error,
            Answer::Status(_) => oracle::Answer::Refusal,
        };
        let has_body = answer == oracle::Answer::Success && question.round != Round::Retry;
        if is_evidence {
            observation.add_reply(*question, answer, if has_body { &reply.text } else { "" });
        }
    }
    if let Some(state) = &observed.last_state {
        add_data(&mut observation, state);
        add_calls(&mut observation, run, state.at);
    }
    observation
}

fn add_data(observation: &mut Observation, state: &LastState) {
    for (&server, dump) in state.dumps.iter() {
        let Ok(data) = dump else {
            observation.add_unread(server);
            continue;
        };
        for row in &data.rows {
            let source = match (data.may_be_cache, row.is_item) {
                (false, _) => Source::Table(server),
                (true, true) => Source::Queue(server),
                (true, false) => Source::Key(server),
            };
            observation.add_row(source, &row.collection, &row.values, &[&row.serials[..], &row.references].concat());
        }
    }
}

/// Adds the writing calls of the services before the `end`, without the copies that need not repeat an effect.
fn add_calls(observation: &mut Observation, run: &RunOutcome, end: Time) {
    let (all, clients) = (&run.listing.exchanges, &run.listing.observations.clients);
    // The calls of such a receiver, or its replies to the last reads, show what it has done with a copy.
    let shows_effects: VecSet<u32> = all
        .iter()
        .flat_map(|call| [Some(call.sender), (call.sent >= end).then_some(call.receiver)])
        .flatten()
        .collect();
    let (mut keys, mut answers) = (BTreeSet::new(), BTreeMap::new());
    let is_call = |call: &&Exchange| call.is_http && call.sent < end && !clients.contains(&call.sender);
    for call in all.iter().filter(is_call).filter(|call| has_arrived(run, call)) {
        let (Some(name), Some(operation)) = (name_of(call).filter(|name| !is_read(name)), call.operations().next())
        else {
            continue;
        };
        let [target, body] = &operation.parts[..] else { continue };
        let is_doubtful = match answer_to(call) {
            // A conflict is the usual answer to a retry whose original has arrived.
            Answer::Expected | Answer::Status(409) => false,
            Answer::Status(500..) if shows_effects.contains(&call.receiver) => true,
            Answer::Status(_) => continue,
            Answer::Error | Answer::Mismatch => true,
        };
        if !is_doubtful {
            let key = main_message(call).and_then(|message| message.idempotency_key.clone());
            let has_known_key = key.is_some_and(|key| !keys.insert((name.clone(), key)));
            let status = status_of(call);
            let is_harmless = |first: &Option<u16>| {
                operation.verb == Verb::Idempotent || shows_effects.contains(&call.receiver) || *first != status
            };
            let is_ignored_copy = answers.get(&identity_of(call)).is_some_and(is_harmless);
            answers.entry(identity_of(call)).or_insert(status);
            if has_known_key || is_ignored_copy {
                continue;
            }
        }
        observation.add_call(&name, target, body, is_doubtful);
    }
}

/// Returns the operations of the recorded flows. The `usual` ones tell which steps redirect.
pub(super) fn history(run: &RunOutcome, usual: &[Flow]) -> History {
    let mut history = History::default();
    for (flow, usual) in run.listing.observations.flows.iter().zip(usual) {
        let sent: Vec<Time> = run
            .listing
            .exchanges
            .iter()
            .filter(|request| request.sender == flow.client)
            .map(|request| request.sent)
            .collect();
        // A refused connection has carried no request. Without any request, the client has another way to its servers.
        let may_have_arrived = |time: &Range<Time>| {
            sent.get(sent.partition_point(|at| *at < time.start)).map_or(sent.is_empty(), |at| *at <= time.end)
        };
        let (first, mut busy_until) = (flow.passes.first().map_or(Time::ZERO, start_of), None);
        for pass in &flow.passes {
            let (index, acknowledged) = (history.passes.len(), pass.acknowledged());
            let is_doubtful = pass.sent.get(acknowledged).is_some_and(may_have_arrived);
            history
                .doubts
                .extend(is_doubtful.then(|| Doubt { pass: index, redirects: usual.steps[acknowledged].redirects }));
            match history.overlaps.last_mut().filter(|_| busy_until > Some(start_of(pass))) {
                Some(group) => group.end += 1,
                None => history.overlaps.push(index..index + 1),
            }
            // A request without a reply can take effect until the system answers again.
            let end = pass.sent[pass.sent.len() - 1].end;
            busy_until = busy_until.max(Some(if is_doubtful { end + flow.interval } else { end }));
            let ticks = (start_of(pass).saturating_since(first) + TICK / 2).as_nanos() / TICK.as_nanos();
            let (at, &Pass { number, is_redirected, follows_setup, look, .. }) = (TICK * ticks as u32, pass);
            let client = flow.client;
            history.passes.push(oracle::Pass {
                client,
                number,
                at,
                follows_setup,
                acknowledged,
                is_redirected,
                look,
                ..oracle::Pass::default()
            });
        }
        history.has_repetitions |= flow.has_repetitions;
    }
    history
}

fn start_of(pass: &Pass) -> Time {
    pass.sent[0].start
}
