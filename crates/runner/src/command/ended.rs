//! [`Ended`]: the exit status of tumult-simulator.

use std::process::ExitCode;

/// The result of a request or of an experiment file. The number is the exit status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ended {
    /// The test counts as passed.
    Passed = 0,
    /// The test counts as failed.
    Failed = 1,
    /// The test could not start, and the simulator has printed the reason.
    NotStarted = 2,
    /// The command must repeat the request with an instrumented build.
    NeedsInstrumentation = 3,
    /// The time limit has ended a search of crash points without a finding.
    Incomplete = 4,
}

impl Ended {
    /// Returns the result with this exit status, if there is one.
    pub fn of(code: i32) -> Option<Self> {
        let all: [Self; 5] =
            [Self::Passed, Self::Failed, Self::NotStarted, Self::NeedsInstrumentation, Self::Incomplete];
        all.into_iter().find(|ended| *ended as i32 == code)
    }
}

impl From<bool> for Ended {
    fn from(has_passed: bool) -> Self {
        if has_passed { Self::Passed } else { Self::Failed }
    }
}

impl From<Ended> for ExitCode {
    fn from(ended: Ended) -> Self {
        Self::from(ended as u8)
    }
}
