//! [`PlainTest`]: the course of a test or a program that was not written for a simulation.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use tumult_base::Time;

/// Number of lines that are kept. pytest needs a thousand for one broken connection.
const LINES_MAX: usize = 4096;

/// The facts, during the run.
#[derive(Debug, Default)]
pub struct PlainTest {
    /// Whether the run continues after the test has failed, because a search has disturbed it.
    pub may_fail: bool,
    /// Whether it is pytest, which prints the result of each test at once, and all failures when it is interrupted.
    pub is_pytest: bool,
    /// The call or the signal with which it has failed.
    pub exit: Option<String>,
    /// Its last lines.
    pub output: VecDeque<String>,
    /// The part that outlasts the run.
    pub outcome: TestOutcome,
}

/// The facts, after the run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestOutcome {
    /// The reason for which it has failed.
    pub failure: Option<TestFailure>,
    /// The time at which each test of a suite has ended, and whether it has passed.
    pub results: Vec<(Time, bool)>,
    /// Whether the rest of that suite was left out.
    pub is_interrupted: bool,
}

/// A failure, in the words of the test.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestFailure {
    /// The file and the line; empty if the output names none.
    pub location: String,
    /// The first line of the message.
    pub message: String,
    /// The subject of the message.
    pub kind: FailureKind,
}

/// The subjects of failures, from the most to the least interesting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FailureKind {
    /// Anything else, such as a wrong value.
    Other,
    /// A wait has reached its limit.
    Timeout,
    /// A connection has broken, or a server has asked to try again.
    Outage,
}

impl PlainTest {
    pub(super) fn add_line(&mut self, line: &str) {
        if self.output.len() == LINES_MAX {
            self.output.pop_front();
        }
        self.output.push_back(line.to_owned());
    }

    /// Notes a write to standard output.
    pub fn add_write(&mut self, at: Time, bytes: &[u8]) {
        match bytes {
            _ if !self.is_pytest || self.outcome.is_interrupted => {}
            b"." | b"PASSED" => self.outcome.results.push((at, true)),
            b"F" | b"E" | b"FAILED" | b"ERROR" => self.outcome.results.push((at, false)),
            _ => {}
        }
    }

    /// Returns whether it has failed by itself, and not by its interruption.
    pub fn has_failed(&self) -> bool {
        let TestOutcome { results, is_interrupted, .. } = &self.outcome;
        if *is_interrupted { results.iter().any(|(_, has_passed)| !has_passed) } else { self.exit.is_some() }
    }
}
