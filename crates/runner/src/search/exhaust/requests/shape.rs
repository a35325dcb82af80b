//! [`Shape`]: a request without its values. The search disturbs one request of each shape.

use std::ops::Range;

use crate::secrets::masked;
use tumult_base::message::{Meaning, Message, Operation, Session, Verb};
use tumult_base::{VecSet, fixed_words, is_value, words};
use tumult_scenario::requests::{Exchange, Listing};

/// Number of words that tell messages apart, and statements or scripts.
pub(super) const WORDS: usize = 8;
pub(super) const WORDS_OF_STATEMENT: usize = 24;
/// Number of requests on a connection that are told apart by their order, if they cannot be read.
const TURNS_MAX: usize = 16;
/// The empty values of JSON, SQL and Redis.
const BLANKS: [&str; 7] = ["[]", "{}", "\"\"", "null", "NULL", "nil", "false"];

/// Equal for the requests between two processes that differ only in their values.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Shape {
    route: (u32, u32),
    /// The words of each message.
    pub(super) request: VecSet<String>,
    /// The kinds of its operations, and of those in the transactions that it ends.
    operations: VecSet<String>,
    /// Its position on its connection, if it is unreadable.
    turn: usize,
    /// For a commit, whose meaning depends on its transaction: the request before it, and its result.
    pub(super) context: Option<String>,
    /// The kind of its reply, which tells whether a poll has found anything.
    result: Option<String>,
    /// The empty values in that reply, which tell the same for a row or a body.
    blanks: Vec<&'static str>,
    /// Whether its sender makes the same request next, as after a poll that has found nothing.
    pub(super) is_repeated: bool,
}

impl Shape {
    /// Returns the shape of one of `all` requests, which ends the transactions of the operations `ended`. Its turn counts
    /// from the write at the position `first`.
    pub(super) fn of(exchange: &Exchange, all: &[Exchange], ended: &[&Operation], first: u64) -> Self {
        let route = (exchange.sender, exchange.receiver);
        let Some(main) = main_message(exchange) else {
            let turn = exchange.earlier(all).take_while(|it| it.position >= first).take(TURNS_MAX).count();
            return Self { route, turn, result: exchange.reply.as_ref().map(|_| String::new()), ..Self::default() };
        };
        // A fault at the preparation of a statement equals one before its execution.
        let count = if only_prepares(exchange) { 1 } else { WORDS_OF_STATEMENT };
        let later = &all[all.partition_point(|it| it.position <= exchange.position)..];
        let next = later.iter().find(|it| it.sender == exchange.sender);
        Self {
            route,
            request: exchange.request.iter().map(|it| outline(it, count)).collect(),
            operations: exchange.operations().chain(ended.iter().copied()).map(|it| it.kind.clone()).collect(),
            turn: 0,
            is_repeated: next.and_then(main_message).is_some_and(|it| outline(it, count) == outline(main, count)),
            context: context(exchange, all).filter(|_| commits(exchange)),
            result: exchange.reply.as_ref().map(|_| result(exchange)),
            blanks: blanks(exchange),
        }
    }

    /// Returns the shape without the part that depends on the order of concurrent work.
    pub(super) fn in_any_order(&self) -> Self {
        Self { is_repeated: false, ..self.clone() }
    }

    /// Returns the shape before the reply.
    pub(super) fn unanswered(&self) -> Self {
        Self { result: None, blanks: vec![], is_repeated: false, ..self.clone() }
    }
}

fn commits(exchange: &Exchange) -> bool {
    main_message(exchange).and_then(Message::operation).is_some_and(|operation| operation.verb == Verb::Commit)
}

fn blanks(exchange: &Exchange) -> Vec<&'static str> {
    BLANKS.into_iter().filter(|blank| main_reply(exchange).is_some_and(|reply| reply.text.contains(blank))).collect()
}

/// Returns the message of a request that says most; `None` if it is unreadable.
pub(super) fn main_message(exchange: &Exchange) -> Option<&Message> {
    let rank = |it: &&Message| {
        let words = it.text.split(' ').take(WORDS).count();
        (words > 1, it.operation().is_some(), it.meaning != Meaning::Preparation, words)
    };
    exchange.request.iter().rev().max_by_key(rank).filter(|it| it.meaning != Meaning::Encrypted)
}

/// Returns whether a request only sets up a session or a statement.
pub(super) fn only_prepares(exchange: &Exchange) -> bool {
    consists_of(exchange, &[Meaning::Setup, Meaning::Preparation, Meaning::Description])
}

/// Returns whether a request probably commits, writes or calls another service. This only selects and orders faults.
pub(super) fn may_write(exchange: &Exchange) -> bool {
    const READS: [&str; 6] = ["SELECT", "WITH", "SHOW", "SET", "SAVEPOINT", "RELEASE"];
    let writes = |operation: &Operation| match operation.verb {
        _ if !operation.targets.is_empty() => true,
        Verb::Commit | Verb::Procedure | Verb::Idempotent => true,
        // A change of the schema has no targets.
        Verb::Statement => !READS.contains(&operation.kind.split(' ').next().unwrap_or_default()),
        _ => false,
    };
    exchange.operations().any(writes) || exchange.operations().next().is_none() && !only_prepares(exchange)
}

/// Returns whether the server has synced its disk during a call, as it does for a commit.
pub(super) fn has_synced(call: &Exchange, Listing { syncs, .. }: &Listing) -> bool {
    let later = syncs[syncs.partition_point(|(_, at)| *at < call.sent)..].iter();
    later.take_while(|(_, at)| *at < call.ended()).any(|(server, _)| *server == call.receiver)
}

/// Describes the write that a request completes, which ends the transactions of the operations `ended`: by its tables, keys
/// or paths without their values, and by its result. A poll that finds nothing must not stand for one that takes a job.
pub(super) fn completed_write(exchange: &Exchange, listing: &Listing, ended: &[&Operation]) -> Option<VecSet<String>> {
    let session = exchange.reply_parts().iter().rev().find_map(|message| message.session);
    let targets = exchange.operations().chain(ended.iter().copied()).flat_map(|operation| &operation.targets);
    let mut data: VecSet<String> = targets.map(|target| fixed_words(target).collect()).collect();
    let last = exchange.earlier(&listing.exchanges).next().filter(|_| commits(exchange)).unwrap_or(exchange);
    // A stored function writes without naming its tables.
    if data.is_empty() && !exchange.is_http && has_synced(exchange, listing) {
        data.extend(last.operations().map(|operation| operation.kind.clone()));
    }
    let names_its_targets = |operation: &Operation| matches!(operation.verb, Verb::Commit | Verb::Idempotent);
    let writes = !data.is_empty() || may_write(exchange) && !exchange.operations().any(names_its_targets);
    data.insert(format!("{} {:?}", result(last), blanks(last)));
    (writes && session.is_none_or(|session| session == Session::Idle)).then_some(data)
}

pub(super) fn ends_session(exchange: &Exchange) -> bool {
    consists_of(exchange, &[Meaning::Goodbye])
}

fn consists_of(exchange: &Exchange, meanings: &[Meaning]) -> bool {
    !exchange.request.is_empty() && exchange.request.iter().all(|message| meanings.contains(&message.meaning))
}

/// Returns the SQL in the description of a message, without its parameters.
fn statement(message: &str) -> Option<&str> {
    match message.split_once(' ')? {
        ("Query", sql) => Some(sql),
        ("Bind" | "Execute", rest) => Some(rest.rsplit_once(" with ").map_or(rest, |(sql, _)| sql)),
        _ => None,
    }
}

/// Returns up to this `count` of the first words of a message, without its values, as a trigger has them.
pub(super) fn outline(message: &Message, count: usize) -> String {
    if let Some(Operation { kind: path, verb: Verb::Procedure, .. }) = message.operation() {
        return path.clone();
    }
    let sql = statement(&message.text);
    let mut fields = message.text.split(' ');
    let name = fields.next().unwrap_or_default().to_ascii_uppercase();
    // The hash of a script changes with each release, so only a long outline has it.
    let hash = fields.next().filter(|_| name == "EVALSHA" && count > WORDS);
    let is_fixed = |word: &str| !is_value(word) || Some(word) == hash;
    let is_code = sql.is_some() || message.meaning == Meaning::Preparation || name.starts_with("EVAL");
    let (text, count) = (sql.unwrap_or(&message.text), if is_code { count } else { count.min(WORDS) });
    // Binary data contains letters by chance.
    let text = text.find('·').and_then(|at| text[..at].rsplit_once(' ')).map_or(text, |(before, _)| before);
    let (mut line, mut end) = (String::new(), 0);
    let is_literal = |at: usize| sql.is_some() && text[..at].matches('\'').count() % 2 == 1;
    // A secret is a value too. It would otherwise reach the triggers in tokens.
    let public = masked(text);
    let is_public = |word: &Range<usize>| public.as_bytes()[word.clone()] == text.as_bytes()[word.clone()];
    for word in
        words(text).filter(|it| is_fixed(&text[it.clone()]) && is_public(it) && !is_literal(it.start)).take(count)
    {
        let between = Some(&text[end..word.start]).filter(|it| ["_", ".", ":", "-", "/", " /"].contains(it));
        line.extend([if line.is_empty() { "" } else { between.unwrap_or(" ") }, &text[word.clone()]]);
        end = word.end;
    }
    line
}

/// Returns the message of a reply that says most.
pub(super) fn main_reply(exchange: &Exchange) -> Option<&Message> {
    if exchange.is_http {
        return exchange.reply_parts().last();
    }
    let mut parts = exchange.reply_parts().iter().filter(|it| it.meaning != Meaning::Ready);
    parts
        .clone()
        .find(|it| it.meaning == Meaning::Error)
        .or_else(|| parts.clone().find(|it| it.text.contains(' ')))
        .or_else(|| parts.next_back())
}

/// Returns the words of a reply that tell its kind: a status, an error, or whether it has found or changed anything.
pub(super) fn result(exchange: &Exchange) -> String {
    let Some(main) = main_reply(exchange) else { return String::new() };
    let (first, last) =
        (main.text.split(' ').next().unwrap_or_default(), main.text.rsplit(' ').next().unwrap_or_default());
    if exchange.is_http {
        // The reason of the status, and the first words of the body.
        return outline(main, WORDS / 2);
    }
    match first {
        "DataRow" | "Row" | "[]" => first.to_owned(),
        _ if first.starts_with('[') => outline(main, 1),
        _ if first.starts_with('"') => String::new(),
        _ if ["0", "1"].contains(&last) => format!("{} {last}", outline(main, 2)).trim_start().to_owned(),
        _ => outline(main, 2),
    }
}

/// Returns the words of the request before this one on its connection, and those of its result.
fn context(exchange: &Exchange, all: &[Exchange]) -> Option<String> {
    let previous = exchange.earlier(all).next()?;
    let (request, result) = (outline(main_message(previous)?, WORDS), result(previous));
    Some(if result.is_empty() { request } else { format!("{request}: {result}") })
}

#[cfg(test)]
mod tests {
    use tumult_scenario::requests::Reply;

    use super::*;

    fn message(text: &str) -> Message {
        Message::new(1, text, Meaning::Other)
    }

    #[test]
    fn poll_that_finds_something_has_a_shape_of_its_own() {
        let shape = |body: &str| {
            let reply = Some(Reply {
                parts: vec![message("HTTP/1.1 200 OK"), message(&format!("200 OK {body}"))],
                ..Reply::default()
            });
            Shape::of(
                &Exchange { request: vec![message("GET /next")], is_http: true, reply, ..Exchange::default() },
                &[],
                &[],
                0,
            )
        };
        assert_eq!(shape("{\"jobs\": [7]}"), shape("{\"jobs\": [8, 9]}"));
        for empty in ["", "{}", "{\"jobs\": []}", "{\"jobs\": null}"] {
            assert_ne!(shape("{\"jobs\": [7]}"), shape(empty));
        }
    }

    #[test]
    fn outline_has_no_values() {
        for (text, expected) in [
            ("Query UPDATE job_list SET owner = 'ann' WHERE id = 7", "UPDATE job_list SET owner WHERE id"),
            ("Bind INSERT INTO t VALUES ($1) with ann", "INSERT INTO t VALUES"),
            ("HSET job data \"x·k\"", "HSET job data"),
            ("Parse s3 SELECT 1", "Parse SELECT"),
            ("POST /orders/17/items {\"sku\": 5}", "POST /orders items sku"),
            ("evalsha 3f1a 1 jobs", "evalsha jobs"),
        ] {
            assert_eq!(outline(&message(text), WORDS), expected);
        }
        assert_eq!(outline(&message("evalsha 3f1a 1 jobs"), WORDS_OF_STATEMENT), "evalsha 3f1a jobs");
    }
}
