//! A log: a list that grows at its end and is read from any offset.

use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::recorded::{call, from_json, to_json, unknown};
use super::{Access, Model, Recordable};
use crate::ClientId;
use crate::history::Call;

/// An append-only list that can be read from any offset. It is initially empty.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | `append` | the entry | `{"offset": n}`, if the log returns offsets |
/// | `read` | the first offset; 0 if missing | all entries from there to the end |
#[derive(Clone, Debug, Default)]
pub struct Log<T>(PhantomData<T>);

impl<T> Log<T> {
    /// Creates the model.
    pub fn new() -> Self {
        Self(PhantomData)
    }
}

/// An operation on a [`Log`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LogInput<T> {
    /// Adds an entry at the end.
    Append(T),
    /// Returns all entries from an offset to the end.
    Read {
        /// The first offset, counted from 0.
        from: usize,
    },
}

/// A reply from a [`Log`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogOutput<T> {
    /// The entry was added.
    Appended,
    /// The entry was added at this offset.
    Offset(usize),
    /// The entries from the requested offset to the end.
    Entries(Vec<T>),
}

impl<T: Clone + Eq + Hash + Debug> Model for Log<T> {
    type State = Vec<T>;
    type Input = LogInput<T>;
    type Output = LogOutput<T>;

    fn initial(&self) -> Vec<T> {
        vec![]
    }

    fn step(&self, state: &Vec<T>, input: &LogInput<T>, output: Option<&LogOutput<T>>) -> Option<Vec<T>> {
        let accepted = match (input, output) {
            (_, None) | (LogInput::Append(_), Some(LogOutput::Appended)) => true,
            (LogInput::Append(_), Some(LogOutput::Offset(offset))) => *offset == state.len(),
            (LogInput::Read { from }, Some(LogOutput::Entries(entries))) => {
                state.get(*from..).unwrap_or_default() == entries
            }
            _ => false,
        };
        let appended = match input {
            LogInput::Append(entry) => Some(entry),
            LogInput::Read { .. } => None,
        };
        accepted.then(|| state.iter().chain(appended).cloned().collect())
    }

    fn access(&self, input: &LogInput<T>) -> Access {
        match input {
            // The answer may be the offset, which depends on the earlier entries.
            LogInput::Append(_) => Access::ReadWrite,
            LogInput::Read { .. } => Access::Read,
        }
    }

    fn can_observe(&self, input: &LogInput<T>, output: Option<&LogOutput<T>>, effect: &LogInput<T>) -> bool {
        let LogInput::Append(appended) = effect else { return false };
        match (input, output) {
            // An entry before the offset moves those that are read.
            (LogInput::Read { from }, Some(LogOutput::Entries(entries))) => *from > 0 || entries.contains(appended),
            (_, Some(LogOutput::Offset(offset))) => *offset > 0,
            _ => false,
        }
    }

    fn can_lead_to(&self, state: &Vec<T>, input: &LogInput<T>, output: &LogOutput<T>) -> bool {
        match (input, output) {
            (LogInput::Read { from }, LogOutput::Entries(entries)) => {
                entries.starts_with(state.get(*from..).unwrap_or_default())
            }
            (_, LogOutput::Offset(offset)) => *offset >= state.len(),
            _ => true,
        }
    }

    fn state_bytes(&self, state: &Vec<T>) -> usize {
        size_of_val(state) + state.capacity() * size_of::<T>()
    }

    fn describe(&self, input: &LogInput<T>, output: Option<&LogOutput<T>>) -> String {
        let name = match input {
            LogInput::Append(entry) => format!("append {entry:?}"),
            LogInput::Read { from: 0 } => "read".to_owned(),
            LogInput::Read { from } => format!("read from {from}"),
        };
        match output {
            None => format!("{name} → ?"),
            Some(LogOutput::Appended) => name,
            Some(LogOutput::Offset(offset)) => format!("{name} → offset {offset}"),
            Some(LogOutput::Entries(entries)) => format!("{name} → {entries:?}"),
        }
    }
}

impl<T: Clone + Eq + Hash + Debug + Serialize + DeserializeOwned> Recordable for Log<T> {
    fn input(_client: ClientId, call: &Call) -> Result<LogInput<T>, String> {
        match call.f.as_str() {
            "append" => from_json(&call.value).map(LogInput::Append),
            // Jepsen writes an empty list or a placeholder here, which is no offset.
            "read" => Ok(LogInput::Read { from: call.value.as_u64().unwrap_or(0) as usize }),
            _ => unknown(call, "`append` or `read`"),
        }
    }

    fn output(input: &LogInput<T>, answer: &Value) -> Result<LogOutput<T>, String> {
        match input {
            LogInput::Append(_) => {
                let offset = answer.get("offset").and_then(Value::as_u64);
                Ok(offset.map_or(LogOutput::Appended, |offset| LogOutput::Offset(offset as usize)))
            }
            LogInput::Read { .. } if answer.is_null() => Ok(LogOutput::Entries(vec![])),
            LogInput::Read { .. } => from_json(answer).map(LogOutput::Entries),
        }
    }

    fn call(input: &LogInput<T>) -> Call {
        match input {
            LogInput::Append(entry) => call("append", entry),
            LogInput::Read { from } => call("read", from),
        }
    }

    fn answer(output: &LogOutput<T>) -> Value {
        match output {
            LogOutput::Appended => Value::Null,
            LogOutput::Offset(offset) => json!({ "offset": offset }),
            LogOutput::Entries(entries) => to_json(entries),
        }
    }
}
