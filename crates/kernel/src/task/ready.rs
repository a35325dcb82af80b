//! The set of ready tasks, ordered by priority.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::id::TaskId;

/// A ready task as one number: its priority in the upper half, and its ID.
type Ranked = Reverse<u128>;

/// The ready tasks. Mostly only one is ready, which needs no priority. So a task gets its priority only when another
/// one is ready too, and only when the next task is chosen.
#[derive(Debug, Default)]
pub(super) struct Ready {
    count: Count,
    /// The tasks that have no priority yet, in the order of their wakes.
    new: Vec<TaskId>,
    /// A batch of tasks, the next one last. An instant often wakes many tasks, and one sort is faster than a heap.
    sorted: Vec<Ranked>,
    /// The tasks that were added while `sorted` was not empty.
    heap: BinaryHeap<Ranked>,
}

#[derive(Clone, Copy, Debug, Default)]
enum Count {
    #[default]
    None,
    /// This task has been the only one since it was added.
    One(TaskId),
    /// The tasks are in the lists.
    Many,
}

const fn task(Reverse(ranked): Ranked) -> TaskId {
    TaskId::from_bits(ranked as u64)
}

impl Ready {
    #[inline]
    pub(super) fn push(&mut self, id: TaskId) {
        match self.count {
            Count::None => {
                debug_assert!(self.new.is_empty() && self.sorted.is_empty() && self.heap.is_empty());
                self.count = Count::One(id);
            }
            _ => self.push_another(id),
        }
    }

    #[inline(never)]
    fn push_another(&mut self, id: TaskId) {
        self.list_the_only_one();
        self.new.push(id);
    }

    #[inline]
    fn list_the_only_one(&mut self) {
        if let Count::One(only) = self.count {
            self.count = Count::Many;
            self.new.push(only);
        }
    }

    /// Returns the tasks of the sorted batch, the next one first.
    pub(super) fn batch(&self) -> impl ExactSizeIterator<Item = TaskId> {
        self.sorted.iter().rev().copied().map(task)
    }

    /// Takes the task with the lowest priority. `priority` is called once for each task, in the order of their wakes.
    #[inline]
    pub(super) fn pop(&mut self, priority: impl FnMut(TaskId) -> u64) -> Option<TaskId> {
        match self.count {
            Count::None => None,
            Count::One(only) => {
                self.count = Count::None;
                Some(only)
            }
            Count::Many => {
                if !self.new.is_empty() {
                    self.rank(priority);
                }
                let lowest = if self.heap.is_empty() { self.sorted.pop().map(task) } else { self.pop_of_both() };
                if self.sorted.is_empty() && self.heap.is_empty() {
                    self.count = Count::None;
                }
                lowest
            }
        }
    }

    #[inline(never)]
    fn pop_of_both(&mut self) -> Option<TaskId> {
        if self.sorted.last() < self.heap.peek() { self.heap.pop() } else { self.sorted.pop() }.map(task)
    }

    /// Gives all tasks their priorities now.
    #[inline(never)]
    pub(super) fn rank(&mut self, mut priority: impl FnMut(TaskId) -> u64) {
        self.list_the_only_one();
        let ranked = self.new.iter().map(|id| Reverse(u128::from(priority(*id)) << 64 | u128::from(id.bits())));
        if self.sorted.is_empty() {
            self.sorted.extend(ranked);
            self.sorted.sort_unstable();
        } else {
            self.heap.extend(ranked);
        }
        self.new.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tasks_are_taken_by_priority_then_by_id() {
        let (mut ready, priorities) = (Ready::default(), [u64::MAX, 9, 7, 7, 0]);
        for index in [0, 3, 1, 2, 4] {
            ready.push(TaskId::new(index, 0));
        }
        let order = std::iter::from_fn(|| ready.pop(|id| priorities[id.index() as usize]));
        assert_eq!(order.map(TaskId::index).collect::<Vec<_>>(), [4, 2, 3, 1, 0]);
    }

    proptest::proptest! {
        #[test]
        fn lowest_task_is_taken_whenever_it_was_added(script in proptest::collection::vec(0_u64..30, 0..200)) {
            let (mut ready, mut model) = (Ready::default(), std::collections::BTreeSet::new());
            let of = |id: TaskId| script[id.index() as usize];
            for (index, &priority) in (0..).zip(&script) {
                match priority {
                    0..13 => assert_eq!(ready.pop(of).map(TaskId::index), model.pop_first().map(|(_, index)| index)),
                    13 => ready.rank(of),
                    _ => {
                        ready.push(TaskId::new(index, 0));
                        model.insert((priority, index));
                    }
                }
            }
        }
    }
}
