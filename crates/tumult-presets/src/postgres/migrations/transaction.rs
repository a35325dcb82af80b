//! Decides from its statements whether a file can run in a transaction.

/// The relation of a statement to a transaction around its file.
enum Relation {
    Indifferent,
    Needs,
    /// Some forms or later uses of the statement fail in a transaction.
    MayFail,
    Excludes,
}

/// Returns whether a transaction may enclose `sql`.
pub(super) fn fits(mut sql: &str) -> bool {
    let (mut is_needed, mut may_fail) = (false, false);
    while !sql.is_empty() {
        let words = next_statement(&mut sql);
        match relation(&words.iter().map(String::as_str).collect::<Vec<_>>()) {
            Relation::Indifferent => {}
            Relation::Needs => is_needed = true,
            Relation::MayFail => may_fail = true,
            Relation::Excludes => return false,
        }
    }
    is_needed || !may_fail
}

fn relation(words: &[&str]) -> Relation {
    let has = |phrase: &[&str]| words.windows(phrase.len()).any(|window| window == phrase);
    match words {
        ["begin" | "start" | "rollback" | "vacuum" | "discard", ..] if !has(&["to"]) => Relation::Excludes,
        ["create" | "drop", "database" | "tablespace" | "subscription", ..] | ["alter", "system", ..] => {
            Relation::Excludes
        }
        ["do", ..] if (has(&["commit"]) || has(&["rollback"])) && !has(&["on", "commit"]) => Relation::Excludes,
        ["create" | "drop" | "alter" | "reindex", ..] if has(&["concurrently"]) => Relation::Excludes,
        // These belong to scripts for `psql`, which has no implicit transaction.
        _ if has(&["\\"]) || has(&["from", "stdin"]) => Relation::Excludes,
        ["lock" | "savepoint" | "declare", ..] | ["set", "local" | "constraints", ..] => Relation::Needs,
        _ if has(&["on", "commit"]) => Relation::Needs,
        ["call" | "cluster" | "reindex", ..] | ["alter", "database" | "subscription", ..] => Relation::MayFail,
        _ if has(&["add", "value"]) || has(&["timescaledb", "continuous"]) => Relation::MayFail,
        _ => Relation::Indifferent,
    }
}

/// Removes the first statement from `sql`, and returns its words and backslashes in lowercase. Comments and quoted text
/// have no words, except for the body of `DO`.
fn next_statement(sql: &mut &str) -> Vec<String> {
    let mut words: Vec<String> = vec![];
    while let Some(first) = sql.chars().next() {
        let (token, rest) = sql.split_at(token_len(sql, first).unwrap_or(sql.len()));
        *sql = rest;
        if first == ';' {
            break;
        }
        if first == '$' && words.first().is_some_and(|word| word == "do") {
            words.extend(token.split(|c| !is_of_word(c)).filter(|word| !word.is_empty()).map(str::to_lowercase));
        } else if first == '\\' || token.chars().all(is_of_word) {
            words.push(token.to_lowercase());
        }
    }
    words
}

/// Returns the length of the first token, or `None` if it extends to the end.
fn token_len(sql: &str, first: char) -> Option<usize> {
    let closed_by = |quote: &str| Some(sql[quote.len()..].find(quote)? + 2 * quote.len());
    match sql.as_bytes() {
        [b'-', b'-', ..] => sql.find(['\r', '\n']),
        [b'/', b'*', ..] => comment_len(sql.as_bytes()),
        [b'e' | b'E', b'\'', ..] => escape_string_len(sql.as_bytes()),
        [b'\'' | b'"', ..] => closed_by(&sql[..1]),
        [b'$', ..] => {
            let end = 1 + sql[1..].find(|c| !is_of_word(c))?;
            if sql[end..].starts_with('$') { closed_by(&sql[..=end]) } else { Some(end) }
        }
        _ if is_of_word(first) => sql.find(|c| !is_of_word(c) && c != '$'),
        _ => Some(first.len_utf8()),
    }
}

/// Returns the length of a block comment, which can contain others.
fn comment_len(sql: &[u8]) -> Option<usize> {
    let (mut len, mut depth) = (2, 1);
    while depth > 0 {
        (len, depth) = match sql.get(len..len + 2)? {
            b"/*" => (len + 2, depth + 1),
            b"*/" => (len + 2, depth - 1),
            _ => (len + 1, depth),
        };
    }
    Some(len)
}

fn escape_string_len(sql: &[u8]) -> Option<usize> {
    let mut len = 2;
    loop {
        match sql.get(len..)? {
            [b'\\', ..] | [b'\'', b'\'', ..] => len += 2,
            [b'\'', ..] => return Some(len + 1),
            _ => len += 1,
        }
    }
}

fn is_of_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}
