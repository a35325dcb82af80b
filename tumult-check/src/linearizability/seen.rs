//! The configurations that a search has visited.

use rustc_hash::FxHashMap;

use super::order::Horizon;

/// Estimated memory of one visited configuration besides its set of operations, in bytes.
const ENTRY_BYTES: usize = 128;

/// The configurations that a search has visited.
///
/// A configuration is the set of operations that have taken effect and the state after them. All operations before the
/// earliest remaining one have taken effect, so only the few after it are stored: memory grows with the concurrency,
/// not with the length of the history.
pub(super) struct Seen {
    /// For each configuration the least numbers of optional operations that were used to reach it.
    configurations: FxHashMap<Box<[u64]>, Vec<Box<[u32]>>>,
    /// One bit for each required operation that has taken effect.
    done: Vec<u64>,
    /// Number of members of each class of optional operations that have taken effect.
    pub(super) used: Vec<u32>,
    pub(super) bytes: usize,
    comparisons: u64,
    key: Vec<u64>,
}

impl Seen {
    pub(super) fn new(required: usize, classes: usize) -> Self {
        Self {
            configurations: FxHashMap::default(),
            done: vec![0; required / 64 + 1],
            used: vec![0; classes],
            bytes: 0,
            comparisons: 0,
            key: vec![],
        }
    }

    /// The cost of the comparisons so far, in steps of the model.
    pub(super) fn steps(&self) -> u64 {
        self.comparisons / 10
    }

    pub(super) fn toggle(&mut self, number: u32) {
        self.done[number as usize / 64] ^= 1 << (number % 64);
    }

    /// Records the current configuration. Returns `false` if the search was here before and had used no more optional
    /// operations: then there is nothing new to find.
    pub(super) fn insert(&mut self, state: u32, first: u32, horizon: Horizon) -> bool {
        let low = first as usize / 64;
        let high = (horizon.end as usize - 1) / 64;
        self.key.clear();
        self.key.push(u64::from(state) << 32 | low as u64);
        self.key.extend(&self.done[low..=high.max(low)]);
        while self.key.len() > 1 && self.key.last() == Some(&0) {
            self.key.pop();
        }
        // No optional operation used: an empty list stands for it, which takes no memory.
        let used = if self.used.iter().all(|used| *used == 0) { &[][..] } else { &self.used[..] };
        let Some(visits) = self.configurations.get_mut(&self.key[..]) else {
            self.bytes += ENTRY_BYTES + size_of_val(&self.key[..]) + size_of_val(used);
            let visits = if used.is_empty() { vec![] } else { vec![used.into()] };
            self.configurations.insert(self.key.as_slice().into(), visits);
            return true;
        };
        if visits.is_empty() {
            return false;
        }
        if used.is_empty() {
            visits.clear();
            return true;
        }
        // Comparing two visits costs about a tenth of a step.
        self.comparisons += visits.len() as u64;
        let covers = |a: &[u32], b: &[u32]| a.iter().zip(b).all(|(a, b)| a <= b);
        if visits.iter().any(|visit| covers(visit, used)) {
            return false;
        }
        visits.retain(|visit| !covers(used, visit));
        self.bytes += size_of::<Box<[u32]>>() + size_of_val(used);
        visits.push(used.into());
        true
    }
}
