//! Refuses histories on which a verdict would say nothing, or would be about other values than the recorded ones.

use rustc_hash::FxHashMap;
use serde_json::Value;

use super::Kind;
use crate::ModelName;
use crate::history::{ReadError, RecordedHistory, Recording, WithoutValue};

/// An example for users whose file has no operations.
const EXAMPLE: &str = r#"expected events such as `{"process":0,"type":"invoke","f":"read"}`"#;

/// Checks that the file `text` has all fields that the model needs, and an operation that succeeded.
pub(super) fn recording(recording: &Recording, kind: Kind, text: &str) -> Result<(), ReadError> {
    let whole = |reason: String| Err(ReadError::new(0, reason));
    let operations = &recording.history.operations;
    if text.trim().is_empty() {
        return whole(format!("it is empty: {EXAMPLE}"));
    }
    if operations.is_empty() {
        return whole(format!("it contains no client operations: {EXAMPLE}"));
    }
    if let Some(flaw) = &recording.flaw {
        return Err(flaw.clone().quoting(text));
    }
    for WithoutValue { line, f, is_invocation } in &recording.without_value {
        let is_request = *is_invocation || !recording.has_invocations;
        if is_request && kind.has_arguments(f) || !is_invocation && kind.has_answer(f) {
            let content = if *is_invocation { "arguments" } else { "answer" };
            let reason = format!("`{f}` has no `value`: add the field with the {content}, even if it is null");
            return Err(ReadError::new(*line, reason).quoting(text));
        }
    }
    let shows_something =
        |answer: &Value| !kind.has_transactions() || answer.as_array().is_none_or(|it| !it.is_empty());
    if !operations.iter().filter_map(|operation| operation.outcome.answer()).any(shows_something) {
        return whole("no operation succeeded, so there is nothing to check: look at the clients' errors".into());
    }
    Ok(())
}

/// Checks that the model does not take different keys or values for the same, and ignores no key.
pub(super) fn values(history: &RecordedHistory, kind: Kind) -> Result<(), ReadError> {
    let (mut keys, mut values) = (Texts::default(), Texts::default());
    for operation in &history.operations {
        let call = &operation.input;
        let at_line = |reason| ReadError::new(call.line, reason);
        if kind.has_levels() && !call.key.is_null() {
            return Err(at_line("a transaction has no `key`: check the history of each key on its own".to_owned()));
        }
        keys.add(&call.key).map_err(|text| at_line(format!("the key {text} also occurs as a string: use one type")))?;
        if kind != Kind::Object(ModelName::KeyValue) {
            continue;
        }
        let compared = match call.f.as_str() {
            "get" => operation.outcome.answer().map(std::slice::from_ref),
            "cas" => call.value.as_array().map(Vec::as_slice),
            _ => Some(std::slice::from_ref(&call.value)),
        };
        // Appended numbers come back as a string.
        for value in compared.unwrap_or_default().iter().filter(|_| call.f != "append") {
            values.add(value).map_err(|text| {
                at_line(format!("the value {text} also occurs as a string, and `kv` compares text: use one type"))
            })?;
        }
    }
    Ok(())
}

/// For the text of each value, whether the value was a string.
#[derive(Default)]
struct Texts(FxHashMap<String, bool>);

impl Texts {
    /// Adds a value. Fails with its text if a value of another type has the same.
    fn add(&mut self, value: &Value) -> Result<(), String> {
        let text = match value {
            Value::Null => return Ok(()),
            Value::String(text) => text.clone(),
            other => other.to_string(),
        };
        let is_same = *self.0.entry(text.clone()).or_insert(value.is_string()) == value.is_string();
        if is_same { Ok(()) } else { Err(text) }
    }
}
