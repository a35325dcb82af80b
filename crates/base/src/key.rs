//! Keys for random decisions. Each decision is keyed by its purpose, never by the moment at which it is drawn.
//! So an additional decision does not change the others.
//!
//! A [`Key`] is derived from the seed by a path of stable names. The derivation function is ChaCha8: the parent is the
//! ChaCha key, the hash of the name is the stream number, and the first 32 bytes of output are the child. A key
//! provides two kinds of generators: a [`Stream`] for consumers that draw in order, and a [`Counter`] for decisions
//! that must not depend on the number of earlier decisions. A counter is indexed by (number, slot).

use std::fmt;
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng as _, SeedableRng as _};

use super::{Probability, Seed, time::nanos};

/// A 256-bit key that is derived from the seed by a path of names.
#[derive(Clone, PartialEq, Eq)]
pub struct Key([u8; 32]);

impl Key {
    /// Returns the root key of a run.
    pub fn root(seed: Seed) -> Self {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&seed.0.to_le_bytes());
        bytes[8..24].copy_from_slice(b"tumult key tree1");
        Self(bytes).child("root")
    }

    /// Returns the key of the consumer `name` below this one.
    pub fn child(&self, name: &str) -> Self {
        self.numbered(stable_hash(name.as_bytes()))
    }

    /// Returns the key of the `n`th consumer of its kind below this one.
    pub fn numbered(&self, n: u64) -> Self {
        let mut chacha = ChaCha8Rng::from_seed(self.0);
        chacha.set_stream(n);
        let mut child = [0; 32];
        chacha.fill_bytes(&mut child);
        Self(child)
    }

    /// Returns a generator that produces its values sequentially.
    pub fn stream(&self) -> Stream {
        Stream(ChaCha8Rng::from_seed(self.0))
    }

    /// Returns a generator that is indexed by number and slot.
    pub fn counter(&self) -> Counter {
        Counter::new(u64::from_le_bytes(self.0[..8].try_into().expect("8 bytes")))
    }
}

/// Does not print the bits: they are useless in a log, and without them traces stay comparable.
impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Key(…)")
    }
}

/// The 64-bit FNV-1a hash (Fowler, Noll, Vo; draft-eastlake-fnv). It is the same on every target and in every version.
pub const fn stable_hash(bytes: &[u8]) -> u64 {
    let mut h = 0xcbf2_9ce4_8422_2325_u64;
    let mut i = 0;
    while i < bytes.len() {
        h = (h ^ bytes[i] as u64).wrapping_mul(0x0100_0000_01b3);
        i += 1;
    }
    h
}

/// A counter-based random number generator: a value depends only on (key, number, slot).
///
/// The function is Squares with five rounds and 64-bit output (Widynski 2020, "Squares: A Fast Counter-Based RNG",
/// arXiv:2004.06278v7). It takes about 2 ns and no memory.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Counter(u64);

impl Counter {
    /// Number of slots per number: the random values available for one message or one wake.
    pub const SLOTS: u64 = 8;

    /// Squares requires an odd key with varied digits. ChaCha output has varied digits, so only the last bit is set.
    #[inline]
    pub(crate) const fn new(bits: u64) -> Self {
        Self(bits | 1)
    }

    /// Returns 64 uniformly random bits for slot `slot` of number `number`.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub const fn draw(self, number: u64, slot: u64) -> u64 {
        let (t, y) = self.four_rounds(number, slot);
        let x = t.rotate_left(32);
        t ^ (x.wrapping_mul(x).wrapping_add(y) >> 32)
    }

    /// Returns the result of the fourth round, and the term that the fifth one adds.
    #[cfg_attr(not(debug_assertions), inline(always))]
    const fn four_rounds(self, number: u64, slot: u64) -> (u64, u64) {
        debug_assert!(slot < Self::SLOTS);
        let key = self.0;
        let mut x = (number.wrapping_mul(Self::SLOTS) + slot).wrapping_mul(key);
        let y = x;
        let z = y.wrapping_add(key);
        x = x.wrapping_mul(x).wrapping_add(y).rotate_left(32);
        x = x.wrapping_mul(x).wrapping_add(z).rotate_left(32);
        x = x.wrapping_mul(x).wrapping_add(y).rotate_left(32);
        (x.wrapping_mul(x).wrapping_add(z), y)
    }

    /// Returns a separate counter for the `n`th item below this one.
    #[inline]
    pub const fn below(self, n: u64) -> Self {
        Self::new(self.draw(n, Self::SLOTS - 1))
    }
}

/// The parts of [`Counter`] that only tumult's own crates use.
#[doc(hidden)]
pub trait CounterInternals: Sized {
    /// A placeholder where no number is drawn.
    const ZERO: Self;

    /// Returns a draw if its upper 53 bits are less than `bound`. For a low bound, this is faster than the draw.
    fn draw_less_than(self, bound: u64, number: u64, slot: u64) -> Option<u64>;

    /// A draw in the middle of every distribution, for decisions that are not random. (The low half is the angle of a
    /// normal variate; a quarter turn makes the variate 0.)
    const MIDDLE: u64;
}

impl CounterInternals for Counter {
    const ZERO: Self = Self(1);

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn draw_less_than(self, bound: u64, number: u64, slot: u64) -> Option<u64> {
        // The fifth round changes only the lower 32 bits, which are 21 of the 53.
        if self.four_rounds(number, slot).0 >> 11 >= bound + (1 << 21) {
            return None;
        }
        Some(self.draw(number, slot)).filter(|draw| draw >> 11 < bound)
    }

    const MIDDLE: u64 = 0x8000_0000_4000_0000;
}

impl fmt::Debug for Counter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Counter(…)")
    }
}

/// Maps 64 uniform bits to a uniform number in `0..n` (Lemire 2019, without the rejection step: bias below n / 2^64).
#[inline]
pub const fn scale(draw: u64, n: u64) -> u64 {
    ((draw as u128 * n as u128) >> 64) as u64
}

/// Maps 64 uniform bits, of which 53 are used, to a uniform number in [0, 1).
#[inline]
pub const fn unit(draw: u64) -> f64 {
    ((draw >> 11) as f64) * (1.0 / 9_007_199_254_740_992.0)
}

/// An ordered stream of ChaCha8 random numbers.
#[derive(Clone, PartialEq, Eq)]
pub struct Stream(ChaCha8Rng);

impl Stream {
    /// Returns 64 uniformly random bits.
    #[inline]
    pub fn bits(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Fills `bytes` with uniformly random bytes.
    pub fn fill(&mut self, bytes: &mut [u8]) {
        self.0.fill_bytes(bytes);
    }

    /// Returns a uniformly random number in `0..n`.
    ///
    /// # Panics
    /// Panics if `n` is 0.
    #[track_caller]
    pub fn below(&mut self, n: u64) -> u64 {
        assert!(n > 0, "failed to draw a number below 0: the range 0..0 is empty");
        scale(self.bits(), n)
    }

    /// Returns a uniformly random number in [0, 1).
    pub fn unit(&mut self) -> f64 {
        unit(self.bits())
    }

    /// Returns true with probability `p`.
    pub fn chance(&mut self, p: Probability) -> bool {
        p.hit(self.bits())
    }

    /// Returns a uniformly random duration from `low` (inclusive) to `high` (exclusive); `low` if the range is empty.
    pub fn duration(&mut self, low: Duration, high: Duration) -> Duration {
        let (low, high) = (nanos(low), nanos(high));
        let span = high.saturating_sub(low);
        Duration::from_nanos(low + if span == 0 { 0 } else { scale(self.bits(), span) })
    }

    /// Returns a random item of `items`, or `None` if it is empty.
    pub fn choose<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        if items.is_empty() { None } else { items.get(self.below(items.len() as u64) as usize) }
    }

    /// Shuffles `items` with the Fisher–Yates algorithm.
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for i in (1..items.len()).rev() {
            items.swap(i, self.below(i as u64 + 1) as usize);
        }
    }
}

impl fmt::Debug for Stream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Stream(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn bounded_draw_equals_the_full_one(key: u64, number: u64, near in -(1_i64 << 22)..1 << 22) {
            let (counter, number) = (Counter::new(key), number / Counter::SLOTS);
            let draw = counter.draw(number, 1);
            for bound in [0, 1, near].map(|distance| (draw >> 11).saturating_add_signed(distance)) {
                assert_eq!(counter.draw_less_than(bound, number, 1), Some(draw).filter(|draw| draw >> 11 < bound));
            }
        }
    }

    #[test]
    fn keys_are_reproducible_and_distinct() {
        // A change of the key derivation changes every run of every seed, so the changelog must mention it.
        let key = Key::root(Seed(1)).child("process").child("a");
        assert_eq!(key.stream().bits(), key.stream().bits());
        assert_ne!(key.stream().bits(), Key::root(Seed(2)).child("process").child("a").stream().bits());
        assert_ne!(key.counter().draw(0, 0), key.counter().draw(0, 1));
        assert_ne!(key.counter().draw(0, 0), key.counter().draw(1, 0));
    }

    #[test]
    fn cloned_stream_continues_with_the_same_numbers() {
        // The generator has a buffer of 256 bytes.
        for drawn in [0, 1, 4, 252, 256, 260, 1000] {
            let mut stream = Key::root(Seed(1)).stream();
            stream.fill(&mut vec![0; drawn]);
            let mut clone = stream.clone();
            assert_eq!(clone, stream);
            assert!((0..100).all(|_| clone.bits() == stream.bits()), "after {drawn} bytes");
        }
    }

    #[test]
    fn counter_matches_the_reference_code_of_squares() {
        // Ported from the C code of squares64(ctr, key) in the paper.
        fn reference(ctr: u64, key: u64) -> u64 {
            let (mut x, y) = (ctr.wrapping_mul(key), ctr.wrapping_mul(key));
            let z = y.wrapping_add(key);
            for add in [y, z, y] {
                x = x.wrapping_mul(x).wrapping_add(add);
                x = x.rotate_left(32);
            }
            x = x.wrapping_mul(x).wrapping_add(z);
            let t = x;
            x = x.rotate_left(32);
            t ^ (x.wrapping_mul(x).wrapping_add(y) >> 32)
        }
        let c = Counter::new(0x548c_9dec_bce6_5297);
        for n in 0..100 {
            for slot in 0..Counter::SLOTS {
                assert_eq!(c.draw(n, slot), reference(n * 8 + slot, 0x548c_9dec_bce6_5297));
            }
        }
    }

    #[test]
    fn draws_spread_evenly() {
        let c = Key::root(Seed(7)).counter();
        let mut buckets = [0u32; 16];
        for n in 0..16_000 {
            buckets[scale(c.draw(n, 3), 16) as usize] += 1;
        }
        assert!(buckets.iter().all(|b| (850..1150).contains(b)), "{buckets:?}");
    }

    #[test]
    fn a_shuffle_keeps_its_items() {
        let mut items: Vec<u32> = (0..100).collect();
        Key::root(Seed(3)).stream().shuffle(&mut items);
        assert_ne!(items, (0..100).collect::<Vec<_>>());
        items.sort_unstable();
        assert_eq!(items, (0..100).collect::<Vec<_>>());
    }
}
