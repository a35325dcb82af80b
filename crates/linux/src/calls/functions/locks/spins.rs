//! `pthread_spin_*`. A thread waits in the simulation instead of spinning.

use libc::pthread_spinlock_t;

use super::{acquire, in_glibc, wake_at};
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;
use crate::wait;

const WAITS: &str = "a spin lock (pthread_spin_lock)";

pub(in crate::calls) fn pthread_spin_lock(me: &Thread, lock: Ptr<pthread_spinlock_t>) -> Result<(), Errno> {
    wait::interleave(me);
    acquire(me, lock.address(), WAITS, None, &|| in_glibc(libc::pthread_spin_trylock, lock))
}

pub(in crate::calls) fn pthread_spin_trylock(me: &Thread, lock: Ptr<pthread_spinlock_t>) -> Result<(), Errno> {
    wait::interleave(me);
    in_glibc(libc::pthread_spin_trylock, lock)
}

/// Releases the lock and wakes one waiting thread.
pub(in crate::calls) fn pthread_spin_unlock(me: &Thread, lock: Ptr<pthread_spinlock_t>) -> Result<(), Errno> {
    let result = in_glibc(libc::pthread_spin_unlock, lock);
    wake_at(me, lock.address(), 1);
    wait::interleave(me);
    result
}
