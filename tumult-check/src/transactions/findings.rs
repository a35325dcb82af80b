//! Collects the anomalies of a history.

use std::collections::BTreeMap;

use super::intern::TransactionId;
use super::report::{Finding, Report};
use super::{Anomaly, Isolation, Scope};

/// The anomalies found so far, with a limited number of examples for each.
#[derive(Default)]
pub(super) struct Findings {
    examples: BTreeMap<Anomaly, Vec<Finding>>,
}

impl Findings {
    /// Adds an occurrence of `anomaly`, unless there are enough examples of it.
    pub(super) fn add(
        &mut self,
        anomaly: Anomaly,
        transactions: &[TransactionId],
        explanation: impl FnOnce() -> String,
    ) {
        let examples = self.examples.entry(anomaly).or_default();
        if examples.len() < Report::EXAMPLES_MAX {
            let transactions = transactions.iter().map(|&id| id as usize).collect();
            examples.push(Finding { anomaly, transactions, explanation: explanation() });
        }
    }

    /// Returns the levels that no anomaly rules out.
    pub(super) fn possible_levels(&self) -> Vec<Isolation> {
        Isolation::all().filter(|&level| !self.examples.keys().any(|anomaly| anomaly.violates(level))).collect()
    }

    /// Adds the anomalies that were found with the orders of `assumed`, if they rule out a further level.
    pub(super) fn add_relying_on(&mut self, assumed: Scope, found: Self) {
        let possible = self.possible_levels();
        for Finding { anomaly, transactions, explanation } in found.examples.into_values().flatten() {
            let anomaly = anomaly.relying_on(assumed);
            if possible.iter().any(|&level| anomaly.violates(level)) {
                let transactions: Vec<_> = transactions.into_iter().map(|id| id as TransactionId).collect();
                self.add(anomaly, &transactions, || explanation);
            }
        }
    }

    /// Returns the findings, sorted from severe to subtle.
    pub(super) fn into_sorted(self) -> Vec<Finding> {
        let mut examples: Vec<_> = self.examples.into_iter().collect();
        examples.sort_by_key(|(anomaly, _)| (anomaly.prohibited_by(), *anomaly));
        examples.into_iter().flat_map(|(_, examples)| examples).collect()
    }
}
