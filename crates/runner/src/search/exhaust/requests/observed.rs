//! Turns the record of a run into the [`Observation`] that the oracle compares.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::audit::flows::{answer_to, identity_of, is_read, name_of, status_of};
use super::shape::main_message;
use tumult_base::{Time, VecSet};
use tumult_oracle::{self as oracle, Observation, Round};
use tumult_scenario::audit::Answer;
use tumult_scenario::data::{DataInternals as _, Dumps};
use tumult_scenario::fault::{ConditionInternals as _, Outcome, What, When};
use tumult_scenario::requests::Exchange;
use tumult_scenario::sim::RunOutcome;

/// Returns the replies to the last questions of a run, its data, and its calls from the time `since` on.
pub(super) fn observation(run: &RunOutcome, since: Time) -> Observation {
    let observed = &run.listing.observations;
    let mut observation = of_data(run, observed.last_state.as_ref().map_or(&Dumps::new(), |state| &state.dumps));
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
        add_calls(&mut observation, run, since..state.at);
    }
    observation
}

/// Returns the observation of some `dumps` of a run.
pub(super) fn of_data(run: &RunOutcome, dumps: &Dumps) -> Observation {
    let mut observation = Observation::new(run.listing.date);
    for (&server, dump) in dumps.iter() {
        match dump {
            Ok(data) => data.add_to(&mut observation, server),
            Err(_) => observation.add_unread(server),
        }
    }
    observation
}

/// Returns the reasons for which some data is unknown. `names` has those of the processes.
pub(super) fn gaps(dumps: &Dumps, names: &[String]) -> impl Iterator<Item = String> {
    dumps.iter().filter_map(|(server, dump)| match (&names[*server as usize], dump) {
        (name, Ok(data)) => Some(format!("`{}` on {name} is too large", data.omitted.as_ref()?)),
        (name, Err(why)) => Some(format!("on {name}, {why}")),
    })
}

/// Adds the writing calls of the services within some time, without the copies that need not repeat an effect.
fn add_calls(observation: &mut Observation, run: &RunOutcome, Range { start, end }: Range<Time>) {
    let (all, clients) = (&run.listing.exchanges, &run.roles.clients);
    // The calls of such a receiver, or its replies to the last reads, show what it has done with a copy.
    let shows_effects: VecSet<u32> = all
        .iter()
        .flat_map(|call| [Some(call.sender), (call.sent >= end).then_some(call.receiver)])
        .flatten()
        .collect();
    let (mut keys, mut answers) = (BTreeSet::new(), BTreeMap::new());
    let is_call = |call: &&Exchange| (start..end).contains(&call.sent) && !clients.contains(&call.sender);
    let (calls, others): (Vec<&Exchange>, Vec<&Exchange>) = all.iter().filter(is_call).partition(|call| call.is_http);
    let routes: VecSet<(u32, u32)> = others.iter().map(|call| (call.receiver, call.sender)).collect();
    let is_store = |machine| run.listing.observations.last_state.iter().any(|state| state.dumps.contains_key(machine));
    for Exchange { receiver, .. } in others {
        // A machine between two services is a broker, whose messages show in the work of their consumer.
        let is_broker = routes.iter().filter(|route| route.0 == *receiver).count() > 1;
        if !shows_effects.contains(receiver) && !is_store(receiver) && !is_broker {
            observation.add_unreadable_call(*receiver);
        }
    }
    for call in calls.into_iter().filter(|call| has_arrived(run, call)) {
        let (Some(name), Some(main)) = (name_of(call).filter(|name| !is_read(name)), main_message(call)) else {
            continue;
        };
        // Without the decoders, a call has only its first line.
        let (target, body) = match call.operations().next().map(|operation| &operation.parts[..]) {
            Some([target, body]) => (&**target, &**body),
            _ => (&*main.text, ""),
        };
        let is_doubtful = match answer_to(call) {
            // A conflict is the usual answer to a retry whose original has arrived.
            Answer::Expected | Answer::Status(409) => false,
            Answer::Status(500..) if shows_effects.contains(&call.receiver) => true,
            Answer::Status(_) => continue,
            Answer::Error | Answer::Mismatch => true,
        };
        if !is_doubtful {
            let key = main.idempotency_key.clone();
            let has_known_key = key.is_some_and(|key| !keys.insert((name.clone(), key)));
            let status = status_of(call);
            let is_harmless = |first: &Option<u16>| {
                matches!(name.split(' ').next(), Some("PUT" | "DELETE"))
                    || shows_effects.contains(&call.receiver)
                    || *first != status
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

/// Returns whether a request can have reached its receiver.
fn has_arrived(RunOutcome { listing, .. }: &RunOutcome, request: &Exchange) -> bool {
    let cut = listing.disturbed.filter(|_| listing.fault.as_ref().is_some_and(cuts_request));
    request.reply.is_some() || cut.is_none_or(|index| listing.exchanges[index].position != request.position)
}

/// Returns whether a fault has kept its request from arriving.
fn cuts_request(Outcome { fault, .. }: &Outcome) -> bool {
    let (What::Disconnect(_) | What::Reject(_), When::On(condition)) = (&fault.what, &fault.when) else { return false };
    condition.pattern().is_some_and(|pattern| pattern.reply.is_none())
}
