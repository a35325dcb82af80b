//! Divides the seeds of a test among the things that vary between real runs.

use serde::Deserialize;
use tumult_base::{Key, Seed, Stream, Variation, stable_hash};

use super::request::Request;

const SECOND_NS: u64 = 1_000_000_000;
const DAY_NS: u64 = 86_400 * SECOND_NS;
/// The limits of stalls. Most stalls are much shorter than their limit.
const STALLS_MS: [u64; 2] = [256, 4096];
/// The numbers of tests that run at a time, as on machines with that many cores.
const TEST_THREADS: [u64; 6] = [1, 2, 4, 8, 16, 64];

/// The values of `--vary`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Kind {
    Tests,
    Clock,
    Directories,
    Atomics,
    SlowThreads,
}

/// Returns the variations of a seed. Leaving one kind out changes no other.
pub(super) fn draw(seed: Seed, request: &Request) -> Vec<Variation> {
    // Stalls keep threads apart, and races need them together, so no seed has both. Groups have no stalls.
    let fifth = Key::root(seed).child("threads").stream().below(5) as usize;
    let of_kind = |kind: &Kind| {
        let mut draws = Key::root(seed).child("variations").numbered(*kind as u64).stream();
        match kind {
            Kind::Tests => Some(TEST_THREADS[draws.below(6) as usize])
                .filter(|n| *n > 1 && request.is_group())
                .map(Variation::TestThreads),
            Kind::Clock => start_ns(&mut draws).map(Variation::StartTime),
            Kind::Directories => (draws.below(2) == 0).then(|| Variation::DirectoryOrder(draws.below(1 << 14))),
            // The main thread of a harness only waits.
            Kind::Atomics => (fifth > STALLS_MS.len() || fifth > 0 && request.is_group())
                .then_some(Variation::Atomics(2 + u64::from(request.is_test))),
            Kind::SlowThreads if request.is_group() => None,
            Kind::SlowThreads => STALLS_MS.get(fifth).copied().map(Variation::SlowThreads),
        }
    };
    let tests = request.group.iter().filter(|member| member.has_passed).map(|member| of_test(&member.name));
    tests.chain(request.varies.iter().filter_map(of_kind)).collect()
}

/// Returns the time after the usual start: any in the next week, or one just before a new second or a new day.
fn start_ns(draws: &mut Stream) -> Option<u64> {
    // From half a millisecond, in which a test has hardly begun, to a second. Each power of two is equally likely.
    let least = 1 << (19 + draws.below(11));
    let (lead, any) = (least + draws.below(least), DAY_NS + draws.below(7 * DAY_NS));
    match draws.below(8) {
        0 => None,
        1..=3 => Some(any),
        4 => Some(any - any % SECOND_NS - lead),
        _ => Some(any - any % DAY_NS - lead),
    }
}

pub(super) fn of_test(name: &str) -> Variation {
    Variation::Test(stable_hash(name.as_bytes()) >> 22)
}

pub(super) fn of_variable(name: &str) -> Variation {
    Variation::Variable(stable_hash(name.as_bytes()))
}
