//! The settings and the failures of a plain test, on which all searches of requests depend.

use std::sync::OnceLock;

use super::retries::CheckRetries;
use crate::search::former_names::RETRY;
use crate::search::main_loop::RunDigest;
use tumult_runtime::runtime::plain_test::TestFailure;
use tumult_runtime::runtime::{Cause, Failure};

/// The ID and the title of the failure of a test that has not panicked.
pub const FAILED_TEST: (&str, &str) = ("TEST", "the test must pass");

/// Describes the part that a run has left out if its suite has ended early.
pub const REST_OF_SUITE: &str = "the rest of the suite, once a test has passed after the fault";

/// Set if this process is a part of the command, and runs a plain test: by `test`, by `exec`, or in an experiment file.
pub static PLAIN_TEST: OnceLock<PlainTestSettings> = OnceLock::new();

/// The settings of the searches with a plain test.
#[derive(Clone, Copy, Debug)]
pub struct PlainTestSettings {
    /// Checks the retries in a disturbed run.
    pub check_retries: CheckRetries,
    /// Whether the test must pass despite their faults.
    pub must_pass: bool,
    /// Whether an experiment file has declared its machines, which then get all faults.
    pub has_deployment: bool,
}

pub(super) fn is_duplicate(failure: &Failure) -> bool {
    matches!(failure.cause, Cause::Violation { id, title, .. } if (id, title) == RETRY)
}

/// Returns the failure of a test, if a run has failed by nothing else.
pub(super) fn failed_test(run: &RunDigest) -> Option<&TestFailure> {
    run.test_failure.as_deref().filter(|_| run.failure.as_deref().is_some_and(is_of_test))
}

pub(super) fn is_of_test(failure: &Failure) -> bool {
    matches!(failure.cause, Cause::Panic { .. }) || failure.invariant() == Some(FAILED_TEST.0)
}
