//! The ID of a failure mode.

use std::fmt;
use std::str::FromStr;

/// An ID such as `FM_012` or `FM_4393`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Number {
    pub(super) value: u64,
    /// Number of its digits, including leading zeros.
    width: usize,
}

impl Number {
    /// Returns the next ID.
    pub(super) fn next(self) -> Self {
        Self { value: self.value + 1, ..self }
    }

    /// Parses the digits of an ID.
    pub(super) fn of_digits(digits: &str) -> Option<Self> {
        let is_number = digits.len() <= 18 && digits.bytes().all(|b| b.is_ascii_digit());
        Some(Self { value: digits.parse().ok().filter(|_| is_number)?, width: digits.len() })
    }
}

impl FromStr for Number {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = text.strip_prefix("FM_").and_then(Self::of_digits);
        Ok(number.ok_or("expected `FM_` and a number, for example `FM_63`")?)
    }
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "FM_{:01$}", self.value, self.width)
    }
}
