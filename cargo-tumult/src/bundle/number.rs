//! The ID of a failure mode.

use std::fmt;
use std::str::FromStr;

/// An ID such as `FM_012`. Each system has a group of a hundred IDs, which begins at 001, 101 and so on and has no
/// gaps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Number(u32);

impl Number {
    /// Returns the next ID.
    pub(super) fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// Returns the ID that must exist before this one, or `None` for the first of a group.
    pub(super) fn before(self) -> Option<Self> {
        (self.0 % 100 != 1).then(|| Self(self.0 - 1))
    }

    /// Returns whether both IDs belong to the same group.
    pub(super) fn is_in_group_of(self, other: Self) -> bool {
        self.0 / 100 == other.0 / 100
    }

    /// Returns the first ID of this group.
    pub(super) fn first(self) -> Self {
        Self(self.0 / 100 * 100 + 1)
    }

    /// Parses three digits.
    pub(super) fn of_digits(digits: &str) -> Option<Self> {
        let is_number = digits.len() == 3 && digits.bytes().all(|b| b.is_ascii_digit());
        is_number.then(|| digits.parse().ok().map(Self)).flatten()
    }
}

impl FromStr for Number {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = text.strip_prefix("FM_").and_then(Self::of_digits);
        let number = number.ok_or("expected `FM_` and three digits, for example `FM_012`")?;
        if number.0 % 100 == 0 {
            return Err(format!("the first ID of this group is `{}`", number.next()));
        }
        Ok(number)
    }
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "FM_{:03}", self.0)
    }
}
