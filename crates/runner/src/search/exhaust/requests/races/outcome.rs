//! [`Outcome`]: the results of both sides of a race, and the state that they leave.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::super::state::{Source, State, gaps};
use super::http;
use tumult_base::message::{Meaning, Verb};
use tumult_base::{VecSet, fixed_words, shortened, words};
use tumult_scenario::races::{Ending, Script, Side, Work};
use tumult_scenario::requests::Exchange;
use tumult_scenario::sim::RunOutcome;

/// Maximum number of characters of a reply in a report.
const SHOWN: usize = 100;
/// The beginnings of the words with which a redirect or a reply with status 200 declines a request.
const REFUSALS: [&str; 6] = ["error", "fail", "invalid", "expired", "conflict", "reject"];

#[derive(Clone, Debug, Default)]
pub(super) struct Outcome {
    /// The result of each side, and its description.
    pub(super) results: [(Status, String); 2],
    /// The words of each reply, in lower case and without its values.
    wordings: [VecSet<String>; 2],
    pub(super) state: State,
    /// The possibly random words that a service has sent before it had received them.
    pub(super) inventions: VecSet<String>,
    /// The keys that were changed only by atomic increments, which cannot be lost.
    pub(super) counters: VecSet<String>,
    /// The reasons for which some data is unknown.
    pub(super) gaps: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Status {
    #[default]
    Success,
    /// The side has declined its work: with a status from 400 to 499 or 503, or by an exit of its own accord.
    Refusal,
    /// Any other status from 500 on, an exit after an error of a server, or no end at all.
    Error,
}

impl Outcome {
    /// Returns the outcome of a run that has ended with its observation.
    pub(super) fn of(run: &RunOutcome, script: &Script) -> Option<Self> {
        let observation = run.listing.races.observation.as_ref()?;
        let traffic = &run.listing.exchanges[script.start..observation.exchanges];
        let (mut state, gaps) = (State::default(), gaps(&observation.dumps, &run.process_names).collect());
        observation.dumps.values().flatten().for_each(|data| state.add_data(data));
        let endings = &run.listing.races.course.as_ref()?.endings;
        let own = endings.iter().map(|it| (Source::Replies, "", it));
        let later = script.probes.iter().zip(&observation.probes).map(|(probe, it)| (Source::Probe, &*probe.words, it));
        for (source, name, ending) in own.chain(later) {
            // The words of a refusal depend on the place at which a conflict is noticed.
            if let Ending::Reply(reply) = ending
                && (source == Source::Probe || status_of(reply) == Status::Success)
            {
                let status = format!("status={}", http::status(reply).unwrap_or_default());
                let target: Vec<&str> = fixed_words(http::redirect(reply)).collect();
                state.add_row(source, name, [&*status, &http::body(reply), &target.join(" ")]);
            }
        }
        let outbound = traffic.iter().filter(|it| it.is_http && it.bytes.is_empty()).flat_map(Exchange::operations);
        for operation in outbound.filter(|operation| operation.verb == Verb::Other) {
            state.add_row(Source::Calls, &operation.kind, []);
        }
        Some(Self {
            results: results(run, script)?,
            wordings: endings.each_ref().map(wording),
            state,
            inventions: inventions(traffic),
            counters: counters(traffic),
            gaps,
        })
    }

    /// Returns the outcome with its two sides exchanged.
    pub(super) fn mirrored(&self) -> Self {
        let mut mirror = self.clone();
        mirror.results.reverse();
        mirror.wordings.reverse();
        mirror
    }

    pub(super) fn statuses(&self) -> [Status; 2] {
        self.results.each_ref().map(|(status, _)| *status)
    }

    /// Returns whether a side has not succeeded, by its status or by a word that it lacks when it runs `first`.
    pub(super) fn is_refused(&self, side: Side, first: &Self) -> bool {
        let mut new = self.wordings[side as usize].difference(&first.wordings[side as usize]);
        self.statuses()[side as usize] != Status::Success
            || new.any(|it| REFUSALS.iter().any(|word| it.starts_with(word)))
    }

    /// Returns whether a side is refused by its status, or gets a reply in words that neither `serial` order has.
    pub(super) fn may_be_refused(&self, side: Side, serial: &[Arc<Self>; 2]) -> bool {
        let [one, other] = serial.each_ref().map(|outcome| &outcome.wordings[side as usize]);
        match self.statuses()[side as usize] {
            // If the two orders differ, the words may be random.
            Status::Success => {
                one == other && !self.wordings[side as usize].is_subset(one)
                    || self.is_refused(side, &serial[side as usize])
            }
            status => status == Status::Refusal,
        }
    }

    pub(super) fn count(&self, status: Status) -> usize {
        self.statuses().into_iter().filter(|own| *own == status).count()
    }
}

/// Returns the result of each side with its description, unless the run has ended during the race.
pub(super) fn results(run: &RunOutcome, script: &Script) -> Option<[(Status, String); 2]> {
    let (record, later) = (&run.listing.races, run.listing.exchanges.get(script.start..)?);
    let endings = &record.course.as_ref()?.endings;
    Some([Side::Held, Side::Rival].map(|side| match (&endings[side as usize], &script.party(side).work) {
        (Ending::Reply(reply), _) => {
            let status = http::status(reply).map(|code| code.to_string()).unwrap_or_default();
            let text = format!("{status} {} {}", http::redirect(reply), http::body(reply))
                .split_whitespace()
                .collect::<Vec<_>>()
                .join(" ");
            (status_of(reply), format!("gets `{}`", shortened(&text, SHOWN)))
        }
        (Ending::Exit(Some(0)), _) => (Status::Success, "exits with 0".into()),
        (Ending::Exit(Some(code)), Work::Start { process, .. } | Work::Background(process)) => {
            let process = record.twin.filter(|_| side == Side::Rival).unwrap_or(*process);
            let mut replies = later.iter().filter(|it| it.sender == process).flat_map(Exchange::reply_parts);
            match replies.rfind(|reply| reply.meaning == Meaning::Error) {
                Some(error) => (Status::Error, format!("exits with {code} after `{}`", shortened(&error.text, SHOWN))),
                None => (Status::Refusal, format!("exits with {code}")),
            }
        }
        (Ending::Exit(_), _) => (Status::Error, "crashes".into()),
        (Ending::Stuck, Work::Request(_)) => (Status::Error, "gets no reply".into()),
        (Ending::Stuck, _) => (Status::Error, "does not end".into()),
        (Ending::Nothing, _) => (Status::Success, "goes on".into()),
    }))
}

fn wording(ending: &Ending) -> VecSet<String> {
    let Ending::Reply(reply) = ending else { return VecSet::new() };
    fixed_words(&http::body(reply)).chain(fixed_words(http::redirect(reply))).map(str::to_lowercase).collect()
}

fn status_of(reply: &[u8]) -> Status {
    match http::status(reply) {
        Some(400..500 | 503) => Status::Refusal,
        Some(500..) => Status::Error,
        _ => Status::Success,
    }
}

fn counters(traffic: &[Exchange]) -> VecSet<String> {
    let is_increment = |kind: &str| ["INCR", "DECR", "HINCR", "ZINCR"].iter().any(|name| kind.starts_with(name));
    let [incremented, others] = [true, false].map(|wanted| {
        let chosen = traffic.iter().flat_map(Exchange::operations).filter(|it| is_increment(&it.kind) == wanted);
        chosen
            .filter(|it| !it.kind.contains("EXPIRE"))
            .flat_map(|operation| operation.targets.clone())
            .collect::<VecSet<_>>()
    });
    &incremented - &others
}

/// A shorter word can occur in a request by chance, and one in lower case is probably a constant.
fn may_be_random(word: &str) -> bool {
    word.len() >= 5 && !word.bytes().all(|byte| byte.is_ascii_lowercase())
}

fn inventions(traffic: &[Exchange]) -> VecSet<String> {
    let (mut seen, mut invented) = (BTreeSet::new(), vec![]);
    for exchange in traffic {
        for (messages, is_of_service) in
            [(&exchange.request[..], exchange.bytes.is_empty()), (exchange.reply_parts(), false)]
        {
            let all = messages.iter().flat_map(|it| words(&it.text).map(|word| &it.text[word]));
            invented.extend(
                all.filter(|word| seen.insert(*word) && is_of_service && may_be_random(word)).map(str::to_owned),
            );
        }
    }
    invented.into()
}
