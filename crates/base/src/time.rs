//! Types for virtual time and sizes.

use std::fmt;
use std::ops::{Add, AddAssign, Sub};
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// A point in virtual time, in nanoseconds since the start of the run.
///
/// ```
/// # use tumult_base as tumult_sim;
/// use std::time::Duration;
/// use tumult_sim::Time;
/// let t = Time::ZERO + Duration::from_millis(1500);
/// assert_eq!(t.to_string(), "1.500s");
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Time(u64);

impl Time {
    /// The start of the run.
    pub const ZERO: Self = Self(0);
    /// The latest possible time, 584 years after the start.
    pub const MAX: Self = Self(u64::MAX);
    /// Returns the time `ns` nanoseconds after the start.
    #[inline]
    pub const fn from_nanos(ns: u64) -> Self {
        Self(ns)
    }

    /// Returns the nanoseconds since the start.
    #[inline]
    pub const fn as_nanos(self) -> u64 {
        self.0
    }

    /// Returns the seconds since the start.
    pub fn as_secs_f64(self) -> f64 {
        self.since_start().as_secs_f64()
    }

    /// Returns the duration since the start.
    #[inline]
    pub const fn since_start(self) -> Duration {
        Duration::from_nanos(self.0)
    }

    /// Returns the duration from `earlier` to `self`, or zero if `earlier` is later.
    #[inline]
    pub const fn saturating_since(self, earlier: Self) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

/// The parts of [`Time`] that only tumult's own crates use.
#[doc(hidden)]
pub trait TimeInternals: Sized {
    /// The latest time that a run reaches. Sums saturate at [`MAX`](Self::MAX), so an event at that time is never due.
    const LAST: Self;
}

impl TimeInternals for Time {
    const LAST: Self = Self(u64::MAX - 1);
}

/// Returns the nanoseconds of a duration, limited to `u64::MAX` (584 years).
#[inline]
pub fn nanos(d: Duration) -> u64 {
    u64::try_from(d.as_nanos()).unwrap_or(u64::MAX)
}

/// Returns a duration of `secs` seconds, which must not be negative, limited to [`Duration::MAX`].
pub fn saturating_secs(secs: f64) -> Duration {
    Duration::try_from_secs_f64(secs).unwrap_or(Duration::MAX)
}

impl Add<Duration> for Time {
    type Output = Self;
    /// Saturates at [`Time::MAX`].
    #[inline]
    fn add(self, d: Duration) -> Self {
        Self(self.0.saturating_add(nanos(d)))
    }
}

impl AddAssign<Duration> for Time {
    #[inline]
    fn add_assign(&mut self, d: Duration) {
        *self = *self + d;
    }
}

impl Sub for Time {
    type Output = Duration;
    /// Returns zero if `rhs` is later.
    #[inline]
    fn sub(self, rhs: Self) -> Duration {
        self.saturating_since(rhs)
    }
}

/// Prints seconds without trailing zeros, but with at least three decimal places.
/// Shows the seconds with all decimals that are not zero, but at least three. A precision, as in `{:.3}`, cuts off the others.
impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (secs, mut frac, mut digits) = (self.0 / 1_000_000_000, self.0 % 1_000_000_000, 9);
        while digits > 3 && (frac % 10 == 0 || f.precision().is_some_and(|most| digits > most)) {
            frac /= 10;
            digits -= 1;
        }
        let text = format!("{secs}.{frac:0digits$}s");
        if f.precision().is_some() { f.write_str(&text) } else { f.pad(&text) }
    }
}

/// A number of bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Bytes(pub u64);

impl Bytes {
    /// Returns `n` KiB, limited to `u64::MAX` bytes.
    pub const fn kib(n: u64) -> Self {
        Self(n.saturating_mul(1 << 10))
    }
    /// Returns `n` MiB, limited to `u64::MAX` bytes.
    pub const fn mib(n: u64) -> Self {
        Self(n.saturating_mul(1 << 20))
    }
}

/// Parses a size such as `4KiB`.
///
/// # Errors
/// Describes the expected form.
pub fn parse_size(word: &str) -> Result<Bytes, String> {
    let (digits, size) = [("KiB", 1 << 10), ("MiB", 1 << 20), ("GiB", 1 << 30), ("B", 1)]
        .into_iter()
        .find_map(|(unit, size)| word.strip_suffix(unit).map(|digits| (digits, size)))
        .ok_or("missing unit: expected a number with B, KiB, MiB or GiB, such as 4096B")?;
    let number = digits.parse::<u64>().ok().and_then(|n| n.checked_mul(size));
    number.map(Bytes).ok_or_else(|| "invalid size: expected a whole number and a unit, such as 4096B".into())
}

impl fmt::Display for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} B", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_prints_without_trailing_zeros() {
        assert_eq!(Time::ZERO.to_string(), "0.000s");
        assert_eq!(Time::from_nanos(412_018_000_000).to_string(), "412.018s");
        assert_eq!(Time::from_nanos(1).to_string(), "0.000000001s");
        assert_eq!(Time::from_nanos(1_500_100_000).to_string(), "1.5001s");
    }

    #[test]
    fn time_saturates_at_both_ends() {
        assert_eq!(Time::MAX + Duration::from_secs(1), Time::MAX);
        assert_eq!(Time::ZERO - Time::MAX, Duration::ZERO);
    }
}
