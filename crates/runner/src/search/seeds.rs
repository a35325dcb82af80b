//! Derives the seeds of a search from the name of its test.
//!
//! Case `i` of a test has the seed `splitmix64(h + (i + 1) · φ)`, where `h` is the FNV-1a hash of the test's full name
//! and φ the odd constant of Steele, Lea and Flood ("Fast splittable pseudorandom number generators", OOPSLA 2014). For
//! one test this is a bijection of `i`, so no seed is tried twice. It is the same on every machine and in every
//! version, so case 1412 keeps its seed.

use tumult_base::{Seed, stable_hash};

/// Returns the seed of case `i`, counted from 0, of the test with this full name.
pub(crate) fn seed_of(test: &str, i: u64) -> Seed {
    let mut z = stable_hash(test.as_bytes()).wrapping_add((i.wrapping_add(1)).wrapping_mul(0x9e37_79b9_7f4a_7c15));
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    Seed(z ^ (z >> 31))
}

/// Returns the case of the test that has this seed. It undoes each step of [`seed_of`], with the inverses of its factors.
pub(super) fn case_of(test: &str, seed: Seed) -> u64 {
    let unshifted = |z: u64, bits: u32| z ^ (z >> bits) ^ (z >> (2 * bits));
    let z = unshifted(seed.0, 31).wrapping_mul(0x3196_42b2_d24d_8ec3);
    let z = unshifted(z, 27).wrapping_mul(0x96de_1b17_3f11_9089);
    unshifted(z, 30).wrapping_sub(stable_hash(test.as_bytes())).wrapping_mul(0xf1de_83e1_9937_733d).wrapping_sub(1)
}

/// One of several machines that share the cases of a search: number `index` of `count`, counted from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shard {
    pub(crate) index: u64,
    pub(crate) count: u64,
}

impl Shard {
    pub(crate) const WHOLE: Self = Self { index: 1, count: 1 };

    /// Returns the items that belong to this machine.
    pub(super) fn select<T>(self, all: Vec<T>) -> Vec<T> {
        all.into_iter().skip(self.index as usize - 1).step_by(self.count as usize).collect()
    }

    /// Returns whether this machine runs the test `id`, if each test runs on one machine as a whole.
    pub(crate) fn owns(self, id: &str) -> bool {
        stable_hash(id.as_bytes()) % self.count == self.index - 1
    }
}

/// The cases that a search tries, in their order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Cases {
    /// Every `count`th of `total` cases, so that each shard gets some of the early ones.
    Numbered { test: String, total: u64, shard: Shard },
    /// The seeds that the user asked for.
    Given(Vec<Seed>),
}

impl Cases {
    /// Returns the number of cases.
    pub(crate) fn len(&self) -> u64 {
        match self {
            Self::Numbered { total, shard, .. } => total.saturating_sub(shard.index - 1).div_ceil(shard.count),
            Self::Given(seeds) => seeds.len() as u64,
        }
    }

    /// Returns the `n`th case: its number among all cases of the test, counted from 0, and its seed.
    pub(crate) fn get(&self, n: u64) -> (u64, Seed) {
        match self {
            Self::Numbered { test, shard, .. } => {
                let case = n * shard.count + shard.index - 1;
                (case, seed_of(test, case))
            }
            Self::Given(seeds) => (n, seeds[n as usize]),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn seed_tells_its_case() {
        for case in [0, 1, 1412, 1 << 32, u64::MAX] {
            assert_eq!(case_of("a::b", seed_of("a::b", case)), case);
            assert_ne!(case_of("a::c", seed_of("a::b", case)), case);
        }
    }

    #[test]
    fn derived_seeds_are_stable() {
        // A change here changes which seeds every test tries, so it must be listed in the changelog.
        assert_eq!(seed_of("a::b", 0), Seed(0x9e4c_9fc8_1346_84c7));
        let all: BTreeSet<_> = (0..10_000).map(|i| seed_of("a::b", i)).collect();
        assert_eq!(all.len(), 10_000);
        assert_ne!(seed_of("a::b", 0), seed_of("a::c", 0));
    }

    #[test]
    fn shards_partition_the_cases() {
        for total in [1, 2, 7, 64, 100] {
            for count in [1, 2, 3, 8, 101] {
                let mut seen = vec![];
                for index in 1..=count {
                    let cases = Cases::Numbered { test: "a::b".into(), total, shard: Shard { index, count } };
                    let own: Vec<_> = (0..cases.len()).map(|n| cases.get(n)).collect();
                    assert!(own.is_sorted_by_key(|c| c.0));
                    seen.extend(own);
                }
                seen.sort_unstable();
                let all: Vec<_> = (0..total).map(|i| (i, seed_of("a::b", i))).collect();
                assert_eq!(seen, all, "{total} cases, {count} shards");
            }
        }
        let most = Cases::Numbered { test: "a::b".into(), total: u64::MAX, shard: Shard { index: 1, count: 2 } };
        assert_eq!(most.len(), u64::MAX / 2 + 1);
    }

    #[test]
    fn each_undivided_test_belongs_to_one_machine() {
        let mut each = [0; 5];
        for test in 0..100 {
            let owner = (1..=5).filter(|index| Shard { index: *index, count: 5 }.owns(&format!("a::{test}")));
            let [owner] = owner.collect::<Vec<_>>()[..] else { panic!("{test}") };
            each[owner as usize - 1] += 1;
        }
        assert!(each.iter().all(|tests| *tests > 5), "{each:?}");
    }
}
