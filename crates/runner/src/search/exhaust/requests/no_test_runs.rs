//! Replaces `test_runs.rs` without the feature `command`, because only the command runs plain tests.

use crate::search::runner::Runner;
use tumult_scenario::sim::{RunOutcome, SimConfig};

#[derive(Debug)]
pub(super) enum TestRuns {}

impl TestRuns {
    pub(super) fn remember(&self, _: &SimConfig, _: &RunOutcome) {
        match *self {}
    }

    pub(super) fn judge(&self, _: &Runner<'_>, _: &SimConfig, _: &mut RunOutcome) {
        match *self {}
    }
}
