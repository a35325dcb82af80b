//! Records, and their merge.

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};
use tumult_invariants::RecordId;

/// A record that a client wants to write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewRecord {
    /// The ID that the client chose. It is the idempotency key: a retry uses the same ID.
    pub id: RecordId,
    /// The namespace of the title.
    pub namespace: String,
    /// The title. Records with the same namespace and title are merged into one.
    pub title: String,
    /// The content.
    pub content: String,
}

/// A stored record.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Record {
    /// The time of the change in milliseconds since 1970, by the clock of the node that accepted the write.
    pub updated_at: u64,
    /// The ID that the client chose.
    pub id: RecordId,
    /// The namespace of the title.
    pub namespace: String,
    /// The title.
    pub title: String,
    /// The content.
    pub content: String,
    /// The number of accesses, a counter that only grows.
    pub accesses: u64,
}

impl Record {
    /// Returns the record that a node stores for a write at the time `updated_at`.
    pub fn new(new: NewRecord, updated_at: u64) -> Self {
        let NewRecord { id, namespace, title, content } = new;
        Self { updated_at, id, namespace, title, content, accesses: 0 }
    }
}

/// The rule by which a replica merges two records with the same title.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Merge {
    /// The record with the newer `updated_at` wins, then the one with the higher ID. Counters take the maximum.
    #[default]
    Newest,
    /// The content with the newer `updated_at` wins. If both are equally new, the record that arrived first wins, and
    /// it always keeps its ID. The result depends on the order of arrival, so replicas can differ for ever.
    FirstArrival,
}

impl Merge {
    /// Merges the record `arrived` into the record `present`, which has the same title.
    pub fn merge(self, present: &Record, arrived: &Record) -> Record {
        let newer = match self {
            // The content decides only if a client has used one ID twice.
            Self::Newest => (arrived.updated_at, arrived.id, &arrived.content).cmp(&(
                present.updated_at,
                present.id,
                &present.content,
            )),
            Self::FirstArrival => arrived.updated_at.cmp(&present.updated_at),
        };
        let mut merged = if newer == Ordering::Greater { arrived.clone() } else { present.clone() };
        merged.accesses = present.accesses.max(arrived.accesses);
        if self == Self::FirstArrival {
            merged.id = present.id;
        }
        merged
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::{TestError, TestRunner};

    use super::*;

    /// Returns records with one title. The values are few, so that equal times and equal IDs are common.
    fn record() -> impl Strategy<Value = Record> {
        (0..3_u64, 0..3_u64, 0..3_u64, "[ab]").prop_map(|(updated_at, id, accesses, content)| Record {
            updated_at,
            id: RecordId(id),
            namespace: "n".into(),
            title: "t".into(),
            content,
            accesses,
        })
    }

    fn commutes(merge: Merge, a: &Record, b: &Record) -> bool {
        merge.merge(a, b) == merge.merge(b, a)
    }

    proptest! {
        #[test]
        fn merge_is_commutative(a in record(), b in record()) {
            prop_assert!(commutes(Merge::Newest, &a, &b));
        }

        #[test]
        fn merge_is_associative(a in record(), b in record(), c in record()) {
            let merge = |a: &Record, b: &Record| Merge::Newest.merge(a, b);
            prop_assert_eq!(merge(&merge(&a, &b), &c), merge(&a, &merge(&b, &c)));
        }

        #[test]
        fn merge_is_idempotent(a in record(), b in record()) {
            let merge = |a: &Record, b: &Record| Merge::Newest.merge(a, b);
            prop_assert_eq!(merge(&a, &a), a.clone());
            let merged = merge(&a, &b);
            prop_assert_eq!(merge(&merged, &b), merged);
        }
    }

    #[test]
    fn merge_by_order_of_arrival_is_not_commutative() {
        let mut runner = TestRunner::deterministic();
        let result = runner.run(&(record(), record()), |(a, b)| {
            prop_assert!(commutes(Merge::FirstArrival, &a, &b));
            Ok(())
        });
        assert!(matches!(result, Err(TestError::Fail(..))), "the property rejects the order of arrival: {result:?}");
    }
}
