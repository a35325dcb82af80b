//! [`Precedent`]: the failure mode of tumult's catalogue that a finding resembles.

use std::fmt;

use serde::Serialize;

use super::checks::{CHECKS, DUPLICATED, LOST_EFFECT, NO_RECOVERY, WRONG_EFFECT};
use super::{Finding, Part, Stop};
use tumult_scenario::fault::FaultKind;

/// A failure mode of the catalogue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Precedent {
    /// Its ID in the catalogue.
    pub id: &'static str,
    /// Its name.
    pub name: &'static str,
    /// The change that prevents it.
    pub guard: &'static str,
    /// The path of its description in tumult's repository.
    pub spec: String,
}

impl Finding {
    /// Returns the failure mode with the same harm and the same kind of trigger, if the catalogue has one.
    pub fn precedent(&self) -> Option<Precedent> {
        // With several faults, the cause is unknown.
        let (id, name, guard) = match (*CHECKS.get(self.harm())?, self.part, self.key.stop, self.fault?) {
            (LOST_EFFECT, _, Stop::PowerLoss, _) | (WRONG_EFFECT, Part::CrashPoints, Stop::PowerLoss, _) => {
                ("FM_101", "unsynced acknowledgement", "Sync before the acknowledgement")
            }
            (NO_RECOVERY, Part::CrashPoints, ..) => ("FM_002", "partial write", "Checksummed, atomic log records"),
            (DUPLICATED, .., FaultKind::Pause) => ("FM_011", "zombie worker", "Fencing"),
            (DUPLICATED, Part::Requests, ..) => ("FM_001", "retry duplication", "Idempotent commit"),
            (NO_RECOVERY, .., FaultKind::Surge) => {
                ("FM_009", "backpressure collapse", "Admission control, deadlines that go with jobs")
            }
            _ => return None,
        };
        let spec = format!("failure_modes/src/{}_{}/spec.md", id.to_lowercase(), name.replace(' ', "_"));
        Some(Precedent { id, name, guard, spec })
    }
}

impl fmt::Display for Precedent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; see \"{}\" in tumult's {}", self.guard, self.name, self.spec)
    }
}
