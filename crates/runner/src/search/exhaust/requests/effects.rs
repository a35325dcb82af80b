//! Finds the writes to Postgres and Redis that do harm if they are repeated.

use std::collections::BTreeMap;

use super::shape::{is_error, main_message, main_reply, statement};
use tumult_scenario::requests::Exchange;

/// The commands of Redis that add to a key, and those that take from it.
const ADDITIONS: [&str; 12] = [
    "APPEND",
    "DECR",
    "DECRBY",
    "HINCRBY",
    "HINCRBYFLOAT",
    "INCR",
    "INCRBY",
    "INCRBYFLOAT",
    "LPUSH",
    "RPUSH",
    "XADD",
    "ZINCRBY",
];
const POPS: [&str; 9] = ["BLMOVE", "BLPOP", "BRPOP", "LMOVE", "LPOP", "RPOP", "RPOPLPUSH", "SPOP", "ZPOPMIN"];

/// Returns the successful messages of each transaction or lone request, with the index of the request that has committed them.
fn committed(all: &[Exchange]) -> Vec<(usize, Vec<&str>)> {
    // The successful messages of the open transactions, by the latest request of each.
    let (mut open, mut committed) = (BTreeMap::<usize, Vec<&str>>::new(), vec![]);
    for (index, exchange) in all.iter().enumerate() {
        let earlier = exchange.previous.and_then(|previous| open.remove(&previous));
        let has = |command: &str| exchange.request.iter().any(|it| it.eq_ignore_ascii_case(command));
        let replies = exchange.reply_parts();
        let is_postgres = replies.last().is_some_and(|it| it.starts_with("ReadyForQuery"));
        let is_queued = !is_postgres && (earlier.is_some() || has("MULTI")) && !has("EXEC") && !has("DISCARD");
        let mut messages = earlier.unwrap_or_default();
        if !replies.iter().any(|it| changes_no_row(it)) {
            messages.extend(
                exchange.request.iter().map(String::as_str).filter(|it| is_postgres == statement(it).is_some()),
            );
        }
        let has_failed = |it: &String| is_error(it) || ["nil", "CommandComplete ROLLBACK"].contains(&&**it);
        if replies.is_empty() || replies.iter().any(has_failed) || has("DISCARD") {
            messages.clear();
        }
        if is_queued || exchange.leaves_transaction_open() {
            open.insert(index, messages);
        } else {
            committed.push((index, messages));
        }
    }
    committed
}

/// Returns each committed write whose text shows that it is not idempotent, with the index of its commit.
pub(super) fn applied(all: &[Exchange]) -> Vec<(usize, &str)> {
    let temporary: Vec<String> = all
        .iter()
        .flat_map(|it| &it.request)
        .map(|it| tokens(it))
        .filter(|it| creates_temporary(it))
        .flatten()
        .collect();
    let mut applied = vec![];
    for (index, messages) in committed(all) {
        let replies = all[index].reply_parts();
        let may_be_empty = replies.iter().any(|it| ["nil", "[]", "size 0"].iter().any(|empty| it.contains(empty)));
        let mut resets = temporary.clone();
        for message in messages {
            let tokens = tokens(message);
            if target(&tokens, may_be_empty).is_some_and(|name| !resets.contains(name)) && !is_shortened(message) {
                applied.push((index, message));
            }
            resets.extend_from_slice(cleared(&tokens));
        }
    }
    applied
}

/// Returns a write that the request `first` has committed, and the index of a request that repeats it. It may be idempotent.
pub(super) fn retried(all: &[Exchange], first: usize) -> Option<(usize, &str)> {
    let Some((_, write)) = applied(all).into_iter().find(|(index, _)| *index == first) else {
        return committed_twice(all, first);
    };
    let has_succeeded = |it: &Exchange| main_reply(it).is_some_and(|it| !is_error(it) && !changes_no_row(it));
    let again =
        (first + 1..all.len()).find(|n| all[*n].request.iter().any(|it| it == write) && has_succeeded(&all[*n]))?;
    (!takes_id(all, again)).then_some((again, write))
}

/// Like [`retried`], for any statement that has changed rows according to the server.
fn committed_twice(all: &[Exchange], first: usize) -> Option<(usize, &str)> {
    let mut commits = committed(all).into_iter();
    let (_, mut original) = commits.find(|(index, _)| *index == first)?;
    let transaction = all[first].earlier(all).take_while(|it| it.leaves_transaction_open()).chain([&all[first]]);
    let writes: Vec<&str> = transaction.filter(|it| changes_rows(it)).filter_map(main_message).collect();
    original.retain(|it| writes.contains(it));
    let changing = (first + 1..all.len()).filter(|index| changes_rows(&all[*index]));
    let retries: Vec<(usize, &str)> = changing
        .filter_map(|index| Some((index, main_message(&all[index]).filter(|it| original.contains(it))?)))
        .collect();
    commits.find_map(|(commit, messages)| {
        let (_, write) = retries.iter().find(|(index, write)| *index <= commit && messages.contains(write))?;
        Some((commit, *write))
    })
}

fn changes_rows(exchange: &Exchange) -> bool {
    exchange.reply_parts().iter().any(|reply| match reply.split(' ').collect::<Vec<_>>()[..] {
        [.., "0"] => false,
        ["CommandComplete", "INSERT" | "UPDATE" | "DELETE" | "MERGE", ..] => true,
        // A `WITH` query that selects the rows that it has changed.
        ["CommandComplete", "SELECT", _] => {
            exchange.request.iter().flat_map(|it| tokens(it)).any(|it| it == "RETURNING")
        }
        _ => false,
    })
}

/// Returns whether the connection of a `retry` has deleted the key or the table of its `write` since the `first` attempt.
pub(super) fn starts_over(all: &[Exchange], first: &Exchange, retry: &Exchange, write: &str) -> bool {
    let since = retry.earlier(all).take_while(|it| it.position > first.position);
    let is_void = |reply: &String| is_error(reply) || ["nil", "0", "CommandComplete DELETE 0"].contains(&&**reply);
    let mut messages = since.filter(|it| !it.reply_parts().iter().any(is_void)).flat_map(|it| &it.request);
    target(&tokens(write), false).is_some_and(|name| messages.any(|it| cleared(&tokens(it)).contains(name)))
}

/// Returns the tokens that name the keys or the tables in which a message undoes additions.
fn cleared(tokens: &[String]) -> &[String] {
    match tokens.first().map(String::as_str) {
        Some("SET" | "LREM") => tokens.get(1..2).unwrap_or_default(),
        Some("DEL" | "UNLINK" | "DELETE" | "TRUNCATE") => &tokens[1..],
        _ => &[],
    }
}

/// Returns whether a request increments a counter whose value then names a key. A repetition only skips an ID.
pub(super) fn takes_id(all: &[Exchange], index: usize) -> bool {
    let ([request], [id]) = (&all[index].request[..], all[index].reply_parts()) else { return false };
    let key = |message: &str| message.split(' ').nth(1).unwrap_or_default().to_owned();
    let has_id = |name: String| name != key(request) && name.split(|c: char| !c.is_alphanumeric()).any(|it| it == id);
    let next = all[index..].iter().find(|it| it.previous == Some(index));
    request.to_ascii_uppercase().starts_with("INCR")
        && next.is_some_and(|it| it.request.iter().any(|it| has_id(key(it))))
}

fn changes_no_row(reply: &str) -> bool {
    ["CommandComplete INSERT 0 0", "CommandComplete UPDATE 0"].contains(&reply)
}

/// Splits a command or a statement, in upper case, and without strings, quotes, parentheses and a leading comment.
fn tokens(message: &str) -> Vec<String> {
    let Some(sql) = statement(message) else { return message.split(' ').map(str::to_ascii_uppercase).collect() };
    let sql = sql.strip_prefix("/*").and_then(|rest| rest.split_once("*/")).map_or(sql, |(_, rest)| rest);
    let parts: Vec<&str> = sql.split('\'').collect();
    // With an unpaired quote, as in a comment, the strings cannot be told from the code.
    let sql = parts.iter().copied().step_by(if parts.len() % 2 == 1 { 2 } else { 1 }).collect::<Vec<_>>().join(" ? ");
    let bare = sql.to_ascii_uppercase().replace('"', "").replace(['(', ')', ',', ';'], " ");
    let spaced = ['=', '+', '-'].iter().fold(bare, |sql, sign| sql.replace(*sign, &format!(" {sign} ")));
    spaced.split_whitespace().map(|it| it.rsplit('.').next().unwrap_or(it).to_owned()).collect()
}

/// Returns whether the end of a statement is unknown, which may make it idempotent.
fn is_shortened(message: &str) -> bool {
    statement(message).is_some_and(|sql| sql.contains('…'))
}

fn creates_temporary(tokens: &[String]) -> bool {
    matches!(tokens, [first, second, ..] if first == "CREATE" && second.starts_with("TEMP"))
}

/// Returns the key or the table that each repetition of a message changes. A pop does not count if it `may_be_empty`.
fn target(tokens: &[String], may_be_empty: bool) -> Option<&String> {
    let words: Vec<&str> = tokens.iter().map(String::as_str).collect();
    let adds = |it: &[&str]| matches!(it, [column, "=", same, "+" | "-"] if column == same);
    match words[..] {
        ["INSERT", "INTO", ..] if !words.windows(2).any(|it| it == ["DO", "UPDATE"]) => tokens.get(2),
        ["UPDATE", ..] if words.windows(4).any(adds) => tokens.get(1),
        [name, .., "0"] if name.contains("BY") => None,
        [name, ..] if ADDITIONS.contains(&name) || POPS.contains(&name) && !may_be_empty => tokens.get(1),
        _ => None,
    }
}

#[cfg(test)]
pub(super) mod tests {
    use tumult_base::Time;
    use tumult_scenario::requests::Reply;

    use super::*;

    /// Returns one connection, whose lines have the form `REQUEST => REPLY; REPLY` and are one second apart.
    pub(in crate::search) fn connection(lines: &[&str]) -> Vec<Exchange> {
        let parts = |text: &str| text.split("; ").map(str::to_owned).collect();
        let exchange = |(index, line): (usize, &&str)| {
            let (request, reply) = line.split_once(" => ").unwrap();
            let reply = Some(Reply { parts: parts(reply), ..Reply::default() });
            Exchange {
                previous: index.checked_sub(1),
                position: index as u64,
                sent: second(index as u64),
                request: parts(request),
                reply,
                is_decoded: true,
                ..Exchange::default()
            }
        };
        lines.iter().enumerate().map(exchange).collect()
    }

    pub(in crate::search) fn second(n: u64) -> Time {
        Time::ZERO + std::time::Duration::from_secs(n)
    }

    fn of(lines: &[&str]) -> Vec<usize> {
        applied(&connection(lines)).into_iter().map(|(index, _)| index).collect()
    }

    #[test]
    fn query_that_selects_its_deleted_rows_is_a_write() {
        let pop = "Query WITH a AS (DELETE FROM q RETURNING n) TABLE a => CommandComplete SELECT 1; ReadyForQuery";
        assert!(retried(&connection(&[pop, pop]), 0).is_some());
    }

    #[test]
    fn any_statement_is_retried_if_it_commits_changed_rows_again() {
        let again = |first: &str, second: &str| {
            let lines = [first, second].map(|reply| format!("Query WITH a AS (b) c => CommandComplete {reply}"));
            retried(&connection(&[&lines[0], &lines[1]]), 0).map(|(index, _)| index)
        };
        let (done, open) = ("DELETE 1; ReadyForQuery", "DELETE 1; ReadyForQuery, in a transaction");
        assert_eq!(again(done, done), Some(1));
        assert_eq!(again(done, "DELETE 0; ReadyForQuery"), None);
        assert_eq!(again("DELETE 0; ReadyForQuery", done), None);
        assert_eq!((again(done, open), again(open, done)), (None, None));
        assert_eq!(again("SELECT 1; ReadyForQuery", "SELECT 1; ReadyForQuery"), None);
    }

    #[test]
    fn counter_is_an_id_only_if_it_names_the_next_key() {
        let is_id = |next| takes_id(&connection(&["INCR n:2 => 2", next]), 0);
        assert!(is_id("HSET user:2 a b => 1") && !is_id("GET n:2 => 2") && !is_id("EXPIRE m 2 => 1"));
    }

    #[test]
    fn write_of_a_transaction_counts_at_its_commit() {
        let insert = "Query INSERT INTO t VALUES (1) => CommandComplete INSERT 0 1; ReadyForQuery, in a transaction";
        assert_eq!(of(&[insert, "Query COMMIT => CommandComplete COMMIT; ReadyForQuery"]), [1]);
        assert!(of(&[insert]).is_empty());
        assert!(of(&[insert, "Query COMMIT => CommandComplete ROLLBACK; ReadyForQuery"]).is_empty());
        assert_eq!(of(&["MULTI => OK", "INCR a => QUEUED", "EXEC => [1]", "INCR a => 2"]), [2, 3]);
        assert!(
            of(&["MULTI; INCR a; EXEC => OK; QUEUED; nil", "MULTI; INCR a => OK; QUEUED", "DISCARD => OK"]).is_empty()
        );
    }

    #[test]
    fn write_that_replaces_its_data_or_changes_nothing_does_not_count() {
        assert_eq!(
            of(&["DEL a; RPUSH a 1 => 0; 1", "DEL b; RPUSH a 1 => 0; 1", "INCRBY a 0 => 0", "SPOP a 2 => []"]),
            [1]
        );
        let insert = "Query /* app */ INSERT INTO t(n) VALUES (1) => CommandComplete INSERT 0 1; ReadyForQuery";
        assert_eq!(of(&[insert]), [0]);
        assert!(
            of(&["Query DELETE FROM t => CommandComplete DELETE 0; ReadyForQuery, in a transaction", insert])
                .is_empty()
        );
        assert!(of(&["Query create temp table t (n int) => ReadyForQuery", insert]).is_empty());
    }

    #[test]
    fn only_writes_that_add_up_count() {
        let counts =
            |sql, result| !of(&[&format!("Query {sql} => CommandComplete {result}; ReadyForQuery")]).is_empty();
        assert!(counts("update t set n=n+1", "UPDATE 1") && !counts("update t set n=m+1", "UPDATE 1"));
        assert!(counts(r#"UPDATE "t" SET "n" = ("t"."n" + 1)"#, "UPDATE 1"));
        assert!(!counts("INSERT INTO t VALUES (1) ON CONFLICT DO NOTHING", "INSERT 0 0"));
        assert!(!counts("INSERT INTO t VALUES (1) ON CONFLICT (n) DO UPDATE SET m = 1", "INSERT 0 1"));
        assert!(counts("INSERT INTO t VALUES ('do update, or do update not')", "INSERT 0 1"));
        assert!(!counts("INSERT INTO t VALUES ($$it's$$) ON CONFLICT (n) DO UPDATE SET m = 1", "INSERT 0 1"));
        assert!(of(&["SET a 1 => OK", "LPOP a => nil", "INCR a => error WRONGTYPE"]).is_empty());
    }
}
