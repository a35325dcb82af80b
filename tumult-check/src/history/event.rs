//! Events of a recorded history, and the operations that they form.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;
use serde_json::Value;

use super::{ClientId, History, Operation, Outcome};
use crate::printable;

/// A history as stored in a file: operations are names with JSON values.
pub type RecordedHistory = History<Call, Value>;

/// A requested operation in a [`RecordedHistory`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Call {
    /// The name of the operation, such as `read`.
    pub f: String,
    /// The part of the object that the operation uses; `null` if there is only one.
    pub key: Value,
    /// The arguments.
    pub value: Value,
    /// The line of the invocation in the file, from 1; 0 if the history was not read from a file.
    pub line: usize,
}

/// The kind of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum EventType {
    Invoke,
    Ok,
    Fail,
    Info,
}

/// One line of a history.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Event {
    pub(super) process: ClientId,
    #[serde(rename = "type")]
    pub(super) kind: EventType,
    pub(super) f: String,
    pub(super) value: Value,
    #[serde(skip_serializing_if = "Value::is_null")]
    pub(super) key: Value,
    pub(super) time: Option<u64>,
    #[serde(skip)]
    pub(super) line: usize,
}

/// A history that cannot be read or checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadError {
    line: usize,
    reason: String,
    text: String,
}

impl ReadError {
    /// An error at `line`, counted from 1, with the reason and the fix.
    pub(crate) fn new(line: usize, reason: impl Into<String>) -> Self {
        Self { line, reason: printable(&reason.into()), text: String::new() }
    }

    /// Adds the text of the line.
    pub(crate) fn quoting(mut self, file: &str) -> Self {
        let line = file.lines().nth(self.line.saturating_sub(1)).unwrap_or_default().trim();
        self.text = line.chars().take(120).collect();
        if self.text.len() < line.len() {
            self.text.push('…');
        }
        self.text = printable(&self.text.replace('\t', " "));
        self
    }

    /// Adds a sentence to the reason.
    pub(crate) fn with_hint(mut self, hint: &str) -> Self {
        self.reason = format!("{}. {hint}", self.reason);
        self
    }

    /// Returns the line number, starting at 1; 0 if the history does not come from a file, or the error concerns all of
    /// it.
    pub fn line(&self) -> usize {
        self.line
    }
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.line > 0 {
            write!(f, "line {}: ", self.line)?;
        }
        f.write_str(&self.reason)?;
        if self.text.is_empty() { Ok(()) } else { write!(f, "\n  {}", self.text) }
    }
}

impl std::error::Error for ReadError {}

/// Joins the invocations and the completions of each process.
pub(super) fn pair(mut events: Vec<Event>) -> Result<RecordedHistory, ReadError> {
    if events.iter().any(|event| event.time.is_none()) {
        events.iter_mut().zip(0..).for_each(|(event, time)| event.time = Some(time));
    }
    events.sort_by_key(|event| event.time);
    let only_completions = !events.iter().any(|event| event.kind == EventType::Invoke);
    let mut operations: Vec<Operation<Call, Value>> = vec![];
    // For each process the position of its pending operation and the time of its last completion.
    let mut processes: BTreeMap<ClientId, (Option<usize>, u64)> = BTreeMap::new();
    for event in events {
        let Event { process: client, kind, f, value, key, time, line } = event;
        let time = time.unwrap_or_default();
        let (pending, last) = processes.entry(client).or_default();
        if kind == EventType::Invoke || only_completions {
            if let Some(open) = pending.map(|at| &operations[at].input) {
                return Err(ReadError::new(
                    line,
                    format!(
                        "process {client} invokes `{f}` while its `{}` of line {} is pending: write an `ok`, `fail` or `info` event for it first",
                        open.f, open.line
                    ),
                ));
            }
            *pending = Some(operations.len());
            let input = Call { f: f.clone(), key: key.clone(), value: value.clone(), line };
            // Without invocations an operation may have started as soon as the previous one had completed.
            let invoked = if only_completions { *last } else { time };
            operations.push(Operation { client, input, outcome: Outcome::Unknown, invoked, completed: None });
        }
        if kind == EventType::Invoke {
            continue;
        }
        let Some(operation) = pending.take().map(|at| &mut operations[at]) else {
            let reason =
                format!("process {client} completes `{f}` without an invocation: add its `invoke` event before");
            return Err(ReadError::new(line, reason));
        };
        *last = time;
        if !key.is_null() && key != operation.input.key {
            let Call { key: invoked, line: at, .. } = &operation.input;
            let reason = format!(
                "process {client} completes `{f}` of key {key}, but its invocation in line {at} has the key {invoked}: \
                 write the same `key` in both events"
            );
            return Err(ReadError::new(line, reason));
        }
        match kind {
            EventType::Invoke | EventType::Info => continue,
            EventType::Ok if f != operation.input.f => {
                let Call { f: invoked, line: at, .. } = &operation.input;
                let reason = format!("process {client} completes `{f}`, but invoked `{invoked}` in line {at}");
                return Err(ReadError::new(line, reason));
            }
            EventType::Ok => operation.outcome = Outcome::Ok(value),
            EventType::Fail => operation.outcome = Outcome::Failed,
        }
        operation.completed = Some(time);
    }
    operations.sort_by_key(|operation| operation.invoked);
    Ok(History { operations })
}
