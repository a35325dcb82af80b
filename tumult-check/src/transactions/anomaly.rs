//! The names of the anomalies, and the isolation levels that prohibit them.

use std::fmt;

use super::{Isolation, Level};

/// The orders that a cycle of dependencies relies on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Scope {
    /// Reads and writes alone.
    Data,
    /// Reads, writes, and the order of the transactions of one client. The suffix of the name is `-process`.
    Process,
    /// Reads, writes, and the real-time order of transactions. The suffix of the name is `-realtime`.
    RealTime,
}

/// A phenomenon that some isolation level prohibits. The order is from severe to subtle.
///
/// Cycles consist of write dependencies (ww: a transaction overwrites the version of another one), read dependencies
/// (wr: it reads that version) and anti-dependencies (rw: it overwrites the version that another one has read).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Anomaly {
    /// `garbage-read`: a read returned a value that no transaction of the history wrote.
    GarbageRead,
    /// `duplicate-elements`: a list contains an element twice that was appended once.
    DuplicateElements,
    /// `cyclic-versions`: the reads and writes of a register contradict every order of its values.
    CyclicVersions,
    /// `G0`, dirty write: a cycle of write dependencies.
    G0(Scope),
    /// `G1a`, aborted read: a transaction read a value of a transaction that failed.
    G1a,
    /// `dirty-update`: a transaction committed a write on top of a value of a transaction that failed.
    DirtyUpdate,
    /// `incompatible-order`: no order of the elements of a list agrees with all reads, and with the order in which each
    /// transaction appended.
    IncompatibleOrder,
    /// `G1b`, intermediate read: a transaction read a value that its writer overwrote before it committed.
    G1b,
    /// `future-read`: a transaction read a value that it wrote later.
    FutureRead,
    /// `G1c`, circular information flow: a cycle of write and read dependencies.
    G1c(Scope),
    /// `internal`: a read contradicts the earlier reads and writes of its own transaction.
    Internal,
    /// `lost-update`: two transactions read the same version of a key, and both wrote the key.
    LostUpdate,
    /// `G-single`, read skew: a cycle with exactly one anti-dependency.
    GSingle(Scope),
    /// `G-nonadjacent`: a cycle with several anti-dependencies, none directly after another one.
    GNonadjacent(Scope),
    /// `G2-item`, write skew: a cycle with anti-dependencies, two of them in a row.
    G2Item(Scope),
}

impl Anomaly {
    /// The weakest isolation levels that prohibit this anomaly. All levels that imply one of them prohibit it too.
    ///
    /// The table is that of Adya's thesis, with the additions that Elle documents for the anomalies that Adya's model
    /// does not have.
    pub fn prohibited_by(self) -> &'static [Level] {
        match self {
            Self::GarbageRead | Self::DuplicateElements | Self::CyclicVersions | Self::G0(Scope::Data) => {
                &[Level::ReadUncommitted]
            }
            Self::G1a
            | Self::DirtyUpdate
            | Self::IncompatibleOrder
            | Self::G1b
            | Self::FutureRead
            | Self::G1c(Scope::Data) => &[Level::ReadCommitted],
            Self::Internal => &[Level::SnapshotIsolation],
            Self::LostUpdate | Self::GSingle(Scope::Data) | Self::GNonadjacent(Scope::Data) => {
                &[Level::SnapshotIsolation, Level::RepeatableRead]
            }
            Self::G2Item(Scope::Data) => &[Level::RepeatableRead],
            Self::G0(scope)
            | Self::G1c(scope)
            | Self::GSingle(scope)
            | Self::GNonadjacent(scope)
            | Self::G2Item(scope) => match scope {
                Scope::Process => &[Level::StrongSessionSerializable],
                Scope::Data | Scope::RealTime => &[Level::StrictSerializable],
            },
        }
    }

    /// Returns whether a history with this anomaly violates `level`.
    pub fn rules_out(self, level: Level) -> bool {
        self.prohibited_by().iter().any(|&weakest| level.implies(weakest))
    }

    /// Like [`rules_out`](Self::rules_out), also for the stronger forms of snapshot isolation.
    pub fn violates(self, isolation: Isolation) -> bool {
        let kept_order = match isolation {
            Isolation::Level(level) => return self.rules_out(level),
            Isolation::StrongSessionSnapshot => Scope::Process,
            Isolation::StrongSnapshot => Scope::RealTime,
        };
        match self {
            Self::G0(scope) | Self::G1c(scope) | Self::GSingle(scope) | Self::GNonadjacent(scope) => {
                scope <= kept_order
            }
            _ => self.rules_out(Level::SnapshotIsolation),
        }
    }

    /// Returns the anomaly that this one is if the order of the versions was derived from the orders of `assumed`.
    pub(super) fn relying_on(self, assumed: Scope) -> Self {
        match self {
            // In each order of these versions, a transaction misses a write that an earlier transaction made or saw.
            Self::CyclicVersions => Self::GSingle(assumed),
            Self::G0(scope) => Self::G0(scope.max(assumed)),
            Self::G1c(scope) => Self::G1c(scope.max(assumed)),
            Self::GSingle(scope) => Self::GSingle(scope.max(assumed)),
            Self::GNonadjacent(scope) => Self::GNonadjacent(scope.max(assumed)),
            Self::G2Item(scope) => Self::G2Item(scope.max(assumed)),
            other => other,
        }
    }
}

/// Writes the name in the literature, such as `G-single-realtime`.
impl fmt::Display for Anomaly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, scope) = match *self {
            Self::GarbageRead => ("garbage-read", Scope::Data),
            Self::DuplicateElements => ("duplicate-elements", Scope::Data),
            Self::CyclicVersions => ("cyclic-versions", Scope::Data),
            Self::G0(scope) => ("G0", scope),
            Self::G1a => ("G1a", Scope::Data),
            Self::DirtyUpdate => ("dirty-update", Scope::Data),
            Self::IncompatibleOrder => ("incompatible-order", Scope::Data),
            Self::G1b => ("G1b", Scope::Data),
            Self::FutureRead => ("future-read", Scope::Data),
            Self::G1c(scope) => ("G1c", scope),
            Self::Internal => ("internal", Scope::Data),
            Self::LostUpdate => ("lost-update", Scope::Data),
            Self::GSingle(scope) => ("G-single", scope),
            Self::GNonadjacent(scope) => ("G-nonadjacent", scope),
            Self::G2Item(scope) => ("G2-item", scope),
        };
        f.write_str(name)?;
        f.write_str(match scope {
            Scope::Data => "",
            Scope::Process => "-process",
            Scope::RealTime => "-realtime",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Anomaly, Scope};
    use crate::transactions::Level;

    #[test]
    fn write_skew_is_allowed_by_snapshot_isolation_only() {
        let ruled_out = Level::ALL.map(|level| Anomaly::G2Item(Scope::Data).rules_out(level));
        assert_eq!(ruled_out, [false, false, false, true, true, true, true]);
    }

    #[test]
    fn names_carry_the_scope() {
        assert_eq!(Anomaly::GSingle(Scope::RealTime).to_string(), "G-single-realtime");
        assert_eq!(Anomaly::G0(Scope::Data).to_string(), "G0");
    }
}
