//! Tests of the checker for files: formats, refusals, and damaged histories.

mod damage;
mod jepsen;
mod refusals;

use tumult_check::checker::{Checker, Kind, Verdict};
use tumult_check::history;
use tumult_check::models::Json;

fn checker(model: &str) -> Checker {
    Checker::new(Kind::from_name(model).expect("the model exists"))
}

/// Returns the exit status of `cargo tumult check` and its text.
fn judge(checker: &Checker, text: &str) -> (u8, String) {
    match checker.check(text, &()) {
        Ok(judgement) if judgement.verdict == Verdict::Consistent => (0, judgement.text),
        Ok(judgement) if judgement.verdict == Verdict::Violated => (1, judgement.text),
        Ok(judgement) => (2, judgement.text),
        Err(error) => (2, error.to_string()),
    }
}

/// Requires an exit status, and a part of the text.
#[track_caller]
fn expect(checker: &Checker, text: &str, status: u8, part: &str) {
    let (found, result) = judge(checker, text);
    assert!(found == status && result.contains(part), "{text}\ngives {found}: {result}");
}

/// Writes operations of one client as Jepsen's text. Each has the form `f arguments > answer`.
fn serial(operations: &[&str]) -> String {
    let events = |operation: &&str| {
        let (f, rest) = operation.split_once(' ').unwrap();
        let (arguments, answer) = rest.split_once(" > ").unwrap_or((rest, rest));
        format!("0\t:invoke\t:{f}\t{arguments}\n0\t:ok\t:{f}\t{answer}\n")
    };
    operations.iter().map(events).collect()
}

/// Without its feature `float_roundtrip`, `serde_json` reads many floats as a neighbour.
#[test]
fn floats_of_a_json_history_keep_their_last_digit() {
    for float in std::iter::successors(Some(0.1_f64), |float| Some(float * 1.37)).take(100) {
        let event = |kind: &str| format!(r#"{{"process":0,"type":"{kind}","f":"write","value":{{"a":[{float:?}]}}}}"#);
        let (invoke, ok) = (event("invoke"), event("ok"));
        for text in [format!("{invoke}\n{ok}"), format!("[{invoke},\n{ok}]")] {
            let value = history::read(&text).unwrap().operations.remove(0).input.value;
            assert_eq!(value["a"][0].as_f64(), Some(float), "{text}");
            assert_eq!(serde_json::to_value(Json::from(value.clone())).unwrap(), value);
        }
    }
}
