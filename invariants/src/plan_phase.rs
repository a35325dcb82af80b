//! The phases of a rollout plan, and the permitted transitions between them.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The phase of a rollout plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PlanPhase {
    /// The plan can still be edited, and no device sees it.
    Draft,
    /// Devices may take the plan, and none has done so yet.
    Published,
    /// At least one device has taken the plan.
    Active,
    /// An operator has paused the plan.
    Paused,
    /// All stages are promoted.
    Completed,
    /// An operator has cancelled the plan.
    Cancelled,
    /// The devices of the plan return to the previous version.
    RolledBack,
}

impl PlanPhase {
    /// All phases.
    pub const ALL: [Self; 7] =
        [Self::Draft, Self::Published, Self::Active, Self::Paused, Self::Completed, Self::Cancelled, Self::RolledBack];

    /// Returns whether no phase follows this one.
    pub fn is_final(self) -> bool {
        matches!(self, Self::Completed | Self::Cancelled | Self::RolledBack)
    }

    /// Returns whether the transition from this phase to `to` is permitted.
    pub fn may_become(self, to: Self) -> bool {
        use PlanPhase::{Active, Cancelled, Completed, Draft, Paused, Published, RolledBack};
        match self {
            Draft => matches!(to, Published | Cancelled),
            Published => matches!(to, Active | Paused | Cancelled | RolledBack),
            Active => matches!(to, Completed | Paused | Cancelled | RolledBack),
            Paused => matches!(to, Active | Cancelled | RolledBack),
            Completed | Cancelled | RolledBack => false,
        }
    }

    /// Returns the name in the API, for example `rolled_back`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Draft => "draft",
            Self::Published => "published",
            Self::Active => "active",
            Self::Paused => "paused",
            Self::Completed => "completed",
            Self::Cancelled => "cancelled",
            Self::RolledBack => "rolled_back",
        }
    }
}

impl fmt::Display for PlanPhase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[test]
fn final_phases_have_no_successor() {
    for phase in PlanPhase::ALL {
        assert_eq!(phase.is_final(), !PlanPhase::ALL.iter().any(|to| phase.may_become(*to)), "{phase}");
    }
}
