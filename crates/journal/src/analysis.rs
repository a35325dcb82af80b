//! Journal record of phase 4, the analysis. Trends span several runs, so they are in the
//! [`RunRecord`](super::RunRecord).

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Outcome;

/// The comparison of the prediction with the result, and the resilience score.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AnalysisRecord {
    /// The observed outcome.
    pub actual_outcome: Option<Outcome>,
    /// Measured seconds to recovery; absent if the system did not recover.
    pub actual_recovery_s: Option<f64>,
    /// Measured magnitude of the degradation, 0 to 1.
    pub actual_degradation: Option<f64>,
    /// Whether data was lost; absent if no invariant checked it.
    pub actual_data_loss: Option<bool>,
    /// Accuracy of the estimate, 0 to 1; absent without an estimate.
    pub estimate_accuracy: Option<f64>,
    /// The terms of the accuracy.
    pub accuracy_terms: Vec<ScoreTerm>,
    /// Whether the predicted outcome equals the observed one.
    pub estimate_outcome_match: Option<bool>,
    /// Actual minus predicted seconds to recovery: positive if recovery took longer than predicted.
    pub estimate_recovery_delta_s: Option<f64>,
    /// The required recovery time: the declared one, otherwise the estimate's.
    pub recovery_target_s: Option<f64>,
    /// The resilience score, 0 to 1; absent if no term has a value.
    pub resilience_score: Option<f64>,
    /// The terms of the score.
    pub score_terms: Vec<ScoreTerm>,
    /// The score as a category.
    pub compliance: Option<Compliance>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// A term of a weighted mean. Terms without a value are excluded, and the other weights are scaled to a sum of 1.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScoreTerm {
    /// The name of the term.
    pub term: String,
    /// The weight before scaling.
    pub weight: f64,
    /// The value, 0 to 1.
    pub value: Option<f64>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// The category of a resilience score, for audits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Compliance {
    /// At least 0.90.
    #[serde(rename = "COMPLIANT")]
    Compliant,
    /// At least 0.75.
    #[serde(rename = "PARTIAL")]
    Partial,
    /// Below 0.75.
    #[serde(rename = "NON-COMPLIANT")]
    NonCompliant,
}

impl fmt::Display for Compliance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Compliant => "COMPLIANT",
            Self::Partial => "PARTIAL",
            Self::NonCompliant => "NON-COMPLIANT",
        })
    }
}
