//! The decision table for a single run: the [`Event`]s that fail it, so that the search shrinks and reports it.

use super::{Ledger, Obligation};

/// Something that has gone wrong in a run, and whose effect depends on the kind of test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// A failure has ended a run that reproduces a failure mode.
    Reproduction {
        /// Whether the failure mode names this failure.
        is_symptom: bool,
    },
    /// A plain test has not ended after a fault of a request search.
    Hang,
    /// An invariant was violated, and the run has continued.
    Violation,
    /// A machine of an experiment file has crashed without an excuse.
    Crash,
    /// A planned fault of an experiment file was not injected.
    SkippedFault {
        /// Whether the file also has random or searched faults.
        has_other_faults: bool,
        /// Whether the file allows all skipped faults.
        is_expected: bool,
    },
}

impl Ledger {
    /// Returns whether an event fails its run. Only the test's own allowances are compared with the `message`.
    pub fn fails_run(&self, event: Event, message: &str) -> bool {
        match event {
            Event::Reproduction { is_symptom } => !is_symptom,
            Event::Hang => !self.allows(Obligation::Hang, message),
            Event::Violation => !self.allows(Obligation::Invariant, message),
            Event::Crash => !self.allows(Obligation::Server, message),
            // Another fault can find its machine down, or take it down before a planned one.
            Event::SkippedFault { has_other_faults, is_expected } => {
                !(has_other_faults || is_expected || self.allows(Obligation::Fault, message))
            }
        }
    }
}
