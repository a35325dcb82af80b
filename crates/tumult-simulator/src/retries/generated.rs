//! [`Masked`]: a text without its random IDs and timestamps, which differ between two attempts of the same write.

use std::ops::Range;
use std::sync::LazyLock;
use std::time::{Duration, UNIX_EPOCH};

use regex_lite::{Captures, Regex};

/// A date with a time, a UUID, a long word, or a long number.
static CANDIDATE: LazyLock<Regex> = LazyLock::new(|| {
    let date = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:\.\d+)?";
    let uuid = r"[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}";
    Regex::new(&format!(r"{date}|{uuid}|[[:alnum:]]{{16,}}|\d{{10,}}(?:\.\d+)?")).expect("the pattern is valid")
});
/// A number is a Unix time if it lies within a few years of the date at which runs start.
const PLAUSIBLE: Range<f64> = 1.7e9..2.1e9;
/// The units per second and the epochs of such numbers. The last is the binary format of Postgres.
const SCALES: [(f64, f64); 5] = [(1.0, 0.0), (1e3, 0.0), (1e6, 0.0), (1e9, 0.0), (1e6, 946_684_800.0)];
/// Timestamps are often rounded to this.
const RESOLUTION: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Masked {
    pub(super) text: String,
    /// The timestamps, in seconds.
    times: Vec<f64>,
    ids: Vec<String>,
}

impl Masked {
    pub(super) fn new(text: &str) -> Self {
        let (mut times, mut ids) = (vec![], vec![]);
        let text = CANDIDATE.replace_all(text, |found: &Captures<'_>| match (seconds(&found[0]), &found[0]) {
            (Some(time), _) => {
                times.push(time);
                "<time>".into()
            }
            (None, word) if is_random(word) => {
                ids.push(word.to_owned());
                "#".repeat(word.len())
            }
            (None, word) => word.to_owned(),
        });
        Self { text: text.into_owned(), times, ids }
    }

    /// Returns the IDs in whose places a similar text has others.
    pub(super) fn ids_unlike(&self, other: &Self) -> impl Iterator<Item = &str> {
        self.ids.iter().zip(&other.ids).filter(|(ours, theirs)| ours != theirs).map(|(ours, _)| &**ours)
    }

    /// Returns whether both can be the same text, made at the two ends of a `period`. A date that moves further has changed.
    pub(super) fn is_like(&self, other: &Self, period: Duration) -> bool {
        let is_near = |(ours, theirs): (&f64, &f64)| (ours - theirs).abs() <= (period + RESOLUTION).as_secs_f64();
        self.text == other.text && self.times.iter().zip(&other.times).all(is_near)
    }
}

/// Returns whether digits and other characters alternate, unlike in a name that ends with a counter.
fn is_random(word: &str) -> bool {
    word.as_bytes().chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit()).count() > 2
}

fn seconds(word: &str) -> Option<f64> {
    match word.parse::<f64>() {
        Ok(number) => SCALES.iter().map(|(units, epoch)| number / units + epoch).find(|time| PLAUSIBLE.contains(time)),
        Err(_) => Some(humantime::parse_rfc3339_weak(word).ok()?.duration_since(UNIX_EPOCH).ok()?.as_secs_f64()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn are_alike(texts: [&str; 2]) -> bool {
        Masked::new(texts[0]).is_like(&Masked::new(texts[1]), Duration::from_secs(2))
    }

    #[test]
    fn new_ids_and_current_times_are_no_differences() {
        for texts in [
            ["at=2026-01-01 00:00:59.5+00", "at=2026-01-01 00:01:01+00"],
            ["{\"at\":1767225600123}", "{\"at\":1767225601456}"],
            ["1767225600.25", "1767225601"],
            ["3f2a8c1e-0b4d-4e6f-9a7b-1c2d3e4f5a6b", "aa2a8c1e-1111-4e6f-9a7b-1c2d3e4f5a00"],
            ["token=9f86d081884c7d65", "token=2c26b46b68ffc68f"],
        ] {
            assert!(are_alike(texts), "{texts:?}");
        }
    }

    #[test]
    fn counters_and_extended_dates_are_differences() {
        for texts in [
            ["until=2026-01-31 00:00:00", "until=2026-03-02 00:00:00"],
            ["1767225600", "1767225660"],
            ["1000000000", "1000000001"],
            ["averylongrevision1", "averylongrevision2"],
            ["n=5", "n=-5"],
        ] {
            assert!(!are_alike(texts), "{texts:?}");
        }
    }
}
