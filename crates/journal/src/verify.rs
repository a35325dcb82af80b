//! Journal record of phase 5: the invariants that were checked during baseline, during and post.

use serde::{Deserialize, Serialize};

/// The results of the invariants.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct VerifyRecord {
    /// Number of evaluations of invariants.
    pub checks: u64,
    /// The IDs of the invariants that were evaluated, sorted.
    pub invariants: Vec<String>,
    /// Number of evaluations that found a violation.
    pub violations: u64,
    /// Time of the first violation.
    pub first_violation_epoch_ns: Option<i64>,
    /// ID of the invariant that was violated first.
    pub first_violation_invariant: Option<String>,
    /// Each violated invariant once, in the order of the first violations.
    pub violated: Vec<ViolationRecord>,
}

/// An invariant that was violated.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ViolationRecord {
    /// The invariant's ID.
    pub invariant: String,
    /// Time of its first violation.
    pub epoch_ns: i64,
    /// Number of its violations.
    pub times: u64,
    /// Message of its first violation.
    pub message: String,
}

/// The parts of [`VerifyRecord`] that only tumult's own crates use.
#[doc(hidden)]
pub trait VerifyRecordInternals {
    /// Creates a record without violations for these invariants.
    fn watching<'a>(invariants: impl IntoIterator<Item = &'a str>) -> Self;

    /// Adds a violation. Violations must be added in chronological order.
    fn record_violation(&mut self, invariant: &str, epoch_ns: i64, message: impl Into<String>);

    /// Returns the number of invariants that held and the number that were checked. A violated invariant counts as
    /// checked.
    fn held_of_checked(&self) -> (u64, u64);
}

impl VerifyRecordInternals for VerifyRecord {
    fn watching<'a>(invariants: impl IntoIterator<Item = &'a str>) -> Self {
        let mut ids: Vec<String> = invariants.into_iter().map(str::to_owned).collect();
        ids.sort_unstable();
        ids.dedup();
        Self { invariants: ids, ..Self::default() }
    }

    fn record_violation(&mut self, invariant: &str, epoch_ns: i64, message: impl Into<String>) {
        self.violations += 1;
        if self.first_violation_epoch_ns.is_none() {
            self.first_violation_epoch_ns = Some(epoch_ns);
            self.first_violation_invariant = Some(invariant.to_owned());
        }
        match self.violated.iter_mut().find(|v| v.invariant == invariant) {
            Some(known) => known.times += 1,
            None => self.violated.push(ViolationRecord {
                invariant: invariant.to_owned(),
                epoch_ns,
                times: 1,
                message: message.into(),
            }),
        }
    }

    fn held_of_checked(&self) -> (u64, u64) {
        let unlisted = self.violated.iter().filter(|v| !self.invariants.contains(&v.invariant)).count();
        let checked = self.invariants.len() + unlisted;
        ((checked - self.violated.len()) as u64, checked as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_violation_of_each_invariant_is_kept() {
        let mut verify = VerifyRecord::watching(["INV_002", "INV_001", "INV_002"]);
        assert_eq!(verify.invariants, ["INV_001", "INV_002"]);
        assert_eq!(verify.held_of_checked(), (2, 2));
        verify.record_violation("INV_002", 5, "twice");
        verify.record_violation("INV_002", 9, "thrice");
        assert_eq!((verify.violations, verify.first_violation_epoch_ns), (2, Some(5)));
        assert_eq!(verify.first_violation_invariant.as_deref(), Some("INV_002"));
        assert_eq!((verify.violated.len(), verify.violated[0].times), (1, 2));
        assert_eq!(verify.violated[0].message, "twice");
        assert_eq!(verify.held_of_checked(), (1, 2));
    }
}
