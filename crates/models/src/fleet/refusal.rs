//! The reasons for which the control plane refuses a request.

use std::fmt;
use std::time::Duration;

use tumult_invariants::{PlanId, PlanPhase};

/// The reason for which a request is refused. The text tells how to correct the request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The request is malformed.
    Invalid(String),
    /// No plan has this ID.
    Unknown(PlanId),
    /// Another plan has this name.
    Conflict(String),
    /// The phase of the plan does not permit the action.
    Phase(PlanId, PlanPhase),
    /// The plan has used up its recoveries.
    Budget(PlanId, u32),
    /// The next recovery of the plan is permitted after this time.
    Early(PlanId, Duration),
    /// The service is not available to this client now.
    Unavailable(&'static str),
    /// The client may not do this.
    Forbidden(&'static str),
    /// The disk has no space left.
    Full,
}

impl Refusal {
    /// Returns the HTTP status code.
    pub fn status(&self) -> u16 {
        match self {
            Self::Invalid(_) => 400,
            Self::Forbidden(_) => 403,
            Self::Unknown(_) => 404,
            Self::Conflict(_) | Self::Phase(..) | Self::Budget(..) => 409,
            Self::Early(..) => 429,
            Self::Unavailable(_) => 503,
            Self::Full => 507,
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Invalid(flaw) => f.write_str(flaw),
            Self::Unknown(id) => write!(f, "there is no {id}: list the plans with GET /v1/rollouts"),
            Self::Conflict(name) => write!(f, "`{name}` exists with another definition: choose another name"),
            Self::Phase(id, phase) => write!(f, "{id} is {phase}, which does not permit this action"),
            Self::Budget(id, budget) => {
                write!(f, "{id} was retried {budget} times already: use the strategy `rollback` or `skip_failed`")
            }
            Self::Early(id, wait) => write!(f, "{id} was recovered recently: try again in {} s", wait.as_secs()),
            Self::Unavailable(why) | Self::Forbidden(why) => f.write_str(why),
            Self::Full => f.write_str("the disk of the control plane is full: free some space, then try again"),
        }
    }
}
