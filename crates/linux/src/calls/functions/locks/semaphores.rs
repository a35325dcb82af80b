//! Unnamed semaphores. The functions that only use the semaphore's memory stay glibc's: `sem_init`, `sem_destroy` and
//! `sem_getvalue`.

use libc::{clockid_t, sem_t, timespec};

use super::{acquire, end_of_wait, in_glibc, wake_at};
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;
use crate::wait::{self, Deadline};

const WAITS: &str = "a semaphore (sem_wait)";

/// Decrements the semaphore; waits while it is 0.
pub(in crate::calls) fn sem_wait(me: &Thread, semaphore: Ptr<sem_t>) -> Result<(), Errno> {
    take(me, semaphore, None)
}

pub(in crate::calls) fn sem_timedwait(me: &Thread, semaphore: Ptr<sem_t>, until: Ptr<timespec>) -> Result<(), Errno> {
    sem_clockwait(me, semaphore, libc::CLOCK_REALTIME, until)
}

pub(in crate::calls) fn sem_clockwait(
    me: &Thread,
    semaphore: Ptr<sem_t>,
    clock: clockid_t,
    until: Ptr<timespec>,
) -> Result<(), Errno> {
    take(me, semaphore, Some(end_of_wait(me, clock, until)?))
}

pub(in crate::calls) fn sem_trywait(me: &Thread, semaphore: Ptr<sem_t>) -> Result<(), Errno> {
    wait::interleave(me);
    in_glibc(libc::sem_trywait, semaphore)
}

/// Increments the semaphore and wakes the thread that has waited longest.
pub(in crate::calls) fn sem_post(me: &Thread, semaphore: Ptr<sem_t>) -> Result<(), Errno> {
    in_glibc(libc::sem_post, semaphore)?;
    wake_at(me, semaphore.address(), 1);
    wait::interleave(me);
    Ok(())
}

fn take(me: &Thread, semaphore: Ptr<sem_t>, limit: Option<Deadline>) -> Result<(), Errno> {
    wait::interleave(me);
    acquire(me, semaphore.address(), WAITS, limit, &|| match in_glibc(libc::sem_trywait, semaphore) {
        Err(Errno(libc::EAGAIN)) => Err(Errno(libc::EBUSY)),
        other => other,
    })
}
