//! Random numbers of a process: an ordered stream, keyed by the name and the incarnation of the process.

use std::time::Duration;

use crate::runtime::with;
use tumult_base::{Probability, Stream};

#[track_caller]
fn draw<R>(f: impl FnOnce(&mut Stream) -> R) -> R {
    with(|w| f(w.random()))
}

/// Returns 64 uniformly random bits.
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn random_u64() -> u64 {
    draw(Stream::bits)
}

/// Returns a uniformly random number in `0..n`.
///
/// # Panics
/// Panics if `n` is 0, and outside a simulation.
#[track_caller]
pub fn random_below(n: u64) -> u64 {
    assert!(n > 0, "failed to draw a number below 0: the range 0..0 is empty");
    draw(|s| s.below(n))
}

/// Returns a uniformly random number in [0, 1).
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn random_unit() -> f64 {
    draw(Stream::unit)
}

/// Returns true with probability `p`.
///
/// # Panics
/// Panics if `p` is not within 0..=1, and outside a simulation.
#[track_caller]
pub fn random_bool(p: f64) -> bool {
    let p = match Probability::new(p) {
        Ok(p) => p,
        Err(error) => panic!("{error}"),
    };
    draw(|s| s.chance(p))
}

/// Returns a uniformly random duration from `low` (inclusive) to `high` (exclusive); `low` if the range is empty.
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn random_duration(low: Duration, high: Duration) -> Duration {
    draw(|s| s.duration(low, high))
}

/// Fills `bytes` with random bytes.
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn random_bytes(bytes: &mut [u8]) {
    draw(|s| s.fill(bytes));
}

/// Puts `items` into a uniformly random order.
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn shuffle<T>(items: &mut [T]) {
    draw(|s| s.shuffle(items));
}
