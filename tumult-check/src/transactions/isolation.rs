//! All isolation levels that a history can be checked for.

use std::fmt;

use super::Level;

/// An isolation level: a [`Level`], or snapshot isolation with a guarantee about the age of the snapshots.
///
/// The two stronger forms of snapshot isolation are those of Daudjee and Salem.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Isolation {
    /// A level of Adya's hierarchy, or a form of serializability.
    Level(Level),
    /// Snapshot isolation in which a snapshot contains the earlier transactions of its client.
    StrongSessionSnapshot,
    /// Snapshot isolation in which a snapshot contains all transactions that completed before its own was invoked.
    StrongSnapshot,
}

impl Isolation {
    /// Returns all levels.
    pub fn all() -> impl Iterator<Item = Self> {
        Level::ALL.into_iter().map(Self::Level).chain([Self::StrongSessionSnapshot, Self::StrongSnapshot])
    }

    /// The name in lower case with hyphens, as Elle writes it: `strong-snapshot-isolation`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Level(level) => level.name(),
            Self::StrongSessionSnapshot => "strong-session-snapshot-isolation",
            Self::StrongSnapshot => "strong-snapshot-isolation",
        }
    }

    /// Returns the level with this [`name`](Self::name).
    pub fn from_name(name: &str) -> Option<Self> {
        Self::all().find(|level| level.name() == name)
    }
}

impl From<Level> for Isolation {
    fn from(level: Level) -> Self {
        Self::Level(level)
    }
}

impl fmt::Display for Isolation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
