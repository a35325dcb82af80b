//! Unnamed semaphores. The functions that only use the semaphore's memory stay glibc's: `sem_init`, `sem_destroy` and
//! `sem_getvalue`.

use std::ffi::c_int;

use libc::{clockid_t, sem_t, timespec};

use super::{acquire, limit, wake_at};
use crate::calls::libc_calls;
use crate::errno::Errno;
use crate::thread::Thread;
use crate::wait::{self, Limit};
use tumult_interpose::errno;

const WAITS: &str = "a semaphore (sem_wait)";

libc_calls! {
    /// Decrements the semaphore; waits while it is 0.
    fn sem_wait(semaphore: *mut sem_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { take(me, semaphore, None) }
    };

    /// Behaves like `sem_wait`, but waits at most until a given time.
    fn sem_timedwait(semaphore: *mut sem_t, until: *const timespec) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { take(me, semaphore, Some(limit(libc::CLOCK_REALTIME, until)?)) }
    };

    /// Behaves like `sem_wait`, but waits at most until a time of `clock`.
    fn sem_clockwait(semaphore: *mut sem_t, clock: clockid_t, until: *const timespec) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { take(me, semaphore, Some(limit(clock, until)?)) }
    };

    /// Decrements the semaphore unless it is 0.
    fn sem_trywait(semaphore: *mut sem_t) -> c_int = |me| {
        wait::interleave(me);
        // SAFETY: libc's contract.
        match unsafe { sem_trywait(semaphore) } {
            0 => Ok(0),
            _ => Err(Errno(errno::get())),
        }
    };

    /// Increments the semaphore and wakes the thread that has waited longest.
    fn sem_post(semaphore: *mut sem_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        if unsafe { sem_post(semaphore) } != 0 {
            return Err(Errno(errno::get()));
        }
        wake_at(me, semaphore as usize, 1);
        wait::interleave(me);
        Ok(0)
    };
}

unsafe fn take(me: &Thread, semaphore: *mut sem_t, limit: Option<Limit>) -> Result<c_int, Errno> {
    wait::interleave(me);
    let result = acquire(me, semaphore as usize, WAITS, limit, || {
        // SAFETY: guaranteed by the caller; called outside the simulation, this is glibc's own function.
        match unsafe { sem_trywait(semaphore) } {
            0 => 0,
            _ if errno::get() == libc::EAGAIN => libc::EBUSY,
            _ => errno::get(),
        }
    });
    if result == 0 { Ok(0) } else { Err(Errno(result)) }
}
