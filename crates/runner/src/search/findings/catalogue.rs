//! [`Precedent`]: the failure mode of tumult's catalogue that a finding resembles.

use std::fmt;

use serde::Serialize;

use super::Finding;
use super::checks::{CHECKS, DUPLICATED, LOST_EFFECT, NO_RECOVERY, WRONG_EFFECT};
use crate::story::Pattern;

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
    /// Returns the failure mode of the catalogue that has the same harm, if its story shows the cause of that one.
    pub fn precedent(&self) -> Option<Precedent> {
        let (id, name, guard) = match (*CHECKS.get(self.harm())?, self.comparison.as_ref()?.pattern?) {
            (LOST_EFFECT | WRONG_EFFECT, Pattern::UnsyncedAcknowledgement) => {
                ("FM_101", "unsynced acknowledgement", "Sync before the acknowledgement")
            }
            (NO_RECOVERY, Pattern::TornWrite) => ("FM_002", "partial write", "Checksummed, atomic log records"),
            (DUPLICATED, Pattern::LateWrite) => ("FM_011", "zombie worker", "Fencing"),
            (DUPLICATED, Pattern::RepeatedWrite) => ("FM_001", "retry duplication", "Idempotent commit"),
            (NO_RECOVERY, Pattern::Backlog) => {
                ("FM_009", "backpressure collapse", "Admission control, deadlines that go with jobs")
            }
            _ => return None,
        };
        let spec = format!("failure_modes/src/{}_{}/spec.md", id.to_lowercase(), name.replace(' ', "_"));
        Some(Precedent { id, name, guard, spec })
    }

    /// Returns the change that prevents it, if its story shows one: a setting of a store, or else the guard of its precedent.
    pub fn guard(&self) -> Option<String> {
        let precedent = self.precedent()?;
        Some(self.comparison.as_ref()?.setting.clone().unwrap_or_else(|| precedent.to_string()))
    }
}

impl fmt::Display for Precedent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; see \"{}\" in tumult's {}", self.guard, self.name, self.spec)
    }
}
