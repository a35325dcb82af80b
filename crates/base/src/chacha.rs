//! The stream cipher ChaCha8 (Bernstein 2008, "ChaCha, a variant of Salsa20") as a generator of random numbers.
//!
//! Its output equals that of `rand_chacha`, whose dependencies would add 6 s of CPU time to each user's first build.

/// The words of a block, or of the input from which it is computed.
type Block = [u32; 16];

/// "expand 32-byte k"
const CONSTANT: [u32; 4] = [0x6170_7865, 0x3320_646e, 0x7962_2d32, 0x6b20_6574];

/// A sequence of 32-bit words that is selected by a key and a stream number.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct ChaCha8 {
    /// The constant, the key, the 64-bit number of the next block, and the stream number.
    input: Block,
    block: Block,
    /// Number of words of `block` that are consumed.
    used: usize,
}

impl ChaCha8 {
    pub(crate) fn new(key: &[u8; 32], stream: u64) -> Self {
        let mut input = [0; 16];
        input[..4].copy_from_slice(&CONSTANT);
        for (word, bytes) in input[4..].iter_mut().zip(key.as_chunks().0) {
            *word = u32::from_le_bytes(*bytes);
        }
        (input[14], input[15]) = (stream as u32, (stream >> 32) as u32);
        Self { input, block: [0; 16], used: input.len() }
    }

    /// Consumes two words. The first one is the lower half.
    #[inline]
    pub(crate) fn next_u64(&mut self) -> u64 {
        u64::from(self.next_word()) | u64::from(self.next_word()) << 32
    }

    /// Fills `bytes` with words in little-endian order. The rest of the last word is discarded.
    pub(crate) fn fill(&mut self, bytes: &mut [u8]) {
        let (words, rest) = bytes.as_chunks_mut();
        for word in words {
            *word = self.next_word().to_le_bytes();
        }
        if !rest.is_empty() {
            rest.copy_from_slice(&self.next_word().to_le_bytes()[..rest.len()]);
        }
    }

    #[inline]
    fn next_word(&mut self) -> u32 {
        if self.used >= self.block.len() {
            self.next_block();
        }
        self.used += 1;
        self.block[self.used - 1]
    }

    fn next_block(&mut self) {
        let mut x = self.input;
        // Each pass has one round on the columns and one on the diagonals.
        for _ in 0..4 {
            quarter_round(&mut x, 0, 4, 8, 12);
            quarter_round(&mut x, 1, 5, 9, 13);
            quarter_round(&mut x, 2, 6, 10, 14);
            quarter_round(&mut x, 3, 7, 11, 15);
            quarter_round(&mut x, 0, 5, 10, 15);
            quarter_round(&mut x, 1, 6, 11, 12);
            quarter_round(&mut x, 2, 7, 8, 13);
            quarter_round(&mut x, 3, 4, 9, 14);
        }
        for (n, word) in x.iter().enumerate() {
            self.block[n] = word.wrapping_add(self.input[n]);
        }
        self.used = 0;
        let (low, carry) = self.input[12].overflowing_add(1);
        (self.input[12], self.input[13]) = (low, self.input[13].wrapping_add(carry.into()));
    }
}

#[inline(always)]
#[expect(clippy::many_single_char_names, reason = "the names of the paper")]
const fn quarter_round(x: &mut Block, a: usize, b: usize, c: usize, d: usize) {
    x[a] = x[a].wrapping_add(x[b]);
    x[d] = (x[d] ^ x[a]).rotate_left(16);
    x[c] = x[c].wrapping_add(x[d]);
    x[b] = (x[b] ^ x[c]).rotate_left(12);
    x[a] = x[a].wrapping_add(x[b]);
    x[d] = (x[d] ^ x[a]).rotate_left(8);
    x[c] = x[c].wrapping_add(x[d]);
    x[b] = (x[b] ^ x[c]).rotate_left(7);
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rand_chacha::ChaCha8Rng;
    use rand_chacha::rand_core::{Rng, SeedableRng};

    use super::ChaCha8;

    proptest! {
        /// A step fills a buffer of some length, or draws a number. The block number also passes 2^32.
        #[test]
        fn output_equals_that_of_rand_chacha(
            key: [u8; 32],
            stream: u64,
            block in prop_oneof![Just(0), Just(u32::MAX - 1)],
            steps in prop::collection::vec(prop::option::of(0..300_usize), 1..40),
        ) {
            let (mut own, mut reference) = (ChaCha8::new(&key, stream), ChaCha8Rng::from_seed(key));
            own.input[12] = block;
            reference.set_stream(stream);
            reference.set_word_pos(u128::from(block) * 16);
            for step in steps {
                if let Some(len) = step {
                    let (mut bytes, mut expected) = (vec![0; len], vec![0; len]);
                    own.fill(&mut bytes);
                    Rng::fill_bytes(&mut reference, &mut expected);
                    prop_assert_eq!(bytes, expected);
                } else {
                    prop_assert_eq!(own.next_u64(), Rng::next_u64(&mut reference));
                }
            }
        }
    }
}
