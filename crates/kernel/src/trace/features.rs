//! The features of a run, which tell a search whether the run has done something new, and when.
//!
//! Fuzzers do the same with the edges of a program's control flow (Zalewski, AFL's technical details). A feature is a mark, a
//! value of an observed state or a kind of printed line, which the test or its program has declared; or an event of a process, or
//! two consecutive ones. Different features may share a number.

use serde::{Deserialize, Serialize};

use super::Kind;
use tumult_base::Time;
use tumult_base::fold::fold_bytes;

/// The number of features of each of the two classes. A run of a small system, as in most tests, has some hundreds.
const PER_CLASS: u32 = 1 << 15;
/// Maximum number of values of one observed state that are distinguished.
const VALUES_MAX: u64 = 1 << 10;
/// Smaller numbers are distinguished. Of greater ones, such as counters and times, only the order of magnitude counts.
const EXACT_BELOW: u64 = 8;

/// The first occurrence of a feature in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Feature {
    /// The number of the feature, which is the same in all runs.
    pub number: u32,
    /// The virtual time.
    pub at: Time,
}

impl Feature {
    /// Returns the feature of an edge of instrumented code.
    pub const fn of_edge(id: u64, at: Time) -> Self {
        Self { number: 2 * PER_CLASS + (id % (1 << 31)) as u32, at }
    }

    /// Returns whether the feature is a mark, the value of a state, a kind of line, or an edge.
    pub const fn is_declared(self) -> bool {
        self.number >= PER_CLASS
    }
}

/// The features of a run in progress.
#[derive(Debug)]
pub(super) struct Features {
    /// A bit for each number.
    seen: Vec<u64>,
    pub(super) first: Vec<Feature>,
    /// The last event of each process.
    last: Vec<u64>,
}

impl Default for Features {
    fn default() -> Self {
        Self { seen: vec![0; 2 * PER_CLASS as usize / 64], first: vec![], last: vec![] }
    }
}

impl Features {
    #[cold]
    pub(super) fn note(&mut self, at: Time, kind: Kind, (a, b): (u64, u64), bytes: &[u8]) {
        const WHY: u32 = 56;
        let first_word = || bytes.split(|b| *b == b' ').next().unwrap_or_default();
        // The first byte and the approximate length usually identify the type of a message.
        let shape = || {
            let length = bytes.len().checked_ilog2().unwrap_or(0);
            u64::from(bytes.first().copied().unwrap_or(0)) << 8 | u64::from(length)
        };
        let (process, what) = match kind {
            Kind::Deliver => (a as u32, a ^ shape() << 40),
            Kind::Drop => (a as u32, a ^ (b >> WHY) << 40),
            Kind::Process => ((a >> 32) as u32, b & 0xffff_ffff),
            Kind::Fault => (u32::MAX, fold_bytes(b, first_word())),
            Kind::Point | Kind::Note => ((a >> 32) as u32, fold_bytes(0, bytes)),
            Kind::Site => ((a >> 32) as u32, b),
            Kind::Disk => ((a >> 32) as u32, (a & 0xffff_ffff) << 1 | b >> 63),
            Kind::Clock | Kind::Cpu | Kind::Memory => (a as u32, a >> 32),
            Kind::Panic | Kind::Violation => ((a >> 32) as u32, 0),
            Kind::Output => return self.add(at, true, kind_of_line(bytes)),
            _ => return,
        };
        let feature = fold_bytes(what ^ u64::from(process) << 24, &[kind as u8]);
        match kind {
            // The lower half of `a` counts the hits.
            Kind::Site => self.add(at, true, fold_bytes(b, &[magnitude(a & 0xffff_ffff)])),
            _ => self.add(at, kind == Kind::Point, feature),
        }
        let place = if process == u32::MAX { 0 } else { process as usize + 1 };
        if self.last.len() <= place {
            self.last.resize(place + 1, 0);
        }
        let before = std::mem::replace(&mut self.last[place], feature);
        self.add(at, false, before.rotate_left(17) ^ feature.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    }

    /// Notes that the observed state `id` has the value with this text.
    pub(super) fn note_value(&mut self, at: Time, id: u32, text: &str) {
        let parts = text.as_bytes().chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
        let value = parts.fold(0, |hash, part| {
            let add = |sum: u64, digit: &u8| sum.saturating_mul(10).saturating_add(u64::from(digit - b'0'));
            if part[0].is_ascii_digit() {
                fold_bytes(hash, &[magnitude(part.iter().fold(0, add))])
            } else {
                fold_bytes(hash, part)
            }
        });
        self.add(at, true, fold_bytes(value % VALUES_MAX, &id.to_le_bytes()));
    }

    fn add(&mut self, at: Time, is_declared: bool, hash: u64) {
        let number = (hash ^ hash >> 32) as u32 % PER_CLASS + u32::from(is_declared) * PER_CLASS;
        let (word, bit) = (&mut self.seen[number as usize / 64], 1 << (number % 64));
        if *word & bit == 0 {
            *word |= bit;
            self.first.push(Feature { number, at });
        }
    }
}

/// Returns a hash of the first words of a line, without those that have digits or are paths: times, IDs and values.
fn kind_of_line(line: &[u8]) -> u64 {
    const WORDS: usize = 12;
    let words = line.split(|byte| !byte.is_ascii_alphanumeric() && !b"/._-".contains(byte));
    let is_plain = |word: &&[u8]| !word.is_empty() && word.iter().all(|byte| !byte.is_ascii_digit() && *byte != b'/');
    words.filter(is_plain).take(WORDS).fold(0, fold_bytes)
}

const fn magnitude(number: u64) -> u8 {
    if number < EXACT_BELOW { number as u8 } else { EXACT_BELOW as u8 + number.ilog2() as u8 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_of_one_kind_differ_only_in_values() {
        let kind = kind_of_line(b"12:00:01 node 8e9e05c5 opens /data/wal");
        assert_eq!(kind, kind_of_line(b"12:00:07 node a3f1 opens /tmp/my-log"));
        assert_ne!(kind, kind_of_line(b"12:00:01 node 8e9e05c5 repairs /data/wal"));
    }

    #[test]
    fn features_are_listed_once_with_their_first_time_and_include_the_order() {
        let mut features = Features::default();
        for (at, point) in (1..).zip([b"x", b"y", b"x", b"y", b"x"]) {
            features.note(Time::from_nanos(at), Kind::Point, (1 << 32, 0), point);
            features.note(Time::from_nanos(at), Kind::Poll, (at, at), &[]);
        }
        let found: Vec<_> = features.first.iter().map(|it| (it.at.as_nanos(), it.is_declared())).collect();
        assert_eq!(found, [(1, true), (1, false), (2, true), (2, false), (3, false)]);
    }

    #[test]
    fn values_are_new_unless_only_a_large_number_differs_slightly() {
        let mut features = Features::default();
        let mut is_new = |id, text| {
            let before = features.first.len();
            features.note_value(Time::ZERO, id, text);
            features.first.len() > before
        };
        assert!(is_new(0, "Open(1)") && is_new(0, "Open(2)") && is_new(0, "Shut(2)") && is_new(1, "Shut(2)"));
        assert!(is_new(0, "Open(300)") && !is_new(0, "Open(400)") && is_new(0, "Open(99999999999999999999999)"));
    }
}
