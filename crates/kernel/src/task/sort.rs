//! Sorts ready tasks by their priorities, in linear time if these are random.

use std::cmp::Reverse;

/// A ready task as one number: its priority in the upper half, and its ID.
pub(super) type Ranked = Reverse<u128>;

/// Fewer tasks are sorted faster by comparisons alone.
const TASKS_MIN: usize = 24;
/// Maximum number of tasks in a bucket. Random priorities hardly ever exceed it.
const BUCKET_LEN_MAX: u32 = 16;

/// A bucket sort, with the memory that it reuses.
#[derive(Debug, Default)]
pub(super) struct Sorter {
    /// The number of tasks in each bucket, and then the place for its next one.
    places: Vec<u32>,
    unsorted: Vec<Ranked>,
}

impl Sorter {
    #[inline(always)]
    pub(super) fn sort(&mut self, tasks: &mut Vec<Ranked>) {
        if tasks.len() < TASKS_MIN || !self.distribute(tasks) {
            tasks.sort_unstable();
        }
    }

    /// Sorts by the leading bits, and then within each bucket. Returns `false` if the priorities are too close for that.
    #[inline(never)]
    fn distribute(&mut self, tasks: &mut Vec<Ranked>) -> bool {
        let bits = tasks.len().ilog2() + 1;
        let bucket = |Reverse(task): &Ranked| (!(task >> 64) as u64 >> (64 - bits)) as usize;
        self.places.clear();
        self.places.resize(1 << bits, 0);
        for task in &*tasks {
            self.places[bucket(task)] += 1;
        }
        if self.places.iter().fold(0, |most, count| most.max(*count)) > BUCKET_LEN_MAX {
            return false;
        }
        let mut next = 0;
        for place in &mut self.places {
            next += std::mem::replace(place, next);
        }
        self.unsorted.clone_from(tasks);
        for task in &self.unsorted {
            let place = &mut self.places[bucket(task)];
            tasks[*place as usize] = *task;
            *place += 1;
        }
        for mut at in 1..tasks.len() {
            while at > 0 && tasks[at] < tasks[at - 1] {
                tasks.swap(at, at - 1);
                at -= 1;
            }
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn order_is_that_of_a_sort_by_comparisons(
            tasks in proptest::collection::vec(proptest::num::u128::ANY, 0..300),
            shift in proptest::sample::select(vec![0, 2, 70]),
        ) {
            let mut tasks: Vec<Ranked> = tasks.into_iter().map(|task| Reverse(task >> shift)).collect();
            let mut expected = tasks.clone();
            expected.sort_unstable();
            Sorter::default().sort(&mut tasks);
            assert_eq!(tasks, expected);
        }
    }
}
