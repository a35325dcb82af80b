//! Durations and times as text, exact to the nanosecond.

use std::time::Duration;

use tumult_base::{nanos, parse_duration};

/// The units that are printed, with their length in nanoseconds, longest first.
const UNITS: [(&str, u64); 4] = [("s", 1_000_000_000), ("ms", 1_000_000), ("us", 1_000), ("ns", 1)];

/// Formats nanoseconds in the largest of s, ms, us and ns for which the value is at least 1.
pub(super) fn print(ns: u64) -> String {
    if ns == 0 {
        return "0s".into();
    }
    let (unit, size) = UNITS.iter().find(|(_, size)| ns >= *size).expect("ns is at least 1");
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
    parse_duration(text).map(nanos)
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
        assert!(parse_signed("-18446744073s").unwrap_err().contains("too large"));
    }
}
