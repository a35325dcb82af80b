//! [`Outcome`]: the results of both sides of a race, and the state that they leave.

use std::sync::Arc;

use super::super::observed::{gaps, of_data};
use tumult_base::message::{self, Meaning, Verb};
use tumult_base::{VecSet, fixed_words, shortened};
use tumult_oracle::race::{self, OWN};
use tumult_oracle::{Answer, Operation, Place, Question, Source};
use tumult_scenario::races::{Ending, Script, Side, Work};
use tumult_scenario::requests::{Exchange, http};
use tumult_scenario::sim::RunOutcome;

/// Maximum number of characters of a reply in a report.
const SHOWN: usize = 100;
/// The client of the questions that are the later reads of a script.
pub(super) const PROBES: u32 = OWN.operation.client + 1;

#[derive(Clone, Debug)]
pub(super) struct Outcome {
    /// The result of each side, and its description.
    pub(super) results: [(Answer, String); 2],
    /// All that the oracle compares.
    pub(super) facts: Arc<race::Outcome>,
    /// The writes that the services have sent.
    sent: Arc<[message::Operation]>,
    /// The keys that were changed only by atomic increments.
    pub(super) counters: Vec<String>,
    /// The reasons for which some data is unknown.
    pub(super) gaps: Vec<String>,
}

impl Outcome {
    /// Returns the outcome of a run that has ended with its observation.
    pub(super) fn of(run: &RunOutcome, script: &Script) -> Option<Self> {
        let observation = run.listing.races.observation.as_ref()?;
        let traffic = &run.listing.exchanges[script.start..observation.exchanges];
        let (mut state, results) = (of_data(run, &observation.dumps), results(run, script)?);
        let replies = run.listing.races.course.as_ref()?.endings.each_ref().map(text_of);
        // A read within a race may see any passing state.
        for side in (0..2).filter(|side| results[*side].0 == Answer::Success && !script.parties[*side].only_reads) {
            state.add_reply(OWN, Answer::Success, &replies[side]);
        }
        for (step, ending) in observation.probes.iter().enumerate() {
            let answer = if let Ending::Reply(reply) = ending { answer_of(reply) } else { Answer::Error };
            state.add_reply(
                Question { operation: Operation { client: PROBES, step }, ..OWN },
                answer,
                &text_of(ending),
            );
        }
        let calls = || traffic.iter().filter(|exchange| exchange.bytes.is_empty());
        for call in
            calls().filter(|call| call.is_http).flat_map(Exchange::operations).filter(|call| call.verb == Verb::Other)
        {
            state.add_call(&call.kind, "", "", false);
        }
        let sent = calls().filter(|call| call.access.is_none()).flat_map(Exchange::operations);
        let sent: Arc<[_]> = sent.filter(|call| !call.targets.is_empty()).cloned().collect();
        let answers = results.each_ref().map(|(answer, _)| *answer);
        let facts = race::Outcome { answers, replies, state: state.into() }.into();
        let gaps = gaps(&observation.dumps, &run.process_names).collect();
        Some(Self { results, facts, sent, counters: counters(traffic), gaps })
    }

    /// Returns whether a service has sent a value in a write to a place. The name of a key can contain any ID.
    /// Without a write to a server, only the replies show the values that the two sides have stored.
    pub(super) fn has_sent(&self, place: &Place, value: &str) -> bool {
        let table = |name: &str| name.rsplit('.').next().map(str::to_lowercase);
        let is_place =
            |target: &String| !matches!(place.source, Source::Table(_)) || table(target) == table(&place.name);
        let has_value = |text: &String| {
            let is_edge = |next: Option<char>| next.is_none_or(|next| !next.is_alphanumeric());
            let mut found = text.match_indices(value);
            found.any(|(at, _)| {
                is_edge(text[..at].chars().next_back()) && is_edge(text[at + value.len()..].chars().next())
            })
        };
        self.sent.iter().any(|write| write.targets.iter().any(is_place) && write.parts.iter().any(has_value))
            || self.sent.is_empty() && self.facts.replies.iter().any(has_value)
    }

    /// Returns the outcome with its two sides exchanged.
    pub(super) fn mirrored(&self) -> Self {
        let mut mirror = self.clone();
        let facts = Arc::make_mut(&mut mirror.facts);
        facts.answers.reverse();
        facts.replies.reverse();
        mirror.results.reverse();
        mirror
    }
}

/// Returns the result of each side with its description, unless the run has ended during the race.
pub(super) fn results(run: &RunOutcome, script: &Script) -> Option<[(Answer, String); 2]> {
    let (record, later) = (&run.listing.races, run.listing.exchanges.get(script.start..)?);
    let endings = &record.course.as_ref()?.endings;
    Some([Side::Held, Side::Rival].map(|side| match (&endings[side as usize], &script.party(side).work) {
        (Ending::Reply(reply), _) => {
            let status = http::status(reply).map_or_default(|code| code.to_string());
            let text = format!("{status} {} {}", http::redirect(reply), http::body(reply))
                .split_whitespace()
                .collect::<Vec<_>>()
                .join(" ");
            (answer_of(reply), format!("gets `{}`", shortened(&text, SHOWN)))
        }
        (Ending::Exit(Some(0)), _) => (Answer::Success, "exits with 0".into()),
        (Ending::Exit(Some(code)), Work::Start { process, .. } | Work::Background(process)) => {
            let process = record.twin.filter(|_| side == Side::Rival).unwrap_or(*process);
            let mut replies = later.iter().filter(|call| call.sender == process).flat_map(Exchange::reply_parts);
            match replies.rfind(|reply| reply.meaning == Meaning::Error) {
                Some(error) => (Answer::Error, format!("exits with {code} after `{}`", shortened(&error.text, SHOWN))),
                // The errors of files and of `SQLite` are out of sight.
                None if later.iter().any(|call| call.sender == process && call.access.is_some()) => {
                    (Answer::Error, format!("exits with {code}"))
                }
                None => (Answer::Refusal, format!("exits with {code}")),
            }
        }
        (Ending::Exit(_), _) => (Answer::Error, "crashes".into()),
        (Ending::Stuck, Work::Request(_)) => (Answer::Error, "gets no reply".into()),
        (Ending::Stuck, _) => (Answer::Error, "does not end".into()),
        (Ending::Nothing, _) => (Answer::Success, "goes on".into()),
    }))
}

/// Returns the body of a reply, and the words in the target of its redirect.
fn text_of(ending: &Ending) -> String {
    let Ending::Reply(reply) = ending else { return String::new() };
    let body = http::body(reply);
    fixed_words(http::redirect(reply)).chain([&*body]).collect::<Vec<_>>().join(" ")
}

/// A service declines a request with a status from 400 to 499, or with 503.
fn answer_of(reply: &[u8]) -> Answer {
    match http::status(reply) {
        Some(400..500 | 503) => Answer::Refusal,
        Some(500..) => Answer::Error,
        _ => Answer::Success,
    }
}

fn counters(traffic: &[Exchange]) -> Vec<String> {
    let is_increment = |kind: &str| ["INCR", "DECR", "HINCR", "ZINCR"].iter().any(|name| kind.starts_with(name));
    let [incremented, others] = [true, false].map(|wanted| {
        let all = traffic.iter().flat_map(Exchange::operations);
        let chosen = all.filter(|command| is_increment(&command.kind) == wanted && !command.kind.contains("EXPIRE"));
        chosen.flat_map(|command| command.targets.clone()).collect::<VecSet<_>>()
    });
    incremented.difference(&others).cloned().collect()
}
