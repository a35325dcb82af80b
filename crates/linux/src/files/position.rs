//! The position of an open file, which threads share. As on Linux, one read or write uses it at a time.

use std::cell::{Cell, RefCell};
use std::ffi::c_int;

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

/// Returns the target of a seek in a file without holes.
///
/// # Errors
/// EINVAL for a target before the start of the file; ENXIO for `SEEK_DATA` and `SEEK_HOLE` past the end.
pub(crate) fn seek_target(at: u64, len: u64, by: i64, whence: c_int) -> Result<i64, Errno> {
    let base = match whence {
        libc::SEEK_SET => 0,
        libc::SEEK_CUR => at,
        libc::SEEK_END => len,
        libc::SEEK_DATA | libc::SEEK_HOLE => {
            let within = u64::try_from(by).is_ok_and(|by| by < len);
            return match whence {
                _ if !within => Err(Errno(libc::ENXIO)),
                libc::SEEK_DATA => Ok(by),
                _ => Ok(len.cast_signed()),
            };
        }
        _ => return Err(Errno(libc::EINVAL)),
    };
    let to = base.checked_add_signed(by).and_then(|to| i64::try_from(to).ok());
    to.ok_or(Errno(libc::EINVAL))
}
