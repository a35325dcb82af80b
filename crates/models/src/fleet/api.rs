//! The bodies of the HTTP API.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use tumult_invariants::{PlanId, PlanPhase};

use super::definition::Definition;
use super::polling::{Report, Wanted};
use super::recovery::{Strategy, Stuck};

/// The port of the API.
pub(super) const PORT: u16 = 19_000;
/// The port at which the metrics can be read as well.
pub(super) const METRICS_PORT: u16 = 19_100;

/// The answer to `POST /v1/rollouts`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Created {
    /// The ID of the plan.
    pub id: PlanId,
    /// The phase of the plan.
    pub phase: PlanPhase,
}

/// The answer to `GET /v1/rollouts`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// The plans.
    pub plans: Vec<Listed>,
    /// The cursor of the next page. It is empty after the last plan.
    pub next_cursor: String,
}

/// A plan on a page, without its installations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listed {
    /// The ID.
    pub id: PlanId,
    /// The phase.
    pub phase: PlanPhase,
    /// The definition that the client sent.
    pub definition: Rc<Definition>,
}

/// The answer to `GET /v1/rollouts/stuck`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StuckPlans {
    /// The stuck plans, those without progress for the longest time first.
    pub stuck: Vec<Stuck>,
}

/// The request `POST /v1/rollouts/{id}/rollback`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Recovery {
    /// The strategy.
    pub(super) strategy: Strategy,
    /// The reason, for the audit log.
    pub(super) reason: String,
}

/// The request `POST /v1/devices/{number}/poll`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Poll {
    /// The results of earlier instructions.
    pub(super) reports: Vec<Report>,
}

/// The answer to `POST /v1/devices/{number}/poll`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Instructions {
    /// The versions that the device should run.
    pub(super) wanted: Vec<Wanted>,
}

/// The answer to `POST /v1/promotions`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promoted {
    /// The number of plans with a promoted or halted stage.
    pub plans: usize,
}

/// The answer to every request that fails.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Problem {
    /// The reason and the fix.
    pub(super) error: String,
}
