//! The settings of the faults `deploy` and `failover`.

use serde::{Deserialize, Serialize};

/// The releases through which a [deploy](super::Fault::deploy) takes its machines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Rollout {
    /// The new release.
    Forward,
    /// The new release, and then the old one in the reverse order.
    AndBack,
    /// The new release, the old one, and the new one again.
    AndAgain,
    /// Each machine restarts with the release that it has.
    Unchanged,
}

/// The state in which a [failover](super::Fault::failover) leaves the old primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum OldPrimary {
    /// It is killed, so its connections end and new ones are refused.
    Refuses,
    /// Its machine loses power, so its peers get no reply.
    Silent,
    /// It becomes a standby, and rejects writes.
    ReadOnly,
    /// Its machine loses power, and its name stays, so its clients must know the standby.
    KeepsName,
}

impl Rollout {
    /// The words that follow the machines in a plan. `Forward` has none.
    pub(super) const WORDS: [(Self, &str); 3] =
        [(Self::AndBack, "and-back"), (Self::AndAgain, "and-again"), (Self::Unchanged, "unchanged")];
}

impl OldPrimary {
    pub(super) const WORDS: [(Self, &str); 4] = [
        (Self::Refuses, "refuses"),
        (Self::Silent, "silent"),
        (Self::ReadOnly, "read-only"),
        (Self::KeepsName, "keeps-name"),
    ];
}
