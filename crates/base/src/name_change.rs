//! Changes that faults make to name resolution.

use std::{fmt, io};

use serde::{Deserialize, Serialize};

use super::ProcessId;

/// Identifies a declared name, by declaration order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NameId(pub u32);

/// The way in which a name lookup fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum NameFailure {
    /// The name does not exist (NXDOMAIN).
    NotFound,
    /// The server cannot respond at the moment (SERVFAIL).
    Temporary,
    /// No reply arrives.
    Timeout,
}

impl NameFailure {
    /// All kinds of failures.
    pub const ALL: [Self; 3] = [Self::NotFound, Self::Temporary, Self::Timeout];

    /// Returns the word for this failure in the text of a plan.
    pub const fn word(self) -> &'static str {
        match self {
            Self::NotFound => "not-found",
            Self::Temporary => "temporary",
            Self::Timeout => "timeout",
        }
    }
}

/// The parts of [`NameFailure`] that only tumult's own crates use.
#[doc(hidden)]
pub trait NameFailureInternals: Sized {
    /// Returns the error of a lookup of `name` that fails in this way.
    fn error(self, name: &str) -> io::Error;
}

impl NameFailureInternals for NameFailure {
    fn error(self, name: &str) -> io::Error {
        let (kind, reason) = match self {
            Self::NotFound => (io::ErrorKind::NotFound, "the name server has no such name"),
            Self::Temporary => (io::ErrorKind::Other, "temporary failure in name resolution"),
            Self::Timeout => (io::ErrorKind::TimedOut, "the name server did not answer"),
        };
        io::Error::new(kind, format!("failed to look up `{name}`: {reason}"))
    }
}

impl fmt::Display for NameFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

/// A change to the results of lookups of a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NameChange {
    /// Lookups fail in this way; `None` ends the failure.
    Fail(Option<NameFailure>),
    /// Lookups return the processes from before the last change of the name; `false` ends this.
    Stale(bool),
    /// Lookups return these processes; `None` ends this.
    Instead(Option<Vec<ProcessId>>),
}

impl NameChange {
    /// Returns the index of the setting that this change affects.
    pub const fn setting(&self) -> usize {
        match self {
            Self::Fail(_) => 0,
            Self::Stale(_) => 1,
            Self::Instead(_) => 2,
        }
    }

    /// Returns the change that resets the same setting to its faultless value.
    pub const fn sound(&self) -> Self {
        match self {
            Self::Fail(_) => Self::Fail(None),
            Self::Stale(_) => Self::Stale(false),
            Self::Instead(_) => Self::Instead(None),
        }
    }
}
