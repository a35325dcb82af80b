//! Failure modes: one scenario that becomes three tests.
//!
//! `tumult_sim::failure_modes` lists the public items, and has the documentation for users.

mod drive;
mod once;
mod registry;
mod rules;
mod unwritten;

use crate::search::TestDecl;
use tumult_scenario::experiments::Experiment;
use tumult_scenario::invariant::InvariantInfo;

pub use registry::{FAILURE_MODES, INVARIANTS};
pub use registry::{failure_modes, invariants};

pub use once::{Once, Part, journal, once};
pub use unwritten::{INV_000, UNWRITTEN};

pub use drive::{prevent, recover, repro, run_experiment, run_standalone, run_test};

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
    /// The contents of its spec.md.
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
