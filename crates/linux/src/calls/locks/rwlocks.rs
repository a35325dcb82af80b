//! `pthread_rwlock_*`. The functions that only use the lock's memory stay glibc's.

use std::ffi::c_int;

use libc::{clockid_t, pthread_rwlock_t, timespec};

use super::{acquire, limit, wake_at};
use crate::calls::libc_calls;
use crate::errno::Errno;
use crate::thread::Thread;
use crate::wait::{self, Limit};

/// The description, in reports, of the object that a thread waits for.
pub(crate) const WAITS: &str = "a read-write lock (pthread_rwlock)";

/// Index of the word in glibc's lock that contains the thread ID of the writer.
const WRITER: usize = 6;

/// Index of the word in glibc's lock that contains its kind.
const KIND: usize = 12;
/// The kind of a lock that readers cannot take while a writer waits (`PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP`).
/// All other kinds prefer readers.
const PREFERS_WRITERS: u32 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    Reader,
    Writer,
}

libc_calls! {
    /// Takes the lock for reading; waits until no thread holds it for writing.
    fn pthread_rwlock_rdlock(lock: *mut pthread_rwlock_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { take(me, lock, Side::Reader, None) })
    };

    /// Takes the lock for writing; waits until no thread holds it.
    fn pthread_rwlock_wrlock(lock: *mut pthread_rwlock_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { take(me, lock, Side::Writer, None) })
    };

    /// Behaves like `pthread_rwlock_rdlock`, but waits at most until a given time.
    fn pthread_rwlock_timedrdlock(lock: *mut pthread_rwlock_t, until: *const timespec) -> c_int = |me| {
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { timed(me, lock, Side::Reader, libc::CLOCK_REALTIME, until) })
    };

    /// Behaves like `pthread_rwlock_wrlock`, but waits at most until a given time.
    fn pthread_rwlock_timedwrlock(lock: *mut pthread_rwlock_t, until: *const timespec) -> c_int = |me| {
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { timed(me, lock, Side::Writer, libc::CLOCK_REALTIME, until) })
    };

    /// Behaves like `pthread_rwlock_rdlock`, but waits at most until a time of `clock`.
    fn pthread_rwlock_clockrdlock(lock: *mut pthread_rwlock_t, clock: clockid_t, until: *const timespec) -> c_int = |me| {
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { timed(me, lock, Side::Reader, clock, until) })
    };

    /// Behaves like `pthread_rwlock_wrlock`, but waits at most until a time of `clock`.
    fn pthread_rwlock_clockwrlock(lock: *mut pthread_rwlock_t, clock: clockid_t, until: *const timespec) -> c_int = |me| {
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { timed(me, lock, Side::Writer, clock, until) })
    };

    /// Takes the lock for reading, unless a thread holds it for writing.
    fn pthread_rwlock_tryrdlock(lock: *mut pthread_rwlock_t) -> c_int = |me| {
        wait::interleave(me);
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { attempt(me, lock, Side::Reader) })
    };

    /// Takes the lock for writing if it is free.
    fn pthread_rwlock_trywrlock(lock: *mut pthread_rwlock_t) -> c_int = |me| {
        wait::interleave(me);
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { pthread_rwlock_trywrlock(lock) })
    };

    /// Releases the lock and wakes all waiting threads, because readers can continue together.
    fn pthread_rwlock_unlock(lock: *mut pthread_rwlock_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        let result = unsafe { pthread_rwlock_unlock(lock) };
        wake_at(me, lock as usize, usize::MAX);
        wait::interleave(me);
        Ok::<_, Errno>(result)
    };
}

/// Takes the lock without waiting.
///
/// # Safety
/// The contract of libc's functions applies.
unsafe fn attempt(me: &Thread, lock: *mut pthread_rwlock_t, side: Side) -> c_int {
    // SAFETY: guaranteed by the caller; the lock contains this word.
    let prefers_writers = unsafe { lock.cast::<u32>().add(KIND).read() } == PREFERS_WRITERS;
    let writers_wait = || me.life.writers.borrow().get(&(lock as usize)).is_some_and(|count| *count > 0);
    // SAFETY: guaranteed by the caller; called outside the simulation, these are glibc's own functions.
    unsafe {
        match side {
            Side::Reader if prefers_writers && writers_wait() => libc::EBUSY,
            Side::Reader => pthread_rwlock_tryrdlock(lock),
            Side::Writer => pthread_rwlock_trywrlock(lock),
        }
    }
}

unsafe fn take(me: &Thread, lock: *mut pthread_rwlock_t, side: Side, limit: Option<Limit>) -> c_int {
    wait::interleave(me);
    let count = |by: i32| {
        if side == Side::Writer {
            let writers = &mut *me.life.writers.borrow_mut();
            let waiting = writers.entry(lock as usize).or_default();
            *waiting = waiting.saturating_add_signed(by);
            if *waiting == 0 {
                writers.remove(&(lock as usize));
            }
        }
    };
    count(1);
    let result = acquire(me, lock as usize, WAITS, limit, || {
        // SAFETY: guaranteed by the caller.
        match unsafe { attempt(me, lock, side) } {
            // The writer would wait for itself.
            libc::EBUSY if writer(lock as usize) == me.real_tid.get() => libc::EDEADLK,
            other => other,
        }
    });
    count(-1);
    if result != 0 {
        // Readers may have waited for this writer.
        wake_at(me, lock as usize, usize::MAX);
    }
    result
}

unsafe fn timed(
    me: &Thread,
    lock: *mut pthread_rwlock_t,
    side: Side,
    clock: clockid_t,
    until: *const timespec,
) -> c_int {
    // SAFETY: guaranteed by the caller.
    match unsafe { limit(clock, until) } {
        // SAFETY: as above.
        Ok(limit) => unsafe { take(me, lock, side, Some(limit)) },
        Err(error) => error.0,
    }
}

/// Returns the kernel's ID of the thread that holds the lock at the address `lock` for writing, or 0 if none does.
pub(crate) fn writer(lock: usize) -> i32 {
    // SAFETY: a thread waits for the lock, so it exists.
    unsafe { (lock as *const i32).add(WRITER).read() }
}
