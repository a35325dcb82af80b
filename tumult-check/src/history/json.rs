//! Reads events in JSON: one object per line, objects on several lines, or an array of objects.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::Value;
use serde_json::value::RawValue;

use super::event::ReadError;
use super::fields::Events;
use super::value::number;

/// Whether the first event is a JSON object, after comments and the beginning of an array.
pub(super) fn is_json(text: &str) -> bool {
    let mut rest = text.trim_start();
    while is_comment(rest) {
        rest = rest.split_once('\n').map_or("", |(_, rest)| rest.trim_start());
    }
    let object = rest.strip_prefix('[').unwrap_or(rest).trim_start().strip_prefix('{');
    object.is_some_and(|fields| fields.trim_start().starts_with('"'))
}

fn is_comment(line: &str) -> bool {
    line.starts_with("//") || line.starts_with("# ")
}

/// Adds the objects in `text` to `events`.
pub(super) fn read(text: &str, events: &mut Events) -> Result<(), ReadError> {
    // Comments become empty lines, so that the other lines keep their numbers.
    let lines = || text.lines().map(str::trim).map(|line| if is_comment(line) { "" } else { line });
    // An array, or an object on several lines, is not complete at the end of its first line.
    let starts_value = |line| serde_json::from_str::<Value>(line).is_err_and(|error| error.is_eof());
    if lines().find(|line| !line.is_empty()).is_some_and(|line| line.starts_with('[') || starts_value(line)) {
        return read_values(&lines().map(|line| with_exact_numbers(line) + "\n").collect::<String>(), events);
    }
    for (text, line) in lines().zip(1..).filter(|(text, _)| !text.is_empty()) {
        let value = parse_exactly(&with_exact_numbers(text))
            .map_err(|error| ReadError::new(line, format!("invalid JSON ({error}): expected one object per line")))?;
        events.add(line, value)?;
    }
    Ok(())
}

/// Reads objects that may stand on several lines and in an array.
fn read_values(text: &str, events: &mut Events) -> Result<(), ReadError> {
    let (mut rest, mut line) = (text.trim_end(), 1);
    let mut in_array = false;
    while let Some(next) = rest.chars().next() {
        let mut len = next.len_utf8();
        match next {
            '[' if !in_array => in_array = true,
            ']' if in_array => in_array = false,
            _ if next == ',' || next.is_whitespace() => {}
            _ => {
                let mut values = serde_json::Deserializer::from_str(rest).into_iter::<Value>();
                let invalid = |error: serde_json::Error| {
                    let expected = "expected an array of objects, or one object per line";
                    ReadError::new(line, format!("invalid JSON ({error}): {expected}"))
                };
                let value = values.next().transpose().map_err(invalid)?.unwrap_or_default();
                len = values.byte_offset();
                events.add(line, with_exact_floats(value, &rest[..len]).map_err(invalid)?)?;
            }
        }
        line += rest[..len].matches('\n').count();
        rest = &rest[len..];
    }
    if in_array {
        return Err(ReadError::new(line, "the array is not closed: the file is cut off, or `]` is missing"));
    }
    Ok(())
}

/// Parses a value without rounding its floats.
pub(crate) fn parse_exactly(json: &str) -> serde_json::Result<Value> {
    with_exact_floats(serde_json::from_str(json)?, json)
}

/// Parses the floats of `value` from its text again.
///
/// `serde_json` may get the last digit wrong. Its feature `float_roundtrip` would also change the program under test.
fn with_exact_floats(value: Value, json: &str) -> serde_json::Result<Value> {
    let inner = |text: &RawValue| parse_exactly(text.get());
    match value {
        _ if !has_float(&value) => Ok(value),
        Value::Array(_) => serde_json::from_str::<Vec<&RawValue>>(json)?.into_iter().map(inner).collect(),
        Value::Object(_) => {
            let texts: BTreeMap<String, &RawValue> = serde_json::from_str(json)?;
            texts.into_iter().map(|(name, text)| inner(text).map(|field| (name, field))).collect()
        }
        _ => Ok(json.trim().parse::<f64>().ok().into()),
    }
}

fn has_float(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(has_float),
        Value::Object(fields) => fields.values().any(has_float),
        leaf => leaf.is_f64(),
    }
}

/// Rewrites the numbers in a line that `serde_json` might round.
fn with_exact_numbers(line: &str) -> Cow<'_, str> {
    const EXACT_DIGITS: usize = 15;
    let bytes = line.as_bytes();
    let (mut rewritten, mut copied) = (String::new(), 0);
    let (mut at, mut in_string) = (0, false);
    while let Some(byte) = bytes.get(at) {
        let start = at;
        at += 1;
        match byte {
            b'"' => in_string = !in_string,
            b'\\' => at += 1,
            b'-' | b'0'..=b'9' if !in_string => {
                at += bytes[at..].iter().take_while(|byte| byte.is_ascii_digit() || b"+-.eE".contains(byte)).count();
                let text = &line[start..at];
                let may_round = text.len() > EXACT_DIGITS || text.contains(['e', 'E']);
                if may_round && text.parse::<f64>().is_ok() {
                    rewritten.push_str(&line[copied..start]);
                    rewritten.push_str(&number(text).to_string());
                    copied = at;
                }
            }
            _ => {}
        }
    }
    if copied == 0 { line.into() } else { (rewritten + &line[copied..]).into() }
}
