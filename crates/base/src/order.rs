//! [`OrderBy`]: a stable sort that is fast to compile.

use std::cmp::Ordering;

/// Sorts slices with one shared copy of the sorting algorithm.
///
/// Each call of `sort_by_key` makes the compiler generate the whole algorithm again, which is 20 kB of code in a debug
/// build. This sort gives the same order, but compares through a pointer: use it outside the simulation's hot paths.
pub trait OrderBy<T> {
    /// Sorts the items by their keys. Items with equal keys keep their order.
    fn order_by<K: Ord>(&mut self, key: impl FnMut(&T) -> K);

    /// Sorts the items.
    fn order(&mut self)
    where
        T: Ord;
}

impl<T> OrderBy<T> for [T] {
    fn order_by<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        sort_with(self, &mut |a, b| key(a).cmp(&key(b)));
    }

    fn order(&mut self)
    where
        T: Ord,
    {
        sort_with(self, &mut T::cmp);
    }
}

/// Sorts `items` by `compare`. Equal items keep their order.
fn sort_with<T>(items: &mut [T], compare: &mut dyn FnMut(&T, &T) -> Ordering) {
    for (a, b) in sorting_swaps(items.len(), &mut |a, b| compare(&items[a], &items[b])) {
        items.swap(a, b);
    }
}

/// Returns the swaps that sort `len` items, which `compare` receives as their original positions.
fn sorting_swaps(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    // The position from which each place gets its item.
    let mut sources: Vec<usize> = (0..len).collect();
    sources.sort_by(|a, b| compare(*a, *b));
    let mut swaps: Vec<(usize, usize)> = vec![];
    for start in 0..len {
        // Follows one cycle of the permutation, and marks its places as finished.
        let mut place = start;
        while sources[place] != start {
            let source = std::mem::replace(&mut sources[place], place);
            swaps.push((place, source));
            place = source;
        }
        sources[place] = place;
    }
    swaps
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::OrderBy;

    proptest! {
        #[test]
        fn order_is_that_of_the_stable_sort(items in prop::collection::vec((0..8_u8, any::<u8>()), 0..60)) {
            let (mut ordered, mut sorted) = (items.clone(), items);
            ordered.order_by(|(key, _)| *key);
            sorted.sort_by_key(|(key, _)| *key);
            prop_assert_eq!(&ordered, &sorted);
            ordered.order();
            sorted.sort_unstable();
            prop_assert_eq!(ordered, sorted);
        }
    }
}
