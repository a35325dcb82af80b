//! `pthread_once`. Its word has the same values as in glibc, so that threads outside the simulation interpret it
//! correctly.

use std::sync::atomic::{AtomicI32, Ordering};

use libc::pthread_once_t;
use tumult_interpose::{Assumption, outside, real};

use super::layout::{BEGUN, DONE, FRESH};
use super::{wait_at, wake_at};
use crate::calls::entry::counted;
use crate::calls::handler::Callback;
use crate::calls::require;
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;
use crate::wait;

const WAITS: &str = "another thread's initialisation (pthread_once)";

/// Calls `routine` once, on the calling thread. It runs as the program's own code, so its libc calls are simulated.
pub(in crate::calls) fn pthread_once(me: &Thread, once: Ptr<pthread_once_t>, routine: Callback) -> Result<(), Errno> {
    require(me, Assumption::LibcLocks, "`pthread_once`");
    let at = once.non_null()?.address();
    // SAFETY: the program has passed a `pthread_once_t`, which is an aligned word that all threads access atomically.
    let word = unsafe { AtomicI32::from_ptr(once.as_raw()) };
    if outside(|| word.load(Ordering::Acquire)) & DONE != 0 {
        return Ok(());
    }
    let is_first = counted(me, || {
        wait::interleave(me);
        loop {
            match word.compare_exchange(FRESH, BEGUN, Ordering::Acquire, Ordering::Acquire) {
                Ok(_) => return Ok(true),
                Err(state) if state & DONE != 0 => return Ok(false),
                Err(_) => wait_at(me, at, WAITS, None),
            };
        }
    })?;
    if !is_first {
        return Ok(());
    }
    routine.call([0; 3]);
    counted(me, || {
        word.store(DONE, Ordering::Release);
        wake_at(me, at, usize::MAX);
        real::wake(at, i32::MAX as usize);
        Ok(())
    })
}
