//! Journal record of a fault.

use serde::{Deserialize, Serialize};

use super::vocabulary::{BlastRadius, FaultType, Severity};

/// A planned fault and its outcome.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct FaultRecord {
    /// The fault as its plan describes it, such as `kill n1`.
    pub fault: String,
    /// The category of the fault.
    pub fault_type: FaultType,
    /// The intended severity.
    pub severity: Option<Severity>,
    /// The intended extent.
    pub blast_radius: Option<BlastRadius>,
    /// The names of the affected processes.
    pub targets: Vec<String>,
    /// The planned time; absent if the fault waits for a condition.
    pub planned_epoch_ns: Option<i64>,
    /// Whether the fault took effect.
    pub met: bool,
    /// Time of the injection.
    pub injected_epoch_ns: Option<i64>,
    /// Time at which the fault was lifted.
    pub rolled_back_epoch_ns: Option<i64>,
    /// The reason if the fault was skipped.
    pub skipped: Option<String>,
}

/// The parts of [`FaultRecord`] that only tumult's own crates use.
#[doc(hidden)]
pub trait FaultRecordInternals {
    /// Creates the record of a planned fault without an outcome.
    fn planned(fault: impl Into<String>, fault_type: FaultType) -> Self;
}

impl FaultRecordInternals for FaultRecord {
    fn planned(fault: impl Into<String>, fault_type: FaultType) -> Self {
        Self {
            fault: fault.into(),
            fault_type,
            severity: None,
            blast_radius: None,
            targets: Vec::new(),
            planned_epoch_ns: None,
            met: false,
            injected_epoch_ns: None,
            rolled_back_epoch_ns: None,
            skipped: None,
        }
    }
}
