//! Stands in for `flows` without the feature `tokio`, so that no test has any.

use super::{Process, Sim};

#[derive(Debug, Default)]
pub(super) struct Flows(Vec<Process>);

impl Flows {
    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn processes(&self) -> Vec<Process> {
        self.0.clone()
    }
}

#[expect(clippy::unused_self, reason = "the methods of `flows` have it")]
impl Sim {
    pub(super) fn try_flows(&mut self) -> bool {
        self.flows.is_empty()
    }

    pub(super) fn run_flows(&mut self) {}

    pub(crate) fn conclude_flows(&mut self) {}
}
