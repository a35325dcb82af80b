//! The operations on [`FaultKind`] that are the same for all kinds, and the categories of kinds.

use std::fmt;

use super::FaultKind;

/// The category of a kind of fault in journals.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Category {
    /// A process ends.
    Termination,
    /// A process is suspended, or its clock is wrong.
    State,
    /// Packets, connections or lookups are affected.
    Network,
    /// A disk refuses or damages data.
    Data,
    /// A resource is slow or exhausted.
    Resources,
}

impl FaultKind {
    /// Whether faults of this kind are instantaneous, and so have no duration.
    pub const fn is_instant(self) -> bool {
        self.flaw_of_lasting().is_some()
    }

    /// Whether faults of this kind replace the program of a process. Without a duration they are instantaneous.
    pub(super) const fn changes_release(self) -> bool {
        matches!(self, Self::Upgrade | Self::Rollback)
    }

    /// Returns the kind with this verb.
    pub fn of_verb(verb: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.verb() == verb)
    }
}

impl fmt::Display for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.verb())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_has_a_unique_verb() {
        for (n, kind) in FaultKind::ALL.into_iter().enumerate() {
            assert_eq!(kind as usize, n, "ALL is complete and in order");
            assert_eq!(FaultKind::of_verb(kind.verb()), Some(kind));
            assert_eq!(serde_json::to_string(&kind).unwrap(), format!("\"{kind}\""));
        }
        assert_eq!(FaultKind::of_verb("explode"), None);
    }
}
