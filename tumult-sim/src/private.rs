//! Items that macro expansions refer to; not part of the public API.

use crate::lab;
use crate::phase::Experiment;
use crate::sim::Sim;

pub use crate::invariant::__site::{CATALOGUE, FIRES, SiteInfo, SiteKind};
pub use crate::invariant::{Invariant, InvariantInfo};
pub use crate::lab::{FAILURE_MODES, FailureMode, INVARIANTS};
pub use crate::search::TestDecl;
pub use linkme;

/// Runs a function declared with `#[tumult_sim::test]`.
#[track_caller]
pub fn run_test(decl: &'static TestDecl, body: fn(&mut Sim)) {
    lab::run_test(decl, body, None);
}

/// Runs a function declared with `#[tumult_sim::test]` and `#[should_panic]`, whose panic must contain `expected`.
#[track_caller]
pub fn run_failing_test(decl: &'static TestDecl, body: fn(&mut Sim), expected: &'static str) {
    lab::run_test(decl, body, Some(expected));
}

/// Runs a function declared with `#[tumult_sim::experiment]`.
#[track_caller]
pub fn run_experiment(decl: &'static TestDecl, body: fn(&mut Experiment<'_>)) {
    lab::run_experiment(decl, body, None);
}

/// Runs a function declared with `#[tumult_sim::experiment]` and `#[should_panic]`, whose panic must contain `expected`.
#[track_caller]
pub fn run_failing_experiment(decl: &'static TestDecl, body: fn(&mut Experiment<'_>), expected: &'static str) {
    lab::run_experiment(decl, body, Some(expected));
}

/// Runs the test of a `#[failure_mode]` that reproduces the failure.
#[track_caller]
pub fn repro(mode: &'static FailureMode) {
    lab::repro(mode);
}

/// Runs the test of a `#[failure_mode]` that shows its prevention.
#[track_caller]
pub fn prevent(mode: &'static FailureMode) {
    lab::prevent(mode);
}

/// Runs the test of a `#[failure_mode]` that shows its recovery.
#[track_caller]
pub fn recover(mode: &'static FailureMode) {
    lab::recover(mode);
}
