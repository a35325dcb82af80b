//! [`RunRecord`]: the data of a run that does not follow from seed and code, stored as `run.json` beside the journal.

use serde::{Deserialize, Serialize};

use super::Journal;
use super::attribute::{Attribute, AttributeList};
use super::vocabulary::{Status, Trend};

/// Describes one run on one machine: its real time, its place in the history, and the trend.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunRecord {
    /// [`SCHEMA_VERSION`](Self::SCHEMA_VERSION) of the version that wrote the record.
    pub schema_version: u32,
    /// The journal's `experiment_id`.
    pub experiment_id: String,
    /// Start of the run by the wall clock, in nanoseconds since 1970.
    pub started_at: i64,
    /// Number of the run in the local history of its experiment, counted from 1.
    pub run_number: u64,
    /// The trend of the recovery times.
    pub trend_direction: Option<Trend>,
    /// Number of runs in the trend.
    pub trend_run_count: u64,
    /// The name of the machine.
    pub host: String,
    /// The journal's target, or its title if it has no target. Runs with the same target share a trend. This field and
    /// the two below are copied from the journal, so that reading a history does not require opening each journal.
    #[serde(default)]
    pub target: Option<String>,
    /// The result of the experiment.
    #[serde(default)]
    pub status: Option<Status>,
    /// The journal's recovery time.
    #[serde(default)]
    pub recovery_duration_s: Option<f64>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

impl RunRecord {
    /// The schema version that is written. The journal has its own version.
    pub const SCHEMA_VERSION: u32 = 1;

    /// Returns the two attributes that a journal cannot contain.
    pub fn attributes(&self) -> Vec<Attribute> {
        let mut to = AttributeList::default();
        to.put_known("resilience.analysis.trend_direction", self.trend_direction.map(Trend::as_str));
        to.put("resilience.analysis.trend_run_count", self.trend_run_count);
        to.into_vec()
    }
}

/// The parts of [`RunRecord`] that only tumult's own crates use.
#[doc(hidden)]
pub trait RunRecordInternals {
    /// Creates the record of the run number `run_number` of an experiment, which started at `started_at`.
    fn of(journal: &Journal, run_number: u64, started_at: i64, host: String) -> Self;

    /// Returns the recovery time if it counts for the trend of `target`, which requires a completed run.
    fn recovery_of(&self, target: Option<&str>) -> Option<f64>;
}

impl RunRecordInternals for RunRecord {
    fn of(journal: &Journal, run_number: u64, started_at: i64, host: String) -> Self {
        Self {
            schema_version: Self::SCHEMA_VERSION,
            experiment_id: journal.experiment_id.clone(),
            started_at,
            run_number,
            trend_direction: None,
            trend_run_count: 0,
            host,
            target: Some(journal.target.as_ref().unwrap_or(&journal.experiment_title).clone()),
            status: Some(journal.status),
            recovery_duration_s: journal.post.as_ref().and_then(|p| p.recovery_duration_s),
            _non_exhaustive: (),
        }
    }

    fn recovery_of(&self, target: Option<&str>) -> Option<f64> {
        let counts = self.target.as_deref() == target && self.status == Some(Status::Completed);
        self.recovery_duration_s.filter(|_| counts)
    }
}
