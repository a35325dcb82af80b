//! The ID of a failure mode.

use std::fmt;
use std::str::FromStr;

/// An ID such as `FM_012` or `FM_4393`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Number(u64);

impl Number {
    /// Returns the next ID.
    pub(super) fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// Parses three digits, or a larger number.
    pub(super) fn of_digits(digits: &str) -> Option<Self> {
        let is_long = (4..=18).contains(&digits.len()) && !digits.starts_with('0');
        let is_number = (digits.len() == 3 || is_long) && digits.bytes().all(|b| b.is_ascii_digit());
        is_number.then(|| digits.parse().ok().map(Self)).flatten()
    }
}

impl FromStr for Number {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = text.strip_prefix("FM_").and_then(Self::of_digits);
        Ok(number.ok_or("expected `FM_` and three digits, for example `FM_012`, or a number above 999")?)
    }
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "FM_{:03}", self.0)
    }
}
