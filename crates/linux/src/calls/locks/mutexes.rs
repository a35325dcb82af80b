//! `pthread_mutex_*`. The functions that only use the mutex's memory stay glibc's: `init`, `destroy` and the
//! attributes.

use std::ffi::c_int;

use libc::{clockid_t, pthread_mutex_t, timespec};

use super::{acquire, limit, wake_at};
use crate::calls::libc_calls;
use crate::errno::Errno;
use crate::guests::Guests;
use crate::thread::Thread;
use crate::wait::{self, Limit};
use tumult_runtime::runtime;

/// The description, in reports, of the object that a thread waits for.
pub(crate) const WAITS: &str = "a mutex (pthread_mutex_lock)";

/// Words of glibc's mutex: word 2 is the thread ID of the owner, and the lowest bits of word 4 are the kind.
const OWNER: usize = 2;
const KIND: usize = 4;
const KINDS: u32 = 3;

libc_calls! {
    /// Locks the mutex; waits until it is free.
    fn pthread_mutex_lock(mutex: *mut pthread_mutex_t) -> c_int = |me| {
        interleave(me);
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { lock(me, mutex, None) })
    };

    /// Behaves like `pthread_mutex_lock`, but waits at most until a given time.
    fn pthread_mutex_timedlock(mutex: *mut pthread_mutex_t, until: *const timespec) -> c_int = |me| {
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { timed(me, mutex, libc::CLOCK_REALTIME, until) })
    };

    /// Behaves like `pthread_mutex_lock`, but waits at most until a time of `clock`.
    fn pthread_mutex_clocklock(mutex: *mut pthread_mutex_t, clock: clockid_t, until: *const timespec) -> c_int = |me| {
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { timed(me, mutex, clock, until) })
    };

    /// Locks the mutex if it is free.
    fn pthread_mutex_trylock(mutex: *mut pthread_mutex_t) -> c_int = |me| {
        interleave(me);
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { pthread_mutex_trylock(mutex) })
    };

    /// Unlocks the mutex and wakes one waiting thread.
    fn pthread_mutex_unlock(mutex: *mut pthread_mutex_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        let result = unsafe { unlock(me, mutex) };
        interleave(me);
        Ok::<_, Errno>(result)
    };
}

/// Handles each use of a mutex: a preemption point, except in programs whose global allocator may use the mutex. The
/// simulation allocates too, so it would wait forever for a thread that it has suspended while it allocates.
fn interleave(me: &Thread) {
    me.life.locks();
    if !me.life.locks_in_allocator {
        wait::interleave(me);
    }
}

/// # Safety
/// The contract of libc's function applies.
pub(super) unsafe fn lock(me: &Thread, mutex: *mut pthread_mutex_t, limit: Option<Limit>) -> c_int {
    acquire(me, mutex as usize, WAITS, limit, || {
        // SAFETY: guaranteed by the caller; called outside the simulation, this is glibc's own function.
        match unsafe { pthread_mutex_trylock(mutex) } {
            // An error-checking mutex reports a deadlock to its owner.
            // SAFETY: as above.
            libc::EBUSY if unsafe { is_own(me, mutex) } => libc::EDEADLK,
            // Another thread of the test program allocates. Its unlocking would not wake a simulated thread.
            libc::EBUSY
                if me.life.locks_in_allocator && !Guests::of(runtime::current()).contain(holder(mutex as usize)) =>
            {
                // SAFETY: as above.
                unsafe { pthread_mutex_lock(mutex) }
            }
            other => other,
        }
    })
}

unsafe fn timed(me: &Thread, mutex: *mut pthread_mutex_t, clock: clockid_t, until: *const timespec) -> c_int {
    interleave(me);
    // SAFETY: guaranteed by the caller.
    match unsafe { limit(clock, until) } {
        // SAFETY: as above.
        Ok(limit) => unsafe { lock(me, mutex, Some(limit)) },
        // An invalid time is an error only if the thread would have to wait.
        // SAFETY: as above.
        Err(error) => match unsafe { pthread_mutex_trylock(mutex) } {
            libc::EBUSY => error.0,
            other => other,
        },
    }
}

/// # Safety
/// The contract of libc's function applies.
pub(super) unsafe fn unlock(me: &Thread, mutex: *mut pthread_mutex_t) -> c_int {
    // SAFETY: guaranteed by the caller; called outside the simulation, this is glibc's own function.
    let result = unsafe { pthread_mutex_unlock(mutex) };
    if result == 0 {
        wake_at(me, mutex as usize, 1);
    }
    result
}

/// Returns whether the mutex is an error-checking one that the calling thread holds.
unsafe fn is_own(me: &Thread, mutex: *const pthread_mutex_t) -> bool {
    // SAFETY: guaranteed by the caller; the mutex is longer than these words.
    let kind = unsafe { mutex.cast::<u32>().add(KIND).read() };
    kind & KINDS == libc::PTHREAD_MUTEX_ERRORCHECK.cast_unsigned() && holder(mutex as usize) == me.real_tid.get()
}

/// Returns the kernel's ID of the thread that holds the mutex at the address `mutex`, as stored by glibc.
pub(crate) fn holder(mutex: usize) -> i32 {
    // SAFETY: a thread waits for the mutex, so it exists.
    unsafe { (mutex as *const i32).add(OWNER).read() }
}
