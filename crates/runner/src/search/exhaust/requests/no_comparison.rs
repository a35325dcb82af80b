//! Replaces `comparison.rs` without the feature `command`, because only the command runs plain tests.

use crate::search::runner::Runner;
use tumult_scenario::sim::{RunOutcome, SimConfig};

#[derive(Debug)]
pub(in crate::search) enum Comparison {}

impl Comparison {
    pub(in crate::search::exhaust) fn remember(&self, _: &SimConfig, _: &RunOutcome) {
        match *self {}
    }

    pub(in crate::search) fn judge(&self, _: &Runner<'_>, _: &SimConfig, _: &mut RunOutcome) {
        match *self {}
    }
}
