//! [`Act`]: one thing that a machine does, with the facts by which a story finds it, matches it and ranks it.

use std::time::Duration;

use super::message::{Message, Part, fixed_words, is_value, words};
use super::steps::Step;
use super::subject::ancestry;
use super::{SLACK, Traffic};
use tumult_base::message::{Meaning, Verb};
use tumult_base::{Time, VecMap, VecSet};
use tumult_kernel::net::DropReasonInternals as _;
use tumult_kernel::trace::{Kind, RecordInternals as _};
use tumult_runtime::net::DropReason;
use tumult_runtime::runtime::Cause;
use tumult_scenario::data::INSPECTOR;
use tumult_scenario::fault::What;
use tumult_scenario::races::DIRECTOR;
use tumult_scenario::requests::Exchange;

/// Number of words that tell the kinds of undecoded requests apart.
const KIND_WORDS: usize = 5;
/// A store that replies later has waited, as for a lock or a job.
const WAIT_MIN: Duration = Duration::from_millis(5);
/// A client that sends its next call after this time without a reply has given up, and does not merely send two at once.
const PATIENCE: Duration = Duration::from_millis(100);
/// Number of the rows of a result that count.
const ROWS_MAX: usize = 4;

#[derive(Clone, Debug, Default)]
pub(super) struct Act {
    /// The event at which it begins, and those of its reply and their arrivals.
    pub(super) events: Vec<usize>,
    pub(super) at: Time,
    /// The event and the time of its effect. A store executes a call when it arrives, or else after a wait when it replies.
    pub(super) effect: (usize, Time),
    /// The time at which its sender has had the reply.
    pub(super) answered_at: Option<Time>,
    pub(super) from: u32,
    /// The receiver, the port and the connection of a call.
    pub(super) call: Option<(u32, u16, u64)>,
    pub(super) role: Role,
    /// Equal for acts that differ only in their values, or in the numbers of their machines.
    pub(super) kind: String,
    pub(super) text: String,
    pub(super) result: String,
    pub(super) outcome: Outcome,
    pub(super) fate: Option<Fate>,
    /// The code that has made it, innermost first.
    pub(super) places: Vec<String>,
    /// The index of the first step of its request, its round or its start; `None` if its machine has had no work.
    pub(super) work: Option<usize>,
    /// Whether it is a statement or a command for a store.
    pub(super) is_to_store: bool,
    /// Whether it is the request of a client.
    pub(super) is_request: bool,
    /// The index of the first step of its transaction, if that has several.
    pub(super) transaction: Option<usize>,
    /// The tables, keys and paths that it mentions.
    pub(super) names: VecSet<String>,
    /// The values that may identify its data. A mere number counts only together with a name.
    pub(super) values: VecSet<String>,
    /// The letter of its side in a race or a conflict.
    pub(super) label: String,
    /// Whether its work belongs to an operation, but it has none of the values of that one, as a heartbeat has not.
    pub(super) is_incidental: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Role {
    /// It logs in, or prepares a statement.
    #[default]
    Setup,
    /// It begins a transaction, changes a setting or checks its connection.
    Control,
    Read,
    /// A call that asks for a change, or whose meaning is unknown.
    Write,
    /// It commits a transaction, or rolls it back.
    Commit,
    /// A change of a file or of its name, or a sync.
    File(tumult_kernel::disk::Action),
    /// A warning or an error in the output.
    Alarm,
    /// A process ends by itself.
    Exit,
}

/// The class of a result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    #[default]
    Done,
    /// It has found or changed no row.
    Empty,
    /// Its transaction was not committed.
    Undone,
    /// It has got an error, with this status if it is of HTTP.
    Failed(Option<u16>),
    Unanswered,
}

/// Something unusual that has happened to an act.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    /// It has not arrived, for this reason.
    Lost(String),
    ReplyLost,
    /// Its reply is still held back at the end of the run.
    ReplyPending,
    /// Its reply has arrived only after this time.
    Late(Duration),
    /// Its connection still owed the reply to other work.
    Overtaking,
    /// Its machine was stopped before it had synced it. A search of crash points knows whether it `is_lost`.
    Unsynced {
        is_lost: bool,
        is_acknowledged: bool,
    },
}

impl Act {
    pub(super) fn event(&self) -> usize {
        self.events[0]
    }

    pub(super) fn receiver(&self) -> Option<u32> {
        self.call.map(|(receiver, ..)| receiver)
    }

    pub(super) fn involves(&self, machine: u32) -> bool {
        self.from == machine || self.receiver() == Some(machine)
    }

    /// Returns whether it changes data, or would have.
    pub(super) fn is_change(&self) -> bool {
        matches!(self.role, Role::Write | Role::File(_)) && self.outcome != Outcome::Empty
    }

    /// Returns whether a search has chosen it as a loss of a power cycle.
    pub(super) const fn is_lost_change(&self) -> bool {
        matches!(self.fate, Some(Fate::Unsynced { is_lost: true, .. }))
    }

    /// Returns whether its sender has not got a success.
    pub(super) fn has_failed(&self) -> bool {
        matches!(self.outcome, Outcome::Failed(_) | Outcome::Unanswered)
            || matches!(self.fate, Some(Fate::ReplyLost | Fate::ReplyPending))
    }
}

impl Traffic<'_> {
    /// Returns all acts in their order. Changes of files count only on the `stopped` machines.
    pub(super) fn acts(&self, steps: &[Step<'_>], stopped: &[u32]) -> Vec<Act> {
        let (works, indexes) = (self.works(steps), Vec::from_iter(0..steps.len()));
        // A pipeline is one act, as it is one call in the code.
        let pipelines =
            indexes.chunk_by(|one, next| steps[*one].request == steps[*next].request && works[*one] == works[*next]);
        let mut acts: Vec<Act> = pipelines.map(|own| self.call(steps, own, works[own[0]])).collect();
        mark_overtaking(&mut acts);
        self.add_local_acts(&mut acts, stopped);
        let listing = &self.run.listing;
        let broken = listing.disturbed.filter(|_| {
            listing.fault.as_ref().is_some_and(|outcome| matches!(outcome.fault.what, What::Disconnect(_)))
        });
        // The reply may still arrive at the socket, but nobody reads it.
        if let Some(act) =
            broken.and_then(|n| call_at(&acts, &listing.exchanges[n])).filter(|n| acts[*n].answered_at.is_some())
        {
            (acts[act].answered_at, acts[act].fate) = (None, Some(Fate::ReplyLost));
        }
        // The questions at the end of an audit only show the harm. Their retries must not make up for missing steps.
        let end = listing.observations.last_state.as_ref().map_or(Time::MAX, |state| state.at);
        acts.iter_mut().filter(|act| act.at >= end).for_each(|act| act.kind.push('?'));
        acts.retain(|act| {
            let is_work = act.at < end || act.is_request || matches!(act.role, Role::Alarm | Role::Exit);
            is_work
                && self.view.name(act.from) != INSPECTOR
                && (act.role != Role::Setup || act.has_failed() || act.fate.is_some())
        });
        acts
    }

    /// Returns the first step of the work of each step. A start is one piece of work, and so is a plain test with its servers.
    fn works(&self, steps: &[Step<'_>]) -> Vec<usize> {
        let never_starts =
            self.run.failure.as_ref().is_some_and(|failure| matches!(failure.cause, Cause::NotReady { .. }));
        let mut wholes = VecMap::new();
        let work = |n: usize| {
            let outermost = ancestry(steps, n).last().expect("it has the step itself");
            let Message { from, at, .. } = self.messages[outermost.request];
            let (is_client, is_launched) = (self.is_client(from), self.run.executables.launched.contains(&from));
            if is_client && self.is_to_service(outermost) {
                outermost.first
            } else if is_client && is_launched || !is_client && (never_starts || at < self.run.executables.ready_at) {
                *wholes.get_or_insert(from, n)
            } else {
                outermost.origin.root
            }
        };
        (0..steps.len()).map(work).collect()
    }

    pub(super) fn is_client(&self, machine: u32) -> bool {
        self.run.roles.clients.contains(&machine) || self.view.name(machine) == DIRECTOR
    }

    /// Returns whether a step is no statement or command for a store.
    fn is_to_service(&self, step: &Step<'_>) -> bool {
        !self.messages[step.request].link.is_decoded
            || step
                .operations()
                .any(|operation| operation.parts.first().is_some_and(|line| line.contains(" /")) && !step.is_sql())
    }

    /// Describes the steps with these indexes, which were sent together.
    fn call(&self, steps: &[Step<'_>], own: &[usize], work: usize) -> Act {
        let all = || own.iter().map(|n| &steps[*n]);
        let (first, last) = (&steps[own[0]], &steps[own[own.len() - 1]]);
        let (message, reply) = (&self.messages[first.request], last.reply.map(|n| &self.messages[n]));
        let is_decoded = message.link.is_decoded;
        let mut parts: Vec<&Part> = all().flat_map(|step| step.asked.iter().copied()).collect();
        parts.extend(message.parts.iter().filter(|_| !is_decoded));
        let text = parts.iter().map(|part| whole(part)).collect::<Vec<_>>().join("; ");
        let text = if text.is_empty() { message.parts[0].text.clone() } else { text };
        let error = all()
            .flat_map(|step| &step.answers)
            .find(|part| part.meaning == Meaning::Error || part.status >= Some(400));
        let results: Vec<&str> = match (error, reply) {
            (Some(error), _) => vec![&error.text],
            (None, Some(reply)) if !is_decoded => reply.texts().collect(),
            _ if last.kind().is_none() && own.len() == 1 => vec![],
            _ => last.results().take(ROWS_MAX).map(|row| row.strip_prefix("DataRow ").unwrap_or(row)).collect(),
        };
        let has_written =
            all().flat_map(|step| &step.answers).any(|part| matches!(part.meaning, Meaning::Written(1..)));
        let role = if is_decoded { role_of(all()) } else { Role::Write };
        let has_targets = all().flat_map(Step::operations).any(|operation| !operation.targets.is_empty());
        let names_rows = has_targets || last.kind().is_some_and(|kind| kind.contains("SELECT"));
        let outcome = match error {
            Some(error) => Outcome::Failed(error.status),
            None if reply.is_none() && !matches!(role, Role::Setup | Role::Control) || message.link.is_lost => {
                Outcome::Unanswered
            }
            None if last.is_sql() && names_rows && results.is_empty() && !has_written || results == ["nil"] => {
                Outcome::Empty
            }
            None if has_targets && all().all(|step| step.writes.is_empty()) => Outcome::Undone,
            None => Outcome::Done,
        };
        let result =
            if outcome == Outcome::Empty && results.is_empty() { "no rows".into() } else { results.join("; ") };
        let kinds = all().flat_map(Step::operations).map(|operation| &*operation.kind);
        let kinds: Vec<&str> = kinds
            .chain(fixed_words(&text).take(if parts.is_empty() || !is_decoded { KIND_WORDS } else { 0 }))
            .collect();
        let names: VecSet<String> =
            all().flat_map(|step| step.names.iter().chain(&step.writes)).map(|name| (*name).to_owned()).collect();
        // A write that has values of its own gets a count, such as the length of a list, and no ID.
        let is_count = role == Role::Write && result.parse::<u64>().is_ok() && !values(&names, [&text]).is_empty();
        let (answered_at, fate) = self.fate(message, reply);
        let events = [Some(message), reply].into_iter().flatten().flat_map(|own| [Some(own.event), own.link.end]);
        Act {
            events: events.flatten().collect(),
            at: message.at,
            effect: if self.is_to_service(first) {
                (message.event, message.at)
            } else {
                self.execution(message, reply)
            },
            is_incidental: false,
            is_to_store: !self.is_to_service(first),
            answered_at,
            from: message.from,
            call: Some((message.link.to, message.link.port, message.link.connection)),
            kind: format!("{} {} {}", self.role_of(message.from), self.role_of(message.link.to), kinds.join(" ")),
            values: values(&names, [&text, if error.is_none() && !is_count { &result } else { "" }]),
            places: self.view.recording.site(message.event).map(str::to_owned).into_iter().collect(),
            work: Some(work),
            is_request: own[0] == work && self.is_client(message.from) && self.is_to_service(first),
            transaction: (first.first != first.last).then_some(first.first),
            label: String::new(),
            role,
            text,
            result,
            outcome,
            fate,
            names,
        }
    }

    fn execution(&self, request: &Message, reply: Option<&Message>) -> (usize, Time) {
        let arrival = request.link.end.filter(|_| !request.link.is_lost);
        let arrival = arrival
            .and_then(|event| Some((event, self.view.recording.get(event)?.at)))
            .unwrap_or((request.event, request.at));
        reply.filter(|reply| reply.at > arrival.1 + WAIT_MIN).map_or(arrival, |reply| (reply.event, reply.at))
    }

    /// Returns the name of a machine without its number.
    pub(super) fn role_of(&self, machine: u32) -> &str {
        self.view.name(machine).trim_end_matches(|c: char| c.is_ascii_digit())
    }

    /// Returns the time at which the reply to a request has arrived, and what has kept either from arriving in time.
    fn fate(&self, request: &Message, reply: Option<&Message>) -> (Option<Time>, Option<Fate>) {
        let end = |message: &Message| self.view.recording.get(message.link.end?);
        if let Some(end) = end(request).filter(|_| request.link.is_lost) {
            let reason = match DropReason::from_word(end.packet().0).filter(|_| end.kind == Kind::Drop) {
                Some(DropReason::Unreachable) => format!("{} has no power", self.view.name(end.a_low())),
                Some(DropReason::NoListener) | None => "the connection is gone".into(),
                Some(other) => other.reason().into(),
            };
            return (None, Some(Fate::Lost(reason)));
        }
        let Some(reply) = reply else { return (None, None) };
        let answered_at = end(reply).filter(|_| !reply.link.is_lost).map(|end| end.at);
        let is_slow = |message: &Message| end(message).is_some_and(|end| end.at > message.at + SLACK);
        let late = answered_at.filter(|_| is_slow(request) || is_slow(reply)).map(|at| Fate::Late(at - request.at));
        // The replies of a race wait for its end.
        let is_overdue = self.run.ended_at > reply.at + PATIENCE && self.run.listing.races.script.is_none();
        let failed = self.run.failure.as_ref().and_then(|failure| failure.process.as_deref());
        let is_missed = is_overdue || failed == Some(self.view.name(request.from));
        let pending = (reply.link.end.is_none() && is_missed).then_some(Fate::ReplyPending);
        (answered_at, if reply.link.is_lost { Some(Fate::ReplyLost) } else { late.or(pending) })
    }
}

/// Returns the index of the call that has made a request.
pub(super) fn call_at(acts: &[Act], Exchange { sender, sent, .. }: &Exchange) -> Option<usize> {
    let own = (0..acts.len()).filter(|n| acts[*n].from == *sender && acts[*n].call.is_some());
    own.min_by_key(|n| (distance(acts[*n].at, *sent), acts[*n].role == Role::Setup))
}

pub(super) fn distance(one: Time, other: Time) -> Duration {
    one.saturating_since(other).max(other.saturating_since(one))
}

fn role_of<'s, 'a: 's>(steps: impl Iterator<Item = &'s Step<'a>>) -> Role {
    let roles = steps.flat_map(Step::operations).map(|operation| match operation.verb {
        _ if !operation.targets.is_empty() => Role::Write,
        Verb::Commit | Verb::Rollback => Role::Commit,
        Verb::Statement if ["CREATE", "ALTER", "DROP"].iter().any(|verb| operation.kind.starts_with(verb)) => {
            Role::Write
        }
        Verb::Statement if operation.kind.starts_with("SET ") => Role::Control,
        Verb::Statement | Verb::Idempotent | Verb::Procedure | Verb::Other => Role::Read,
        _ => Role::Control,
    });
    let all: Vec<Role> = roles.collect();
    [Role::Write, Role::Commit, Role::Read, Role::Control]
        .into_iter()
        .find(|role| all.contains(role))
        .unwrap_or_default()
}

/// Marks the calls that follow the unanswered call of other work on their connection, and so can get its reply.
fn mark_overtaking(acts: &mut [Act]) {
    let mut latest = VecMap::new();
    for n in 0..acts.len() {
        let Some(previous) = latest.insert(acts[n].call, n).map(|previous| &acts[previous]) else { continue };
        let is_other = previous.work != acts[n].work && matches!(previous.fate, Some(Fate::Late(_)));
        if previous.answered_at > Some(acts[n].at) && (is_other || acts[n].at > previous.at + PATIENCE) {
            acts[n].fate = Some(Fate::Overtaking);
        }
    }
}

/// Returns an operation on one line. The description of a statement may lack its end.
fn whole(part: &Part) -> String {
    let is_sql =
        |verb: Verb| matches!(verb, Verb::Statement | Verb::Begin(_) | Verb::Commit | Verb::Rollback | Verb::Ping);
    let sql = part.operation().filter(|operation| is_sql(operation.verb));
    let Some((statement, parameters)) = sql.and_then(|operation| operation.parts.split_first()) else {
        let key = part.idempotency_key.as_ref().map_or_default(|key| format!(" (idempotency key {key})"));
        return format!("{}{key}", part.text);
    };
    let line = statement.split_whitespace().collect::<Vec<_>>().join(" ").replace(char::is_control, "·");
    if parameters.is_empty() { line } else { format!("{line} with {}", parameters.join(" | ")) }
}

/// Returns whether a word is a time, a duration or an address.
pub(super) fn is_passing(word: &str) -> bool {
    const DIGITS_OF_TIME: usize = 10;
    word.contains([':', '.']) || word.len() >= DIGITS_OF_TIME && word.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns the words in some `texts` that may identify data, and the `names` that have a value themselves.
pub(super) fn values<const N: usize>(names: &VecSet<String>, texts: [&str; N]) -> VecSet<String> {
    let mut all: Vec<String> =
        names.iter().filter(|name| is_value(name) && name.contains(char::is_numeric)).cloned().collect();
    for text in texts {
        for (before, word) in words(text).map(|word| (&text[..word.start], &text[word])) {
            if !is_value(word) || is_passing(word) || before.ends_with('$') {
                continue;
            }
            if word.contains(char::is_alphabetic) {
                all.push(word.into());
            } else {
                all.extend(names.iter().map(|name| format!("{name} {word}")));
            }
        }
    }
    all.into_iter().collect()
}
