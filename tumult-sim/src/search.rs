//! Searches many seeds for a failing run, shrinks and explains the failure, and checks that runs are deterministic.
//!
//! A search runs the test function once for each seed, each time on a fresh thread. The first failing case, in the
//! order of the cases, is recorded, replayed, and reported with a token that replays it on any machine. When no case
//! fails, the search reruns a sample of the runs and compares their traces ([`Check`]).
//!
//! *Must never* pass for the wrong reason. An unreadable variable, a token from a different test, a crashed child
//! process and a nondeterministic run all fail the test.

pub use tumult_runner::search::{
    Check, Choices, CrashStates, Found, Isolation, Regressions, Replay, Search, Status, Summary, TestDecl, TestKind,
};
