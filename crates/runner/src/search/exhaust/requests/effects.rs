//! Finds the writes to Postgres and Redis that do harm if they are repeated.

use std::collections::BTreeMap;

use super::shape::{is_error, statement};
use tumult_scenario::requests::Exchange;

/// The commands of Redis whose repetition changes the data again.
const COMMANDS: [&str; 15] = [
    "APPEND",
    "DECR",
    "DECRBY",
    "HINCRBY",
    "HINCRBYFLOAT",
    "INCR",
    "INCRBY",
    "INCRBYFLOAT",
    "LPOP",
    "LPUSH",
    "RPOP",
    "RPUSH",
    "SPOP",
    "XADD",
    "ZINCRBY",
];

/// Returns each such message that has certainly taken effect, with the index of the request that has committed it.
pub(super) fn applied(all: &[Exchange]) -> Vec<(usize, &str)> {
    // The writes of the open transactions, by the latest request of each.
    let (mut open, mut applied) = (BTreeMap::<usize, Vec<&str>>::new(), vec![]);
    for (index, exchange) in all.iter().enumerate() {
        let earlier = exchange.previous.and_then(|previous| open.remove(&previous));
        let has = |command: &str| exchange.request.iter().any(|it| it.eq_ignore_ascii_case(command));
        let replies = exchange.reply_parts();
        let is_queued = (earlier.is_some() || has("MULTI")) && !has("EXEC") && !has("DISCARD");
        let is_postgres = replies.last().is_some_and(|it| it.starts_with("ReadyForQuery"));
        let mut writes = earlier.unwrap_or_default();
        if !replies.iter().any(|it| it.starts_with("CommandComplete") && it.ends_with(" 0")) {
            let counts = |it: &&str| {
                if is_postgres { statement(it).is_some_and(is_cumulative) } else { is_cumulative_command(it) }
            };
            writes.extend(exchange.request.iter().map(String::as_str).filter(counts));
        }
        let has_failed = |it: &String| is_error(it) || ["nil", "CommandComplete ROLLBACK"].contains(&&**it);
        if replies.is_empty() || replies.iter().any(has_failed) || has("DISCARD") {
            writes.clear();
        }
        let stays_open = if is_postgres { exchange.leaves_transaction_open() } else { is_queued };
        if stays_open {
            open.insert(index, writes);
        } else {
            applied.extend(writes.into_iter().map(|it| (index, it)));
        }
    }
    applied
}

fn is_cumulative_command(message: &str) -> bool {
    message.split_once(' ').is_some_and(|(name, _)| COMMANDS.iter().any(|it| it.eq_ignore_ascii_case(name)))
}

/// Returns whether a statement inserts rows, or adds to a column. The end of a shortened one may say otherwise.
fn is_cumulative(sql: &str) -> bool {
    let spaced =
        ['=', '+', '-'].iter().fold(sql.to_ascii_uppercase(), |sql, sign| sql.replace(*sign, &format!(" {sign} ")));
    let words: Vec<&str> = spaced.split_whitespace().collect();
    match words.first() {
        Some(&"INSERT") => !sql.ends_with('…') && !spaced.contains("DO UPDATE"),
        Some(&"UPDATE") => words.windows(4).any(|it| matches!(it, [column, "=", same, "+" | "-"] if column == same)),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use tumult_scenario::requests::Reply;

    use super::*;

    /// Returns the applied writes of one connection, whose lines have the form `REQUEST => REPLY; REPLY`.
    fn of(lines: &[&str]) -> Vec<usize> {
        let parts = |text: &str| text.split("; ").map(str::to_owned).collect();
        let exchange = |(index, line): (usize, &&str)| {
            let (request, reply) = line.split_once(" => ").unwrap();
            let reply = Some(Reply { parts: parts(reply), ..Reply::default() });
            Exchange { previous: index.checked_sub(1), request: parts(request), reply, ..Exchange::default() }
        };
        applied(&lines.iter().enumerate().map(exchange).collect::<Vec<_>>())
            .into_iter()
            .map(|(index, _)| index)
            .collect()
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
    fn only_writes_that_add_up_count() {
        let counts =
            |sql, result| !of(&[&format!("Query {sql} => CommandComplete {result}; ReadyForQuery")]).is_empty();
        assert!(counts("update t set n=n+1", "UPDATE 1") && !counts("update t set n=m+1", "UPDATE 1"));
        assert!(!counts("INSERT INTO t VALUES (1) ON CONFLICT DO NOTHING", "INSERT 0 0"));
        assert!(!counts("INSERT INTO t VALUES (1) ON CONFLICT (n) DO UPDATE SET m = 1", "INSERT 0 1"));
        assert!(of(&["SET a 1 => OK", "LPOP a => nil", "INCR a => error WRONGTYPE"]).is_empty());
    }
}
