//! The ids of tasks, and waiters: handles that wake a task.

use std::task::Waker;

/// The id of a task: a slot index and a generation that distinguishes successive tasks in the same slot, 48 bits in
/// all. With the interest bit set, it is the id of an interest instead. One type for both keeps a [`Waiter`] at two
/// words.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TaskId(u64);

impl TaskId {
    const BITS: u32 = 24;
    const MASK: u64 = (1 << Self::BITS) - 1;
    /// The last generation: a slot that reaches it is not reused.
    pub(crate) const LAST_GENERATION: u32 = Self::MASK as u32;
    /// Maximum number of slots.
    pub(crate) const SLOTS: usize = 1 << Self::BITS;
    /// The bit that marks the id of an interest. It is above all generation bits of tasks, so no task has it.
    const INTEREST: u64 = 1 << (2 * Self::BITS + 7);

    #[inline]
    pub(crate) const fn new(index: u32, generation: u32) -> Self {
        Self((generation as u64) << Self::BITS | index as u64)
    }
    /// Creates the id of an interest.
    #[inline]
    pub(crate) const fn interest(index: u32, generation: u32) -> Self {
        Self(Self::new(index, generation).0 | Self::INTEREST)
    }
    /// Returns the generation of an interest, or `None` for a task.
    #[inline]
    pub(crate) const fn interest_generation(self) -> Option<u32> {
        if self.0 & Self::INTEREST == 0 { None } else { Some(self.generation() & Self::LAST_GENERATION) }
    }
    /// Returns the ID that [`bits`](Self::bits) has packed. Higher bits are ignored.
    #[inline]
    pub const fn from_bits(bits: u64) -> Self {
        Self(bits & ((1 << (2 * Self::BITS)) - 1))
    }
    /// Returns the generation and the index as one number.
    #[inline]
    pub const fn bits(self) -> u64 {
        self.0
    }
    /// Returns the slot of the task.
    #[inline]
    pub const fn index(self) -> u32 {
        (self.0 & Self::MASK) as u32
    }
    #[inline]
    pub(crate) const fn generation(self) -> u32 {
        (self.0 >> Self::BITS) as u32
    }
}

/// A handle that wakes a waiting task: a task of this run, an interest, or a waker made by other code, such as a
/// combinator.
#[derive(Debug)]
pub enum Waiter {
    /// A task of this run.
    Task(TaskId),
    /// Any other waker, which may run user code.
    Foreign(Waker),
}

impl Waiter {
    /// Returns whether both waiters wake the same task.
    #[inline]
    pub fn same(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Task(a), Self::Task(b)) => a == b,
            (Self::Foreign(a), Self::Foreign(b)) => a.will_wake(b),
            _ => false,
        }
    }
}
