//! [`Problem`]: a mistake in an experiment file, and its message.

use std::fmt::{self, Write as _};

/// Maximum number of characters of a line that a message quotes.
const QUOTED_LEN_MAX: usize = 160;

/// A mistake in an experiment file.
#[derive(Debug)]
pub(super) struct Problem {
    place: Place,
    /// The reason and the fix.
    reason: String,
}

#[derive(Debug)]
enum Place {
    /// A line, counted from 1.
    Line(usize),
    /// The path of a key, such as `machines[0].name`; empty for the whole file.
    Key(String),
}

impl Problem {
    pub(super) fn in_line(line: usize, reason: impl Into<String>) -> Self {
        Self { place: Place::Line(line), reason: reason.into() }
    }

    pub(super) fn with_advice(self, advice: &str) -> Self {
        Self { reason: format!("{}; {advice}", self.reason), ..self }
    }

    pub(super) fn at(key: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { place: Place::Key(key.into()), reason: reason.into() }
    }

    /// Returns the message, which quotes the line of `text`. `line_of` returns the line of a key.
    pub(super) fn message(&self, file: &str, text: &str, line_of: impl FnOnce(&str) -> usize) -> String {
        let line = match &self.place {
            Place::Line(line) => *line,
            Place::Key(key) if key.is_empty() => 1,
            Place::Key(key) => line_of(key),
        };
        let mut message = printable(&format!("{file}:{line}: {self}"));
        let quoted = text.lines().nth(line - 1).unwrap_or_default();
        if let Some(name) = quoted.chars().find_map(lookalike) {
            write!(message, "; the line contains {name}").expect("writing to a String cannot fail");
        }
        if !quoted.trim().is_empty() {
            let quoted: String = quoted.chars().take(QUOTED_LEN_MAX).collect();
            write!(message, "\n{line:>5} | {}", printable(&quoted)).expect("writing to a String cannot fail");
        }
        message
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.place {
            Place::Key(key) if !key.is_empty() => write!(f, "`{key}`: {}", self.reason),
            _ => f.write_str(&self.reason),
        }
    }
}

/// Describes `c` if word processors and web pages put it in the place of an ASCII character.
pub(super) fn lookalike(c: char) -> Option<&'static str> {
    let name = match c {
        '“' | '”' | '„' | '‘' | '’' => "typographic quotation marks: write \" or '",
        '–' | '—' | '−' => "a typographic dash: write -",
        '\u{a0}' | '\u{202f}' | '\u{2000}'..='\u{200a}' | '\u{3000}' => "a special space: write a plain one",
        '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' => "an invisible character: type the line again",
        _ => return None,
    };
    Some(name)
}

/// Replaces the characters that would control a terminal by escapes.
pub(super) fn printable(text: &str) -> String {
    let mut shown = String::new();
    for c in text.chars() {
        if c.is_control() && c != '\t' {
            shown.extend(c.escape_default());
        } else {
            shown.push(c);
        }
    }
    shown
}
