//! [`Journal`]: the results of an experiment.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::estimate::or_none;
use super::{
    ActionRecord, AnalysisRecord, BaselineRecord, DuringRecord, EstimateRecord, FaultRecord, HypothesisRecord,
    LifeRecord, Phase, PostRecord, ProbeSamples, Status, VerifyRecord,
};
use tumult_base::{Key, Seed};

/// The complete results of an experiment.
///
/// A journal depends only on the seed and the code: the same run gives the same bytes at any time and on any machine.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Journal {
    /// [`SCHEMA_VERSION`](Self::SCHEMA_VERSION), even if the journal was read from an older version.
    pub schema_version: u32,
    /// The experiment's title.
    pub experiment_title: String,
    /// Derived from the seed and the title, so it is stable.
    pub experiment_id: String,
    /// The seed, serialized as text, because many JSON readers keep only 53 bits of a number.
    #[serde(with = "seed_as_text")]
    pub seed: Seed,
    /// The token that replays the run.
    pub replay_token: Option<String>,
    /// The result of the experiment.
    pub status: Status,
    /// Start of the baseline phase, by the virtual clock.
    pub started_at_ns: i64,
    /// End of the last phase, by the virtual clock.
    pub ended_at_ns: i64,
    /// Seconds between start and end.
    pub duration_s: f64,
    /// Tags that the author assigned, such as `team`.
    pub tags: BTreeMap<String, String>,
    /// The system under test.
    pub target: Option<String>,
    /// Start and end of each phase, in chronological order.
    pub phases: Vec<PhaseRecord>,
    /// The author's prediction; serialized as `none` if there is none.
    #[serde(with = "or_none")]
    pub estimate: Option<EstimateRecord>,
    /// The measurements before the fault. This record and the following ones are absent if the run ended earlier.
    pub baseline: Option<BaselineRecord>,
    /// The measurements under the fault.
    pub during: Option<DuringRecord>,
    /// The recovery after the fault.
    pub post: Option<PostRecord>,
    /// The comparison of the prediction with the result, and the score.
    pub analysis: Option<AnalysisRecord>,
    /// The results of the invariants.
    pub verify: VerifyRecord,
    /// The steady-state hypotheses.
    pub hypotheses: Vec<HypothesisRecord>,
    /// The faults of the plan, in its order.
    pub faults: Vec<FaultRecord>,
    /// The incarnations of all processes, sorted by process; absent in journals of schema version 1.
    pub lives: Option<Vec<LifeRecord>>,
    /// Results of the declared actions, in the order in which they ran.
    pub method_results: Vec<ActionRecord>,
    /// Results of the declared rollback actions, in the order in which they ran.
    pub rollback_results: Vec<ActionRecord>,
    /// The samples of each probe, if the experiment records them.
    pub samples: Option<Vec<ProbeSamples>>,
    /// The regulatory requirements for which the run is evidence.
    pub regulatory: Vec<RegulatoryRecord>,
}

/// The start and end of a phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct PhaseRecord {
    /// The phase.
    pub phase: Phase,
    /// Start time.
    pub started_at_ns: i64,
    /// End time.
    pub ended_at_ns: i64,
}

/// A requirement of a regulatory framework.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RegulatoryRecord {
    /// The framework, such as `DORA`.
    pub framework: String,
    /// The requirement, such as `Art. 25`.
    pub requirement: String,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

impl Journal {
    /// The schema version that is written. It increases when a field is added, removed or changes its meaning.
    pub const SCHEMA_VERSION: u32 = 2;

    /// Returns the regulatory frameworks of the journal, sorted and without duplicates.
    pub fn frameworks(&self) -> Vec<&str> {
        let mut names: Vec<&str> = self.regulatory.iter().map(|r| r.framework.as_str()).collect();
        names.sort_unstable();
        names.dedup();
        names
    }
}

/// The parts of [`Journal`] that only tumult's own crates use.
#[doc(hidden)]
pub trait JournalInternals {
    /// Creates the journal of an experiment that begins at `started_at_ns`. Its status is `Interrupted` until
    /// [`end`](Self::end) is called.
    fn begin(title: impl Into<String>, seed: Seed, started_at_ns: i64) -> Self;

    /// Records that `phase` ran from `from_ns` to `to_ns`.
    fn record_phase(&mut self, phase: Phase, from_ns: i64, to_ns: i64);

    /// Records the status and the end time.
    fn end(&mut self, status: Status, at_ns: i64);
}

impl JournalInternals for Journal {
    fn begin(title: impl Into<String>, seed: Seed, started_at_ns: i64) -> Self {
        let experiment_title = title.into();
        Self {
            schema_version: Self::SCHEMA_VERSION,
            experiment_id: experiment_id(seed, &experiment_title),
            experiment_title,
            seed,
            replay_token: None,
            status: Status::Interrupted,
            started_at_ns,
            ended_at_ns: started_at_ns,
            duration_s: 0.0,
            tags: BTreeMap::new(),
            target: None,
            phases: Vec::new(),
            estimate: None,
            baseline: None,
            during: None,
            post: None,
            analysis: None,
            verify: VerifyRecord::default(),
            hypotheses: Vec::new(),
            faults: Vec::new(),
            lives: None,
            method_results: Vec::new(),
            rollback_results: Vec::new(),
            samples: None,
            regulatory: Vec::new(),
        }
    }

    fn record_phase(&mut self, phase: Phase, from_ns: i64, to_ns: i64) {
        self.phases.push(PhaseRecord { phase, started_at_ns: from_ns, ended_at_ns: to_ns });
    }

    fn end(&mut self, status: Status, at_ns: i64) {
        self.status = status;
        self.ended_at_ns = at_ns;
        self.duration_s = seconds_between(self.started_at_ns, at_ns);
    }
}

/// Returns the seconds between two points in epoch nanoseconds.
pub(crate) fn seconds_between(from_ns: i64, to_ns: i64) -> f64 {
    (i128::from(to_ns) - i128::from(from_ns)) as f64 / 1e9
}

/// Returns 64 bits derived from seed and title, in hexadecimal.
fn experiment_id(seed: Seed, title: &str) -> String {
    format!("{:016x}", Key::root(seed).child("experiment").child(title).stream().bits())
}

mod seed_as_text {
    use serde::de::{Deserialize as _, Deserializer, Error as _};
    use serde::ser::Serializer;

    use tumult_base::Seed;

    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde requires this signature")]
    pub(super) fn serialize<S: Serializer>(seed: &Seed, s: S) -> Result<S::Ok, S::Error> {
        s.collect_str(seed)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(d: D) -> Result<Seed, D::Error> {
        String::deserialize(d)?.parse().map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn experiment_id_depends_only_on_seed_and_title() {
        let of = |seed, title: &str| Journal::begin(title, Seed(seed), 5).experiment_id;
        assert_eq!(of(7, "broker loss"), Journal::begin("broker loss", Seed(7), 99).experiment_id);
        assert_ne!(of(7, "broker loss"), of(8, "broker loss"));
        assert_ne!(of(7, "broker loss"), of(7, "broker lost"));
        assert_eq!(of(0, "").len(), 16);
        // Stored results refer to this ID, so it must not change.
        assert_eq!(of(0x5eed_1f3a, "broker loss"), "0ce1fc62ee9f7387");
    }

    #[test]
    fn duration_is_the_time_from_start_to_end() {
        let mut journal = Journal::begin("t", Seed(1), 1_711_234_567_000_000_000);
        assert_eq!(journal.status, Status::Interrupted);
        journal.end(Status::Completed, 1_711_234_599_500_000_000);
        assert_eq!((journal.status, journal.duration_s), (Status::Completed, 32.5));
    }
}
