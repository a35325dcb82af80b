//! Selects the operations that may come next in an order.

use super::problem::{Class, Step};
use super::sessions::Guarantees;

/// The order of the operations that an explanation must respect.
#[derive(Clone, Copy, Debug)]
pub(super) enum Order {
    /// An operation that completed before another one was invoked comes first.
    RealTime,
    /// Only the order within each client counts, as far as `guarantees` demand it.
    Sessions {
        guarantees: Guarantees,
        /// The number of operations by which the search may run ahead of the earliest one that is left.
        lag: usize,
    },
}

/// The required operations that are left, as a linked list in the order of their invocation.
///
/// The operations are numbered from 1; 0 is both ends of the list.
pub(super) struct Remaining<'p> {
    required: &'p [Step],
    order: Order,
    next: Vec<u32>,
    previous: Vec<u32>,
    /// For session guarantees: whether earlier operations of each client are left that read, and that write.
    pending: Vec<(bool, bool)>,
    /// Whether all members of each class of optional operations belong to one client.
    by_client: bool,
    /// For each operation that was removed, the latest invocation of a write that had been removed by then.
    now: Vec<u64>,
    pub(super) len: usize,
}

/// The result of a scan of the remaining operations.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Horizon {
    /// The earliest completion among the remaining operations.
    pub(super) deadline: u64,
    /// The first operation that cannot come next because it was invoked too late.
    pub(super) end: u32,
    /// Number of operations that were scanned.
    pub(super) scanned: u32,
}

impl<'p> Remaining<'p> {
    pub(super) fn new(required: &'p [Step], clients: usize, by_client: bool, order: Order) -> Self {
        let len = required.len();
        let last = u32::try_from(len).expect("a history has fewer than 2^32 operations");
        Self {
            required,
            order,
            next: (1..=last).chain([0]).collect(),
            previous: [last].into_iter().chain(0..last).collect(),
            pending: vec![(false, false); clients],
            by_client,
            now: vec![],
            len,
        }
    }

    /// The earliest operation that is left, or 0.
    pub(super) fn first(&self) -> u32 {
        self.next[0]
    }

    fn step(&self, number: u32) -> &'p Step {
        &self.required[number as usize - 1]
    }

    pub(super) fn remove(&mut self, number: u32) {
        let (before, after) = (self.previous[number as usize], self.next[number as usize]);
        self.next[before as usize] = after;
        self.previous[after as usize] = before;
        // A search places reads earlier than necessary, so they do not show how late it is.
        let Step { access, invoked, .. } = *self.step(number);
        let invoked = if access.writes() { invoked } else { 0 };
        self.now.push(invoked.max(self.now()));
        self.len -= 1;
    }

    /// The earliest time at which the next operation can take effect.
    fn now(&self) -> u64 {
        self.now.last().copied().unwrap_or(0)
    }

    /// Undoes the latest [`Remaining::remove`] that is not undone yet.
    pub(super) fn restore(&mut self, number: u32) {
        self.next[self.previous[number as usize] as usize] = number;
        self.previous[self.next[number as usize] as usize] = number;
        self.now.pop();
        self.len += 1;
    }

    /// Appends the operations that may come next to `found`.
    pub(super) fn candidates(&mut self, found: &mut Vec<u32>) -> Horizon {
        match self.order {
            Order::RealTime => self.in_real_time(found),
            Order::Sessions { guarantees, lag } => self.in_sessions(guarantees, lag, found),
        }
    }

    fn in_real_time(&self, found: &mut Vec<u32>) -> Horizon {
        let mut deadline = u64::MAX;
        let mut scanned = 0;
        let mut number = self.first();
        while number != 0 && self.step(number).invoked <= deadline {
            let step = self.step(number);
            deadline = deadline.min(step.completed);
            scanned += 1;
            if !self.contains(step.follows) {
                found.push(number);
            }
            number = self.next[number as usize];
        }
        Horizon { deadline, end: self.end(number), scanned }
    }

    fn in_sessions(&mut self, guarantees: Guarantees, lag: usize, found: &mut Vec<u32>) -> Horizon {
        self.pending.fill((false, false));
        let mut number = self.first();
        let last = (number as usize).saturating_add(lag);
        let mut scanned = 0;
        while number != 0 && (number as usize) < last {
            let Step { client, access, .. } = *self.step(number);
            let pending = &mut self.pending[client as usize];
            if !guarantees.forbid(*pending, access) {
                found.push(number);
            }
            *pending = (pending.0 || access.reads(), pending.1 || access.writes());
            scanned += 1;
            number = self.next[number as usize];
        }
        Horizon { deadline: u64::from(self.first()), end: self.end(number), scanned }
    }

    fn end(&self, number: u32) -> u32 {
        if number == 0 { self.next.len() as u32 } else { number }
    }

    /// Returns those of the ascending `numbers` that are left.
    pub(super) fn among(&self, numbers: &[u32]) -> impl Iterator<Item = u32> {
        let later = &numbers[numbers.partition_point(|number| *number < self.first())..];
        later.iter().copied().filter(|number| self.contains(*number))
    }

    /// Whether `number` is left.
    fn contains(&self, number: u32) -> bool {
        number != 0 && self.next[self.previous[number as usize] as usize] == number
    }

    /// Whether an optional operation may come next, which is a member of `class`.
    pub(super) fn allows(&self, class: &Class, optional: &Step, horizon: Horizon) -> bool {
        let Order::Sessions { guarantees, .. } = self.order else {
            // The members of a class are exchangeable, so it is sufficient that one of them can be as late as this.
            let in_time = optional.invoked <= horizon.deadline && self.now() <= class.completed;
            return in_time && !self.contains(optional.follows);
        };
        if !self.by_client {
            // A search that only has to refute may allow too much.
            return true;
        }
        let mut pending = (false, false);
        let mut number = self.first();
        while number != 0 && self.step(number).index < optional.index {
            let Step { client, access, .. } = *self.step(number);
            if client == optional.client {
                pending = (pending.0 || access.reads(), pending.1 || access.writes());
            }
            number = self.next[number as usize];
        }
        !guarantees.forbid(pending, optional.access)
    }
}
