//! `pthread_rwlock_*`. The functions that only use the lock's memory stay glibc's.

use libc::{CLOCK_REALTIME, clockid_t, pthread_rwlock_t, timespec};

use super::layout::{PREFERS_WRITERS, RWLOCK_KIND, RWLOCK_WRITER};
use super::{acquire, end_of_wait, field, in_glibc, note_taken, wake_at};
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;
use crate::wait::{self, Deadline};

/// The description, in reports, of the object that a thread waits for.
pub(crate) const WAITS: &str = "a read-write lock (pthread_rwlock)";

type Lock = Ptr<pthread_rwlock_t>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    Reader,
    Writer,
}

pub(in crate::calls) fn rdlock(me: &Thread, lock: Lock) -> Result<(), Errno> {
    take(me, lock, Side::Reader, None)
}

pub(in crate::calls) fn wrlock(me: &Thread, lock: Lock) -> Result<(), Errno> {
    take(me, lock, Side::Writer, None)
}

pub(in crate::calls) fn timedrdlock(me: &Thread, lock: Lock, until: Ptr<timespec>) -> Result<(), Errno> {
    clockrdlock(me, lock, CLOCK_REALTIME, until)
}

pub(in crate::calls) fn timedwrlock(me: &Thread, lock: Lock, until: Ptr<timespec>) -> Result<(), Errno> {
    clockwrlock(me, lock, CLOCK_REALTIME, until)
}

pub(in crate::calls) fn clockrdlock(
    me: &Thread,
    lock: Lock,
    clock: clockid_t,
    until: Ptr<timespec>,
) -> Result<(), Errno> {
    take(me, lock, Side::Reader, Some(end_of_wait(me, clock, until)?))
}

pub(in crate::calls) fn clockwrlock(
    me: &Thread,
    lock: Lock,
    clock: clockid_t,
    until: Ptr<timespec>,
) -> Result<(), Errno> {
    take(me, lock, Side::Writer, Some(end_of_wait(me, clock, until)?))
}

pub(in crate::calls) fn tryrdlock(me: &Thread, lock: Lock) -> Result<(), Errno> {
    wait::interleave(me);
    attempt(me, lock, Side::Reader)
}

pub(in crate::calls) fn trywrlock(me: &Thread, lock: Lock) -> Result<(), Errno> {
    wait::interleave(me);
    attempt(me, lock, Side::Writer).inspect(|()| note_taken(me, lock.address()))
}

/// Releases the lock and wakes all waiting threads, because readers can continue together.
pub(in crate::calls) fn unlock(me: &Thread, lock: Lock) -> Result<(), Errno> {
    let result = in_glibc(libc::pthread_rwlock_unlock, lock);
    wake_at(me, lock.address(), usize::MAX);
    wait::interleave(me);
    result
}

/// Takes the lock without waiting.
fn attempt(me: &Thread, lock: Lock, side: Side) -> Result<(), Errno> {
    let writers_wait = || me.process.writers.borrow().contains_key(&lock.address());
    match side {
        Side::Reader if field(me, lock, RWLOCK_KIND)? == PREFERS_WRITERS && writers_wait() => Err(Errno(libc::EBUSY)),
        Side::Reader => in_glibc(libc::pthread_rwlock_tryrdlock, lock),
        Side::Writer => in_glibc(libc::pthread_rwlock_trywrlock, lock),
    }
}

fn take(me: &Thread, lock: Lock, side: Side, limit: Option<Deadline>) -> Result<(), Errno> {
    wait::interleave(me);
    let count_writer = |by: i32| {
        if side == Side::Writer {
            let writers = &mut *me.process.writers.borrow_mut();
            let waiting = writers.remove(&lock.address()).unwrap_or(0).saturating_add_signed(by);
            if waiting > 0 {
                writers.insert(lock.address(), waiting);
            }
        }
    };
    count_writer(1);
    let result = acquire(me, lock.address(), WAITS, limit, &|| match attempt(me, lock, side) {
        // The writer would wait for itself.
        Err(Errno(libc::EBUSY)) if writer(me, lock) == me.real_tid.get() => Err(Errno(libc::EDEADLK)),
        other => other,
    });
    count_writer(-1);
    // Readers may have waited for a writer that has given up.
    result.inspect_err(|_| wake_at(me, lock.address(), usize::MAX))
}

/// Returns the kernel's ID of the thread that writes under a lock for which `waiter` waits, or 0 if none does.
pub(crate) fn writer(waiter: &Thread, lock: Lock) -> i32 {
    field(waiter, lock, RWLOCK_WRITER).unwrap_or(0)
}
