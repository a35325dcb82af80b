//! [`Harm`]: the consequence of a finding, which decides its rank, its guard and its suggested name.

use super::Finding;
use crate::search::former_names::DUPLICATED;

/// The kinds of consequences, the worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Harm {
    /// A machine does not start again.
    FailedRestart,
    /// A flow does not work again.
    Outage,
    /// An acknowledged write is gone.
    LostWrite,
    /// An accepted job has no effect.
    LostJob,
    /// One of two overlapping writes is gone.
    LostUpdate,
    /// A write has another effect than usual.
    WrongData,
    /// An effect occurs twice.
    Repetition,
    /// A failed write has a part of its effect.
    PartialWrite,
    /// Any other failure, such as that of a declared invariant.
    Other,
    /// An error or a delay that need not last.
    Disruption,
}

impl Harm {
    /// Returns the harm that a built-in check detects.
    fn of_check(id: &str) -> Self {
        match id {
            "NO_RESTART" => Self::FailedRestart,
            "NO_RECOVERY" => Self::Outage,
            "LOST_EFFECT" | "DATA" => Self::LostWrite,
            "LOST" => Self::LostJob,
            "LOST_UPDATE" => Self::LostUpdate,
            "WRONG_EFFECT" => Self::WrongData,
            DUPLICATED => Self::Repetition,
            "PARTIAL_EFFECT" => Self::PartialWrite,
            "STALE_CACHE" | "NEW_ERROR" | "LATE" | "TEST" => Self::Disruption,
            _ => Self::Other,
        }
    }

    const fn words(self) -> &'static str {
        match self {
            Self::FailedRestart => "failed restart",
            Self::Outage => "outage",
            Self::LostWrite => "lost write",
            Self::LostJob => "lost job",
            Self::LostUpdate => "lost update",
            Self::WrongData => "wrong data",
            Self::Repetition => "repeated effect",
            Self::PartialWrite => "partial write",
            Self::Other | Self::Disruption => "failure",
        }
    }
}

impl Finding {
    pub(super) fn harm(&self) -> Harm {
        self.check.as_deref().map_or(Harm::Other, Harm::of_check)
    }

    /// Returns a name for its failure mode, such as "lost write after power loss".
    pub(super) fn suggested_name(&self) -> String {
        let harm = self.harm().words();
        self.fault.map_or_else(|| harm.into(), |fault| format!("{harm} after {fault}").replace('-', " "))
    }
}
