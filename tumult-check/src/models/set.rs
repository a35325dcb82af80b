//! A set with add, remove, contains and read.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::recorded::{call, from_json, to_json, unknown};
use super::{Access, Model, Recordable};
use crate::ClientId;
use crate::history::Call;

/// A set, initially empty.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | `add`, `remove` | the element | |
/// | `contains` | the element | `true` or `false` |
/// | `read` | | all elements |
#[derive(Clone, Debug, Default)]
pub struct Set<T>(PhantomData<T>);

impl<T> Set<T> {
    /// Creates the model.
    pub fn new() -> Self {
        Self(PhantomData)
    }
}

/// An operation on a [`Set`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum SetInput<T> {
    /// Adds an element, if the set does not contain it yet.
    Add(T),
    /// Removes an element, which need not be there.
    Remove(T),
    /// Returns whether the set contains the element.
    Contains(T),
    /// Returns all elements.
    Read,
}

/// A reply from a [`Set`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SetOutput<T: Ord> {
    /// The element was added or removed.
    Done,
    /// Whether the set contains the element.
    Contains(bool),
    /// All elements.
    Elements(BTreeSet<T>),
}

impl<T: Clone + Ord + Hash + Debug> Model for Set<T> {
    type State = BTreeSet<T>;
    type Input = SetInput<T>;
    type Output = SetOutput<T>;

    fn initial(&self) -> BTreeSet<T> {
        BTreeSet::new()
    }

    fn step(&self, state: &BTreeSet<T>, input: &SetInput<T>, output: Option<&SetOutput<T>>) -> Option<BTreeSet<T>> {
        let accepted = match (input, output) {
            (_, None) | (SetInput::Add(_) | SetInput::Remove(_), Some(SetOutput::Done)) => true,
            (SetInput::Contains(element), Some(SetOutput::Contains(answer))) => state.contains(element) == *answer,
            (SetInput::Read, Some(SetOutput::Elements(elements))) => elements == state,
            _ => false,
        };
        if !accepted {
            return None;
        }
        let mut next = state.clone();
        match input {
            SetInput::Add(element) => _ = next.insert(element.clone()),
            SetInput::Remove(element) => _ = next.remove(element),
            SetInput::Contains(_) | SetInput::Read => {}
        }
        Some(next)
    }

    fn access(&self, input: &SetInput<T>) -> Access {
        match input {
            SetInput::Add(_) | SetInput::Remove(_) => Access::Write,
            SetInput::Contains(_) | SetInput::Read => Access::Read,
        }
    }

    fn can_observe(&self, input: &SetInput<T>, output: Option<&SetOutput<T>>, effect: &SetInput<T>) -> bool {
        let (element, added) = match effect {
            SetInput::Add(element) => (element, true),
            SetInput::Remove(element) => (element, false),
            SetInput::Contains(_) | SetInput::Read => return false,
        };
        match (input, output) {
            (SetInput::Contains(asked), Some(SetOutput::Contains(found))) => asked == element && *found == added,
            (_, Some(SetOutput::Elements(elements))) => elements.contains(element) == added,
            _ => false,
        }
    }

    fn state_bytes(&self, state: &BTreeSet<T>) -> usize {
        size_of_val(state) + state.len() * (size_of::<T>() + 8)
    }

    fn describe(&self, input: &SetInput<T>, output: Option<&SetOutput<T>>) -> String {
        let name = match input {
            SetInput::Add(element) => format!("add {element:?}"),
            SetInput::Remove(element) => format!("remove {element:?}"),
            SetInput::Contains(element) => format!("contains {element:?}"),
            SetInput::Read => "read".to_owned(),
        };
        match output {
            None => format!("{name} → ?"),
            Some(SetOutput::Done) => name,
            Some(SetOutput::Contains(found)) => format!("{name} → {found}"),
            Some(SetOutput::Elements(elements)) => format!("{name} → {elements:?}"),
        }
    }
}

impl<T: Clone + Ord + Hash + Debug + Serialize + DeserializeOwned> Recordable for Set<T> {
    fn input(_client: ClientId, call: &Call) -> Result<SetInput<T>, String> {
        match call.f.as_str() {
            "add" => from_json(&call.value).map(SetInput::Add),
            "remove" => from_json(&call.value).map(SetInput::Remove),
            "contains" => from_json(&call.value).map(SetInput::Contains),
            "read" => Ok(SetInput::Read),
            _ => unknown(call, "`add`, `remove`, `contains` or `read`"),
        }
    }

    fn output(input: &SetInput<T>, answer: &Value) -> Result<SetOutput<T>, String> {
        match input {
            SetInput::Add(_) | SetInput::Remove(_) => Ok(SetOutput::Done),
            SetInput::Contains(_) => from_json(answer).map(SetOutput::Contains),
            SetInput::Read if answer.is_null() => Ok(SetOutput::Elements(BTreeSet::new())),
            SetInput::Read => from_json(answer).map(SetOutput::Elements),
        }
    }

    fn call(input: &SetInput<T>) -> Call {
        match input {
            SetInput::Add(element) => call("add", element),
            SetInput::Remove(element) => call("remove", element),
            SetInput::Contains(element) => call("contains", element),
            SetInput::Read => call("read", ()),
        }
    }

    fn answer(output: &SetOutput<T>) -> Value {
        match output {
            SetOutput::Done => Value::Null,
            SetOutput::Contains(found) => (*found).into(),
            SetOutput::Elements(elements) => to_json(elements),
        }
    }
}
