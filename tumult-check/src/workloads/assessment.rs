//! The verdict of a workload on a history.

use std::fmt;

use crate::{Operation, printable};

/// The verdict of a [`Workload`](super::Workload) on a history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Assessment {
    /// The property holds. The text says how much was checked.
    Holds(String),
    /// The property is violated: one finding for each kind of violation.
    Violated(Vec<Finding>),
    /// The history neither confirms nor refutes the property. This is not a pass. The text has the reason and the fix.
    Undecided(String),
}

/// One kind of violation, with its first example.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Finding {
    /// The name of the kind, such as `lost-element`.
    pub name: &'static str,
    /// The number of occurrences.
    pub count: usize,
    /// The operations of the example, as positions in [`History::operations`](crate::History::operations).
    pub operations: Vec<usize>,
    /// The evidence of the example, in one line.
    pub explanation: String,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)?;
        if self.count > 1 {
            write!(f, " (1 of {})", self.count)?;
        }
        write!(f, ": {}", self.explanation)
    }
}

/// The violations that a check has found so far.
#[derive(Default)]
pub(super) struct Findings(Vec<Finding>);

impl Findings {
    /// Counts an occurrence, and keeps it if it is the first of its kind.
    pub(super) fn add(&mut self, name: &'static str, operations: &[usize], explanation: impl FnOnce() -> String) {
        if let Some(known) = self.0.iter_mut().find(|finding| finding.name == name) {
            known.count += 1;
            return;
        }
        self.0.push(Finding {
            name,
            count: 1,
            operations: operations.to_vec(),
            explanation: printable(&explanation()),
        });
    }

    /// Returns the violations, or `otherwise` if there are none.
    pub(super) fn or(self, otherwise: Assessment) -> Assessment {
        if self.0.is_empty() { otherwise } else { Assessment::Violated(self.0) }
    }
}

/// Names the operation at a position: `operation 17 of client 3`.
pub(super) fn name<I, O>(operations: &[Operation<I, O>], at: usize) -> String {
    format!("operation {at} of client {}", operations[at].client)
}

/// Returns the time by which an operation has certainly taken effect.
pub(super) fn certain_by<I, O>(operation: &Operation<I, O>) -> u64 {
    operation.outcome.answer().and(operation.completed).unwrap_or(u64::MAX)
}
