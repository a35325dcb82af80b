//! Reads durations. Options, variables, plans and experiment files all have these spellings.

use std::time::Duration;

const SECOND: u64 = 1_000_000_000;
/// The names of each unit, and its length in nanoseconds. A month and a year have their mean lengths.
const UNITS: [(&str, u64); 10] = [
    ("s sec secs second seconds", SECOND),
    ("ms msec millis", 1_000_000),
    ("us µs usec", 1_000),
    ("ns nsec nanos", 1),
    ("min m mins minute minutes", 60 * SECOND),
    ("h hr hrs hour hours", 3_600 * SECOND),
    ("d day days", 86_400 * SECOND),
    ("w wk wks week weeks", 604_800 * SECOND),
    ("M month months", 2_630_016 * SECOND),
    ("y yr yrs year years", 31_557_600 * SECOND),
];

/// Parses numbers with their units, such as `250ms`, `1.5s` or `1h 30min`, exactly to the nanosecond.
///
/// # Errors
/// Explains the problem and the expected input.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    let (mut rest, mut ns) = (text.trim(), 0_u64);
    if rest.starts_with('-') {
        return Err("negative duration: expected zero or more, such as 250ms".into());
    }
    if rest == "0" {
        return Ok(Duration::ZERO);
    }
    loop {
        let (number, tail) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(rest.len()));
        let (unit, tail) = tail.split_at(tail.find(|c: char| c.is_ascii_digit()).unwrap_or(tail.len()));
        ns = ns.checked_add(product(number, unit_ns(unit.trim())?)?).ok_or_else(too_long)?;
        if tail.is_empty() {
            return Ok(Duration::from_nanos(ns));
        }
        rest = tail;
    }
}

fn unit_ns(unit: &str) -> Result<u64, String> {
    let known = UNITS.iter().find(|(names, _)| names.split(' ').any(|name| name == unit));
    known.map(|(_, ns)| *ns).ok_or_else(|| match unit {
        "" => "missing unit: expected a number with ns, us, ms, s, min, h or d, such as 250ms".into(),
        _ => format!("unknown unit `{unit}`: expected one of ns, us, ms, s, min, h, d, such as 250ms"),
    })
}

/// Multiplies a decimal number by the length of its unit.
fn product(number: &str, unit_ns: u64) -> Result<u64, String> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if whole.is_empty() || fraction.contains('.') || number.ends_with('.') {
        return Err("invalid duration: expected a number and a unit, such as 250ms".into());
    }
    let mut ns = whole.parse::<u64>().ok().and_then(|whole| whole.checked_mul(unit_ns)).ok_or_else(too_long)?;
    let mut place = unit_ns;
    for digit in fraction.bytes() {
        let part = place * u64::from(digit - b'0');
        if !part.is_multiple_of(10) {
            return Err("the value is finer than a nanosecond; remove the last digits".into());
        }
        ns = ns.checked_add(part / 10).ok_or_else(too_long)?;
        // If the rest of the unit is not divisible by ten, only zeros may follow.
        place = if place.is_multiple_of(10) { place / 10 } else { 1 };
    }
    Ok(ns)
}

fn too_long() -> String {
    "the duration is too long: the maximum is 584 years".into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_spellings_of_a_duration_are_equal() {
        for text in ["90s", "1.5min", "1.5m", "1m30s", " 1 minute 30 seconds ", "90000ms", "0.025h", "90000000µs"] {
            assert_eq!(parse_duration(text), Ok(Duration::from_secs(90)), "{text}");
        }
        assert_eq!(parse_duration("0"), Ok(Duration::ZERO));
    }

    #[test]
    fn invalid_duration_fails_with_a_reason() {
        for (text, why) in [
            ("", "missing unit"),
            ("2", "missing unit"),
            ("1m30", "missing unit"),
            ("1,5s", "unknown unit `,`"),
            ("2fortnights", "unknown unit `fortnights`"),
            ("-2s", "negative"),
            ("s", "invalid duration"),
            ("1.2.3s", "invalid duration"),
            ("1.s", "invalid duration"),
            ("0.5ns", "finer than a nanosecond"),
            ("1.0000000001s", "finer than a nanosecond"),
            ("300y 300y", "too long"),
            ("99999999999s", "too long"),
        ] {
            let error = parse_duration(text).unwrap_err();
            assert!(error.contains(why), "{text}: {error}");
        }
    }
}
