//! [`Bounds`]: the thresholds of a probe.

use serde::{Deserialize, Serialize};

/// The range of normal values, including both ends. An absent end means no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bounds {
    /// The lowest normal value.
    pub lower: Option<f64>,
    /// The highest normal value.
    pub upper: Option<f64>,
}

impl Bounds {
    /// Returns whether `x` is within the range.
    pub fn contains(&self, x: f64) -> bool {
        self.excess(x) == 0.0
    }

    /// Returns the distance of `x` from the range; 0 within it.
    pub fn excess(&self, x: f64) -> f64 {
        let below = self.lower.map_or(0.0, |lower| lower - x);
        let above = self.upper.map_or(0.0, |upper| x - upper);
        below.max(above).max(0.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounds_include_both_ends() {
        let bounds = Bounds { lower: Some(1.0), upper: Some(2.0) };
        assert!(bounds.contains(1.0) && bounds.contains(2.0) && bounds.contains(1.5));
        assert!(!bounds.contains(0.999_999) && !bounds.contains(2.000_001));
        assert!((bounds.excess(5.0) - 3.0).abs() < 1e-12 && (bounds.excess(-1.0) - 2.0).abs() < 1e-12);
    }

    #[test]
    fn absent_end_means_no_limit() {
        assert!(Bounds::default().contains(f64::MAX));
        assert!(Bounds { lower: Some(0.5), upper: None }.contains(1e9));
        assert!(!Bounds { lower: Some(0.5), upper: None }.contains(0.4));
    }
}
