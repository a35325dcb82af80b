//! Phase 0: the author's prediction.

use std::time::Duration;

use tumult_base::{Error, Kind, OrPanic as _};
use tumult_journal::{EstimateRecord, Outcome, estimate_of};

/// The author's prediction, declared before the run. Unspecified values are not evaluated.
///
/// ```
/// use std::time::Duration;
/// use tumult_sim::experiments::Estimate;
///
/// let estimate = Estimate::degraded()
///     .recovery(Duration::from_secs(30))
///     .degradation(0.15)
///     .data_loss(false)
///     .confidence(0.7)
///     .because("replication 3, one broker lost");
/// assert_eq!(estimate.record().expected_recovery_s, Some(30.0));
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct Estimate(EstimateRecord);

impl Estimate {
    /// Predicts that no probe leaves its thresholds.
    pub const fn no_impact() -> Self {
        Self::of(Outcome::NoImpact)
    }
    /// Predicts that some threshold is breached and at least 95 % of the samples succeed.
    pub const fn degraded() -> Self {
        Self::of(Outcome::Degraded)
    }
    /// Predicts that fewer than 95 % of the samples succeed.
    pub const fn partial_outage() -> Self {
        Self::of(Outcome::PartialOutage)
    }
    /// Predicts that ten consecutive samples fail.
    pub const fn full_outage() -> Self {
        Self::of(Outcome::FullOutage)
    }
    /// Predicts `outcome`.
    pub const fn of(outcome: Outcome) -> Self {
        Self(estimate_of(outcome))
    }

    /// Sets the expected time from the start of rollback to recovery.
    pub fn recovery(mut self, within: Duration) -> Self {
        self.0.expected_recovery_s = Some(within.as_secs_f64());
        self
    }

    /// Sets the expected time from the start of rollback to recovery, in seconds. See also
    /// [`recovery`](Self::recovery).
    ///
    /// # Panics
    /// Panics if `s` is negative or not finite.
    #[track_caller]
    pub fn recovery_s(mut self, s: f64) -> Self {
        if !(s >= 0.0 && s.is_finite()) {
            refuse(s, "recovery time", "expected a finite, non-negative number of seconds");
        }
        self.0.expected_recovery_s = Some(s + 0.0);
        self
    }

    /// Sets the expected magnitude of the degradation: 0 is none, 1 is complete.
    ///
    /// # Panics
    /// Panics if `magnitude` is not within 0..=1.
    #[track_caller]
    pub fn degradation(mut self, magnitude: f64) -> Self {
        self.0.expected_degradation = Some(part(magnitude, "degradation"));
        self
    }

    /// Sets whether data loss is expected.
    pub fn data_loss(mut self, expected: bool) -> Self {
        self.0.expected_data_loss = Some(expected);
        self
    }

    /// Sets how sure the author is: 0 is a guess, 1 is certain.
    ///
    /// # Panics
    /// Panics if `confidence` is not within 0..=1.
    #[track_caller]
    pub fn confidence(mut self, confidence: f64) -> Self {
        self.0.confidence = Some(part(confidence, "confidence"));
        self
    }

    /// Sets the rationale of the prediction.
    pub fn because(mut self, rationale: impl Into<String>) -> Self {
        self.0.rationale = Some(rationale.into());
        self
    }

    /// Returns the estimate as a journal record.
    pub fn record(&self) -> &EstimateRecord {
        &self.0
    }
}

#[track_caller]
fn part(x: f64, what: &str) -> f64 {
    if !(0.0..=1.0).contains(&x) {
        refuse(x, what, "expected a number within 0..=1 (15 % is 0.15)");
    }
    x + 0.0
}

#[track_caller]
fn refuse(x: f64, what: &str, why: &str) {
    Err::<(), _>(Error::new(Kind::Config, format!("set the estimate's {what} to {x}: {why}"))).or_panic();
}

#[cfg(test)]
mod tests {
    use std::panic::catch_unwind;

    use super::*;

    #[test]
    fn unspecified_predictions_are_absent() {
        let bare = Estimate::full_outage();
        assert_eq!(bare.record(), &estimate_of(Outcome::FullOutage));
        assert_eq!(bare.record().expected_data_loss, None);
        let outcomes = [Estimate::no_impact(), Estimate::degraded(), Estimate::partial_outage(), bare];
        assert_eq!(outcomes.map(|e| e.record().expected_outcome.rank()), [0, 1, 2, 3]);
    }

    #[test]
    fn the_ends_of_the_ranges_are_accepted() {
        let e = Estimate::degraded().recovery_s(0.0).degradation(1.0).confidence(0.0);
        assert_eq!((e.record().expected_recovery_s, e.record().expected_degradation), (Some(0.0), Some(1.0)));
        assert_eq!(e.record().confidence, Some(0.0));
    }

    #[test]
    fn out_of_range_prediction_fails_naming_value_and_field() {
        let message = |f: fn() -> Estimate| *catch_unwind(f).unwrap_err().downcast::<String>().unwrap();
        for (refused, value, field) in [
            (message(|| Estimate::degraded().recovery_s(-1.0)), "-1", "recovery time"),
            (message(|| Estimate::degraded().recovery_s(f64::INFINITY)), "inf", "recovery time"),
            (message(|| Estimate::degraded().degradation(1.2)), "1.2", "degradation"),
            (message(|| Estimate::degraded().confidence(f64::NAN)), "NaN", "confidence"),
        ] {
            assert!(refused.starts_with(&format!("failed to set the estimate's {field} to {value}: ")), "{refused}");
        }
    }
}
