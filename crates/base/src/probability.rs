//! [`Probability`]: a number that is checked when it is created.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::error::{Error, Kind};

/// A probability from 0 to 1.
///
/// Setters accept any value that converts into a `Probability`, such as `.loss(0.01)`. They panic at the call site if
/// the value is not within 0..=1.
#[derive(Clone, Copy, Default, PartialEq, PartialOrd, Serialize, Deserialize)]
#[serde(try_from = "f64", into = "f64")]
pub struct Probability(f64);

impl Probability {
    /// Probability 0.
    pub const NEVER: Self = Self(0.0);
    /// Probability 1.
    pub const ALWAYS: Self = Self(1.0);

    /// Creates a probability.
    ///
    /// # Errors
    /// Returns an error if `p` is not within 0..=1, or not a number.
    pub fn new(p: f64) -> Result<Self, Error> {
        if (0.0..=1.0).contains(&p) {
            Ok(Self(p))
        } else {
            Err(Error::new(Kind::Config, format!("take {p} as a probability: it is not within 0..=1 (1 % is 0.01)")))
        }
    }

    /// Returns the value, from 0 to 1.
    pub const fn get(self) -> f64 {
        self.0
    }

    /// Returns true with this probability, for a uniform 64-bit `draw`.
    #[inline]
    pub fn hit(self, draw: u64) -> bool {
        // Uses 53 bits of the draw as a fraction of 1. The fraction is exact and always below 1.
        ((draw >> 11) as f64) * (1.0 / 9_007_199_254_740_992.0) < self.0
    }

    /// Returns whether the probability is more than 0.
    #[inline]
    pub fn possible(self) -> bool {
        self.0 > 0.0
    }
}

/// The parts of [`Probability`] that only tumult's own crates use.
#[doc(hidden)]
pub trait ProbabilityInternals: Sized {
    /// Returns a bound for 53-bit numbers: the upper 53 bits of a draw are below it with this probability.
    fn bound(self) -> u64;
}

impl ProbabilityInternals for Probability {
    #[inline]
    fn bound(self) -> u64 {
        (self.0 * 9_007_199_254_740_992.0) as u64
    }
}

impl TryFrom<f64> for Probability {
    type Error = Error;
    fn try_from(p: f64) -> Result<Self, Error> {
        Self::new(p)
    }
}

impl From<Probability> for f64 {
    fn from(p: Probability) -> Self {
        p.0
    }
}

impl fmt::Debug for Probability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, f)
    }
}

impl fmt::Display for Probability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn out_of_range_probability_is_named_in_the_error() {
        for bad in [1.2, -0.1, f64::NAN, f64::INFINITY] {
            let message = Probability::new(bad).unwrap_err().to_string();
            assert!(message.contains(&bad.to_string()), "{message}");
            assert!(message.contains("0..=1"), "{message}");
        }
    }

    #[test]
    fn probabilities_zero_and_one_are_exact() {
        assert!(!Probability::NEVER.hit(0));
        assert!(Probability::ALWAYS.hit(u64::MAX));
    }
}
