//! A probe: a measured value, its sampling interval, and its normal range.

use std::time::Duration;

use super::method::Method;
use tumult_base::{Error, Kind, OrPanic as _};
use tumult_journal::{Bounds, Unit};

/// A measured value with a sampling interval and a method to derive thresholds from the baseline.
///
/// By default, the thresholds are two standard deviations below and above the mean of the baseline.
#[derive(Clone, Debug, PartialEq)]
pub struct Probe {
    pub(super) name: String,
    pub(super) unit: Unit,
    pub(super) interval: Duration,
    pub(super) method: Method,
}

impl Probe {
    /// Creates a probe with the default thresholds.
    ///
    /// # Panics
    /// Panics if `interval` is zero, because virtual time would not advance.
    #[track_caller]
    pub(crate) fn new(name: impl Into<String>, unit: Unit, interval: Duration) -> Self {
        let name = name.into();
        if interval.is_zero() {
            Err::<(), _>(Error::new(
                Kind::Config,
                format!("sample the probe `{name}` every 0 s: the interval must be greater than zero"),
            ))
            .or_panic();
        }
        Self { name, unit, interval, method: Method::MeanStddev { n: Method::STDDEVS } }
    }

    /// Returns the name of the probe.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the unit of its values.
    pub fn unit(&self) -> Unit {
        self.unit
    }

    /// Returns the time between two samples.
    pub fn interval(&self) -> Duration {
        self.interval
    }

    /// Sets the normal range from 0 to 1.2 times the 95th percentile. Suitable for latencies.
    pub fn percentile(&mut self) -> &mut Self {
        self.method = Method::Percentile;
        self
    }

    /// Sets the normal range to `n` standard deviations below and above the mean. Suitable for symmetric distributions.
    ///
    /// # Panics
    /// Panics if `n` is not a finite number greater than zero.
    #[track_caller]
    pub fn mean_stddev(&mut self, n: f64) -> &mut Self {
        if !(n > 0.0 && n.is_finite()) {
            self.refuse(&format!("use {n} standard deviations"), "expected a number greater than zero, such as 2.0");
        }
        self.method = Method::MeanStddev { n };
        self
    }

    /// Sets the normal range from 1.5 interquartile ranges below the first quartile to 1.5 above the third. Suitable
    /// for skewed distributions and for data with outliers.
    pub fn iqr(&mut self) -> &mut Self {
        self.method = Method::Iqr;
        self
    }

    /// Marks the values as error rates, 0 to 1; a failed sample counts as 1. The upper threshold is the rate of the
    /// baseline plus a [tolerance](Self::tolerance) of 0.01.
    pub fn error_rate(&mut self) -> &mut Self {
        self.method = Method::ErrorRate { tolerance: Method::TOLERANCE };
        self
    }

    /// Marks the values as availability ratios, 0 to 1; a failed sample counts as 0. The lower threshold is the ratio
    /// of the baseline minus a [tolerance](Self::tolerance) of 0.01.
    pub fn availability(&mut self) -> &mut Self {
        self.method = Method::Availability { tolerance: Method::TOLERANCE };
        self
    }

    /// Sets how much worse than the baseline an error rate or an availability ratio may be and still count as normal.
    ///
    /// # Panics
    /// Panics if `worse` is not within 0..=1, or if the probe measures neither an error rate nor an availability.
    #[track_caller]
    pub fn tolerance(&mut self, worse: f64) -> &mut Self {
        if !(0.0..=1.0).contains(&worse) {
            self.refuse(&format!("use {worse} as the tolerance"), "expected a number within 0..=1 (1 % is 0.01)");
        }
        match &mut self.method {
            Method::ErrorRate { tolerance } | Method::Availability { tolerance } => *tolerance = worse,
            Method::Percentile | Method::MeanStddev { .. } | Method::Iqr => {
                self.refuse("set a tolerance", "call `error_rate` or `availability` first");
            }
        }
        self
    }

    /// Whether a sample is within `bounds`. A failed sample is not, unless the method gives it a value.
    pub(super) fn within(&self, bounds: &Bounds, sample: Option<f64>) -> bool {
        self.method.reading(sample).is_some_and(|x| bounds.contains(x))
    }

    #[track_caller]
    fn refuse(&self, what: &str, why: &str) {
        Err::<(), _>(Error::new(Kind::Config, format!("{what} for the probe `{}`: {why}", self.name))).or_panic();
    }
}

#[cfg(test)]
mod tests {
    use std::panic::catch_unwind;

    use super::*;

    fn probe() -> Probe {
        Probe::new("latency", Unit::Milliseconds, Duration::from_millis(100))
    }

    #[test]
    fn thresholds_default_to_two_standard_deviations() {
        assert_eq!(probe().method, Method::MeanStddev { n: 2.0 });
        assert_eq!(probe().mean_stddev(3.0).method, Method::MeanStddev { n: 3.0 });
        assert_eq!(probe().percentile().method, Method::Percentile);
        assert_eq!(probe().iqr().method, Method::Iqr);
        assert_eq!(probe().error_rate().method, Method::ErrorRate { tolerance: 0.01 });
        assert_eq!(probe().availability().method, Method::Availability { tolerance: 0.01 });
        assert_eq!(probe().error_rate().tolerance(0.02).method, Method::ErrorRate { tolerance: 0.02 });
        assert_eq!(probe().availability().tolerance(0.0).method, Method::Availability { tolerance: 0.0 });
        assert_eq!(
            (probe().name(), probe().unit(), probe().interval().as_millis()),
            ("latency", Unit::Milliseconds, 100)
        );
    }

    #[test]
    fn invalid_probe_setting_fails_naming_the_value() {
        let message = |f: fn()| *catch_unwind(f).unwrap_err().downcast::<String>().unwrap();
        for (refused, expected) in [
            (message(|| drop(Probe::new("p", Unit::Gauge, Duration::ZERO))), "every 0 s"),
            (message(|| drop(probe().mean_stddev(0.0).clone())), "0 standard deviations"),
            (message(|| drop(probe().mean_stddev(f64::NAN).clone())), "NaN standard deviations"),
            (
                message(|| drop(probe().error_rate().tolerance(1.5).clone())),
                "1.5 as the tolerance for the probe `latency`",
            ),
            (message(|| drop(probe().availability().tolerance(-0.1).clone())), "-0.1 as the tolerance"),
            (message(|| drop(probe().iqr().tolerance(0.1).clone())), "call `error_rate` or `availability` first"),
        ] {
            assert!(refused.starts_with("failed to ") && refused.contains(expected), "{refused}");
        }
    }

    #[test]
    fn failed_sample_is_abnormal_unless_its_rate_is_within_the_thresholds() {
        let anything = Bounds::default();
        assert!(probe().within(&anything, Some(1e9)) && !probe().within(&anything, None));
        let up_to_half = Bounds { lower: None, upper: Some(0.5) };
        assert!(!probe().error_rate().within(&up_to_half, None));
        assert!(probe().error_rate().within(&Bounds { lower: None, upper: Some(1.01) }, None));
    }
}
