//! Histories with many clients, for the tests of the limits and for the benches.

use std::collections::{BTreeMap, VecDeque};

use tumult_check::models::{BufferInput, BufferOutput, KeyValueInput, KeyValueOperation, KeyValueOutput};
use tumult_check::{History, Outcome};

use super::recording::{Load, Random, record};

pub(crate) type Store = History<KeyValueInput, KeyValueOutput>;

/// A history of a correct store: half of the operations append a string of their own, and one in 20 is a put.
pub(crate) fn store(seed: u64, load: Load, keys: u64) -> Store {
    let mut written = 0;
    let input = |random: &mut Random, client| {
        written += 1;
        let operation = match random.below(20) {
            0 => KeyValueOperation::Put(format!("({client} {written})")),
            1..=10 => KeyValueOperation::Append(format!("({client} {written})")),
            _ => KeyValueOperation::Get,
        };
        KeyValueInput { key: random.below(keys).to_string(), operation }
    };
    let mut values = BTreeMap::<String, String>::new();
    let apply = |input: &KeyValueInput| {
        let value = values.entry(input.key.clone()).or_default();
        match &input.operation {
            KeyValueOperation::Put(text) => value.clone_from(text),
            KeyValueOperation::Append(text) => value.push_str(text),
            _ => return KeyValueOutput::Value(value.clone()),
        }
        KeyValueOutput::Done
    };
    record(&mut Random(seed), load, input, apply)
}

/// Gives the last get the answer of an earlier one, which completed before a write of the key that completed in time.
pub(crate) fn with_stale_get(mut history: Store) -> Store {
    let operations = &mut history.operations;
    let is_get = |at: &usize| matches!(operations[*at].outcome, Outcome::Ok(KeyValueOutput::Value(_)));
    let last = (0..operations.len()).rfind(is_get).expect("the history contains a get");
    let before = |later: usize| {
        let (key, invoked) = (&operations[later].input.key, operations[later].invoked);
        let operations = &*operations;
        (0..later).filter(move |at| {
            operations[*at].input.key == *key && operations[*at].completed.is_some_and(|it| it < invoked)
        })
    };
    let write = before(last).rfind(|at| !is_get(at)).expect("the key was written");
    let early = before(write).rfind(is_get).expect("the key was read before");
    operations[last].outcome = operations[early].outcome.clone();
    history
}

/// A history of a correct queue whose elements are all different. `enqueues` per cent of the operations enqueue.
pub(crate) fn queue(seed: u64, load: Load, enqueues: u64) -> History<BufferInput<u64>, BufferOutput<u64>> {
    let mut next = 0;
    let input = |random: &mut Random, _| {
        next += 1;
        if random.below(100) < enqueues { BufferInput::Put(next) } else { BufferInput::Take }
    };
    let mut elements = VecDeque::new();
    let apply = |input: &BufferInput<u64>| match input {
        BufferInput::Put(element) => {
            elements.push_back(*element);
            BufferOutput::Put
        }
        BufferInput::Take => BufferOutput::Taken(elements.pop_front()),
    };
    record(&mut Random(seed), load, input, apply)
}
