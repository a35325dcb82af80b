//! A counter: a number with add and read.

use serde_json::Value;

use super::recorded::{call, from_json, unknown};
use super::{Access, Model, Recordable};
use crate::ClientId;
use crate::history::Call;

/// A number with add and read.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | `add` | the amount; 1 if missing | |
/// | `add-and-get` | the amount | the sum |
/// | `read` | | the number |
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Counter {
    /// The number before the first operation.
    pub initial: i64,
}

/// An operation on a [`Counter`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum CounterInput {
    /// Adds an amount, which may be negative.
    Add(i64),
    /// Adds an amount and returns the sum.
    AddAndGet(i64),
    /// Returns the number.
    Read,
}

/// A reply from a [`Counter`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CounterOutput {
    /// The amount was added.
    Added,
    /// The number, after the addition if there was one.
    Value(i64),
}

impl Model for Counter {
    type State = i64;
    type Input = CounterInput;
    type Output = CounterOutput;

    fn initial(&self) -> i64 {
        self.initial
    }

    fn step(&self, state: &i64, input: &CounterInput, output: Option<&CounterOutput>) -> Option<i64> {
        let next = match input {
            CounterInput::Add(amount) | CounterInput::AddAndGet(amount) => state.wrapping_add(*amount),
            CounterInput::Read => *state,
        };
        let accepted = match output {
            None => true,
            Some(CounterOutput::Added) => matches!(input, CounterInput::Add(_)),
            Some(CounterOutput::Value(value)) => *value == next && !matches!(input, CounterInput::Add(_)),
        };
        accepted.then_some(next)
    }

    fn access(&self, input: &CounterInput) -> Access {
        match input {
            CounterInput::Add(_) => Access::Write,
            CounterInput::AddAndGet(_) => Access::ReadWrite,
            CounterInput::Read => Access::Read,
        }
    }

    fn can_observe(&self, _: &CounterInput, output: Option<&CounterOutput>, _: &CounterInput) -> bool {
        matches!(output, Some(CounterOutput::Value(_)))
    }

    fn describe(&self, input: &CounterInput, output: Option<&CounterOutput>) -> String {
        let name = match input {
            CounterInput::Add(amount) | CounterInput::AddAndGet(amount) => format!("add {amount}"),
            CounterInput::Read => "read".to_owned(),
        };
        match output {
            None => format!("{name} → ?"),
            Some(CounterOutput::Added) => name,
            Some(CounterOutput::Value(value)) => format!("{name} → {value}"),
        }
    }
}

impl Recordable for Counter {
    fn input(_client: ClientId, call: &Call) -> Result<CounterInput, String> {
        match call.f.as_str() {
            "add" if call.value.is_null() => Ok(CounterInput::Add(1)),
            "add" => from_json(&call.value).map(CounterInput::Add),
            "add-and-get" => from_json(&call.value).map(CounterInput::AddAndGet),
            "read" => Ok(CounterInput::Read),
            _ => unknown(call, "`add`, `add-and-get` or `read`"),
        }
    }

    fn output(input: &CounterInput, answer: &Value) -> Result<CounterOutput, String> {
        match input {
            CounterInput::Add(_) => Ok(CounterOutput::Added),
            CounterInput::AddAndGet(_) | CounterInput::Read => from_json(answer).map(CounterOutput::Value),
        }
    }

    fn call(input: &CounterInput) -> Call {
        match input {
            CounterInput::Add(amount) => call("add", amount),
            CounterInput::AddAndGet(amount) => call("add-and-get", amount),
            CounterInput::Read => call("read", ()),
        }
    }

    fn answer(output: &CounterOutput) -> Value {
        match output {
            CounterOutput::Added => Value::Null,
            CounterOutput::Value(value) => (*value).into(),
        }
    }
}
