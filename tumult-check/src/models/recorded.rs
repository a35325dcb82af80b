//! Conversion between the operations of a model and recorded events.

use std::fmt;
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use super::Model;
use crate::history::{Call, ReadError, RecordedHistory, parse_exactly};
use crate::{ClientId, History, Operation};

/// A model whose operations can be written to a file and read from it.
///
/// All models of this module implement it; a table in the documentation of each lists the names and the values. The
/// errors are the reason and the fix; the line is added to them.
///
/// For a model of your own, `impl Recordable for MyModel {}` is sufficient. Its operations are then written as their
/// `Debug` text, and cannot be read back.
#[diagnostic::on_unimplemented(
    message = "the operations of `{Self}` cannot be written to a file",
    note = "for a model of your own, add `impl Recordable for {Self} {{}}`"
)]
pub trait Recordable: Model {
    /// Converts a recorded invocation by `client`.
    ///
    /// # Errors
    ///
    /// The model has no such operation, or the arguments are invalid.
    fn input(_client: ClientId, call: &Call) -> Result<Self::Input, String> {
        Err(unreadable::<Self>(&call.f))
    }

    /// Converts the recorded reply to `input`.
    ///
    /// # Errors
    ///
    /// The reply is invalid.
    fn output(input: &Self::Input, _answer: &Value) -> Result<Self::Output, String> {
        Err(unreadable::<Self>(&format!("{input:?}")))
    }

    /// Returns the event that records the invocation of `input`.
    fn call(input: &Self::Input) -> Call {
        Call { f: format!("{input:?}"), ..Call::default() }
    }

    /// Returns the value that records `output`.
    fn answer(output: &Self::Output) -> Value {
        format!("{output:?}").into()
    }
}

fn unreadable<M: ?Sized>(operation: &str) -> String {
    let model = std::any::type_name::<M>();
    format!("cannot read the operation `{operation}`: implement `Recordable::input` and `output` for {model}")
}

/// Converts a history that was read from a file to operations of the model `M`.
///
/// # Errors
///
/// The history contains an operation that `M` does not have. The error names the line.
pub fn from_recorded<M: Recordable>(recorded: &RecordedHistory) -> Result<History<M::Input, M::Output>, ReadError> {
    let convert = |operation: &Operation<Call, Value>| {
        let line = |reason| ReadError::new(operation.input.line, reason);
        let input = M::input(operation.client, &operation.input).map_err(line)?;
        let outcome = operation.outcome.map(|answer| M::output(&input, answer)).transpose().map_err(line)?;
        Ok(operation.with(input, outcome))
    };
    Ok(History { operations: recorded.operations.iter().map(convert).collect::<Result<_, _>>()? })
}

/// Converts a history of the model `M` to one that [`history::write`](crate::history::write) accepts.
///
/// # Examples
///
/// ```
/// use tumult_check::models::{Register, RegisterInput, RegisterOutput, to_recorded};
/// use tumult_check::{History, Operation, Outcome, history};
///
/// let write = Operation {
///     client: 0,
///     input: RegisterInput::Write(3),
///     outcome: Outcome::Ok(RegisterOutput::Written),
///     invoked: 10,
///     completed: Some(20),
/// };
/// let lines = history::write(&to_recorded::<Register<i32>>(&History { operations: vec![write] }));
/// assert!(lines.starts_with(r#"{"process":0,"type":"invoke","f":"write","value":3,"time":10}"#));
/// ```
pub fn to_recorded<M: Recordable>(history: &History<M::Input, M::Output>) -> RecordedHistory {
    history.map(M::call, M::answer)
}

/// Any JSON value, as an element of a model. It is cheap to clone, and equal values have equal texts.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Json(Arc<str>);

impl From<Value> for Json {
    fn from(mut value: Value) -> Self {
        // The order of the fields is that of the file if any package enables `serde_json/preserve_order`.
        value.sort_all_objects();
        Self(value.to_string().into())
    }
}

impl Default for Json {
    /// `null`.
    fn default() -> Self {
        Self::from(Value::Null)
    }
}

impl fmt::Debug for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        parse_exactly(&self.0).map_err(serde::ser::Error::custom)?.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Value::deserialize(deserializer).map(Self::from)
    }
}

/// A call without a key.
pub(crate) fn call(f: &str, value: impl Serialize) -> Call {
    Call { f: f.to_owned(), value: to_json(value), ..Call::default() }
}

/// Converts an element of a model for a file.
pub(crate) fn to_json(value: impl Serialize) -> Value {
    serde_json::to_value(value).unwrap_or_else(|error| error.to_string().into())
}

/// Converts an element of a file to one of a model.
pub(crate) fn from_json<T: DeserializeOwned>(value: &Value) -> Result<T, String> {
    T::deserialize(value).map_err(|error| format!("invalid value {value}: {error}"))
}

/// The error for an operation that a model does not have.
pub(crate) fn unknown<T>(call: &Call, expected: &str) -> Result<T, String> {
    Err(format!("unknown operation `{}`: expected {expected}", call.f))
}
