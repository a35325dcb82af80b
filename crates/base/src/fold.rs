//! Folds words and bytes into a 64-bit hash, for traces and for maps.

/// The first constant of wyhash.
pub const P0: u64 = 0xa076_1d64_78bd_642f;
/// The second constant of wyhash.
pub const P1: u64 = 0xe703_7ed1_a0b4_28db;

/// Multiplies two words, and folds the halves of the product together.
#[inline]
pub const fn mix(a: u64, b: u64) -> u64 {
    let wide = a as u128 * b as u128;
    wide as u64 ^ (wide >> 64) as u64
}

/// Folds `bytes` and their length into `state`.
#[inline]
pub fn fold_bytes(state: u64, bytes: &[u8]) -> u64 {
    match bytes.as_chunks::<8>() {
        // A single number, as many messages of models are.
        ([word], []) => fold_end(fold_word(state, *word), 0, 8),
        _ => fold_blocks(state, bytes),
    }
}

#[inline]
const fn fold_word(state: u64, word: [u8; 8]) -> u64 {
    mix(state ^ u64::from_le_bytes(word), P0)
}

/// Folds the bytes after the last whole word, and `len`, the number of all bytes.
#[inline]
const fn fold_end(state: u64, tail: u64, len: usize) -> u64 {
    mix(state ^ tail ^ P1, P1 ^ len as u64)
}

/// Folds the bytes after the last whole block, and `len`, the number of all bytes.
#[inline]
fn fold_rest(state: u64, bytes: &[u8], len: usize) -> u64 {
    let (words, rest) = bytes.as_chunks::<8>();
    // The rest has at most seven bytes, and usually none. A loop avoids the function call for a copy of variable
    // length.
    let tail = rest.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte));
    fold_end(words.iter().fold(state, |state, word| fold_word(state, *word)), tail, len)
}

/// Number of bytes that the four lanes process at once.
const BLOCK: usize = 64;

/// Folds any number of bytes. The four lanes are independent and process sixteen bytes of a block each, so that a stream's
/// segment is hashed at the speed of a copy; a single lane takes four times as long.
#[inline(never)]
fn fold_blocks(state: u64, bytes: &[u8]) -> u64 {
    if bytes.len() < BLOCK {
        return fold_rest(state, bytes, bytes.len());
    }
    let word = |bytes: &[u8; BLOCK], n: usize| {
        u64::from_le_bytes(*bytes[n * 8..].first_chunk().expect("a block has eight words"))
    };
    let (blocks, rest) = bytes.as_chunks::<BLOCK>();
    let mut lanes = [state, state ^ P1, state.rotate_left(17), state.rotate_left(43) ^ P1];
    for block in blocks {
        for (n, lane) in lanes.iter_mut().enumerate() {
            *lane = mix(word(block, 2 * n) ^ LANES[n], word(block, 2 * n + 1) ^ *lane);
        }
    }
    let [a, b, c, d] = lanes;
    fold_rest(mix(a ^ P0, b) ^ mix(c ^ P1, d), rest, bytes.len())
}

/// One constant for each lane, taken from wyhash.
const LANES: [u64; 4] = [P0, P1, 0x8ebc_6af0_9c88_c6e3, 0x5899_65cc_7537_4cc3];
