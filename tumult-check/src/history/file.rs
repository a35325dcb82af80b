//! Reads and writes files with histories.

use std::borrow::Cow;

use serde_json::Value;

use super::edn::Reader;
use super::event::{Event, EventType, ReadError, RecordedHistory};
use super::fields::{Events, Recording};
use super::{Operation, Outcome, json, log};

/// Reads a history from JSON lines, EDN or Jepsen's text log. The [module](super) describes the formats.
///
/// # Errors
///
/// The error names the first line that cannot be read, the reason and the fix.
///
/// # Examples
///
/// ```
/// use tumult_check::{Outcome, history};
///
/// let history = history::read(
///     r#"
///     {:process 0, :type :invoke, :f :read}   ; no :index and no :time
///     {:process 0, :type :ok, :f :read, :value 3}
///     "#,
/// )?;
/// assert_eq!(history.operations[0].outcome, Outcome::Ok(3.into()));
///
/// let error = history::read(r#"{"process":0,"type":"began","f":"read"}"#).unwrap_err();
/// assert!(error.to_string().starts_with("line 1: invalid `type` \"began\": expected `invoke`, `ok`, `fail` or `info`"));
/// # Ok::<(), history::ReadError>(())
/// ```
pub fn read(text: &str) -> Result<RecordedHistory, ReadError> {
    read_recording(text).map(|recording| recording.history)
}

/// Reads a history, and the properties of its file.
pub(crate) fn read_recording(text: &str) -> Result<Recording, ReadError> {
    let text = &*unquoted(text.trim_start_matches('\u{feff}'));
    let mut events = Events::default();
    let read = if json::is_json(text) {
        json::read(text, &mut events)
    } else if is_edn(text) {
        edn(Reader::new(text, 1), &mut events)
    } else {
        log::read(text, &mut events)
    };
    read.and_then(|()| events.finish()).map_err(|error| error.quoting(text))
}

/// Whether the first form is a map, or a collection of maps. A line of a log may begin with a bracket too.
fn is_edn(text: &str) -> bool {
    let mut reader = Reader::new(text, 1);
    if matches!(reader.peek(), Ok(Some('[' | '('))) {
        reader.next();
    }
    matches!(reader.peek(), Err(_) | Ok(None | Some('{' | '#' | '[' | ']' | ')')))
}

/// Removes the quotes in which spreadsheets save lines that contain commas or quotes.
fn unquoted(text: &str) -> Cow<'_, str> {
    if !text.trim_start().starts_with("\"{") {
        return text.into();
    }
    let unquoted = |line: &str| {
        let content = line.trim().strip_prefix('"').and_then(|line| line.strip_suffix('"'));
        content.map_or_else(|| line.to_owned(), |content| content.replace("\"\"", "\"")) + "\n"
    };
    text.lines().map(unquoted).collect()
}

/// Maps one after the other, or in one vector or list.
fn edn(mut reader: Reader<'_>, events: &mut Events) -> Result<(), ReadError> {
    let mut close = None;
    while let Some(next) = reader.peek()? {
        match (next, close) {
            ('[', None) => close = Some(']'),
            ('(', None) => close = Some(')'),
            (next, Some(expected)) if next == expected => close = None,
            _ => {
                let line = reader.line;
                events.add(line, reader.form()?)?;
                continue;
            }
        }
        reader.next();
    }
    match close {
        Some(close) => Err(ReadError::new(reader.line, format!("the history is not closed: add `{close}`"))),
        None => Ok(()),
    }
}

/// Writes a history as JSON lines, in the order of the events.
///
/// # Examples
///
/// ```
/// use tumult_check::history;
///
/// let lines = r#"{"process":0,"type":"invoke","f":"write","value":3,"time":1200}
/// {"process":0,"type":"ok","f":"write","value":null,"time":5100}
/// "#;
/// assert_eq!(history::write(&history::read(lines)?), lines);
/// # Ok::<(), history::ReadError>(())
/// ```
pub fn write(history: &RecordedHistory) -> String {
    let mut events = vec![];
    for Operation { client, input, outcome, invoked, completed } in &history.operations {
        let mut push = |kind, value: &Value, time| {
            let (f, key, value) = (input.f.clone(), input.key.clone(), value.clone());
            events.push(Event { process: *client, kind, f, value, key, time: Some(time), line: 0 });
        };
        push(EventType::Invoke, &input.value, *invoked);
        let (kind, value) = match outcome {
            Outcome::Ok(value) => (EventType::Ok, value),
            Outcome::Failed => (EventType::Fail, &input.value),
            Outcome::Unknown => (EventType::Info, &input.value),
        };
        push(kind, value, completed.unwrap_or(*invoked));
    }
    events.sort_by_key(|event| event.time);
    let line = |event| serde_json::to_string(event).expect("an event has no map with keys other than strings") + "\n";
    events.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::read;

    const EVENTS: [&str; 2] = [
        r#"{"process": 0, "type": "invoke", "f": "read"}"#,
        r#"{"process": 0, "type": "ok", "f": "read", "value": [1, {"a": "b"}]}"#,
    ];

    #[test]
    fn json_is_read_in_each_layout() {
        let lines = EVENTS.join("\n");
        let expected = read(&lines).unwrap();
        assert_eq!(expected.operations.len(), 1);
        for text in [
            lines.replace('\n', "\r\n"),
            format!("// recorded on Monday\n# by a client\n{lines}"),
            format!("[{}]", EVENTS.join(",")),
            format!("[\n{}\n]\n", EVENTS.join(",\n")),
            lines.replace(", ", ",\n  "),
            lines.replace("\"process\": 0", "\"process\": 0.0").replace("[1", "[1.0"),
            format!("\"{}\"\r\n", lines.replace('"', "\"\"").replace('\n', "\"\r\n\"")),
            lines.replace("\"process\": 0", "\"process\": \"0\""),
            lines.replace("\"ok\"", "\"Ok \""),
        ] {
            let mut history = read(&text).unwrap_or_else(|error| panic!("{error} in\n{text}"));
            history.operations[0].input.line = 1;
            assert_eq!(history, expected, "{text}");
        }
    }

    #[test]
    fn other_formats_are_refused_with_the_expected_ones() {
        for text in ["process,type,f,value\n0,invoke,read,1", "```json\n{}\n```", "process: 0", "0 :invoke :read"] {
            let error = read(text).unwrap_err().to_string();
            assert!(error.starts_with("line 1: not an event: expected a JSON object, an EDN map, or"), "{error}");
        }
    }

    #[test]
    fn invalid_json_is_reported_with_its_line() {
        let line = |text: &str| read(text).unwrap_err().line();
        assert_eq!(line(&format!("{}\n{{\"process\": 0,\n", EVENTS[0])), 2);
        assert_eq!(line(&format!("[\n{},\n{{\"process\" 0}}\n]", EVENTS[0])), 3);
        assert_eq!(line(&EVENTS[0].replace('0', "0.5")), 1);
        assert_eq!(line(&EVENTS[0].replace('0', "-1")), 1);
    }
}
