//! The checks of tumult whose violations are shown as plain failures, without an ID. Stored results still name them by it.

/// The ID and the title of a check.
pub type Check = (&'static str, &'static str);

/// A test has failed without a panic.
pub const FAILED_TEST: Check = ("TEST", "the test must pass");
/// The check of the command `crash` has failed.
pub const FAILED_CHECK: Check = ("CHECK", "the check passes after each fault");
/// A crash in an experiment file has no explanation, or a planned fault has not occurred.
pub const UNPLANNED: Check = ("PLAN", "exactly the planned faults occur");
/// The `effects` of an experiment file have no answer.
pub const UNCOUNTED: Check = ("UNREACHABLE", "the effects of each job can be counted");

/// All of them.
pub const ALL: [Check; 4] = [FAILED_TEST, FAILED_CHECK, UNPLANNED, UNCOUNTED];

/// Returns the words with which the violation of a check begins.
pub(super) fn heading(id: &'static str, title: &'static str) -> String {
    if ALL.contains(&(id, title)) { title.into() } else { format!("{id} {title}") }
}
