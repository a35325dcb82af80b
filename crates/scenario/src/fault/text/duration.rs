//! Durations and times as text, exact to the nanosecond.

use std::time::Duration;

use tumult_base::nanos;

/// The units with their length in nanoseconds, longest first. Printing uses only those from seconds down.
const UNITS: [(&str, u64); 8] = [
    ("d", 86_400_000_000_000),
    ("h", 3_600_000_000_000),
    ("min", 60_000_000_000),
    ("s", 1_000_000_000),
    ("ms", 1_000_000),
    ("us", 1_000),
    ("µs", 1_000),
    ("ns", 1),
];

/// Formats nanoseconds in the largest of s, ms, us and ns for which the value is at least 1.
pub(super) fn print(ns: u64) -> String {
    if ns == 0 {
        return "0s".into();
    }
    let (unit, size) = UNITS[3..].iter().find(|(name, size)| ns >= *size && *name != "µs").expect("ns is at least 1");
    let digits = size.ilog10() as usize;
    let mut text = format!("{}.{:0digits$}", ns / size, ns % size);
    text.truncate(text.trim_end_matches('0').trim_end_matches('.').len());
    text + unit
}

/// Formats nanoseconds with a sign.
pub(super) fn print_signed(ns: i64) -> String {
    format!("{}{}", if ns < 0 { '-' } else { '+' }, print(ns.unsigned_abs()))
}

/// Parses a number with a unit. The error explains the problem and the expected input.
pub(super) fn parse(text: &str) -> Result<u64, String> {
    if text.starts_with('-') {
        return Err("negative duration: expected a duration from 0, such as 250ms".into());
    }
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) = text.split_at(end);
    let Some((_, size)) = UNITS.iter().find(|(name, _)| *name == unit) else {
        return Err(if unit.is_empty() {
            "missing unit: expected a number with ns, us, ms, s, min, h or d, such as 250ms".into()
        } else {
            format!("unknown unit `{unit}`: expected one of ns, us, ms, s, min, h, d, such as 250ms")
        });
    };
    let malformed = || "invalid duration: expected a number and a unit, such as 250ms".to_owned();
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if whole.is_empty() || fraction.contains('.') || number.ends_with('.') {
        return Err(malformed());
    }
    let mut ns = whole.parse::<u64>().ok().and_then(|w| w.checked_mul(*size)).ok_or_else(too_long)?;
    let mut place = u128::from(*size);
    for digit in fraction.bytes() {
        let part = place * u128::from(digit - b'0');
        if part % 10 != 0 {
            return Err("the value is finer than a nanosecond; remove the last digits".into());
        }
        ns = ns.checked_add((part / 10) as u64).ok_or_else(too_long)?;
        // If the rest of the unit is not divisible by ten, only zeros may follow.
        place = if place % 10 == 0 { place / 10 } else { 1 };
    }
    Ok(ns)
}

fn too_long() -> String {
    "the duration is too long: the maximum is 584 years".into()
}

/// Parses a number with a unit and an optional sign.
pub(super) fn parse_signed(text: &str) -> Result<i64, String> {
    let (negative, digits) = match text.strip_prefix('-') {
        Some(digits) => (true, digits),
        None => (false, text.strip_prefix('+').unwrap_or(text)),
    };
    let ns = i128::from(parse(digits)?);
    i64::try_from(if negative { -ns } else { ns }).map_err(|_| "the step is too large: the maximum is 292 years".into())
}

/// Serializes a duration as text, such as `"250ms"`, in human-readable formats, and as nanoseconds in others.
pub(in crate::fault) mod serde_ns {
    use super::{Duration, nanos, parse, print};
    use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error};

    pub(in crate::fault) fn serialize<S: Serializer>(d: &Duration, s: S) -> Result<S::Ok, S::Error> {
        if s.is_human_readable() { print(nanos(*d)).serialize(s) } else { nanos(*d).serialize(s) }
    }

    pub(in crate::fault) fn deserialize<'de, D: Deserializer<'de>>(d: D) -> Result<Duration, D::Error> {
        if !d.is_human_readable() {
            return u64::deserialize(d).map(Duration::from_nanos);
        }
        let text = String::deserialize(d)?;
        parse(&text).map(Duration::from_nanos).map_err(|why| D::Error::custom(format_args!("`{text}`: {why}")))
    }

    /// The same for an optional duration.
    pub(in crate::fault) mod option {
        use super::{Deserialize, Deserializer, Duration, Serialize, Serializer};

        #[derive(Serialize, Deserialize)]
        #[serde(transparent)]
        struct Span(#[serde(with = "super")] Duration);

        #[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
        pub(in crate::fault) fn serialize<S: Serializer>(d: &Option<Duration>, s: S) -> Result<S::Ok, S::Error> {
            d.map(Span).serialize(s)
        }

        pub(in crate::fault) fn deserialize<'de, D: Deserializer<'de>>(d: D) -> Result<Option<Duration>, D::Error> {
            Ok(Option::<Span>::deserialize(d)?.map(|s| s.0))
        }
    }
}

/// Serializes a time like a duration since the start.
pub(in crate::fault) mod serde_time {
    use super::serde_ns;
    use serde::{Deserializer, Serializer};
    use tumult_base::Time;

    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
    pub(in crate::fault) fn serialize<S: Serializer>(t: &Time, s: S) -> Result<S::Ok, S::Error> {
        serde_ns::serialize(&t.since_start(), s)
    }

    pub(in crate::fault) fn deserialize<'de, D: Deserializer<'de>>(d: D) -> Result<Time, D::Error> {
        serde_ns::deserialize(d).map(|d| Time::ZERO + d)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_round_trip_exactly() {
        for (ns, text) in [
            (0, "0s"),
            (1, "1ns"),
            (1_500, "1.5us"),
            (450_000_000, "450ms"),
            (2_000_000_000, "2s"),
            (1_000_000_001, "1.000000001s"),
            (u64::MAX, "18446744073.709551615s"),
        ] {
            assert_eq!(print(ns), text);
            assert_eq!(parse(text), Ok(ns));
        }
        for (text, ns) in [("1.5h", 5_400_000_000_000), ("2µs", 2_000), ("0.25min", 15_000_000_000), ("1.000ns", 1)] {
            assert_eq!(parse(text), Ok(ns), "{text}");
        }
        for ns in [0, -1, i64::MIN, i64::MAX, -800_000_000] {
            assert_eq!(parse_signed(&print_signed(ns)), Ok(ns));
        }
    }

    #[test]
    fn invalid_duration_fails_with_a_reason() {
        for (text, why) in [
            ("2", "missing unit"),
            ("2 s", "unknown unit"),
            ("2fortnights", "unknown unit `fortnights`"),
            ("-2s", "negative"),
            ("s", "invalid duration"),
            ("1.2.3s", "invalid duration"),
            ("1.s", "invalid duration"),
            ("0.5ns", "finer than a nanosecond"),
            ("1.0000000001s", "finer than a nanosecond"),
            ("600y", "unknown unit"),
            ("99999999999s", "too long"),
        ] {
            let error = parse(text).unwrap_err();
            assert!(error.contains(why), "{text}: {error}");
        }
        assert!(parse_signed("-18446744073s").unwrap_err().contains("too large"));
    }
}
