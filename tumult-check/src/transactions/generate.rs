//! Generates transactions for clients.

use std::ops::RangeInclusive;

use super::{ListOp, RegisterOp};

/// Settings for generating random transactions on lists or registers.
///
/// Each value is written once, and a key is replaced by a new one after [`writes_per_key`](Self::writes_per_key) writes,
/// so that lists stay short. The same seed gives the same transactions on every machine.
///
/// All clients of a test must share one sequence, because the checkers need unique values. Clients that share no memory
/// can each take their part of it:
///
/// ```
/// use tumult_check::transactions::Workload;
///
/// let (seed, clients) = (7, 3);
/// let transactions_of = |client| Workload::default().list_append(seed).skip(client).step_by(clients);
/// for transaction in transactions_of(0).take(100) {
///     // Run the transaction, and record it with the values that the reads returned.
/// }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Workload {
    /// Number of keys in use at any time. Fewer keys cause more conflicts.
    pub keys: u64,
    /// Number of operations in a transaction.
    pub operations: RangeInclusive<u64>,
    /// Number of writes after which a key is replaced.
    pub writes_per_key: u64,
}

impl Default for Workload {
    fn default() -> Self {
        Self { keys: 10, operations: 1..=4, writes_per_key: 32 }
    }
}

impl Workload {
    /// Returns an infinite sequence of transactions that append to lists and read them.
    ///
    /// # Panics
    ///
    /// Panics if there are no keys, no writes per key, or no possible number of operations.
    pub fn list_append(&self, seed: u64) -> ListTransactions {
        ListTransactions(Draw::new(self, seed))
    }

    /// Returns an infinite sequence of transactions that write registers and read them.
    ///
    /// # Panics
    ///
    /// Panics if there are no keys, no writes per key, or no possible number of operations.
    pub fn rw_register(&self, seed: u64) -> RegisterTransactions {
        RegisterTransactions(Draw::new(self, seed))
    }
}

/// Transactions on lists, from [`Workload::list_append`].
#[derive(Clone, Debug)]
pub struct ListTransactions(Draw);

impl Iterator for ListTransactions {
    type Item = Vec<ListOp>;

    fn next(&mut self) -> Option<Self::Item> {
        Some(self.0.transaction(|key, written| match written {
            Some(value) => ListOp::Append { key, value },
            None => ListOp::Read { key, values: None },
        }))
    }
}

/// Transactions on registers, from [`Workload::rw_register`].
#[derive(Clone, Debug)]
pub struct RegisterTransactions(Draw);

impl Iterator for RegisterTransactions {
    type Item = Vec<RegisterOp>;

    fn next(&mut self) -> Option<Self::Item> {
        Some(self.0.transaction(|key, written| match written {
            Some(value) => RegisterOp::Write { key, value },
            None => RegisterOp::Read { key, value: None },
        }))
    }
}

#[derive(Clone, Debug)]
struct Draw {
    workload: Workload,
    /// The keys in use, each with the number of its writes.
    keys: Vec<(u64, u64)>,
    keys_used: u64,
    state: u64,
}

impl Draw {
    fn new(workload: &Workload, seed: u64) -> Self {
        assert!(workload.keys > 0, "a workload needs at least one key: set `keys`");
        assert!(workload.writes_per_key > 0, "a key needs at least one write: set `writes_per_key`");
        assert!(!workload.operations.is_empty(), "the range `operations` is empty: write the smaller number first");
        let keys = (0..workload.keys).map(|key| (key, 0)).collect();
        Self { workload: workload.clone(), keys, keys_used: workload.keys, state: seed }
    }

    /// Draws a transaction. `micro_op` gets a key, and the value to write unless it is a read.
    fn transaction<M>(&mut self, micro_op: impl Fn(u64, Option<u64>) -> M) -> Vec<M> {
        let (least, most) = (*self.workload.operations.start(), *self.workload.operations.end());
        let count = least + self.below(most - least + 1);
        let mut operations = Vec::with_capacity(count as usize);
        for _ in 0..count {
            let position = self.below(self.workload.keys) as usize;
            let writes = self.below(2) == 0;
            let (key, written) = &mut self.keys[position];
            if !writes {
                operations.push(micro_op(*key, None));
                continue;
            }
            *written += 1;
            operations.push(micro_op(*key, Some(*written)));
            if *written == self.workload.writes_per_key {
                self.keys[position] = (self.keys_used, 0);
                self.keys_used += 1;
            }
        }
        operations
    }

    /// Draws a number below `bound`, by the algorithm `SplitMix64`.
    fn below(&mut self, bound: u64) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut bits = self.state;
        bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        bits ^= bits >> 31;
        ((u128::from(bits) * u128::from(bound)) >> 64) as u64
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::{ListOp, Workload};

    #[test]
    fn each_value_is_appended_once_and_each_key_has_a_limited_number_of_writes() {
        let workload = Workload { keys: 3, operations: 2..=5, writes_per_key: 4 };
        let mut appended: BTreeMap<u64, BTreeSet<u64>> = BTreeMap::new();
        for transaction in workload.list_append(1).take(1000) {
            assert!(workload.operations.contains(&(transaction.len() as u64)));
            for micro_op in transaction {
                if let ListOp::Append { key, value } = micro_op {
                    assert!(appended.entry(key).or_default().insert(value));
                }
            }
        }
        assert!(appended.len() > 100);
        assert!(appended.values().all(|values| values.len() <= 4));
    }

    #[test]
    fn a_seed_always_gives_the_same_transactions() {
        let first: Vec<_> = Workload::default().rw_register(5).take(50).collect();
        assert_eq!(first, Workload::default().rw_register(5).take(50).collect::<Vec<_>>());
        assert_ne!(first, Workload::default().rw_register(6).take(50).collect::<Vec<_>>());
    }

    #[test]
    #[should_panic(expected = "set `keys`")]
    fn a_workload_without_keys_panics() {
        let _ = Workload { keys: 0, ..Workload::default() }.list_append(0);
    }
}
