//! Divides the seeds of a test among the things that vary between real runs.

use tumult_base::{Key, Seed, Stream, Variation, stable_hash};
use tumult_runner::command::{Member, Request, VariationKind as Kind};

const SECOND_NS: u64 = 1_000_000_000;
const DAY_NS: u64 = 86_400 * SECOND_NS;
/// The limits of stalls. Most stalls are much shorter than their limit.
const STALLS_MS: [u64; 2] = [256, 4096];
/// The numbers of tests that run at a time, as on machines with that many cores.
const TEST_THREADS: [u64; 6] = [1, 2, 4, 8, 16, 64];
/// A stress test is in its group for one of this many seeds. All of them together would exceed the limit of real time.
const STRESS_ODDS: u64 = 5;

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
    let tests = request.group.iter().filter(|member| takes_part(member, seed)).map(|member| of_test(&member.name));
    tests.chain(request.varies.iter().filter_map(of_kind)).collect()
}

fn takes_part(member: &Member, seed: Seed) -> bool {
    member.has_passed
        && (!member.is_stress_test || Key::root(seed).child(&member.name).stream().below(STRESS_ODDS) == 0)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stress_test_takes_part_in_some_seeds_and_another_test_in_all() {
        let seeds = |is_stress_test: bool| {
            let member = Member { name: "a".into(), has_passed: true, is_stress_test };
            (0..1000).filter(|n| takes_part(&member, Seed(*n))).count()
        };
        assert_eq!(seeds(false), 1000);
        assert!((150..250).contains(&seeds(true)));
    }
}
