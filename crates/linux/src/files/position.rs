//! The position of an open file, which threads share. As on Linux, one read or write uses it at a time.

use std::cell::{Cell, RefCell};

use crate::errno::Errno;
use crate::thread::Thread;
use crate::wait;
use tumult_kernel::task::Waiter;

#[derive(Debug, Default)]
pub(super) struct Position {
    at: Cell<u64>,
    held: Cell<bool>,
    waiting: RefCell<Vec<Waiter>>,
}

impl Position {
    /// Calls `f` with the position, and then moves the position to the offset that `f` returns. `f` may wait.
    pub(super) fn advance<T>(&self, me: &Thread, f: impl FnOnce(u64) -> Result<(T, u64), Errno>) -> Result<T, Errno> {
        wait::until(me, "the position of a file that another thread reads or writes at", None, |me| {
            if !self.held.get() {
                return Some(());
            }
            self.waiting.borrow_mut().push(me.waiter());
            None
        });
        self.held.set(true);
        let result = f(self.at.get());
        self.held.set(false);
        let waiting = std::mem::take(&mut *self.waiting.borrow_mut());
        if !waiting.is_empty() {
            wait::wake_all(waiting);
        }
        let (value, at) = result?;
        self.at.set(at);
        Ok(value)
    }
}
