//! Tests of the workloads: known histories, and random ones against the definitions.

mod brute_force;
mod known;
#[path = "../linearizability/notation.rs"]
mod notation;

use tumult_check::checker::{Checker, Kind, Verdict};
use tumult_check::history::{self, RecordedHistory};

/// Writes a history to JSON lines and judges these. A refusal counts as undecided.
fn judge(checker: &Checker, history: &RecordedHistory) -> (Verdict, String) {
    match checker.check(&history::write(history), &()) {
        Ok(judgement) => (judgement.verdict, judgement.text),
        Err(error) => (Verdict::Undecided, error.to_string()),
    }
}

fn checker(model: &str) -> Checker {
    Checker::new(Kind::from_name(model).expect("the model exists"))
}
