//! Tells the code of an SQL statement from its values and comments, and recognizes the control of transactions.

use tumult_base::fixed_words;
use tumult_base::message::{Isolation, Meaning, Operation, Verb};

use crate::text;

/// The two dialects differ in their strings and comments.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    Postgres,
    MySql,
}

#[derive(PartialEq, Eq)]
enum Token {
    Code,
    String,
    Comment,
}

/// A statement, which can be executed several times.
pub(crate) struct Statement {
    operation: Operation,
    /// Its beginning, without the indentation and the line breaks of its source code.
    pub(crate) line: String,
}

impl Statement {
    pub(crate) fn new(bytes: &[u8], dialect: Dialect) -> Self {
        let [whole, code] = split(&String::from_utf8_lossy(bytes), dialect);
        let mut words: Vec<&str> =
            fixed_words(&code).filter(|word| !["NULL", "TRUE", "FALSE"].contains(word)).collect();
        words.dedup();
        let pieces: Vec<&[u8]> = bytes.split(u8::is_ascii_whitespace).filter(|piece| !piece.is_empty()).collect();
        let operation =
            Operation { kind: words.join(" "), parts: vec![whole], verb: verb(&words), targets: targets(&code) };
        Self { operation, line: text(&pieces.join(&b' ')) }
    }

    /// Returns the meaning of an execution.
    pub(crate) fn with(&self, parameters: Vec<String>) -> Meaning {
        let mut operation = self.operation.clone();
        operation.parts.extend(parameters);
        Meaning::Operation(operation)
    }

    /// Describes an execution of a prepared statement, which repeats only its beginning.
    pub(crate) fn describe(&self, parameters: &[String]) -> String {
        const SHOWN: usize = 160;
        let start: String = self.line.chars().take(SHOWN).chain(self.line.chars().nth(SHOWN).map(|_| '…')).collect();
        if parameters.is_empty() { start } else { format!("{start} with {}", parameters.join(" | ")) }
    }
}

fn verb(words: &[&str]) -> Verb {
    let level = if words.contains(&"SERIALIZABLE") { Isolation::Serializable } else { Isolation::Weaker };
    let isolation = words.windows(2).any(|pair| pair == ["ISOLATION", "LEVEL"]).then_some(level);
    match (words, isolation) {
        (["BEGIN", ..] | ["START", "TRANSACTION", ..], _) => Verb::Begin(isolation),
        (["COMMIT" | "END"] | ["COMMIT" | "END", "WORK" | "TRANSACTION"], _) => Verb::Commit,
        (["ROLLBACK" | "ABORT"] | ["ROLLBACK" | "ABORT", "WORK" | "TRANSACTION"], _) => Verb::Rollback,
        (["SET", "SESSION", "CHARACTERISTICS", ..], Some(level)) => Verb::IsolateSession(level),
        (["SET", ..], Some(level)) => Verb::Isolate(level),
        ([] | ["SELECT"], _) => Verb::Ping,
        _ => Verb::Statement,
    }
}

/// Returns the tables that the `code` of a statement writes to, in lower case and without their schemas.
fn targets(code: &str) -> Vec<String> {
    let unquoted = format!("_ {}", code.replace(['"', '`'], ""));
    let words = unquoted.split(|c: char| !c.is_alphanumeric() && !"_.".contains(c));
    let words: Vec<&str> = words.filter(|word| !["", "ONLY"].contains(word)).collect();
    let table = |three: &[&str]| match three {
        ["FOR" | "DO" | "KEY" | "ON" | "THEN", "UPDATE", _] => None,
        [_, "INTO" | "UPDATE" | "COPY", name] | ["DELETE", "FROM", name] => {
            Some(name.rsplit('.').next()?.to_lowercase())
        }
        _ => None,
    };
    words.windows(3).filter_map(table).collect()
}

/// Returns a statement without its comments, and its code in upper case, which also lacks the strings. Text in dollar quotes
/// is usually code.
fn split(statement: &str, dialect: Dialect) -> [String; 2] {
    let (mut whole, mut code, mut rest) = (String::new(), String::new(), statement);
    let is_mysql = dialect == Dialect::MySql;
    let after = |text, end| str::split_once(text, end).map_or("", |(_, after)| after);
    while let Some(first) = rest.chars().next() {
        let others = &rest[first.len_utf8()..];
        let (token, next) = match first {
            '-' if others.starts_with('-') => (Token::Comment, after(others, "\n")),
            '#' if is_mysql => (Token::Comment, after(others, "\n")),
            '/' if others.starts_with('*') => (Token::Comment, after(&others[1..], "*/")),
            '\'' | '"' if is_mysql => (Token::String, after_string(others, first, true)),
            'E' | 'e' if others.starts_with('\'') && !code.ends_with(char::is_alphanumeric) => {
                (Token::String, after_string(&others[1..], '\'', true))
            }
            '\'' => (Token::String, after_string(others, first, false)),
            '"' | '`' => (Token::Code, after_string(others, first, false)),
            _ => (Token::Code, others),
        };
        let source = &rest[..rest.len() - next.len()];
        whole.push_str(if token == Token::Comment { " " } else { source });
        code.push_str(if token == Token::Code { source } else { " " });
        rest = next;
    }
    [whole, code.to_ascii_uppercase()]
}

/// Returns the text that follows the closing `quote` of a string.
fn after_string(text: &str, quote: char, has_escapes: bool) -> &str {
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        if c == '\\' && has_escapes || c == quote && chars.as_str().starts_with(quote) {
            chars.next();
        } else if c == quote {
            break;
        }
    }
    chars.as_str()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn operation(text: &str, dialect: Dialect) -> Operation {
        Statement::new(text.as_bytes(), dialect).operation
    }

    #[test]
    fn kind_has_no_values_and_no_comments() {
        for (text, dialect) in [
            ("-- don't\ninsert into \"t\" values ($1, 'a''b\\') /* it's */ returning id", Dialect::Postgres),
            ("INSERT INTO t VALUES (E'a''\\'b', NULL, '--') RETURNING id", Dialect::Postgres),
            ("# don't\nINSERT INTO `t` VALUES ('a\\'b', \"it's\", 7) RETURNING id", Dialect::MySql),
        ] {
            assert_eq!(operation(text, dialect).kind, "INSERT INTO T VALUES RETURNING ID", "{text}");
        }
    }

    #[test]
    fn quoted_name_begins_no_string_and_no_comment() {
        for (text, dialect) in [
            ("UPDATE \"x's\" SET \"y--z\" = 'value'", Dialect::Postgres),
            ("UPDATE `x's` SET `y#z` = 'value'", Dialect::MySql),
        ] {
            let operation = operation(text, dialect);
            assert_eq!([&operation.kind, &operation.parts[0]], ["UPDATE X S SET Y Z", text]);
        }
    }

    #[test]
    fn targets_are_the_written_tables() {
        for (text, targets) in [
            ("update only public.\"Job_list\" set a = 'into b'", "job_list"),
            ("WITH x AS (DELETE FROM a RETURNING *) INSERT INTO b(n) TABLE x ON CONFLICT DO UPDATE SET n = 1", "a b"),
            ("SELECT * FROM a FOR UPDATE SKIP LOCKED", ""),
        ] {
            assert_eq!(operation(text, Dialect::Postgres).targets.join(" "), targets, "{text}");
        }
    }

    #[test]
    fn only_code_controls_a_transaction() {
        for (text, verb) in [
            ("/* app */ commit;", Verb::Commit),
            ("ROLLBACK", Verb::Rollback),
            ("ROLLBACK TO s1", Verb::Statement),
            ("COMMIT PREPARED 'a'", Verb::Statement),
            ("BEGIN; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", Verb::Begin(Some(Isolation::Serializable))),
            ("BEGIN -- not ISOLATION LEVEL SERIALIZABLE", Verb::Begin(None)),
            ("SET TRANSACTION ISOLATION LEVEL READ COMMITTED", Verb::Isolate(Isolation::Weaker)),
        ] {
            assert_eq!(operation(text, Dialect::Postgres).verb, verb, "{text}");
        }
    }
}
