//! The running 64-bit hash of a trace.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::Kind;
use tumult_base::Time;
use tumult_base::fold::{P0, P1, fold_bytes, mix};

/// The hash of all events so far; equal runs have equal hashes. Displayed as 16 hexadecimal digits.
///
/// The hash is not cryptographic. Each word is mixed by a 64×64→128 bit multiplication whose halves are folded
/// together, as in wyhash (Wang Yi 2019). Two different runs have the same hash with a probability of about 2⁻⁶⁴.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct TraceHash(u64);

impl TraceHash {
    #[inline]
    pub(super) fn fold(&mut self, kind: Kind, a: u64, b: u64, bytes: &[u8]) {
        let state = mix(self.0 ^ a ^ ((kind as u64) << 56), P0 ^ b);
        self.0 = if bytes.is_empty() { state } else { fold_bytes(state, bytes) };
    }

    #[inline]
    pub(super) fn time(&mut self, now: Time) {
        self.0 = mix(self.0 ^ now.as_nanos(), P1);
    }
}

/// The parts of [`TraceHash`] that only tumult's own crates use.
#[doc(hidden)]
pub trait TraceHashInternals: Sized {
    /// Returns the hash as a number.
    fn bits(self) -> u64;

    /// Creates a hash from a number.
    fn from_bits(bits: u64) -> Self;
}

impl TraceHashInternals for TraceHash {
    fn bits(self) -> u64 {
        self.0
    }

    fn from_bits(bits: u64) -> Self {
        Self(bits)
    }
}

impl Default for TraceHash {
    fn default() -> Self {
        Self(0x746d_756c_7400_0001)
    }
}

impl fmt::Display for TraceHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl fmt::Debug for TraceHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl From<TraceHash> for String {
    fn from(h: TraceHash) -> Self {
        h.to_string()
    }
}

impl FromStr for TraceHash {
    type Err = std::num::ParseIntError;
    fn from_str(s: &str) -> Result<Self, Self::Err> {
        u64::from_str_radix(s, 16).map(Self)
    }
}

impl TryFrom<String> for TraceHash {
    type Error = std::num::ParseIntError;
    fn try_from(s: String) -> Result<Self, Self::Error> {
        s.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(events: &[(Kind, u64, u64, &[u8])]) -> TraceHash {
        let mut h = TraceHash::default();
        for (kind, a, b, bytes) in events {
            h.fold(*kind, *a, *b, bytes);
        }
        h
    }

    #[test]
    fn each_part_of_an_event_counts() {
        let base = of(&[(Kind::Send, 1, 2, b"abc")]);
        for other in [
            of(&[(Kind::Deliver, 1, 2, b"abc")]),
            of(&[(Kind::Send, 2, 2, b"abc")]),
            of(&[(Kind::Send, 1, 3, b"abc")]),
            of(&[(Kind::Send, 1, 2, b"abd")]),
            of(&[(Kind::Send, 1, 2, b"abc\0")]),
            of(&[(Kind::Send, 1, 2, b"")]),
            of(&[(Kind::Send, 2, 1, b"abc")]),
        ] {
            assert_ne!(base, other);
        }
        let long: Vec<u8> = (0..200).collect();
        let whole = of(&[(Kind::Send, 1, 2, &long)]);
        for at in 0..200 {
            let mut other = long.clone();
            other[at] ^= 1;
            assert_ne!(whole, of(&[(Kind::Send, 1, 2, &other)]), "byte {at}");
            assert_ne!(whole, of(&[(Kind::Send, 1, 2, &long[..at])]), "length {at}");
            other[at] ^= 1;
            other.swap(at, (at + 64) % 200);
            assert_ne!(whole, of(&[(Kind::Send, 1, 2, &other)]), "order {at}");
        }
        assert_eq!(base, of(&[(Kind::Send, 1, 2, b"abc")]));
        assert_eq!(base.to_string().parse::<TraceHash>().unwrap(), base);
    }
}
