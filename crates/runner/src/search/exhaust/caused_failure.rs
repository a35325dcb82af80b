//! [`CausedFailure`]: the failures that the faults of a search have caused in a plain test.

use serde::{Deserialize, Serialize};

use crate::search::subject::Subject;
use crate::search::token::Token;
use tumult_base::{OrderBy, fixed_words};
use tumult_runtime::runtime::plain_test::TestFailure;
use tumult_scenario::fault::PlannedFault;
use tumult_scenario::sim::SimConfig;

/// The failures with one location and one message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CausedFailure {
    /// The first of them.
    #[serde(flatten)]
    pub failure: TestFailure,
    /// Their number.
    pub faults: u64,
    /// The last fault of the first one.
    pub trigger: String,
    /// The command that repeats and reports its run.
    pub replay: String,
}

impl CausedFailure {
    pub(super) fn of(failure: TestFailure, subject: &Subject, config: &SimConfig) -> Self {
        let fault = config.plan.iter().flatten().last().expect("the search has added a fault");
        let token = Token { is_unexplained: true, must_pass: true, ..Token::of(&subject.id, config) };
        Self { failure, faults: 1, trigger: trigger_of(fault), replay: subject.command(&token) }
    }

    /// Joins the failures that differ only in their values, and puts the most interesting first.
    pub fn grouped(all: impl IntoIterator<Item = Self>) -> Vec<Self> {
        let mut groups: Vec<Self> = vec![];
        for caused in all {
            match groups.iter_mut().find(|group| are_alike(&group.failure, &caused.failure)) {
                Some(group) => group.faults = group.faults.saturating_add(caused.faults),
                None => groups.push(caused),
            }
        }
        groups.order_by(|group| group.failure.kind);
        groups
    }
}

/// Returns a fault without its ID, as a test would declare it.
pub(super) fn trigger_of(fault: &PlannedFault) -> String {
    fault.to_string()[fault.id.len()..].trim().to_owned()
}

pub(super) fn are_alike(one: &TestFailure, other: &TestFailure) -> bool {
    (&one.location, one.kind) == (&other.location, other.kind)
        && fixed_words(&one.message).eq(fixed_words(&other.message))
}
