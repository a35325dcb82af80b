//! Maps and sets that iterate in the order of insertion, on every target and toolchain.
//!
//! `tumult_sim::collections` lists the public items, and has the documentation for users.

use std::hash::{BuildHasherDefault, Hasher};

/// A hash map that iterates in insertion order.
pub type HashMap<K, V> = indexmap::IndexMap<K, V, BuildHasherDefault<StableHasher>>;
/// A hash set that iterates in insertion order.
pub type HashSet<T> = indexmap::IndexSet<T, BuildHasherDefault<StableHasher>>;

/// A hasher without a seed. It returns the same hash on all targets of one pointer width. It does not protect against
/// collisions that an attacker constructs.
#[derive(Clone, Copy, Debug, Default)]
pub struct StableHasher(u64);

impl Hasher for StableHasher {
    fn write(&mut self, bytes: &[u8]) {
        self.0 = crate::fold::fold_bytes(self.0, bytes);
    }
    fn finish(&self) -> u64 {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn iteration_follows_insertion() {
        let keys: Vec<u64> = (0..1000).map(|n| n * 0x9e37_79b9 % 1009).collect();
        let map: HashMap<u64, usize> = keys.iter().copied().zip(0..).collect();
        assert_eq!(map.keys().copied().collect::<Vec<_>>(), keys);
        assert!(keys.iter().enumerate().all(|(i, k)| map[k] == i));
    }
}
