//! A queue and a stack: collections from which one element at a time is taken.

use std::collections::VecDeque;
use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;

use rustc_hash::FxHashMap;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::recorded::{call, from_json, to_json, unknown};
use super::{Access, Invocations, Model, Recordable};
use crate::ClientId;
use crate::history::Call;

/// A first-in, first-out queue, initially empty.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | `enqueue` | the element | |
/// | `dequeue` | | the element, or `null` if the queue is empty |
///
/// [`check_recorded`](crate::check_recorded) also accepts `drain`, whose reply is a list: it stands for a `dequeue` of
/// each element, and for one that finds the queue empty.
pub type Queue<T> = Buffer<T, false>;

/// A last-in, first-out stack, initially empty.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | `push` | the element | |
/// | `pop` | | the element, or `null` if the stack is empty |
pub type Stack<T> = Buffer<T, true>;

/// A [`Queue`] or a [`Stack`].
#[derive(Clone, Debug, Default)]
pub struct Buffer<T, const LAST_IN_FIRST_OUT: bool>(PhantomData<T>);

impl<T, const LIFO: bool> Buffer<T, LIFO> {
    const PUT: &str = if LIFO { "push" } else { "enqueue" };
    const TAKE: &str = if LIFO { "pop" } else { "dequeue" };

    /// Creates the model.
    pub fn new() -> Self {
        Self(PhantomData)
    }
}

/// An operation on a [`Queue`] or a [`Stack`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum BufferInput<T> {
    /// Adds an element: `enqueue` or `push`.
    Put(T),
    /// Removes and returns the next element: `dequeue` or `pop`.
    Take,
}

/// A reply from a [`Queue`] or a [`Stack`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BufferOutput<T> {
    /// The element was added.
    Put,
    /// The element that was removed, or `None` if there was none.
    Taken(Option<T>),
}

impl<T: Clone + Eq + Hash + Debug, const LIFO: bool> Model for Buffer<T, LIFO> {
    type State = VecDeque<T>;
    type Input = BufferInput<T>;
    type Output = BufferOutput<T>;

    fn initial(&self) -> VecDeque<T> {
        VecDeque::new()
    }

    fn step(
        &self,
        state: &VecDeque<T>,
        input: &BufferInput<T>,
        output: Option<&BufferOutput<T>>,
    ) -> Option<VecDeque<T>> {
        let next = if LIFO { state.back() } else { state.front() };
        let accepted = match (input, output) {
            (_, None) | (BufferInput::Put(_), Some(BufferOutput::Put)) => true,
            (BufferInput::Take, Some(BufferOutput::Taken(taken))) => taken.as_ref() == next,
            _ => false,
        };
        if !accepted {
            return None;
        }
        let mut state = state.clone();
        match input {
            BufferInput::Put(element) => state.push_back(element.clone()),
            BufferInput::Take if LIFO => _ = state.pop_back(),
            BufferInput::Take => _ = state.pop_front(),
        }
        Some(state)
    }

    fn access(&self, input: &BufferInput<T>) -> Access {
        match input {
            BufferInput::Put(_) => Access::Write,
            BufferInput::Take => Access::ReadWrite,
        }
    }

    fn can_observe(&self, _: &BufferInput<T>, output: Option<&BufferOutput<T>>, effect: &BufferInput<T>) -> bool {
        match (output, effect) {
            (Some(BufferOutput::Taken(taken)), BufferInput::Put(element)) => taken.as_ref() == Some(element),
            (Some(BufferOutput::Taken(_)), BufferInput::Take) => true,
            _ => false,
        }
    }

    /// Takes come first. Elements enter a queue in the order in which they were asked for.
    fn ranks(&self, operations: &mut Invocations<'_, '_, BufferInput<T>, BufferOutput<T>>) -> Vec<u64> {
        if LIFO {
            return vec![];
        }
        let operations: Vec<_> = operations.collect();
        let mut takes: FxHashMap<&T, VecDeque<u64>> = FxHashMap::default();
        for (_, output, invoked) in &operations {
            if let Some(BufferOutput::Taken(Some(element))) = output {
                takes.entry(element).or_default().push_back(*invoked);
            }
        }
        let rank = |(input, output, _): (&BufferInput<T>, Option<_>, u64)| match input {
            BufferInput::Put(element) => {
                takes.get_mut(element).and_then(VecDeque::pop_front).map_or(u64::MAX - 1, |at| at.saturating_add(1))
            }
            BufferInput::Take if output.is_some() => 0,
            BufferInput::Take => u64::MAX,
        };
        operations.into_iter().map(rank).collect()
    }

    fn state_bytes(&self, state: &VecDeque<T>) -> usize {
        size_of_val(state) + state.capacity() * size_of::<T>()
    }

    fn describe(&self, input: &BufferInput<T>, output: Option<&BufferOutput<T>>) -> String {
        let name = match input {
            BufferInput::Put(element) => format!("{} {element:?}", Self::PUT),
            BufferInput::Take => Self::TAKE.to_owned(),
        };
        match output {
            None => format!("{name} → ?"),
            Some(BufferOutput::Put) => name,
            Some(BufferOutput::Taken(None)) => format!("{name} → empty"),
            Some(BufferOutput::Taken(Some(element))) => format!("{name} → {element:?}"),
        }
    }
}

impl<T: Clone + Eq + Hash + Debug + Serialize + DeserializeOwned, const LIFO: bool> Recordable for Buffer<T, LIFO> {
    fn input(_client: ClientId, call: &Call) -> Result<BufferInput<T>, String> {
        match call.f.as_str() {
            f if f == Self::PUT => from_json(&call.value).map(BufferInput::Put),
            f if f == Self::TAKE => Ok(BufferInput::Take),
            _ => unknown(call, &format!("`{}` or `{}`", Self::PUT, Self::TAKE)),
        }
    }

    fn output(input: &BufferInput<T>, answer: &Value) -> Result<BufferOutput<T>, String> {
        match input {
            BufferInput::Put(_) => Ok(BufferOutput::Put),
            BufferInput::Take if answer.is_null() => Ok(BufferOutput::Taken(None)),
            BufferInput::Take => from_json(answer).map(|element| BufferOutput::Taken(Some(element))),
        }
    }

    fn call(input: &BufferInput<T>) -> Call {
        match input {
            BufferInput::Put(element) => call(Self::PUT, element),
            BufferInput::Take => call(Self::TAKE, ()),
        }
    }

    fn answer(output: &BufferOutput<T>) -> Value {
        match output {
            BufferOutput::Put => Value::Null,
            BufferOutput::Taken(element) => to_json(element),
        }
    }
}
