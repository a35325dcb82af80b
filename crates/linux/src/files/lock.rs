//! File locks: `flock` locks whole open files; `fcntl` locks ranges, for the process or for one open file.
//!
//! Each machine has its own disk, so only its processes and open files can conflict. As on Linux, the two kinds of locks
//! ignore each other. Only a deadlock of range locks that processes own is detected.

use tumult_kernel::task::Waiter;

/// A range of bytes in a file. `end` is exclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Range {
    pub(crate) start: u64,
    pub(crate) end: u64,
}

impl Range {
    pub(crate) const WHOLE: Self = Self { start: 0, end: u64::MAX };

    const fn overlaps(self, other: Self) -> bool {
        self.start < other.end && other.start < self.end
    }
}

/// The owner of a range lock: a process or one open file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    Process(libc::pid_t),
    Open(u64),
}

/// A range lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RangeLock {
    pub(crate) ino: u64,
    pub(crate) owner: Owner,
    pub(crate) exclusive: bool,
    pub(crate) range: Range,
}

#[derive(Debug)]
struct FileLock {
    ino: u64,
    open: u64,
    exclusive: bool,
}

/// All file locks of one machine.
#[derive(Debug, Default)]
pub(crate) struct Locks {
    wholes: Vec<FileLock>,
    ranges: Vec<RangeLock>,
    waiting: Vec<Waiter>,
    /// The range locks for which threads wait.
    wanted: Vec<RangeLock>,
}

impl Locks {
    /// Registers a waiter, which is woken when a lock is released.
    pub(crate) fn wait(&mut self, waiter: Waiter) {
        self.waiting.push(waiter);
    }

    /// Takes the `flock` lock for an open file, and replaces the lock that it has. Returns false if another open file
    /// has a conflicting lock.
    pub(crate) fn try_lock_file(&mut self, ino: u64, open: u64, exclusive: bool) -> bool {
        let conflicting = |w: &FileLock| w.ino == ino && w.open != open && (w.exclusive || exclusive);
        if self.wholes.iter().any(conflicting) {
            return false;
        }
        self.wholes.retain(|w| w.open != open);
        self.wholes.push(FileLock { ino, open, exclusive });
        true
    }

    /// Releases the `flock` lock of an open file. Returns the waiters to wake.
    #[must_use = "the returned waiters must be woken"]
    pub(crate) fn unlock_file(&mut self, open: u64) -> Vec<Waiter> {
        let before = self.wholes.len();
        self.wholes.retain(|w| w.open != open);
        if self.wholes.len() < before { std::mem::take(&mut self.waiting) } else { vec![] }
    }

    /// Returns the conflicting lock of another owner that has the lowest start.
    pub(crate) fn conflicting(&self, ino: u64, owner: Owner, exclusive: bool, range: Range) -> Option<RangeLock> {
        let others = self.ranges.iter().filter(|h| h.ino == ino && h.owner != owner && (h.exclusive || exclusive));
        others.filter(|h| h.range.overlaps(range)).min_by_key(|h| h.range.start).copied()
    }

    /// Records that a thread waits for `lock`. Returns false instead if its process would then wait for itself.
    pub(crate) fn begin_wait(&mut self, lock: RangeLock) -> bool {
        let holder = |lock: &RangeLock| Some(self.conflicting(lock.ino, lock.owner, lock.exclusive, lock.range)?.owner);
        let next = |owner: &Owner| self.wanted.iter().find(|wanted| wanted.owner == *owner).and_then(holder);
        let mut chain = std::iter::successors(holder(&lock), next).take(self.wanted.len() + 1);
        let is_deadlock = matches!(lock.owner, Owner::Process(_)) && chain.any(|owner| owner == lock.owner);
        if !is_deadlock {
            self.wanted.push(lock);
        }
        !is_deadlock
    }

    pub(crate) fn end_wait(&mut self, lock: RangeLock) {
        self.wanted.extract_if(.., |wanted| *wanted == lock).next();
    }

    /// Sets the lock of an owner on a range: exclusive, shared, or none if `lock` is `None`. Returns the waiters to
    /// wake.
    #[must_use = "the returned waiters must be woken"]
    pub(crate) fn set(&mut self, ino: u64, owner: Owner, lock: Option<bool>, range: Range) -> Vec<Waiter> {
        let mine = |h: &RangeLock| h.ino == ino && h.owner == owner && h.range.overlaps(range);
        let former: Vec<_> = self.ranges.extract_if(.., |h| mine(h)).collect();
        for held in &former {
            let (before, after) = (held.range.start..range.start, range.end..held.range.end);
            for rest in [before, after].into_iter().filter(|rest| rest.start < rest.end) {
                self.ranges.push(RangeLock { range: Range { start: rest.start, end: rest.end }, ..*held });
            }
        }
        if let Some(exclusive) = lock {
            self.ranges.push(RangeLock { ino, owner, exclusive, range });
        }
        if former.is_empty() { vec![] } else { std::mem::take(&mut self.waiting) }
    }

    /// Releases all locks of an open file that is being closed. Returns the waiters to wake.
    #[must_use = "the returned waiters must be woken"]
    pub(crate) fn release_all_of(&mut self, open: u64) -> Vec<Waiter> {
        let mut woken = self.unlock_file(open);
        let before = self.ranges.len();
        self.ranges.retain(|h| h.owner != Owner::Open(open));
        if self.ranges.len() < before {
            woken.append(&mut self.waiting);
        }
        woken
    }
}

#[cfg(test)]
mod tests {
    use super::{Locks, Owner, Range};

    const fn range(start: u64, end: u64) -> Range {
        Range { start, end }
    }

    #[test]
    fn unlocking_the_middle_of_a_range_splits_the_lock() {
        let (mut locks, me, other) = (Locks::default(), Owner::Open(1), Owner::Open(2));
        let _ = locks.set(7, me, Some(true), range(0, 100));
        let _ = locks.set(7, me, None, range(40, 60));
        assert!(locks.conflicting(7, other, false, range(40, 60)).is_none());
        assert_eq!(locks.conflicting(7, other, false, range(50, 70)).unwrap().range, range(60, 100));
        assert_eq!(locks.conflicting(7, other, false, range(0, 1)).unwrap().range, range(0, 40));
        assert!(locks.conflicting(8, other, true, Range::WHOLE).is_none(), "another file");
        assert!(locks.conflicting(7, me, true, Range::WHOLE).is_none(), "the owner's own lock");
    }

    #[test]
    fn shared_locks_conflict_only_with_exclusive_locks() {
        let (mut locks, one, two) = (Locks::default(), Owner::Process(1), Owner::Open(2));
        let _ = locks.set(7, one, Some(false), Range::WHOLE);
        assert!(locks.conflicting(7, two, false, Range::WHOLE).is_none());
        assert!(locks.conflicting(7, two, true, range(5, 6)).is_some());
        assert!(locks.try_lock_file(7, 1, true), "`flock` and `fcntl` locks ignore each other");
        assert!(!locks.try_lock_file(7, 2, false));
        let _ = locks.release_all_of(1);
        assert!(locks.try_lock_file(7, 2, false) && locks.try_lock_file(7, 3, false));
    }
}
