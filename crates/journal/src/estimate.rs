//! Journal record of phase 0, the author's prediction.

use serde::{Deserialize, Serialize};

use super::Outcome;

/// The author's prediction, declared before the run. Absent fields were not predicted and are not scored.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct EstimateRecord {
    /// The predicted impact of the fault.
    pub expected_outcome: Outcome,
    /// Predicted seconds from the start of the rollback to recovery.
    pub expected_recovery_s: Option<f64>,
    /// Predicted magnitude of the degradation, 0 to 1.
    pub expected_degradation: Option<f64>,
    /// Whether data loss is predicted.
    pub expected_data_loss: Option<bool>,
    /// The author's confidence, 0 to 1.
    pub confidence: Option<f64>,
    /// The reasons for the prediction.
    pub rationale: Option<String>,
}

/// Returns the record of an estimate that predicts only the outcome.
pub const fn estimate_of(outcome: Outcome) -> EstimateRecord {
    EstimateRecord {
        expected_outcome: outcome,
        expected_recovery_s: None,
        expected_degradation: None,
        expected_data_loss: None,
        confidence: None,
        rationale: None,
    }
}

/// Serializes a missing estimate as the word `none`, to state explicitly that there was no prediction.
pub(crate) mod or_none {
    use std::fmt;

    use serde::de::value::MapAccessDeserializer;
    use serde::de::{Deserialize as _, Deserializer, Error, MapAccess, Unexpected, Visitor};
    use serde::ser::{Serialize as _, Serializer};

    use super::EstimateRecord;

    #[expect(clippy::ref_option, reason = "serde requires this signature")]
    pub(crate) fn serialize<S: Serializer>(estimate: &Option<EstimateRecord>, s: S) -> Result<S::Ok, S::Error> {
        match estimate {
            Some(estimate) => estimate.serialize(s),
            None => s.serialize_str("none"),
        }
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(d: D) -> Result<Option<EstimateRecord>, D::Error> {
        d.deserialize_any(NoneOrEstimate)
    }

    struct NoneOrEstimate;

    impl<'de> Visitor<'de> for NoneOrEstimate {
        type Value = Option<EstimateRecord>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("an estimate, or the word `none`")
        }

        fn visit_str<E: Error>(self, word: &str) -> Result<Self::Value, E> {
            if word == "none" { Ok(None) } else { Err(E::invalid_value(Unexpected::Str(word), &self)) }
        }

        fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Self::Value, A::Error> {
            EstimateRecord::deserialize(MapAccessDeserializer::new(map)).map(Some)
        }
    }
}
