//! Prints the judgement of a test, and fails the test accordingly.

use std::io::Write as _;

use crate::text::visible;
use tumult_base::judge::{Judgement, Problem, Severity};

/// Returns the line that reports a problem of a test.
pub fn problem_line(test: &str, problem: &Problem) -> String {
    let label = match problem.severity {
        Severity::Failure => "error",
        Severity::Inconclusive => "inconclusive",
        Severity::Warning => "warning",
    };
    visible(&format!("{label}: {test}: {problem}"))
}

/// Prints the warnings directly to standard error, because the harness hides the output of passing tests.
pub(super) fn warn(test: &str, judgement: &Judgement) {
    for warning in judgement.warnings() {
        // The result file has them too.
        _ = std::io::stderr().write_all((problem_line(test, warning) + "\n").as_bytes());
    }
}

/// Fails the calling test unless it has passed.
pub(super) fn enforce(test: &str, judgement: &Judgement) {
    let Some(reason) = judgement.reason() else { return };
    let message = if reason.severity == Severity::Warning {
        visible(&format!("error: {test}: in strict mode, a warning fails the test: {}", reason.text))
    } else {
        let problems = judgement.problems.iter().filter(|problem| problem.severity != Severity::Warning);
        problems.map(|problem| problem_line(test, problem)).collect::<Vec<_>>().join("\n")
    };
    fail(message);
}

/// Fails the calling test with a message.
pub(super) fn fail(message: String) -> ! {
    // The panic hook would add a backtrace that shows only this library.
    eprintln!("{message}");
    std::panic::resume_unwind(Box::new(message));
}
