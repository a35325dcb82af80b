//! `pthread_mutex_*`. The functions that only use the mutex's memory stay glibc's: `init`, `destroy` and the
//! attributes.

use libc::{clockid_t, pthread_mutex_t, timespec};
use tumult_runtime::runtime;

use super::layout::{MUTEX_KIND, MUTEX_KIND_BITS, MUTEX_OWNER};
use super::{acquire, end_of_wait, field, in_glibc, note_taken, wake_at};
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::programs::Programs;
use crate::thread::Thread;
use crate::wait::{self, Deadline};

/// The description, in reports, of the object that a thread waits for.
pub(crate) const WAITS: &str = "a mutex (pthread_mutex_lock)";

type Mutex = Ptr<pthread_mutex_t>;

pub(in crate::calls) fn pthread_mutex_lock(me: &Thread, mutex: Mutex) -> Result<(), Errno> {
    interleave(me);
    lock(me, mutex, None)
}

pub(in crate::calls) fn pthread_mutex_timedlock(me: &Thread, mutex: Mutex, until: Ptr<timespec>) -> Result<(), Errno> {
    pthread_mutex_clocklock(me, mutex, libc::CLOCK_REALTIME, until)
}

pub(in crate::calls) fn pthread_mutex_clocklock(
    me: &Thread,
    mutex: Mutex,
    clock: clockid_t,
    until: Ptr<timespec>,
) -> Result<(), Errno> {
    interleave(me);
    match end_of_wait(me, clock, until) {
        Ok(limit) => lock(me, mutex, Some(limit)),
        // An invalid time is an error only if the thread would have to wait.
        Err(invalid) => match in_glibc(libc::pthread_mutex_trylock, mutex) {
            Err(Errno(libc::EBUSY)) => Err(invalid),
            other => other.inspect(|()| note_taken(me, mutex.address())),
        },
    }
}

pub(in crate::calls) fn pthread_mutex_trylock(me: &Thread, mutex: Mutex) -> Result<(), Errno> {
    interleave(me);
    in_glibc(libc::pthread_mutex_trylock, mutex).inspect(|()| note_taken(me, mutex.address()))
}

pub(in crate::calls) fn pthread_mutex_unlock(me: &Thread, mutex: Mutex) -> Result<(), Errno> {
    let result = unlock(me, mutex);
    interleave(me);
    result
}

/// Handles each use of a mutex: a preemption point, except in programs whose global allocator may use the mutex. The
/// simulation allocates too, so it would wait forever for a thread that it has suspended while it allocates.
fn interleave(me: &Thread) {
    me.process.record_mutex_use();
    if !me.process.locks_in_allocator {
        wait::interleave(me);
    }
}

pub(super) fn lock(me: &Thread, mutex: Mutex, limit: Option<Deadline>) -> Result<(), Errno> {
    acquire(me, mutex.address(), WAITS, limit, &|| match in_glibc(libc::pthread_mutex_trylock, mutex) {
        Err(Errno(libc::EBUSY)) if reports_deadlock(me, mutex)? => Err(Errno(libc::EDEADLK)),
        // Another thread of the test program allocates. Its unlocking would not wake a simulated thread.
        Err(Errno(libc::EBUSY))
            if me.process.locks_in_allocator && !Programs::of(runtime::current()).have_thread(holder(me, mutex)) =>
        {
            in_glibc(libc::pthread_mutex_lock, mutex)
        }
        other => other,
    })
}

/// Unlocks the mutex and wakes one waiting thread.
pub(super) fn unlock(me: &Thread, mutex: Mutex) -> Result<(), Errno> {
    in_glibc(libc::pthread_mutex_unlock, mutex).map(|()| wake_at(me, mutex.address(), 1))
}

/// Returns whether the mutex is an error-checking one that the calling thread holds.
fn reports_deadlock(me: &Thread, mutex: Mutex) -> Result<bool, Errno> {
    Ok(field(me, mutex, MUTEX_KIND)? & MUTEX_KIND_BITS == libc::PTHREAD_MUTEX_ERRORCHECK
        && holder(me, mutex) == me.real_tid.get())
}

/// Returns the kernel's ID of the thread that holds a mutex for which `waiter` waits, or 0 if none does.
pub(crate) fn holder(waiter: &Thread, mutex: Mutex) -> i32 {
    field(waiter, mutex, MUTEX_OWNER).unwrap_or(0)
}
