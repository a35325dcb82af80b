//! The calendar of the soak, which begins on 2026-01-01 at midnight UTC, as the clocks of the simulation do.

use std::fmt;
use std::time::{Duration, UNIX_EPOCH};

/// Seconds of a day.
const DAY_S: u64 = 86_400;
/// Seconds from 1970 to the start of the soak.
const START_S: u64 = 1_767_225_600;

/// A time of the soak, in seconds since its start. It is displayed in the format of ISO 8601.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Moment(pub(super) u64);

impl Moment {
    /// Returns the start of a day. The first day is 0.
    pub(super) fn day(day: usize) -> Self {
        Self(day as u64 * DAY_S)
    }

    /// Returns the seconds since 1970.
    pub(super) fn unix_s(self) -> u64 {
        START_S + self.0
    }

    /// Returns the number of days since the start.
    pub(super) fn days(self) -> f64 {
        self.0 as f64 / DAY_S as f64
    }

    /// Returns the date, such as `2026-01-31`.
    pub(super) fn date(self) -> String {
        self.to_string()[..10].to_owned()
    }

    /// Returns the name of the folder of a round that begins now, such as `round-013000`.
    pub(super) fn round(self) -> String {
        format!("round-{}", self.to_string()[11..19].replace(':', ""))
    }
}

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_secs(self.unix_s())).fmt(f)
    }
}

#[test]
fn moments_have_the_formats_of_the_reports() {
    assert_eq!(Moment(0).to_string(), "2026-01-01T00:00:00Z");
    assert_eq!(Moment(5400).round(), "round-013000");
    assert_eq!(Moment::day(59).date(), "2026-03-01");
}
