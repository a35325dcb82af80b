//! The values of an experiment file that have a text form of their own: durations, dates, commands and names.

use std::fmt;
use std::str::FromStr;
use std::time::{Duration, UNIX_EPOCH};

use serde::Deserialize;
use serde::de::{self, Deserializer, SeqAccess, Visitor};
use unicode_normalization::UnicodeNormalization as _;

use super::problem::lookalike;

/// The longest duration. Sums of a few durations must fit into virtual time.
pub(super) const SPAN_MAX: Duration = Duration::from_hours(365 * 24);

/// A duration with its unit, such as `250ms`, `1.5s` or `2min`.
#[derive(Clone, Copy, Debug, PartialEq)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Duration"))]
pub(super) struct Span(#[cfg_attr(test, schemars(with = "String"))] pub(super) Duration);

impl<'de> Deserialize<'de> for Span {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        const EXPECTED: &str = "a number with a unit, such as \"250ms\", \"1.5s\" or \"2min\"";
        let TextOrList::Text(text) = deserializer.deserialize_any(Expecting(EXPECTED))? else {
            return Err(de::Error::invalid_type(de::Unexpected::Seq, &EXPECTED));
        };
        match tumult_base::parse_duration(&text) {
            Ok(duration) if duration <= SPAN_MAX => Ok(Self(duration)),
            Ok(_) => Err(de::Error::custom(format!("`{text}` is too long: expected at most 365 days"))),
            Err(why) => Err(de::Error::custom(format!("invalid duration `{text}`: {why}"))),
        }
    }
}

/// The number of a signal, which is written as its name.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct StopSignal(pub(super) u32);

impl FromStr for StopSignal {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        tumult_images::signal_number(text).map(Self)
    }
}

/// A date such as `2027-03-01`, or a time such as `2027-03-01T12:00:00Z`, in nanoseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Date(pub(super) i64);

impl FromStr for Date {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let time =
            humantime::parse_rfc3339_weak(&format!("{text}{}", if text.contains(':') { "" } else { "T00:00:00" }));
        let ns = time.ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok()?.as_nanos().try_into().ok());
        ns.map(Self)
            .ok_or_else(|| format!("invalid date `{text}`: expected one such as \"2027-03-01\", from 1970 to 2261"))
    }
}

/// A value of the library that has a name, such as a kind of workload.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Named<T>(pub(super) T);

impl<'de, T: FromStr<Err: fmt::Display>> Deserialize<'de> for Named<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map(Self).map_err(de::Error::custom)
    }
}

/// Returns the names of values, for the schema.
#[cfg(test)]
pub(super) fn names_of(values: impl Iterator<Item = impl ToString>) -> Vec<String> {
    values.map(|value| value.to_string()).collect()
}

/// Reads a title. The seeds follow from it, so its spaces and accents get one form, however an editor has saved them.
pub(super) fn title<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Ok(String::deserialize(deserializer)?.split_whitespace().collect::<Vec<_>>().join(" ").nfc().collect())
}

/// A program and its arguments: a list, or a string that is split using shell rules. It is not run in a shell.
#[derive(Clone, Debug, Default, PartialEq)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Command"))]
pub(super) struct Words(#[cfg_attr(test, schemars(with = "TextOrList"))] pub(super) Vec<String>);

impl<'de> Deserialize<'de> for Words {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let words = match deserializer.deserialize_any(Expecting("a command, as a string or a list of strings"))? {
            TextOrList::List(words) => words,
            TextOrList::Text(text) => split(&text).map_err(de::Error::custom)?,
        };
        if words.first().is_none_or(String::is_empty) {
            return Err(de::Error::custom("the command is empty; name a program"));
        }
        Ok(Self(words))
    }
}

fn split(command: &str) -> Result<Vec<String>, String> {
    if let Some(name) = command.chars().find_map(lookalike) {
        return Err(format!("the command contains {name}, or write the command as a list"));
    }
    let words = shlex::split(command).ok_or("the command has an unclosed quote; add the closing quote")?;
    match operator(command) {
        Some(operator) => Err(format!(
            "`{operator}` needs a shell, but the command does not run in one; write `sh -c '…'`, or put the word in \
             quotes"
        )),
        None => Ok(words),
    }
}

/// Returns the first character of `command` that a shell would interpret, and splitting does not.
fn operator(command: &str) -> Option<char> {
    let (mut quote, mut chars) = (None, command.chars());
    while let Some(c) = chars.next() {
        match (quote, c) {
            (Some(open), _) if c == open => quote = None,
            (Some('\''), _) => {}
            (_, '\\') => drop(chars.next()),
            (None, '\'' | '"') => quote = Some(c),
            (_, '$' | '`') | (None, '|' | '&' | ';' | '<' | '>') => return Some(c),
            _ => {}
        }
    }
    None
}

/// A name, or a list of names.
#[derive(Clone, Debug, Default, PartialEq)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Names(#[cfg_attr(test, schemars(with = "TextOrList"))] pub(super) Vec<String>);

impl<'de> Deserialize<'de> for Names {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match deserializer.deserialize_any(Expecting("a name, or a list of names"))? {
            TextOrList::Text(name) => Ok(Self(vec![name])),
            TextOrList::List(names) if names.is_empty() => Err(de::Error::custom("the list is empty; add a name")),
            TextOrList::List(names) => Ok(Self(names)),
        }
    }
}

#[derive(Debug, Deserialize, PartialEq)]
#[serde(untagged, expecting = "expected a string, or a list of strings")]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
pub(super) enum TextOrList {
    Text(String),
    List(Vec<String>),
}

/// Reads a [`TextOrList`]. The field describes the value for errors.
struct Expecting(&'static str);

impl<'de> Visitor<'de> for Expecting {
    type Value = TextOrList;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<TextOrList, E> {
        Ok(TextOrList::Text(text.to_owned()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<TextOrList, A::Error> {
        Vec::deserialize(de::value::SeqAccessDeserializer::new(items)).map(TextOrList::List)
    }
}
