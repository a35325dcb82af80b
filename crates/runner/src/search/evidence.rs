//! [`Evidence`]: the journal of the run that represents a test.

use super::diagnose::with_explicit_plan;
use super::subject::Subject;
use super::token::Token;
use tumult_journal::Journal;
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// The token of a run as it was found, and its journal if it has one.
#[derive(Clone, Debug)]
pub(super) struct Evidence {
    pub(super) token: String,
    pub(super) journal: Option<Box<Journal>>,
}

impl Evidence {
    /// Returns the evidence of an experiment file from a recorded run, without the samples that recording adds. A test in
    /// Rust may have asked for those, so it needs another run.
    pub(super) fn of_recorded(subject: &Subject, config: &SimConfig, mut outcome: RunOutcome) -> Option<Self> {
        outcome.journal.as_mut()?.samples = None;
        subject.is_standalone.then(|| Self::of(subject, config, &outcome))
    }

    pub(super) fn of(subject: &Subject, config: &SimConfig, outcome: &RunOutcome) -> Self {
        let mut token = Token::of(&subject.id, &with_explicit_plan(config, outcome));
        if outcome.journal.is_some() && !outcome.has_drawn_faults() {
            // The declared rate has no effect, so the journal has the same token as in earlier versions.
            token.rate = token.rate.filter(|rate| *rate > 1);
        }
        Self { token: token.to_string(), journal: outcome.journal.clone() }
    }
}
