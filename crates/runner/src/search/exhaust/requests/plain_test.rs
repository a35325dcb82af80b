//! The settings and the failures of a plain test, on which all searches of requests depend.

use std::sync::OnceLock;

use super::retries::CheckRetries;
use crate::search::findings::checks::DUPLICATED;
use crate::search::main_loop::RunDigest;
use tumult_runtime::runtime::plain_checks::FAILED_TEST;
use tumult_runtime::runtime::plain_test::TestFailure;
use tumult_runtime::runtime::{Cause, Failure};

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

/// Returns whether a client has repeated a write. The checks of jobs name no process.
pub(super) fn is_duplicate(failure: &Failure) -> bool {
    failure.invariant() == Some(DUPLICATED) && failure.process.is_some()
}

/// Returns the failure of a test, if a run has failed by nothing else.
pub(super) fn failed_test(run: &RunDigest) -> Option<&TestFailure> {
    run.test_failure.as_deref().filter(|_| run.failure.as_deref().is_some_and(is_of_test))
}

pub(super) fn is_of_test(failure: &Failure) -> bool {
    matches!(failure.cause, Cause::Panic { .. }) || failure.invariant() == Some(FAILED_TEST.0)
}
