//! Finds the flows of a run. If its clients have recorded none, each kind of their requests is a flow of one step.

use super::super::shape::{ends_session, main_message, main_reply, only_prepares, outline};
use tumult_base::message::Meaning;
use tumult_base::{VecMap, fixed_words, is_value, shortened, stable_hash};
use tumult_scenario::audit::{Answer, Flow, Pass, Reading, SAFE_METHODS, Step};
use tumult_scenario::requests::Exchange;
use tumult_scenario::requests::http::status;
use tumult_scenario::sim::RunOutcome;

/// Number of words that name a request, and of characters of a reply that are shown.
const WORDS: usize = 3;
const SHOWN: usize = 100;

pub(in crate::search::exhaust) fn of(run: &RunOutcome) -> Vec<Flow> {
    let observations = &run.listing.observations;
    if !observations.flows.is_empty() {
        return observations.flows.clone();
    }
    let mut passes = VecMap::<(u32, String), Vec<Pass>>::new();
    let requests = run.listing.exchanges.iter().filter(|it| run.roles.clients.contains(&it.sender));
    for request in requests.filter(|it| !only_prepares(it) && !ends_session(it)) {
        let Some(words) = name_of(request) else { continue };
        let sent = request.sent..request.reply.as_ref().map_or(request.sent, |reply| reply.ended);
        let text = main_reply(request).map_or_else(|| "no reply".into(), |reply| shortened(&reply.text, SHOWN));
        let failure = Some(answer_to(request)).filter(|answer| *answer != Answer::Expected);
        let failure = failure.map(|answer| Reading { answer, text });
        let pass = Pass { number: identity_of(request), sent: vec![sent], failure, ..Pass::default() };
        passes.get_or_default((request.sender, words)).push(pass);
    }
    let flow = |((client, words), passes): ((u32, String), _)| {
        let step = Step { is_read: is_read(&words), words, ..Step::default() };
        Flow { client, steps: vec![step], passes, ..Flow::default() }
    };
    passes.into_iter().map(flow).collect()
}

/// Returns the same flow in another run.
pub(super) fn counterpart<'a>(flow: &Flow, others: &'a [Flow]) -> Option<&'a Flow> {
    others.iter().find(|other| other.client == flow.client && other.steps[0].words == flow.steps[0].words)
}

/// Describes a request without its values, as in `POST /orders/*`. Returns `None` if it is unreadable.
pub(in super::super) fn name_of(request: &Exchange) -> Option<String> {
    let main = main_message(request)?;
    if !request.is_http {
        return Some(outline(main, WORDS));
    }
    let (method, target) = main.text.split_once(' ')?;
    let is_fixed = |part: &&str| !is_value(part) || part.len() == 2 && part.starts_with('v');
    let parts = target.split([' ', '?']).next()?.split('/').map(|part| Some(part).filter(is_fixed).unwrap_or("*"));
    Some(format!("{method} {}", parts.collect::<Vec<_>>().join("/")))
}

/// Returns whether the request with this name only asks for data.
pub(in super::super) fn is_read(name: &str) -> bool {
    name.split(' ').next().is_some_and(|verb| SAFE_METHODS.contains(&verb) || verb.eq_ignore_ascii_case("SELECT"))
}

/// Returns a number that a request shares with its retries.
pub(in super::super) fn identity_of(request: &Exchange) -> u64 {
    let mut texts: Vec<&String> = request.operations().flat_map(|operation| &operation.parts).collect();
    texts.extend(main_message(request).map(|main| &main.text).filter(|_| texts.is_empty()));
    stable_hash(format!("{texts:?}").as_bytes())
}

/// Returns the status of the reply to a request of HTTP.
pub(in super::super) fn status_of(request: &Exchange) -> Option<u16> {
    let reply = main_reply(request).filter(|_| request.is_http)?;
    // Without the decoders, the text of a reply is its first line.
    reply.status.or_else(|| status(reply.text.as_bytes()))
}

/// Returns the kind of the reply to a request. In an unknown protocol, only `ok` is known to be a success.
pub(in super::super) fn answer_to(request: &Exchange) -> Answer {
    let Some(reply) = main_reply(request) else { return Answer::Error };
    match status_of(request) {
        Some(..400) => Answer::Expected,
        Some(code) => Answer::Status(code),
        None if reply.meaning == Meaning::Error => Answer::Error,
        None if request.reply_parts().iter().any(|it| it.session.is_some()) => Answer::Expected,
        None if fixed_words(&reply.text).next().is_some_and(|it| it.eq_ignore_ascii_case("ok")) => Answer::Expected,
        None => Answer::Mismatch,
    }
}
