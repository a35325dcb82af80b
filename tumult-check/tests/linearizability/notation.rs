//! A short notation for histories.

use serde_json::Value;
use tumult_check::history::{Call, RecordedHistory};
use tumult_check::{ClientId, History, Operation, Outcome};

/// Reads a history of events that are separated by spaces.
///
/// | event | meaning |
/// |---|---|
/// | `1(write=5` | client 1 invokes an operation |
/// | `1)` | the operation succeeds |
/// | `1!` | the operation fails |
/// | `1?` | the outcome is unknown |
/// | `1:write=5` | client 1 invokes an operation, which succeeds at once |
pub(crate) fn history(text: &str) -> RecordedHistory {
    let mut operations: Vec<Operation<Call, Value>> = vec![];
    for (event, time) in text.split_whitespace().zip((0..).step_by(2)) {
        let (client, rest) = event.split_at(event.find(['(', ')', '!', '?', ':']).expect("an event has a mark"));
        let client: ClientId = client.parse().expect("a client is a number");
        let (mark, rest) = rest.split_at(1);
        if matches!(mark, "(" | ":") {
            let (input, output) = call(rest);
            let completed = Some(time + 1);
            operations.push(Operation { client, input, outcome: Outcome::Ok(output), invoked: time, completed });
            continue;
        }
        let pending = operations.iter_mut().rfind(|operation| operation.client == client);
        let pending = pending.expect("a completion has an invocation");
        pending.completed = (mark != "?").then_some(time);
        match mark {
            "!" => pending.outcome = Outcome::Failed,
            "?" => pending.outcome = Outcome::Unknown,
            _ => {}
        }
    }
    History { operations }
}

/// Reads an operation: the name, `=` and the arguments, `>` and the answer.
pub(crate) fn call(text: &str) -> (Call, Value) {
    let json = |text: &str| serde_json::from_str(text).unwrap_or_else(|_| text.into());
    let (text, answer) = text.split_once('>').map_or((text, Value::Null), |(text, answer)| (text, json(answer)));
    let (f, value) = text.split_once('=').map_or((text, Value::Null), |(f, value)| (f, json(value)));
    let (key, f) = f.split_once('.').map_or((Value::Null, f), |(key, f)| (key.into(), f));
    (Call { f: f.to_owned(), key, value, line: 0 }, answer)
}
