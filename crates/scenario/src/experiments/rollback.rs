//! The policy for the declared rollback actions.

use tumult_journal::Status;

/// Decides when the declared rollback actions run. Faults are healed in any case.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum RollbackPolicy {
    /// After every run.
    Always,
    /// After a run in which a hypothesis or an invariant was violated.
    #[default]
    OnDeviation,
    /// Never.
    Never,
}

impl RollbackPolicy {
    /// Whether the actions run, given the status at the start of the rollback.
    pub fn applies(self, status: Status) -> bool {
        match self {
            Self::Always => true,
            Self::OnDeviation => status == Status::Deviated,
            Self::Never => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn policies_apply_to_the_documented_statuses() {
        for status in Status::ALL {
            assert!(RollbackPolicy::Always.applies(*status) && !RollbackPolicy::Never.applies(*status));
            assert_eq!(RollbackPolicy::default().applies(*status), *status == Status::Deviated);
        }
    }
}
