//! Captured values in SQL.

use regex_lite::Regex;

use super::{Refusal, Slot, has_only};

/// The rules by which a server reads quotes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super) struct Dialect {
    pub(in super::super) is_postgres: bool,
    /// Whether a backslash begins an escape in an ordinary string. Both servers have a setting for this.
    pub(in super::super) has_escapes: bool,
}

/// A part of a statement that lasts until a closing mark.
#[derive(Clone, Copy, Debug)]
enum Span<'a> {
    Quoted {
        quote: char,
        has_escapes: bool,
    },
    /// A string between two tags such as `$body$`. After `DO` or `AS`, it contains statements.
    Dollars {
        tag: &'a str,
        is_code: bool,
    },
    Comment {
        end: &'static str,
    },
}

impl Dialect {
    pub(super) fn encode(self, slot: Slot<'_>) -> Result<String, Refusal> {
        let text = &slot.value.text;
        if self.is_postgres && text.contains('\0') {
            return Err("PostgreSQL's text cannot contain a zero byte; exclude it from the group");
        }
        match self.open_span(slot.before) {
            // Two minus signs would begin a comment.
            None if slot.allows_syntax && is_list(text) && slot.before.ends_with('-') && text.starts_with('-') => {
                Ok(format!(" {text}"))
            }
            None if slot.allows_syntax && is_list(text) => Ok(text.clone()),
            None => Ok(format!("'{}'", escape(text, '\'', self.has_escapes))),
            Some((Span::Quoted { quote, has_escapes }, _)) => Ok(escape(text, quote, has_escapes)),
            Some((Span::Comment { .. }, _)) => Ok(text.replace(['\n', '\r', '\0', '*', '/'], " ")),
            Some((Span::Dollars { tag, is_code }, inside)) => {
                let encoded = if is_code { self.encode(Slot { before: inside, ..slot })? } else { text.clone() };
                let end = format!("{inside}{encoded}{}", slot.after).find(tag);
                if end.is_some_and(|end| end < inside.len() + encoded.len()) {
                    return Err("it would end the dollar quotes; use single quotes, or another tag");
                }
                Ok(encoded)
            }
        }
    }

    /// Returns the span that is open at the end of `sql`, and its contents so far.
    fn open_span(self, sql: &str) -> Option<(Span<'_>, &str)> {
        let mut at = 0;
        while let Some(next) = sql[at..].chars().next() {
            let Some((span, mark_len)) = self.opening(&sql[..at], &sql[at..]) else {
                at += next.len_utf8();
                continue;
            };
            let inside = &sql[at + mark_len..];
            let Some(len) = span.len_in(inside) else { return Some((span, inside)) };
            at += mark_len + len;
        }
        None
    }

    /// Returns the span that `rest` begins with, and the length of its opening mark.
    fn opening<'a>(self, before: &str, rest: &'a str) -> Option<(Span<'a>, usize)> {
        let quoted = |quote, has_escapes| Some((Span::Quoted { quote, has_escapes }, 1));
        match (rest.as_bytes(), self.is_postgres) {
            ([b'\'', ..], true) => quoted('\'', self.has_escapes || last_word(before).eq_ignore_ascii_case("e")),
            ([quote @ (b'\'' | b'"'), ..], false) => quoted(char::from(*quote), self.has_escapes),
            ([quote @ b'"', ..], true) | ([quote @ b'`', ..], false) => quoted(char::from(*quote), false),
            ([b'-', b'-', ..], true) | ([b'-', b'-', b' ' | b'\t', ..] | [b'#', ..], false) => {
                Some((Span::Comment { end: "\n" }, 1))
            }
            ([b'/', b'*', ..], _) => Some((Span::Comment { end: "*/" }, 2)),
            ([b'$', ..], true) if last_word(before).is_empty() => {
                let (name, _) = rest[1..].split_once('$').filter(|(name, _)| has_only(name, "_"))?;
                let is_code = matches!(&*last_word(before.trim_end()).to_lowercase(), "do" | "as" | "plpgsql");
                let tag = &rest[..name.len() + 2];
                Some((Span::Dollars { tag, is_code }, tag.len()))
            }
            _ => None,
        }
    }
}

impl Span<'_> {
    /// Returns the length of the contents and the closing mark, if `text` has that mark.
    fn len_in(self, text: &str) -> Option<usize> {
        match self {
            Self::Dollars { tag: end, .. } | Self::Comment { end } => text.find(end).map(|at| at + end.len()),
            Self::Quoted { quote, has_escapes } => {
                let mut chars = text.char_indices().peekable();
                while let Some((at, c)) = chars.next() {
                    if c == '\\' && has_escapes {
                        chars.next();
                    } else if c == quote && chars.next_if(|(_, next)| *next == quote).is_none() {
                        return Some(at + 1);
                    }
                }
                None
            }
        }
    }
}

fn last_word(text: &str) -> &str {
    text.rsplit(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default()
}

fn escape(text: &str, quote: char, has_escapes: bool) -> String {
    let doubled = text.replace(quote, &format!("{quote}{quote}"));
    if has_escapes { doubled.replace('\\', r"\\") } else { doubled }
}

/// Returns whether a text is a number, a name, a string in quotes, or a list of these.
fn is_list(text: &str) -> bool {
    const ITEM: &str = r#"\s*([-+]?[\d.]+([eE][-+]?\d+)?|([\w.]|'[^'\\]*'|"[^"\\]*")+)\s*"#;
    let matches_list = || {
        let items = format!("{ITEM}(,{ITEM})*");
        Regex::new(&format!(r"^({items}|\({items}\)|\[{items}\])$")).expect("the pattern is valid").is_match(text)
    };
    !text.is_empty() && has_only(text, "_") || matches_list()
}
