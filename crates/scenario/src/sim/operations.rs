//! [`OperationPattern`]: recognizes the operations of a pinned run in a workload with other values.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};

use tumult_base::{OrderBy, stable_hash};

/// Maximum number of values that are kept of one operation.
const VALUES_MAX: usize = 4;
/// Number of partial matches of each length that a comparison follows.
const BEAM: usize = 8;

/// Short hashes of a list of operations. Tokens store them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OperationPattern(Vec<Operation>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Operation {
    kind: u8,
    values: Vec<u8>,
}

/// The quality of a match. A bug usually needs that two operations use the same key, whichever that is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Match {
    /// Number of pinned operations whose kinds occur in their order.
    operations: usize,
    /// Number of pairs of values that are equal in one list, and differ in the other.
    conflicts: Reverse<usize>,
    equal_values: usize,
}

impl OperationPattern {
    /// Hashes the `Debug` text of each operation. Its first name is its kind; the other words are values, unless they name fields.
    pub fn of(texts: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let hash = |word: &str| word.parse().unwrap_or_else(|_| (stable_hash(word.as_bytes()) % 251) as u8);
        let operation = |text: &str| {
            let words = text.split(|c: char| !c.is_alphanumeric() && !"_:-".contains(c));
            let mut words: Vec<&str> = words.filter(|word| !word.is_empty() && !word.ends_with(':')).collect();
            let kind =
                words.iter().position(|word| word.starts_with(char::is_alphabetic)).map_or("", |n| words.remove(n));
            Operation { kind: hash(kind), values: words.into_iter().take(VALUES_MAX).map(hash).collect() }
        };
        Self(texts.into_iter().map(|text| operation(text.as_ref())).collect())
    }

    /// Returns whether `other` contains these operations, perhaps with renamed values.
    pub fn is_in(&self, other: &Self) -> bool {
        self.best_match(other) >= Match { operations: self.0.len(), ..Match::default() }
    }

    /// Looks for these operations among the `other` ones.
    pub fn best_match(&self, other: &Self) -> Match {
        // For each length, the best matches so far, with their pairs of a pinned and a drawn value.
        let mut best: Vec<Vec<(Match, Vec<[u8; 2]>)>> = vec![vec![]; self.0.len() + 1];
        best[0].push(Default::default());
        for drawn in &other.0 {
            for (n, pinned) in self.0.iter().enumerate().rev().filter(|(_, it)| it.kind == drawn.kind) {
                for (mut quality, mut pairs) in best[n].clone() {
                    for (ours, theirs) in pinned.values.iter().zip(&drawn.values) {
                        quality.conflicts.0 += pairs.iter().filter(|[a, b]| (a == ours) != (b == theirs)).count();
                        quality.equal_values += usize::from(ours == theirs);
                        pairs.push([*ours, *theirs]);
                    }
                    best[n + 1].push((Match { operations: n + 1, ..quality }, pairs));
                }
                best[n + 1].order_by(|(quality, _)| Reverse(*quality));
                best[n + 1].truncate(BEAM);
            }
        }
        best.iter().flatten().map(|(quality, _)| *quality).max().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_match_in_their_order_and_with_the_same_relations_between_values() {
        let of = |text: &str| OperationPattern::of(text.split(';'));
        let is_in = |text: &str| of("Put { key: 1 };Move(1, 2);Get(2)").is_in(&of(text));
        assert!(is_in("Get(7);Put(3);Put { id: 5 };Sync;Move(5, 7);Get(1);Get(7)"));
        assert_eq!(
            ["Put(5);Move(5, 7);Get(5)", "Put(1);Move(1, 1);Get(1)", "Put(1);Get(2);Move(1, 2)"].map(is_in),
            [false; 3]
        );
    }
}
