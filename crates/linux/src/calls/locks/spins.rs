//! `pthread_spin_*`. A thread waits in the simulation instead of spinning.

use std::ffi::c_int;

use libc::pthread_spinlock_t;

use super::{acquire, wake_at};
use crate::calls::libc_calls;
use crate::errno::Errno;
use crate::wait;

const WAITS: &str = "a spin lock (pthread_spin_lock)";

libc_calls! {
    /// Takes the lock; waits until it is free.
    fn pthread_spin_lock(lock: *mut pthread_spinlock_t) -> c_int = |me| {
        wait::interleave(me);
        // SAFETY: libc's contract; called outside the simulation, this is glibc's own function.
        Ok::<_, Errno>(acquire(me, lock as usize, WAITS, None, || unsafe { pthread_spin_trylock(lock) }))
    };

    /// Takes the lock if it is free.
    fn pthread_spin_trylock(lock: *mut pthread_spinlock_t) -> c_int = |me| {
        wait::interleave(me);
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { pthread_spin_trylock(lock) })
    };

    /// Releases the lock and wakes one waiting thread.
    fn pthread_spin_unlock(lock: *mut pthread_spinlock_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        let result = unsafe { pthread_spin_unlock(lock) };
        wake_at(me, lock as usize, 1);
        wait::interleave(me);
        Ok::<_, Errno>(result)
    };
}
