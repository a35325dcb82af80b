//! The private fields of glibc's locks, as numbers of their 32-bit words, and their examination.

use std::mem::zeroed;
use std::ptr;
use std::sync::atomic::{AtomicI32, Ordering};

use tumult_interpose::real;

/// The thread ID of a mutex's owner, and the word whose lowest bits are its kind.
pub(super) const MUTEX_OWNER: usize = 2;
pub(super) const MUTEX_KIND: usize = 4;
pub(super) const MUTEX_KIND_BITS: i32 = 3;
/// The thread ID of the writer of a read-write lock, and its kind.
pub(super) const RWLOCK_WRITER: usize = 6;
pub(super) const RWLOCK_KIND: usize = 12;
/// The kind of a lock that readers cannot take while a writer waits (`PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP`).
/// All other kinds prefer readers.
pub(super) const PREFERS_WRITERS: i32 = 2;
/// The number of threads for which a barrier waits.
pub(super) const BARRIER_COUNT: usize = 2;
/// The states of the word of `pthread_once`.
pub(super) const FRESH: i32 = libc::PTHREAD_ONCE_INIT;
pub(super) const BEGUN: i32 = 1;
pub(super) const DONE: i32 = 2;

/// Uses a real lock of each type, and returns whether all fields are as expected.
pub(in crate::calls) fn is_known() -> bool {
    has_mutex_fields(MUTEX_OWNER, MUTEX_KIND)
        && has_rwlock_fields(RWLOCK_WRITER, RWLOCK_KIND)
        && has_barrier_count(BARRIER_COUNT)
        && has_once_states(BEGUN, DONE)
}

fn has_mutex_fields(owner: usize, kind: usize) -> bool {
    // SAFETY: glibc initialises both values before it uses them, and the words are within the mutex.
    unsafe {
        let (mut mutex, mut attributes) = (zeroed(), zeroed());
        let (mutex, attributes) = (&raw mut mutex, &raw mut attributes);
        libc::pthread_mutexattr_init(attributes);
        libc::pthread_mutexattr_settype(attributes, libc::PTHREAD_MUTEX_ERRORCHECK);
        libc::pthread_mutex_init(mutex, attributes);
        libc::pthread_mutex_trylock(mutex);
        let [owner, kind] = [owner, kind].map(|word| mutex.cast::<i32>().add(word).read());
        libc::pthread_mutex_unlock(mutex);
        owner == real::tid() && kind & MUTEX_KIND_BITS == libc::PTHREAD_MUTEX_ERRORCHECK
    }
}

fn has_rwlock_fields(writer: usize, kind: usize) -> bool {
    // SAFETY: glibc initialises both values before it uses them, and the words are within the lock.
    unsafe {
        let (mut lock, mut attributes) = (zeroed(), zeroed());
        let (lock, attributes) = (&raw mut lock, &raw mut attributes);
        libc::pthread_rwlockattr_init(attributes);
        libc::pthread_rwlockattr_setkind_np(attributes, PREFERS_WRITERS);
        libc::pthread_rwlock_init(lock, attributes);
        libc::pthread_rwlock_trywrlock(lock);
        let fields = [writer, kind].map(|word| lock.cast::<i32>().add(word).read());
        libc::pthread_rwlock_unlock(lock);
        fields == [real::tid(), PREFERS_WRITERS]
    }
}

fn has_barrier_count(count: usize) -> bool {
    const THREADS: u32 = 77;
    // SAFETY: glibc initialises the barrier, and the word is within it.
    unsafe {
        let mut barrier = zeroed();
        libc::pthread_barrier_init(&raw mut barrier, ptr::null(), THREADS);
        (&raw const barrier).cast::<u32>().add(count).read() == THREADS
    }
}

fn has_once_states(begun: i32, done: i32) -> bool {
    static ONCE: AtomicI32 = AtomicI32::new(FRESH);
    static DURING: AtomicI32 = AtomicI32::new(FRESH);
    extern "C" fn routine() {
        DURING.store(ONCE.load(Ordering::Relaxed), Ordering::Relaxed);
    }
    // SAFETY: the word is a `pthread_once_t`, which only this call changes.
    unsafe { libc::pthread_once(ONCE.as_ptr(), routine) };
    // Higher bits count forks.
    [&DURING, &ONCE].map(|word| word.load(Ordering::Relaxed) & (begun | done)) == [begun, done]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_real_layout_is_accepted() {
        assert!(is_known());
        assert!(!has_mutex_fields(MUTEX_OWNER + 1, MUTEX_KIND) && !has_mutex_fields(MUTEX_OWNER, MUTEX_KIND + 1));
        assert!(
            !has_rwlock_fields(RWLOCK_WRITER + 1, RWLOCK_KIND) && !has_rwlock_fields(RWLOCK_WRITER, RWLOCK_KIND - 1)
        );
        assert!(!has_barrier_count(BARRIER_COUNT + 1) && !has_once_states(DONE, BEGUN));
    }
}
