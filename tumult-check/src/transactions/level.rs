//! Isolation levels and their order.

use std::fmt;

/// An isolation level, as defined by Adya's thesis and, for the last two, by Daudjee and Salem and by Herlihy and Wing.
///
/// Each level implies all levels before it, except that snapshot isolation and repeatable read are independent of each
/// other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Level {
    /// PL-1: the writes of transactions have one order.
    ReadUncommitted,
    /// PL-2: transactions read committed data only, and information does not flow in a circle.
    ReadCommitted,
    /// Generalized snapshot isolation: each transaction reads a consistent snapshot, and none overwrites a newer one.
    SnapshotIsolation,
    /// PL-2.99: the objects that a transaction has read do not change until it commits.
    RepeatableRead,
    /// PL-3: the transactions have one order that explains all reads.
    Serializable,
    /// Serializable, and each client's transactions keep their order.
    StrongSessionSerializable,
    /// Serializable, and a transaction that completed before another one was invoked precedes it.
    StrictSerializable,
}

impl Level {
    /// All levels, from weak to strong.
    pub const ALL: [Self; 7] = [
        Self::ReadUncommitted,
        Self::ReadCommitted,
        Self::SnapshotIsolation,
        Self::RepeatableRead,
        Self::Serializable,
        Self::StrongSessionSerializable,
        Self::StrictSerializable,
    ];

    /// Returns whether every history that satisfies this level satisfies `weaker` too.
    pub fn implies(self, weaker: Self) -> bool {
        self == weaker || (self > weaker && (weaker, self) != (Self::SnapshotIsolation, Self::RepeatableRead))
    }

    /// The name in lower case with hyphens, as Elle writes it: `strict-serializable`.
    pub fn name(self) -> &'static str {
        match self {
            Self::ReadUncommitted => "read-uncommitted",
            Self::ReadCommitted => "read-committed",
            Self::SnapshotIsolation => "snapshot-isolation",
            Self::RepeatableRead => "repeatable-read",
            Self::Serializable => "serializable",
            Self::StrongSessionSerializable => "strong-session-serializable",
            Self::StrictSerializable => "strict-serializable",
        }
    }

    /// Returns the level with this [`name`](Self::name).
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|level| level.name() == name)
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::Level;

    #[test]
    fn snapshot_isolation_and_repeatable_read_are_independent() {
        assert!(!Level::RepeatableRead.implies(Level::SnapshotIsolation));
        assert!(!Level::SnapshotIsolation.implies(Level::RepeatableRead));
        assert!(Level::Serializable.implies(Level::SnapshotIsolation));
        assert!(Level::Serializable.implies(Level::RepeatableRead));
        assert!(!Level::Serializable.implies(Level::StrictSerializable));
    }

    #[test]
    fn each_level_is_found_by_its_name() {
        for level in Level::ALL {
            assert_eq!(Level::from_name(level.name()), Some(level));
        }
        assert_eq!(Level::from_name("chaos"), None);
    }
}
