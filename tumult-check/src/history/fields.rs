//! Converts the maps in a file to events, and notes the fields that they lack.

use serde_json::{Map, Value};

use super::event::{Event, EventType, ReadError, RecordedHistory, pair};
use super::value::{plain, resolve_keywords, without_decimal_points};

/// A history, and the properties of its file that decide whether a verdict on it can be trusted.
pub(crate) struct Recording {
    pub(crate) history: RecordedHistory,
    /// Whether the file says when operations began. Otherwise the history has the earliest possible times.
    pub(crate) has_invocations: bool,
    /// The first field that is misspelt, or that only some events have.
    pub(crate) flaw: Option<ReadError>,
    /// The `invoke` and `ok` events without the field `value`: the first one of each type and operation.
    pub(crate) without_value: Vec<WithoutValue>,
}

/// An event without the field `value`.
pub(crate) struct WithoutValue {
    pub(crate) line: usize,
    pub(crate) f: String,
    pub(crate) is_invocation: bool,
}

/// The events of clients that were read so far.
#[derive(Default)]
pub(super) struct Events {
    list: Vec<Event>,
    flaw: Option<ReadError>,
    without_value: Vec<WithoutValue>,
    /// The first line without a process, and whether any line has one.
    without_process: Option<usize>,
    has_process: bool,
}

impl Events {
    /// Adds the map that begins in `line`, unless it belongs to the nemesis.
    pub(super) fn add(&mut self, line: usize, mut value: Value) -> Result<(), ReadError> {
        without_decimal_points(&mut value);
        let Value::Object(mut fields) = value else {
            return Err(ReadError::new(line, "not an event: expected a map with `process`, `type`, `f` and `value`"));
        };
        let misspelt = misspelt(&fields).map(|reason| ReadError::new(line, reason));
        let (value, key) = (fields.remove("value"), fields.remove("key").unwrap_or_default());
        let mut field = |name: &str| plain(fields.remove(name).unwrap_or_default());
        let invalid = |name, value: &Value, expected| {
            ReadError::new(line, format!("invalid `{name}` {value}: expected {expected}"))
        };
        let process = match field("process") {
            Value::Null => None,
            Value::String(name) if name == "nemesis" => return Ok(()),
            value => Some(whole(&value).ok_or_else(|| invalid("process", &value, "a non-negative integer"))?),
        };
        let kind = field("type");
        let name = kind.as_str().map(|name| name.rsplit('/').next().unwrap_or(name).trim().to_ascii_lowercase());
        let kind = match name.as_deref() {
            Some("invoke") => EventType::Invoke,
            Some("ok") => EventType::Ok,
            Some("fail") => EventType::Fail,
            Some("info") => EventType::Info,
            _ => return Err(invalid("type", &kind, "`invoke`, `ok`, `fail` or `info`")),
        };
        let f = match field("f") {
            Value::Null => "txn".to_owned(),
            Value::String(name) => name,
            value => return Err(invalid("f", &value, "the name of an operation")),
        };
        let time = match field("time") {
            // Jepsen's library of histories writes -1 for a missing time.
            value if value.is_null() || value == -1 => None,
            value => {
                Some(whole(&value).ok_or_else(|| invalid("time", &value, "a non-negative number of nanoseconds"))?)
            }
        };
        self.flaw = self.flaw.take().or(misspelt);
        self.has_process |= process.is_some();
        self.without_process = self.without_process.or(process.is_none().then_some(line));
        if value.is_none() && matches!(kind, EventType::Invoke | EventType::Ok) {
            self.note_missing_value(WithoutValue { line, f: f.clone(), is_invocation: kind == EventType::Invoke });
        }
        let (process, value) = (process.unwrap_or(0), value.unwrap_or_default());
        self.list.push(Event { process, kind, f, value, key, time, line });
        Ok(())
    }

    fn note_missing_value(&mut self, event: WithoutValue) {
        // No model has more kinds of events, so a history with more is refused anyway.
        const KINDS_MAX: usize = 32;
        let is_same = |other: &WithoutValue| other.f == event.f && other.is_invocation == event.is_invocation;
        if self.without_value.len() < KINDS_MAX && !self.without_value.iter().any(is_same) {
            self.without_value.push(event);
        }
    }

    /// Joins the events to operations.
    pub(super) fn finish(mut self) -> Result<Recording, ReadError> {
        let values = self.list.iter_mut().flat_map(|event| [&mut event.value, &mut event.key]);
        resolve_keywords(&mut values.collect::<Vec<_>>());
        let without_process = self.without_process.filter(|_| self.has_process);
        let without_process = without_process
            .map(|line| ReadError::new(line, "the event has no `process`, but other events have one: add it"));
        let flaw = self.flaw.or(without_process).or_else(|| unordered_without_time(&self.list));
        let has_invocations = self.list.iter().any(|event| event.kind == EventType::Invoke);
        // A misspelt field explains why the events do not fit together.
        let history = pair(self.list).map_err(|error| flaw.clone().unwrap_or(error))?;
        Ok(Recording { history, has_invocations, flaw, without_value: self.without_value })
    }
}

/// Finds an event without a time in a file whose lines are not in the order of time.
fn unordered_without_time(events: &[Event]) -> Option<ReadError> {
    let without = events.iter().find(|event| event.time.is_none())?;
    let reason = "the event has no `time`, and the other events are not in the order of their times: add it";
    (!events.iter().filter_map(|event| event.time).is_sorted()).then(|| ReadError::new(without.line, reason))
}

/// Describes a field whose name resembles that of a missing field.
fn misspelt(fields: &Map<String, Value>) -> Option<String> {
    let mut missing = ["process", "value", "key", "time"].into_iter().filter(|name| !fields.contains_key(*name));
    missing.find_map(|name| {
        let found = fields.keys().find(|found| resembles(found, name))?;
        Some(format!("the event has `{found}`, but no `{name}`: rename the field"))
    })
}

/// Whether `found` abbreviates `name`, or differs from it in case, by one letter, or by the order of two letters.
fn resembles(found: &str, name: &str) -> bool {
    let (found, name) = (found.trim().trim_start_matches(':').as_bytes(), name.as_bytes());
    let same = |(a, b): &(&u8, &u8)| a.eq_ignore_ascii_case(b);
    let start = found.iter().zip(name).take_while(same).count();
    let (found, name) = (&found[start..], &name[start..]);
    let end = found.iter().rev().zip(name.iter().rev()).take_while(same).count();
    match (&found[..found.len() - end], &name[..name.len() - end]) {
        ([] | [_], [] | [_]) => true,
        ([a, b], [c, d]) => (a, b) == (d, c),
        _ => found.is_empty() && start >= 3,
    }
}

/// Reads a whole number, which spreadsheets write as text.
fn whole(value: &Value) -> Option<u64> {
    value.as_u64().or_else(|| value.as_str()?.trim().parse().ok())
}

#[cfg(test)]
mod tests {
    use super::resembles;

    #[test]
    fn only_near_misses_resemble_a_field() {
        for found in ["val", "Value", "values", "vaule", "valu", "vlue", ":value", "value "] {
            assert!(resembles(found, "value"), "{found}");
        }
        for (found, name) in [("type", "time"), ("timeout", "time"), ("f", "key"), ("valid?", "value"), ("", "key")] {
            assert!(!resembles(found, name), "{found}");
        }
    }
}
