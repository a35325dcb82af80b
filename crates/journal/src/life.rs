//! Journal record of one incarnation of a process.

use serde::{Deserialize, Serialize};

use super::vocabulary::ExitKind;

/// One incarnation of a process: from a start or restart to its end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct LifeRecord {
    /// The name of the process.
    pub process: String,
    /// Number of the incarnation, counted from 0. Each restart begins the next one.
    pub incarnation: u32,
    /// Start time.
    pub started_at_ns: i64,
    /// End time; absent if the process was still running when the experiment ended.
    pub ended_at_ns: Option<i64>,
    /// Describes how the incarnation ended.
    pub exit: Option<ExitKind>,
    /// The exit status, if the process exited by itself.
    pub exit_status: Option<i32>,
}

/// The parts of [`LifeRecord`] that only tumult's own crates use.
#[doc(hidden)]
pub trait LifeRecordInternals: Sized {
    /// Creates the record of a running incarnation.
    fn begun(process: impl Into<String>, incarnation: u32, started_at_ns: i64) -> Self;

    /// Returns the record with its end.
    fn ended(self, at_ns: i64, exit: ExitKind, status: Option<i32>) -> Self;
}

impl LifeRecordInternals for LifeRecord {
    fn begun(process: impl Into<String>, incarnation: u32, started_at_ns: i64) -> Self {
        Self { process: process.into(), incarnation, started_at_ns, ended_at_ns: None, exit: None, exit_status: None }
    }

    fn ended(self, at_ns: i64, exit: ExitKind, status: Option<i32>) -> Self {
        Self { ended_at_ns: Some(at_ns), exit: Some(exit), exit_status: status, ..self }
    }
}
