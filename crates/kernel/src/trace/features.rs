//! The kinds of events in a run and their order, which tell a search whether the run led to new behaviour.
//!
//! Fuzzers do the same with the edges of a program's control flow (Zalewski, AFL's technical details). The result is a
//! set of bits. Each bit represents an event of a process, or two consecutive events of a process. Different events may
//! share a bit.

use serde::{Deserialize, Serialize};

use super::Kind;
use tumult_base::fold::fold_bytes;

/// Number of bits. A run of a small system, as in most tests, sets some hundreds of them.
const BITS: usize = 1 << 15;

/// The set of event kinds and sequences in a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Features {
    words: Vec<u64>,
    /// The last event of each process.
    #[serde(skip)]
    last: Vec<u64>,
}

impl Default for Features {
    fn default() -> Self {
        Self { words: vec![0; BITS / 64], last: vec![] }
    }
}

impl Features {
    #[cold]
    pub(super) fn note(&mut self, kind: Kind, a: u64, b: u64, bytes: &[u8]) {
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
            _ => return,
        };
        let feature = fold_bytes(what ^ u64::from(process) << 24, &[kind as u8]);
        self.set(feature);
        let place = if process == u32::MAX { 0 } else { process as usize + 1 };
        if self.last.len() <= place {
            self.last.resize(place + 1, 0);
        }
        let before = std::mem::replace(&mut self.last[place], feature);
        self.set(before.rotate_left(17) ^ feature.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    }

    fn set(&mut self, hash: u64) {
        let bit = (hash ^ hash >> 32) as usize % BITS;
        self.words[bit / 64] |= 1 << (bit % 64);
    }

    /// Adds the features of another run. Returns how many of them are new.
    pub fn add(&mut self, other: &Self) -> u32 {
        let add = |(mine, theirs): (&mut u64, &u64)| {
            let new = (theirs & !*mine).count_ones();
            *mine |= theirs;
            new
        };
        self.words.iter_mut().zip(&other.words).map(add).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(events: &[(Kind, u64, u64, &[u8])]) -> Features {
        let mut features = Features::default();
        for (kind, a, b, bytes) in events {
            features.note(*kind, *a, *b, bytes);
        }
        features
    }

    #[test]
    fn new_features_are_counted_once_and_include_the_order() {
        let (x, y) = ((Kind::Point, 1 << 32, 0, &b"x"[..]), (Kind::Point, 1 << 32, 0, &b"y"[..]));
        let mut all = Features::default();
        assert_eq!(all.add(&of(&[x, y])), 4, "two events and two sequences");
        assert_eq!(all.add(&of(&[x, y])), 0);
        assert_eq!(all.add(&of(&[y, x])), 2, "new sequences");
        assert_eq!(all.add(&of(&[(Kind::Poll, 7, 7, &[])])), 0, "polls are ignored");
    }
}
