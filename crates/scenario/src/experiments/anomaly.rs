//! Detects baselines that are unfit for comparison.

use super::statistics::Summary;

/// Coefficient of variation above which a baseline varies too much.
const VARIATION_MAX: f64 = 0.5;
/// Range above which a baseline has spikes, as a multiple of the median.
const RANGE_MEDIANS_MAX: f64 = 10.0;

/// Returns the reasons why a baseline is anomalous, or an empty list if it is not:
/// n < `min_samples`, or σ / |mean| > 0.5, or max − min > 10 · |median|.
///
/// The mean and the median enter as magnitudes, so that a gauge with negative values is judged like its mirror image.
/// If they are 0, any variation is anomalous, and a constant 0 is not.
pub(super) fn anomalies(good: Option<&Summary>, min_samples: usize) -> Vec<String> {
    let mut reasons = Vec::new();
    let n = good.map_or(0, |s| s.n);
    if n < min_samples {
        reasons.push(format!("{n} good samples, fewer than {min_samples}"));
    }
    let Some(s) = good else { return reasons };
    if s.stddev > VARIATION_MAX * s.mean.abs() {
        reasons.push(format!("standard deviation {} is more than half of the mean {}", s.stddev, s.mean));
    }
    let range = s.max - s.min;
    if range > RANGE_MEDIANS_MAX * s.p50.abs() {
        reasons.push(format!("range {range} is more than 10 times the median {}", s.p50));
    }
    reasons
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reasons(values: &[f64]) -> Vec<String> {
        anomalies(Summary::of(values.iter().copied()).as_ref(), 10)
    }

    #[test]
    fn baseline_with_too_few_samples_is_anomalous() {
        assert_eq!(reasons(&[5.0; 9]), ["9 good samples, fewer than 10"]);
        assert!(reasons(&[5.0; 10]).is_empty());
        assert_eq!(reasons(&[]), ["0 good samples, fewer than 10"]);
    }

    #[test]
    fn baseline_with_high_variation_is_anomalous() {
        // Half 1 and half 3: mean 2, σ 1, a variation of exactly 0.5, which is still accepted; with 3.1 it is
        // anomalous.
        let halves = |high| [[1.0; 5], [high; 5]].concat();
        assert!(reasons(&halves(3.0)).is_empty());
        assert!(reasons(&halves(3.1))[0].contains("more than half of the mean"));
        assert!(reasons(&halves(-1.0)).iter().any(|r| r.contains("the mean 0")), "varying samples with mean 0");
    }

    #[test]
    fn baseline_with_spikes_is_anomalous() {
        // 999 times 1 and once 11: a range of exactly 10 medians is still accepted, and 10.5 is anomalous.
        let spike = |high| [vec![1.0; 999], vec![high]].concat();
        assert!(reasons(&spike(11.0)).is_empty());
        assert_eq!(reasons(&spike(11.5)), ["range 10.5 is more than 10 times the median 1"]);
    }

    #[test]
    fn constant_0_is_normal_and_negative_gauges_are_judged_by_magnitude() {
        assert!(reasons(&[0.0; 20]).is_empty());
        let gauge: Vec<f64> = (0..20).map(|i| 50.0 + f64::from(i % 3)).collect();
        let mirrored: Vec<f64> = gauge.iter().map(|x| -x).collect();
        assert!(reasons(&gauge).is_empty() && reasons(&mirrored).is_empty());
    }
}
