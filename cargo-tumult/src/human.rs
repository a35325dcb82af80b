//! Formats numbers, durations and dates for reading.

use std::time::{Duration, UNIX_EPOCH};

/// Formats a duration with at most two units, rounded to the smaller one: `12 ms`, `0.4 s`, `5 min 3 s`, `3 h 12 min`,
/// `30 d 4 h`.
pub(crate) fn duration(time: Duration) -> String {
    let ms = (time + Duration::from_micros(500)).as_millis();
    if ms < 100 {
        return format!("{ms} ms");
    }
    let tenths = (ms + 50) / 100;
    if tenths < 600 {
        return format!("{}.{} s", tenths / 10, tenths % 10);
    }
    let seconds = (ms + 500) / 1000;
    if seconds < 3600 {
        return two_units(seconds, 60, "min", "s");
    }
    let minutes = (seconds + 30) / 60;
    if minutes < 48 * 60 {
        return two_units(minutes, 60, "h", "min");
    }
    two_units((minutes + 30) / 60, 24, "d", "h")
}

/// Formats nanoseconds since 1970 as `2026-11-22T14:05:09Z`.
pub(crate) fn date(epoch_ns: i64) -> String {
    // humantime formats no time before 1970. The calendar repeats after 400 years, and `epoch_ns` reaches back 292 years.
    const CYCLE_S: i64 = 146_097 * 86_400;
    let later = UNIX_EPOCH + Duration::from_secs((epoch_ns.div_euclid(1_000_000_000) + CYCLE_S) as u64);
    let text = humantime::format_rfc3339_seconds(later).to_string();
    let (year, rest) = text.split_at(4);
    format!("{}{rest}", year.parse::<u32>().expect("a date begins with its year") - 400)
}

fn two_units(n: u128, base: u128, large: &str, small: &str) -> String {
    match n % base {
        0 => format!("{} {large}", n / base),
        rest => format!("{} {large} {rest} {small}", n / base),
    }
}

/// Returns a number with its noun, such as `1 test` or `3 tests`.
pub(crate) fn count(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn date_matches_known_calendar_dates() {
        for (seconds, text) in [
            (0, "1970-01-01T00:00:00Z"),
            (951_782_399, "2000-02-28T23:59:59Z"),
            (951_782_400, "2000-02-29T00:00:00Z"),
            (1_767_225_600, "2026-01-01T00:00:00Z"),
            (4_107_542_400, "2100-03-01T00:00:00Z"),
            (-1, "1969-12-31T23:59:59Z"),
        ] {
            assert_eq!(date(seconds * 1_000_000_000), text);
        }
    }

    #[test]
    fn durations_are_rounded_to_two_units() {
        for (ms, text) in [
            (0, "0 ms"),
            (99, "99 ms"),
            (100, "0.1 s"),
            (449, "0.4 s"),
            (59_949, "59.9 s"),
            (59_950, "1 min"),
            (61_000, "1 min 1 s"),
            (3_599_499, "59 min 59 s"),
            (3_599_500, "1 h"),
            (11_520_000, "3 h 12 min"),
            (172_740_000, "47 h 59 min"),
            (172_800_000, "2 d"),
            (30 * 86_400_000 + 4 * 3_600_000, "30 d 4 h"),
        ] {
            assert_eq!(duration(Duration::from_millis(ms)), text, "{ms} ms");
        }
        assert_eq!(duration(Duration::from_nanos(499_999)), "0 ms");
    }
}
