//! Journal records of phases 1 to 3: the measurements of each probe and their summary.
//!
//! Each probe has its own unit, method and thresholds. Values of different probes are never combined, since a common
//! tolerance for milliseconds and ratios would have no meaning.

use serde::{Deserialize, Serialize};

use super::vocabulary::{MethodName, Outcome, Shape, Unit};
use super::{Bounds, Epoch};
use tumult_base::Time;

/// Phase 1: the measurements before the fault.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BaselineRecord {
    /// Whether the baseline of at least one probe is unsuitable for comparison.
    pub anomalous: bool,
    /// One record for each probe, in the order of declaration.
    pub probes: Vec<ProbeBaseline>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// The baseline of a probe. The statistics are absent if all samples failed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProbeBaseline {
    /// The probe's name.
    pub probe: String,
    /// The unit of the values.
    pub unit: Unit,
    /// The method that derives the thresholds.
    pub method: MethodName,
    /// Number of samples, without the warm-up.
    pub samples: u64,
    /// Number of failed samples.
    pub failed_samples: u64,
    /// Seconds between two samples.
    pub interval_s: f64,
    /// Number of discarded samples at the start.
    pub warmup_samples: u64,
    /// Arithmetic mean.
    pub mean: Option<f64>,
    /// Population standard deviation.
    pub stddev: Option<f64>,
    /// Lowest value.
    pub min: Option<f64>,
    /// Highest value.
    pub max: Option<f64>,
    /// Median.
    pub p50: Option<f64>,
    /// 90th percentile.
    pub p90: Option<f64>,
    /// 95th percentile.
    pub p95: Option<f64>,
    /// 99th percentile.
    pub p99: Option<f64>,
    /// Interquartile range.
    pub iqr: Option<f64>,
    /// The thresholds for the later phases.
    pub bounds: Bounds,
    /// Whether the baseline is unsuitable for comparison.
    pub anomalous: bool,
    /// The reasons for that, one sentence each.
    pub anomalies: Vec<String>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// Phase 2: the measurements under the fault.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DuringRecord {
    /// The severity of the observed impact.
    pub outcome: Option<Outcome>,
    /// Fraction of the availability samples that succeeded.
    pub availability: Option<f64>,
    /// One record for each probe, in the order of declaration.
    pub probes: Vec<ProbeDuring>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// The measurements of a probe under the fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProbeDuring {
    /// The probe's name.
    pub probe: String,
    /// Number of samples in the phase.
    pub samples: u64,
    /// Number of failed samples.
    pub failed_samples: u64,
    /// Number of samples after the fault's start that failed or were outside the thresholds.
    pub threshold_breaches: u64,
    /// Time of the first of these samples.
    pub onset_epoch_ns: Option<i64>,
    /// Time of the value with the largest distance from the baseline's mean.
    pub peak_epoch_ns: Option<i64>,
    /// The value with the largest distance from the baseline's mean.
    pub peak_value: Option<f64>,
    /// The distance of this value from the mean.
    pub peak_deviation: Option<f64>,
    /// This distance in percent of the mean; absent if the mean is 0.
    pub peak_deviation_pct: Option<f64>,
    /// The shape of the degradation.
    pub shape: Shape,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// Phase 3: the recovery after the fault.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PostRecord {
    /// Start of the rollback.
    pub rollback_epoch_ns: i64,
    /// Seconds from the start of the rollback to the end of the phase.
    pub observed_s: f64,
    /// Time at which the last breached probe recovered; absent if no probe was breached or one did not recover.
    pub recovery_epoch_ns: Option<i64>,
    /// Seconds from the start of the rollback to that time; 0 if no probe was breached.
    pub recovery_duration_s: Option<f64>,
    /// Mean time to recovery of the breached probes; absent if no probe was breached or one did not recover.
    pub mttr_s: Option<f64>,
    /// The longest recovery time.
    pub mttr_max_s: Option<f64>,
    /// Whether all invariants tagged `data` held; absent if none was checked.
    pub data_integrity_verified: Option<bool>,
    /// Whether an invariant tagged `data` was violated; absent if none was checked.
    pub data_loss_detected: Option<bool>,
    /// Whether every breached probe recovered.
    pub fully_recovered: bool,
    /// Number of samples of all probes in the phase.
    pub recovery_samples: u64,
    /// Number of these samples within the thresholds of their probe.
    pub samples_within_threshold: u64,
    /// `samples_within_threshold` divided by `recovery_samples`.
    pub compliance_ratio: Option<f64>,
    /// One record for each probe, in the order of declaration.
    pub probes: Vec<ProbePost>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// The measurements of a probe after the fault was lifted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProbePost {
    /// The probe's name.
    pub probe: String,
    /// Whether a sample was outside the thresholds, under the fault or after it.
    pub breached: bool,
    /// Time of the recovery; absent if the probe was never breached or did not recover.
    pub recovery_epoch_ns: Option<i64>,
    /// Seconds from the start of the rollback to that time; 0 if the probe was never breached.
    pub recovery_duration_s: Option<f64>,
    /// Whether the probe recovered or was never breached.
    pub recovered: bool,
    /// Number of samples in the phase.
    pub recovery_samples: u64,
    /// Number of these samples within the thresholds.
    pub samples_within_threshold: u64,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// The samples of one probe over the whole run, as columns of equal length.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ProbeSamples {
    /// The probe's name.
    pub probe: String,
    /// Time of each sample.
    pub epoch_ns: Vec<i64>,
    /// Value of each sample; `null` if it failed.
    pub value: Vec<Option<f64>>,
}

/// The parts of [`ProbeSamples`] that only tumult's own crates use.
#[doc(hidden)]
pub trait ProbeSamplesInternals {
    /// Creates the record of a probe's samples, from their virtual times and values.
    fn new(probe: impl Into<String>, epoch: Epoch, samples: impl IntoIterator<Item = (Time, Option<f64>)>) -> Self;
}

impl ProbeSamplesInternals for ProbeSamples {
    fn new(probe: impl Into<String>, epoch: Epoch, samples: impl IntoIterator<Item = (Time, Option<f64>)>) -> Self {
        let (epoch_ns, value) = samples.into_iter().map(|(at, value)| (epoch.at(at), value)).unzip();
        Self { probe: probe.into(), epoch_ns, value }
    }
}
