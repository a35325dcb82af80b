//! Finds the declared faults that the checks of a test rely on, such as the shutdown at which a server flushes its data.
//!
//! Without such a fault, correct code fails with the same message, so shrinking would replace the bug by another failure.

use super::Shrinker;
use super::faults::{with, without};
use crate::search::exhaust::{declared_faults, plain};
use tumult_base::{VariedChoices as _, VecMap};
use tumult_scenario::fault::PlannedFault;
use tumult_scenario::sim::SimConfig;

impl Shrinker<'_> {
    /// Notes the declared faults whose removal makes a passing plain run fail.
    pub(super) fn find_premises(&mut self) {
        let declared: Vec<PlannedFault> = declared_faults(self.first).iter().cloned().collect();
        // A run that is already plain has no passing variant to compare.
        if !self.first.limits.has_declared || self.best.choices.allowed_hits().is_some() {
            return;
        }
        let plain = SimConfig { choices: plain(), ..self.best.clone() };
        if !self.fails(&with(&plain, &[])) || self.fails(&with(&plain, &declared)) {
            return;
        }
        let is_premise = |n: &usize| self.fails(&with(&plain, &without(&declared, &[*n])));
        self.premises = (0..declared.len()).filter(is_premise).map(|n| declared[n].clone()).collect();
        // These failures no longer count as the same.
        self.known = VecMap::new();
    }
}
