//! Stable sorting that is fast to compile.
//!
//! Each type and comparison that std sorts by takes the compiler 0.05 s, which would add 2 s to each user's first build.
//! These functions share one instance, which sorts positions. They allocate and take four times as long as std's, so use
//! them outside hot paths.

use std::cmp::Ordering;

/// Sorts `items` in ascending order.
pub fn ascending<T: Ord>(items: &mut [T]) {
    by(items, T::cmp);
}

/// Sorts `items` by their keys. Items with equal keys keep their order.
pub fn by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    by(items, |a, b| key(a).cmp(&key(b)));
}

/// Sorts `items` by a comparison. Equal items keep their order.
pub fn by<T>(items: &mut [T], compare: impl Fn(&T, &T) -> Ordering) {
    for (a, b) in swaps(items.len(), &|a, b| compare(&items[a], &items[b])) {
        items.swap(a, b);
    }
}

/// Returns the swaps that sort a list of `len` items, which `compare` compares by their positions.
fn swaps(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    // The item at `source[n]` belongs at `n`.
    let mut source: Vec<usize> = (0..len).collect();
    source.sort_unstable_by(|a, b| compare(*a, *b).then(a.cmp(b)));
    let mut swaps = vec![];
    for start in 0..len {
        // Follows the cycle of the permutation, and marks each of its positions as done.
        let mut at = start;
        loop {
            let next = std::mem::replace(&mut source[at], at);
            if next == start {
                break;
            }
            swaps.push((at, next));
            at = next;
        }
    }
    swaps
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn order_equals_that_of_the_stable_sort_of_std(mut items in prop::collection::vec((0..8_u8, any::<u8>()), 0..100)) {
            let mut expected = items.clone();
            expected.sort_by_key(|item| item.0);
            super::by_key(&mut items, |item| item.0);
            prop_assert_eq!(&items, &expected);
            expected.sort_unstable();
            super::ascending(&mut items);
            prop_assert_eq!(items, expected);
        }
    }
}
