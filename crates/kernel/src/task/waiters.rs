//! The waiters for one event.

use super::{TaskId, Waiter};

/// Waiters in the order of their registration.
#[derive(Debug, Default)]
pub struct Waiters {
    waiting: Waiting,
    listed: Vec<Waiter>,
}

/// Mostly a single task waits, which needs no list.
#[derive(Clone, Copy, Debug, Default)]
enum Waiting {
    #[default]
    Nobody,
    Only(TaskId),
    Listed,
}

impl Waiters {
    /// Adds a waiter. If an equal one is registered already, `waiter` is returned.
    #[inline]
    pub fn add(&mut self, waiter: Waiter) -> Option<Waiter> {
        match (self.waiting, &waiter) {
            (Waiting::Nobody, &Waiter::Task(task)) => {
                debug_assert!(self.listed.is_empty());
                self.waiting = Waiting::Only(task);
                None
            }
            _ => self.add_another(waiter),
        }
    }

    /// Returns the task that waits, if there is no other waiter.
    pub(crate) const fn only(&self) -> Option<TaskId> {
        if let Waiting::Only(task) = self.waiting { Some(task) } else { None }
    }

    #[inline(never)]
    fn add_another(&mut self, waiter: Waiter) -> Option<Waiter> {
        if self.only().is_some_and(|only| waiter.same(&Waiter::Task(only))) {
            return Some(waiter);
        }
        if let Waiting::Only(only) = std::mem::replace(&mut self.waiting, Waiting::Listed) {
            self.listed.push(Waiter::Task(only));
        }
        if self.listed.iter().any(|listed| listed.same(&waiter)) {
            return Some(waiter);
        }
        self.listed.push(waiter);
        None
    }

    /// Removes all waiters and calls `wake` with each, in order.
    #[inline]
    pub fn wake(&mut self, mut wake: impl FnMut(Waiter)) {
        if let Waiting::Only(task) = self.waiting {
            self.waiting = Waiting::Nobody;
            wake(Waiter::Task(task));
        } else if let Waiting::Listed = self.waiting {
            self.wake_listed(wake);
        }
    }

    #[inline(never)]
    fn wake_listed(&mut self, wake: impl FnMut(Waiter)) {
        self.waiting = Waiting::Nobody;
        self.listed.drain(..).for_each(wake);
    }

    /// Removes and returns all waiters.
    pub fn take(&mut self) -> Vec<Waiter> {
        let mut all = vec![];
        self.wake(|waiter| all.push(waiter));
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiters_are_woken_once_in_order_of_registration() {
        let waiter = |n| Waiter::Task(TaskId::from_bits(n));
        let mut all = Waiters::default();
        for n in [3, 1, 3, 2, 1] {
            all.add(waiter(n));
        }
        let mut woken = vec![];
        all.wake(|w| woken.push(w));
        let ids: Vec<_> = woken.iter().map(|w| if let Waiter::Task(id) = w { id.bits() } else { 0 }).collect();
        assert_eq!(ids, [3, 1, 2]);
        all.wake(|_| unreachable!());
        assert!(all.take().is_empty());
    }
}
