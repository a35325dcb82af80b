//! [`Realism`]: whether the simulated kernel also does what a real one practically never does.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use tumult_base::{Error, Kind};

/// Determines how the network and disks behave in the absence of faults. Set it with `Sim::realism`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Realism {
    /// Only behaviour that Linux shows in practice. The default for experiment files and for the `test`, `exec` and
    /// `crash` commands.
    Typical,
    /// Also behaviour that is legal but almost never seen: small writes arrive in pieces, the loopback takes time,
    /// sockets ignore hints such as buffer sizes, unsynced data is never written back, and `/run`
    /// survives a power loss. The default for Rust tests.
    #[default]
    Adversarial,
}

impl fmt::Display for Realism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Typical => "typical",
            Self::Adversarial => "adversarial",
        })
    }
}

impl FromStr for Realism {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        [Self::Typical, Self::Adversarial].into_iter().find(|it| it.to_string() == text).ok_or_else(|| {
            Error::new(Kind::Config, format!("read the realism `{text}`: expected `typical` or `adversarial`"))
        })
    }
}
