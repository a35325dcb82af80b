//! Values of the form `[key value]`, with which Jepsen records several independent objects in one history.

use serde_json::Value;

use super::Kind;
use crate::Outcome;
use crate::history::{Call, ReadError, RecordedHistory};

fn pair(value: &Value) -> Option<(&Value, &Value)> {
    match value.as_array()?.as_slice() {
        [key, value] if !key.is_null() => Some((key, value)),
        _ => None,
    }
}

/// Whether the value of each invocation could be a pair of a key and a value.
pub(super) fn is_possible(history: &RecordedHistory, kind: Kind) -> bool {
    // A transaction of two operations is no pair.
    let is_pair = |value| pair(value).is_some_and(|(key, _)| !(kind.has_transactions() && key.is_array()));
    !kind.has_levels() && history.operations.iter().all(|it| it.input.key.is_null() && is_pair(&it.input.value))
}

/// Whether all values are pairs, and one of them makes no sense otherwise.
pub(super) fn is_certain(history: &RecordedHistory, kind: Kind) -> bool {
    let proves = |Call { f, value, .. }: &Call| match pair(value) {
        _ if kind.has_transactions() => true,
        Some((key, arguments)) if f == "cas" => !key.is_array() && arguments.as_array().is_some_and(|it| it.len() == 2),
        Some((_, arguments)) => arguments.is_null() && !kind.has_arguments(f),
        None => false,
    };
    let operations = || history.operations.iter();
    is_possible(history, kind)
        && operations().any(|it| proves(&it.input))
        && operations().all(|it| it.outcome.answer().is_none_or(|answer| is_answer(&it.input, answer, kind)))
}

/// Whether `answer` has the key of `call`, or is not needed.
fn is_answer(call: &Call, answer: &Value, kind: Kind) -> bool {
    has_key(answer, &call.value[0]) || !kind.has_answer(&call.f) && !answer.is_array()
}

fn has_key(value: &Value, key: &Value) -> bool {
    pair(value).is_some_and(|(own, _)| own == key)
}

/// Moves the key of each pair to the field `key`.
pub(super) fn split(history: &mut RecordedHistory, kind: Kind) -> Result<(), ReadError> {
    for operation in &mut history.operations {
        let call = &mut operation.input;
        let refuse =
            |reason: String| Err(ReadError::new(call.line, reason + ": correct it, or remove `--independent`"));
        if !call.key.is_null() {
            return refuse(format!("`{}` already has the field `key`", call.f));
        }
        if pair(&call.value).is_none() {
            return refuse(format!("the value of `{}` is not a pair `[key value]`", call.f));
        }
        if let Outcome::Ok(answer) = &mut operation.outcome {
            if !is_answer(call, answer, kind) {
                return refuse(format!("the reply to `{}` is not a pair with the key {}", call.f, call.value[0]));
            }
            if answer.is_array() {
                *answer = answer[1].take();
            }
        }
        (call.key, call.value) = (call.value[0].take(), call.value[1].take());
    }
    Ok(())
}
