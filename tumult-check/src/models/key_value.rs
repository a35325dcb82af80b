//! A key-value store with get, put, append and compare-and-set.

use serde_json::Value;

use super::recorded::{call, from_json, unknown};
use super::{Access, Model, Recordable};
use crate::ClientId;
use crate::history::Call;

/// Strings by key, with get, put, append and compare-and-set. A missing key has the empty string as its value.
///
/// For values other than strings, use [`Keyed`](super::Keyed) with a [`Register`](super::Register).
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | `get` | | the value |
/// | `put`, `append` | the string | |
/// | `cas` | `[expected, new]` | `false` if the value was not the expected one |
///
/// The key is the `key` of the event. `null` is the empty string, and values other than strings stand for their JSON
/// text.
///
/// # Examples
///
/// ```
/// use tumult_check::linearizability::check;
/// use tumult_check::models::{KeyValue, KeyValueInput, KeyValueOperation, KeyValueOutput};
/// use tumult_check::{History, Operation, Outcome};
///
/// let append = |client, text: &str, invoked| Operation {
///     client,
///     input: KeyValueInput { key: "x".into(), operation: KeyValueOperation::Append(text.into()) },
///     outcome: Outcome::Ok(KeyValueOutput::Done),
///     invoked,
///     completed: Some(invoked + 10),
/// };
/// let mut get = append(1, "", 20);
/// get.input.operation = KeyValueOperation::Get;
/// get.outcome = Outcome::Ok(KeyValueOutput::Value("b".into()));
///
/// let lost_append = History { operations: vec![append(1, "a", 0), append(2, "b", 5), get] };
/// assert!(check(&KeyValue, &lost_append).is_violation());
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyValue;

/// An operation on a [`KeyValue`] store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct KeyValueInput {
    /// The key that is read or changed.
    pub key: String,
    /// The operation on its value.
    pub operation: KeyValueOperation,
}

/// An operation on the value of a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum KeyValueOperation {
    /// Returns the value.
    Get,
    /// Replaces the value.
    Put(String),
    /// Adds a string at the end of the value.
    Append(String),
    /// Replaces the value with `new` if it equals `expected`.
    CompareAndSet {
        /// The value that the key must have.
        expected: String,
        /// The value that the key gets.
        new: String,
    },
}

/// A reply from a [`KeyValue`] store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyValueOutput {
    /// The value.
    Value(String),
    /// The put or the append took effect.
    Done,
    /// Whether the compare-and-set replaced the value.
    Swapped(bool),
}

impl Model for KeyValue {
    type State = String;
    type Input = KeyValueInput;
    type Output = KeyValueOutput;

    fn initial(&self) -> String {
        String::new()
    }

    fn step(&self, state: &String, input: &KeyValueInput, output: Option<&KeyValueOutput>) -> Option<String> {
        let (next, accepted) = match (&input.operation, output) {
            (KeyValueOperation::Get, None) => (state.clone(), true),
            (KeyValueOperation::Get, Some(output)) => {
                // Compare first: most reads are tried in several states.
                let right = matches!(output, KeyValueOutput::Value(value) if value == state);
                return right.then(|| state.clone());
            }
            (KeyValueOperation::Put(value), output) => (value.clone(), output.is_none_or(is_done)),
            (KeyValueOperation::Append(text), output) => ([state.as_str(), text].concat(), output.is_none_or(is_done)),
            (KeyValueOperation::CompareAndSet { expected, new }, output) => {
                let swapped = state == expected;
                let next = if swapped { new } else { state };
                (next.clone(), output.is_none_or(|output| *output == KeyValueOutput::Swapped(swapped)))
            }
        };
        accepted.then_some(next)
    }

    fn key(&self, input: &KeyValueInput) -> Option<String> {
        Some(input.key.clone())
    }

    fn access(&self, input: &KeyValueInput) -> Access {
        match input.operation {
            KeyValueOperation::Get => Access::Read,
            KeyValueOperation::Put(_) | KeyValueOperation::Append(_) => Access::Write,
            KeyValueOperation::CompareAndSet { .. } => Access::ReadWrite,
        }
    }

    fn can_observe(&self, input: &KeyValueInput, output: Option<&KeyValueOutput>, effect: &KeyValueInput) -> bool {
        let seen = match (&input.operation, output) {
            (KeyValueOperation::Get, Some(KeyValueOutput::Value(value))) => value,
            (KeyValueOperation::CompareAndSet { .. }, Some(KeyValueOutput::Swapped(false))) => return true,
            (KeyValueOperation::CompareAndSet { expected, .. }, _) => expected,
            _ => return false,
        };
        match &effect.operation {
            KeyValueOperation::Get => false,
            KeyValueOperation::Append(text) => seen.contains(text.as_str()),
            // Appends may follow.
            KeyValueOperation::Put(new) | KeyValueOperation::CompareAndSet { new, .. } => {
                seen.starts_with(new.as_str())
            }
        }
    }

    fn overwrites(&self, input: &KeyValueInput) -> bool {
        matches!(input.operation, KeyValueOperation::Put(_) | KeyValueOperation::CompareAndSet { .. })
    }

    fn can_lead_to(&self, state: &String, input: &KeyValueInput, output: &KeyValueOutput) -> bool {
        match (&input.operation, output) {
            (KeyValueOperation::Get, KeyValueOutput::Value(seen))
            | (KeyValueOperation::CompareAndSet { expected: seen, .. }, KeyValueOutput::Swapped(true)) => {
                seen.starts_with(state.as_str())
            }
            _ => true,
        }
    }

    fn state_bytes(&self, state: &String) -> usize {
        size_of::<String>() + state.capacity()
    }

    fn describe(&self, input: &KeyValueInput, output: Option<&KeyValueOutput>) -> String {
        let key = &input.key;
        let name = match &input.operation {
            KeyValueOperation::Get => format!("get {key}"),
            KeyValueOperation::Put(value) => format!("put {key} {value:?}"),
            KeyValueOperation::Append(text) => format!("append {key} {text:?}"),
            KeyValueOperation::CompareAndSet { expected, new } => format!("cas {key} {expected:?} to {new:?}"),
        };
        match output {
            None => format!("{name} → ?"),
            Some(KeyValueOutput::Value(value)) => format!("{name} → {value:?}"),
            Some(KeyValueOutput::Swapped(false)) => format!("{name} → not equal"),
            Some(KeyValueOutput::Done | KeyValueOutput::Swapped(true)) => name,
        }
    }
}

fn is_done(output: &KeyValueOutput) -> bool {
    *output == KeyValueOutput::Done
}

/// The string that a JSON value stands for.
fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

impl Recordable for KeyValue {
    fn input(_client: ClientId, call: &Call) -> Result<KeyValueInput, String> {
        let operation = match call.f.as_str() {
            "get" => KeyValueOperation::Get,
            "put" => KeyValueOperation::Put(text(&call.value)),
            "append" => KeyValueOperation::Append(text(&call.value)),
            "cas" => {
                let (expected, new): (Value, Value) = from_json(&call.value)?;
                KeyValueOperation::CompareAndSet { expected: text(&expected), new: text(&new) }
            }
            _ => return unknown(call, "`get`, `put`, `append` or `cas`"),
        };
        Ok(KeyValueInput { key: text(&call.key), operation })
    }

    fn output(input: &KeyValueInput, answer: &Value) -> Result<KeyValueOutput, String> {
        Ok(match input.operation {
            KeyValueOperation::Get => KeyValueOutput::Value(text(answer)),
            KeyValueOperation::Put(_) | KeyValueOperation::Append(_) => KeyValueOutput::Done,
            KeyValueOperation::CompareAndSet { .. } => KeyValueOutput::Swapped(*answer != Value::Bool(false)),
        })
    }

    fn call(input: &KeyValueInput) -> Call {
        let call = match &input.operation {
            KeyValueOperation::Get => call("get", ()),
            KeyValueOperation::Put(value) => call("put", value),
            KeyValueOperation::Append(text) => call("append", text),
            KeyValueOperation::CompareAndSet { expected, new } => call("cas", (expected, new)),
        };
        Call { key: input.key.clone().into(), ..call }
    }

    fn answer(output: &KeyValueOutput) -> Value {
        match output {
            KeyValueOutput::Value(value) => value.clone().into(),
            KeyValueOutput::Done => Value::Null,
            KeyValueOutput::Swapped(swapped) => (*swapped).into(),
        }
    }
}
