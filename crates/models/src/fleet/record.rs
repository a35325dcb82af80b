//! The plans in memory. A settled plan is complete only on the disk, and memory keeps its head.

use serde::{Deserialize, Serialize};
use tumult_invariants::{PlanId, PlanPhase};

use super::definition::stable_hash;
use super::plan::Plan;

/// A plan in memory.
#[derive(Clone, Debug)]
pub(super) enum Record {
    /// The complete plan.
    Complete(Box<Plan>),
    /// The head of a settled plan.
    Settled(Head),
}

/// The part of a settled plan that stays in memory.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Head {
    pub(super) id: PlanId,
    /// The hash of the name.
    pub(super) name: u64,
    /// The digest of the definition.
    pub(super) digest: u64,
    pub(super) phase: PlanPhase,
    pub(super) recoveries: u32,
    /// The place of the complete plan in its file, in bytes.
    pub(super) offset: u64,
    pub(super) size: u32,
}

impl Head {
    /// Returns the head of a plan that begins at `offset` of its file and has `size` bytes.
    pub(super) fn new(plan: &Plan, offset: u64, size: usize) -> Self {
        let Plan { id, phase, recoveries, .. } = *plan;
        let (name, digest) = (stable_hash(&plan.definition.name), plan.definition.digest());
        Self { id, name, digest, phase, recoveries, offset, size: size as u32 }
    }
}

impl Record {
    pub(super) fn digest(&self) -> u64 {
        match self {
            Self::Complete(plan) => plan.definition.digest(),
            Self::Settled(head) => head.digest,
        }
    }

    pub(super) fn phase(&self) -> PlanPhase {
        match self {
            Self::Complete(plan) => plan.phase,
            Self::Settled(head) => head.phase,
        }
    }

    pub(super) fn recoveries(&self) -> u64 {
        u64::from(match self {
            Self::Complete(plan) => plan.recoveries,
            Self::Settled(head) => head.recoveries,
        })
    }
}
