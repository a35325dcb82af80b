//! Failure modes: one scenario that becomes three tests.
//!
//! `tumult_sim::failure_modes` lists the public items, and has the documentation for users.

mod drive;
mod entry;
mod harness;
mod once;
mod registry;
mod rules;
mod unwritten;

use crate::search::{BugSource, State, TestDecl};
use tumult_scenario::experiments::Experiment;
use tumult_scenario::invariant::InvariantInfo;

pub use registry::{FAILURE_MODES, INVARIANTS};
pub use registry::{failure_modes, invariants};

pub use once::{Once, Part, journal, once};
pub use unwritten::{INV_000, UNWRITTEN};

pub use drive::{run_mode, run_mode_alias, run_standalone_mode};
pub use entry::{check_result, run_experiment, run_standalone, run_test};

/// A failure mode of a catalogue. The attribute `#[failure_mode]` creates it.
#[derive(Debug)]
pub struct FailureMode {
    /// The ID, such as `FM_001`.
    pub id: &'static str,
    /// The first line of the scenario's documentation.
    pub title: &'static str,
    /// The name of the scenario function.
    pub name: &'static str,
    /// The invariants that the scenario violates without its guard.
    pub violates: &'static [&'static InvariantInfo],
    /// The number of seeds that each test runs.
    pub seeds: u64,
    /// Whether the failure mode has a recover test.
    pub recover: bool,
    /// The contents of its spec.md, or else its doc comment.
    pub spec: &'static str,
    /// The source location of the declaration.
    pub decl: TestDecl,
    /// The scenario function.
    pub scenario: fn(&mut Experiment<'_>),
}

impl FailureMode {
    /// Returns the name of the module that contains its tests, such as `fm_001`.
    pub fn module(&self) -> String {
        self.id.to_lowercase()
    }
}

/// The additional keys of `#[failure_mode]`. Users can construct a [`FailureMode`], so that type cannot get more
/// fields.
#[derive(Clone, Copy, Debug, Default)]
#[expect(missing_docs, reason = "the attribute documents its keys")]
pub struct ModeOptions {
    pub has_slow_threads: bool,
    pub is_open: bool,
    pub fixed: Option<&'static str>,
    pub symptoms: &'static [&'static str],
    pub bug_revision: Option<&'static str>,
    pub bug_patch: Option<&'static str>,
    pub bug_versions: &'static [&'static str],
}

impl ModeOptions {
    fn state(self) -> State {
        let [revision, patch] = [self.bug_revision, self.bug_patch].map(|it| it.map(str::to_owned));
        let versions = self.bug_versions.iter().copied().map(str::to_owned).collect();
        match self.fixed {
            Some(label) => State::Fixed { label: label.to_owned(), bug: BugSource { revision, patch, versions } },
            None if self.is_open => State::Open,
            None => State::Guarded,
        }
    }
}
