//! [`Value`]: the part of a stored text that is compared. Only the noise decides whether a field has times.

use std::fmt;

/// The units of a numeric time in one second.
const UNITS: [f64; 4] = [1.0, 1e3, 1e6, 1e9];
const DAY: f64 = 86_400.0;
/// The days of a run begin this long before it. No usual timeout or time zone lies near that.
const DAWN: f64 = 19_020.0;
/// The seconds by which a fault can delay work.
const DELAY_MAX: i64 = 900;
/// With a wrong unit, a time lies more days than this from its run.
const DAYS_MAX: f64 = 10_000.0;

/// The value of a field, without its noise.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Value {
    /// It is the same in each run.
    Text(String),
    /// Only its presence is known.
    Varying,
    /// A time, as the number of days from the date of its run. A fault delays work by minutes, but a repeated extension adds days.
    Day(i64),
    /// A generated ID, as the lasting values of the row that it names.
    Parent(Vec<String>),
}

impl Value {
    /// Reads a time in a run with this `date`.
    pub(crate) fn of_time(text: &str, date: i64) -> Self {
        day_of(text, date).map_or(Self::Varying, Self::Day)
    }

    /// Returns its text, unless that varies.
    pub fn text(&self) -> Option<&str> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    /// Returns whether it tells nothing but its presence.
    pub fn is_anonymous(&self) -> bool {
        match self {
            Self::Text(_) => false,
            Self::Varying => true,
            Self::Day(day) => *day == 0,
            Self::Parent(values) => values.is_empty(),
        }
    }

    pub(crate) fn is_blank(&self) -> bool {
        self.text().is_some_and(is_blank)
    }

    pub(crate) fn number(&self) -> Option<f64> {
        if let Self::Day(day) = self { Some(*day as f64) } else { self.text()?.parse().ok() }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text) => f.write_str(text),
            Self::Day(day) if *day != 0 => write!(f, "…{day:+} days"),
            Self::Parent(values) if !values.is_empty() => write!(f, "…({})", values.join(", ")),
            _ => f.write_str("…"),
        }
    }
}

/// Returns whether a value says that there is none.
pub(crate) fn is_blank(value: &str) -> bool {
    ["", "null", "NULL"].contains(&value)
}

/// Returns the number of whole days from the `date` of a run to a time, unless a delay could move it to another day.
pub(crate) fn steady_day(value: &str, date: i64) -> Option<i64> {
    day_of(value, date - DELAY_MAX).filter(|day| day_of(value, date + DELAY_MAX) == Some(*day))
}

fn day_of(value: &str, date: i64) -> Option<i64> {
    let day = |seconds: f64| Some(((seconds - date as f64 + DAWN) / DAY).floor()).filter(|day| day.abs() < DAYS_MAX);
    let found = if let Ok(number) = value.parse::<f64>() {
        UNITS.iter().find_map(|units| day(number / units))
    } else {
        day(unix_time(value)? as f64)
    };
    found.map(|day| day as i64)
}

/// Returns the start of the minute in a text that begins like `2026-01-31 12:00`. The library has no crate for calendars.
fn unix_time(text: &str) -> Option<i64> {
    let parts: Vec<i64> =
        text.get(..16)?.split(['-', ' ', 'T', ':']).map(|part| part.parse().ok()).collect::<Option<_>>()?;
    let [year, month @ 1..=12, day, hour, minute] = parts[..] else { return None };
    // In a year that begins with March, the leap day comes last.
    let (year, month) = (year - i64::from(month < 3), (month + 9) % 12);
    let days = 365 * year + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + day - 719_469;
    Some(((days * 24 + hour) * 60 + minute) * 60)
}

/// Returns whether two changes of a number are the same, apart from rounding.
pub(crate) fn are_equal_steps(first: f64, second: f64) -> bool {
    (first - second).abs() < first.abs() * 1e-6
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_counts_from_the_date_of_its_run_in_any_unit() {
        let days = |value: &str, date: i64| Value::of_time(value, date).number();
        for value in ["2026-01-31 00:03:00.5+00", "2026-01-30T23:59:55Z", "1769817600", "1769817600123456"] {
            assert_eq!(days(value, 1_767_225_600), Some(30.0), "{value}");
        }
        assert_eq!(["1970-01-01T00:01", "2024-02-29 00:00"].map(unix_time), [Some(60), Some(1_709_164_800)]);
        assert_eq!(days("1999-12-31 23:59:55", 946_684_800), Some(0.0));
        assert_eq!(["7", "soon", "2026-01-01 18:40:00"].map(|value| steady_day(value, 1_767_225_600)), [None; 3]);
    }
}
