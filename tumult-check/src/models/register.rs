//! A register: one value with read, write and compare-and-set.

use std::fmt::Debug;
use std::hash::Hash;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::recorded::{call, from_json, to_json, unknown};
use super::{Access, Model, Recordable};
use crate::ClientId;
use crate::history::Call;

/// One value with read, write and compare-and-set.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | `read` | | the value |
/// | `write` | the new value | |
/// | `cas` | `[expected, new]` | `false` if the value was not the expected one |
///
/// # Examples
///
/// ```
/// use tumult_check::linearizability::check;
/// use tumult_check::models::{Register, RegisterInput, RegisterOutput};
/// use tumult_check::{History, Operation, Outcome};
///
/// let operation = |client, input, output, invoked, completed| {
///     Operation { client, input, outcome: Outcome::Ok(output), invoked, completed: Some(completed) }
/// };
/// let stale_read = History {
///     operations: vec![
///         operation(1, RegisterInput::Write(7), RegisterOutput::Written, 0, 10),
///         operation(2, RegisterInput::Read, RegisterOutput::Value(0), 20, 30),
///     ],
/// };
/// assert!(check(&Register { initial: 0 }, &stale_read).is_violation());
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Register<T> {
    /// The value before the first write.
    pub initial: T,
}

/// An operation on a [`Register`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RegisterInput<T> {
    /// Returns the value.
    Read,
    /// Replaces the value.
    Write(T),
    /// Replaces the value with `new` if it equals `expected`.
    CompareAndSet {
        /// The value that the register must have.
        expected: T,
        /// The value that the register gets.
        new: T,
    },
}

/// A reply from a [`Register`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegisterOutput<T> {
    /// The value that a read returned.
    Value(T),
    /// The write took effect.
    Written,
    /// Whether the compare-and-set replaced the value.
    Swapped(bool),
}

impl<T: Clone + Eq + Hash + Debug> Model for Register<T> {
    type State = T;
    type Input = RegisterInput<T>;
    type Output = RegisterOutput<T>;

    fn initial(&self) -> T {
        self.initial.clone()
    }

    fn step(&self, state: &T, input: &Self::Input, output: Option<&Self::Output>) -> Option<T> {
        let accepts = |answer: &dyn Fn(&Self::Output) -> bool| output.is_none_or(answer);
        match input {
            RegisterInput::Read => {
                accepts(&|o| matches!(o, RegisterOutput::Value(v) if v == state)).then(|| state.clone())
            }
            RegisterInput::Write(value) => accepts(&|o| *o == RegisterOutput::Written).then(|| value.clone()),
            RegisterInput::CompareAndSet { expected, new } => {
                let swapped = state == expected;
                let next = if swapped { new } else { state };
                accepts(&|o| *o == RegisterOutput::Swapped(swapped)).then(|| next.clone())
            }
        }
    }

    fn access(&self, input: &Self::Input) -> Access {
        match input {
            RegisterInput::Read => Access::Read,
            RegisterInput::Write(_) => Access::Write,
            RegisterInput::CompareAndSet { .. } => Access::ReadWrite,
        }
    }

    fn can_observe(&self, input: &Self::Input, output: Option<&Self::Output>, effect: &Self::Input) -> bool {
        let (RegisterInput::Write(written) | RegisterInput::CompareAndSet { new: written, .. }) = effect else {
            return false;
        };
        match (input, output) {
            (RegisterInput::Read, Some(RegisterOutput::Value(value))) => value == written,
            (RegisterInput::CompareAndSet { expected, .. }, Some(RegisterOutput::Swapped(false))) => {
                expected != written
            }
            (RegisterInput::CompareAndSet { expected, .. }, _) => expected == written,
            _ => false,
        }
    }

    fn overwrites(&self, input: &Self::Input) -> bool {
        !matches!(input, RegisterInput::Read)
    }

    fn describe(&self, input: &Self::Input, output: Option<&Self::Output>) -> String {
        match (input, output) {
            (RegisterInput::Read, Some(RegisterOutput::Value(value))) => format!("read → {value:?}"),
            (RegisterInput::Read, _) => "read → ?".to_owned(),
            (RegisterInput::Write(value), Some(_)) => format!("write {value:?}"),
            (RegisterInput::Write(value), None) => format!("write {value:?} → ?"),
            (RegisterInput::CompareAndSet { expected, new }, output) => {
                let answer = match output {
                    Some(RegisterOutput::Swapped(true)) => "",
                    Some(_) => " → not equal",
                    None => " → ?",
                };
                format!("cas {expected:?} to {new:?}{answer}")
            }
        }
    }
}

impl<T: Clone + Eq + Hash + Debug + Serialize + DeserializeOwned> Recordable for Register<T> {
    fn input(_client: ClientId, call: &Call) -> Result<Self::Input, String> {
        match call.f.as_str() {
            "read" => Ok(RegisterInput::Read),
            "write" => from_json(&call.value).map(RegisterInput::Write),
            "cas" => from_json(&call.value).map(|(expected, new)| RegisterInput::CompareAndSet { expected, new }),
            _ => unknown(call, "`read`, `write` or `cas`"),
        }
    }

    fn output(input: &Self::Input, answer: &Value) -> Result<Self::Output, String> {
        Ok(match input {
            RegisterInput::Read => RegisterOutput::Value(from_json(answer)?),
            RegisterInput::Write(_) => RegisterOutput::Written,
            RegisterInput::CompareAndSet { .. } => RegisterOutput::Swapped(*answer != Value::Bool(false)),
        })
    }

    fn call(input: &Self::Input) -> Call {
        match input {
            RegisterInput::Read => call("read", ()),
            RegisterInput::Write(value) => call("write", value),
            RegisterInput::CompareAndSet { expected, new } => call("cas", (expected, new)),
        }
    }

    fn answer(output: &Self::Output) -> Value {
        match output {
            RegisterOutput::Value(value) => to_json(value),
            RegisterOutput::Written => Value::Null,
            RegisterOutput::Swapped(swapped) => (*swapped).into(),
        }
    }
}
