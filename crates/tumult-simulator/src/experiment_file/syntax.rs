//! Parses TOML and TOON, and finds the line of a key in them.

use std::path::Path;

use serde_json::Value;
use serde_toon::{DecodeOptions, Error};
use toml::de::{DeTable, DeValue};
use tumult_journal::check_toon_nesting;

use super::definition::Definition;
use super::problem::Problem;

/// The syntax of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Syntax {
    Toml,
    Toon,
}

impl Syntax {
    /// Returns the syntax that the extension of `file` names.
    pub(super) fn of(file: &str) -> Result<Self, String> {
        match Path::new(file).extension() {
            Some(extension) if extension.eq_ignore_ascii_case("toml") => Ok(Self::Toml),
            Some(extension) if extension.eq_ignore_ascii_case("toon") => Ok(Self::Toon),
            _ => Err(format!("the syntax of `{file}` is unknown: rename it, so that it ends with `.toml` or `.toon`")),
        }
    }
}

/// The text of a file, with its syntax.
#[derive(Debug)]
pub(super) enum Document<'a> {
    Toml(&'a str),
    Toon(Toon<'a>),
}

impl<'a> Document<'a> {
    pub(super) fn new(syntax: Syntax, text: &'a str) -> Self {
        match syntax {
            Syntax::Toml => Self::Toml(text),
            Syntax::Toon => Self::Toon(Toon::new(text)),
        }
    }

    pub(super) fn parse(&self) -> Result<Definition, Problem> {
        match self {
            Self::Toml(text) => {
                let table: toml::Table = text.parse().map_err(|error: toml::de::Error| {
                    let line = line_at(text, error.span().map_or(0, |span| span.start));
                    Problem::in_line(line, format!("invalid TOML: {}", error.message()))
                })?;
                serde_path_to_error::deserialize(table).map_err(|e| of_serde(e.path(), e.inner().message()))
            }
            Self::Toon(toon) => {
                let value = with_integers(toon.value()?);
                serde_path_to_error::deserialize(value).map_err(|e| of_serde(e.path(), &e.inner().to_string()))
            }
        }
    }

    /// Returns the line of a key such as `machines[0].name` or, if it is missing, of its nearest parent.
    pub(super) fn line_of(&self, key: &str) -> usize {
        let steps: Vec<&str> = key.split(['.', '[', ']']).filter(|step| !step.is_empty()).collect();
        match self {
            Self::Toml(text) => line_at(text, toml_offset(text, &steps)),
            Self::Toon(toon) => toon.line_of(&steps),
        }
    }
}

fn line_at(text: &str, offset: usize) -> usize {
    text.bytes().take(offset).filter(|byte| *byte == b'\n').fold(1, |line, _| line + 1)
}

fn toml_offset(text: &str, steps: &[&str]) -> usize {
    let Ok(root) = DeTable::parse(text) else { return 0 };
    let root = DeValue::Table(root.into_inner());
    let (mut value, mut offset) = (&root, 0);
    for step in steps {
        let Some(inner) = step.parse::<usize>().ok().and_then(|n| value.get(n)).or_else(|| value.get(*step)) else {
            break;
        };
        (value, offset) = (inner.get_ref(), inner.span().start);
    }
    offset
}

/// Turns a message of serde into the words of the documentation, and adds the fix where it lacks one.
fn of_serde(path: &serde_path_to_error::Path, message: &str) -> Problem {
    const WORDS: [(&str, &str); 18] = [
        ("unknown field", "unknown key"),
        ("unknown variant", "unknown value"),
        ("invalid type: map", "invalid type: table"),
        ("invalid type: sequence", "invalid type: list"),
        ("invalid type: unit variant", "invalid type: text"),
        ("expected a map", "expected a table"),
        ("expected a sequence", "expected a list"),
        ("expected a string", "expected a string; put it in double quotes"),
        ("expected a boolean", "expected `true` or `false`, without quotes"),
        ("expected f64", "expected a number such as 0.5, without quotes"),
        ("expected u8", "expected a whole number below 256, without quotes"),
        ("expected u64", "expected a whole number, without quotes"),
        ("expected usize", "expected a whole number, without quotes"),
        ("expected a nonzero u8", "expected a whole number from 1 to 255, without quotes"),
        ("expected u16", "expected a whole number below 65536, without quotes"),
        ("expected a nonzero u32", "expected a whole number of at least 1, without quotes"),
        ("expected a nonzero u64", "expected a whole number of at least 1, without quotes"),
        ("expected string only", "expected a string"),
    ];
    let reason = match message.strip_prefix("missing field ") {
        Some(key) => format!("the key {key} is missing; add it"),
        None => WORDS.iter().fold(message.to_owned(), |message, (theirs, ours)| message.replace(theirs, ours)),
    };
    Problem::at(if path.iter().len() == 0 { String::new() } else { path.to_string() }, reason)
}

/// The lines of a TOON file.
///
/// The decoder gives no positions of values. So a position is found as the first line up to which the text has the value.
#[derive(Debug)]
pub(super) struct Toon<'a> {
    lines: Vec<&'a str>,
    /// The number of spaces in a level of indentation.
    indent: usize,
}

impl<'a> Toon<'a> {
    fn new(text: &'a str) -> Self {
        // People separate the items of a list by empty lines. TOON allows only comments there.
        let lines: Vec<&str> =
            text.lines().map(|line| if line.trim().is_empty() { "#" } else { line.trim_end() }).collect();
        let content = lines.iter().filter(|line| !line.trim_start().starts_with('#'));
        let indent = content.map(|line| line.len() - line.trim_start_matches(' ').len()).find(|spaces| *spaces > 0);
        Self { indent: indent.unwrap_or(2), lines }
    }

    /// Decodes the first `count` lines.
    fn decode(&self, count: usize, options: DecodeOptions) -> serde_toon::Result<Value> {
        serde_toon::from_str_with_options(&self.lines[..count].join("\n"), options.with_indent_size(self.indent))
    }

    fn value(&self) -> Result<Value, Problem> {
        check_toon_nesting(&self.lines.join("\n")).map_err(|(line, reason)| Problem::in_line(line, reason))?;
        for (number, line) in (1..).zip(&self.lines).filter(|(_, line)| !line.trim_start().starts_with('#')) {
            surprise(line).map_or(Ok(()), |reason| Err(Problem::in_line(number, reason)))?;
        }
        self.decode(self.lines.len(), DecodeOptions::strict()).map_err(|error| {
            let (line, reason) = match error {
                Error::Syntax { line, msg, .. } | Error::InvalidFormat { line, msg, .. } => (line, self.with_fix(&msg)),
                Error::IndentationError { line, .. } => (line, self.with_fix("wrong indentation")),
                other => (self.lines.len(), self.with_fix(&other.to_string())),
            };
            Problem::in_line(line, format!("invalid TOON: {reason}"))
        })
    }

    /// Returns a message of the decoder in the words of the documentation, followed by the fix.
    fn with_fix(&self, message: &str) -> String {
        let counts = message.split_once("header declares ").and_then(|(_, counts)| counts.split_once(", found "));
        match (message, counts) {
            (m, _) if m.contains("row width") => {
                format!("{m}; write one value for each key, in quotes if it has a comma")
            }
            (_, Some((declared, found))) => format!(
                "the list declares {declared} items, but has {found}; correct the number, and put items with commas in \
                 quotes"
            ),
            (m, _) if m.starts_with("tab ") => format!("tabs not allowed; indent each level by {} spaces", self.indent),
            (m, _) if m.contains("indent") => format!("{m}; indent each level by {} spaces", self.indent),
            (m, _) if m.contains("duplicate") => format!("{m}; remove one of them"),
            (m, _) if m.contains("escape") => format!(r"{m}; write \\ for a backslash in quotes"),
            (m, _) if m.contains("quote") || m.contains("string") => {
                format!(r#"{m}; put the whole value in quotes, write \" inside, and give comments their own lines"#)
            }
            (m, _) => {
                let m = m.trim_start_matches("expected `key: value`, ");
                format!("{m}; expected `key: value`, `key[N]:` before a list of N items, or `- item`")
            }
        }
    }

    fn line_of(&self, steps: &[&str]) -> usize {
        // A text that ends with the header of a list may be invalid.
        let decoded = |count| (1..=count).rev().find_map(|count| self.decode(count, DecodeOptions::lenient()).ok());
        let depth = |count| decoded(count).map_or(0, |value| depth(&value, steps));
        let deepest = depth(self.lines.len());
        let counts: Vec<usize> = (1..=self.lines.len()).collect();
        counts.get(counts.partition_point(|count| depth(*count) != deepest)).copied().unwrap_or(1)
    }
}

/// Returns why the author of a line probably does not mean what TOON reads: a value without quotes takes the rest of its
/// line as it is.
fn surprise(line: &str) -> Option<&'static str> {
    if line.starts_with("---") || line.starts_with("```") {
        return Some("this line looks like YAML or Markdown; remove it");
    }
    let value = line.split_once(": ").map_or(line, |(_, value)| value).trim_start();
    match value.chars().next()? {
        '"' => None,
        '“' | '„' | '‘' | '\'' => {
            Some("these quotation marks would be part of the value; put it in double quotes")
        }
        _ if !value.contains('"') && (value.contains(" #") || value.starts_with('#')) => {
            Some("`#` would be part of the value: comments need their own lines; move it, or put the value in quotes")
        }
        _ => None,
    }
}

/// Converts whole numbers such as `2.0` and `1e3` to integers. TOON has only one kind of number.
fn with_integers(value: Value) -> Value {
    match value {
        Value::Array(items) => items.into_iter().map(with_integers).collect(),
        Value::Object(keys) => keys.into_iter().map(|(key, item)| (key, with_integers(item))).collect(),
        _ => {
            let whole = value.as_f64().filter(|number| value.is_f64() && number.fract() == 0.0 && number.abs() < 9e18);
            whole.map_or(value, |number| Value::from(number as i64))
        }
    }
}

/// Returns the number of `steps` that can be followed from `value`.
fn depth(value: &Value, steps: &[&str]) -> usize {
    let Some((step, rest)) = steps.split_first() else { return 0 };
    let inner = step.parse::<usize>().ok().and_then(|n| value.get(n)).or_else(|| value.get(step));
    inner.map_or(0, |inner| 1 + depth(inner, rest))
}
