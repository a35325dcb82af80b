//! `pthread_once`. Its word has the same values as in glibc, so that threads outside the simulation interpret it
//! correctly.

use std::ffi::{CStr, c_int, c_void};
use std::sync::atomic::{AtomicI32, Ordering};

use libc::pthread_once_t;

use super::{wait_at, wake_at};
use crate::calls::answer;
use crate::errno::Errno;
use crate::thread::simulated;
use crate::wait;
use tumult_interpose::{Real, in_original, real};

const WAITS: &str = "another thread's initialisation (pthread_once)";

/// States of the word, with glibc's values.
const FRESH: i32 = 0;
const BEGUN: i32 = 1;
const DONE: i32 = 2;

type Routine = extern "C" fn();
type Once = unsafe extern "C" fn(*mut pthread_once_t, Routine) -> c_int;
// SAFETY: the type matches the function's signature.
static REAL: Real<Once> = unsafe { Real::new(c"pthread_once") };

/// Calls `routine` once, on the calling thread. It runs as the program's own code, so its libc calls are simulated.
///
/// # Safety
/// The contract of libc's function applies.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn pthread_once(once: *mut pthread_once_t, routine: Routine) -> c_int {
    in_original!(pthread_once(once, routine): Once);
    if simulated().is_none() {
        let Some(real) = REAL.get() else { return libc::ENOSYS };
        // SAFETY: the caller keeps libc's contract.
        return unsafe { real(once, routine) };
    }
    // SAFETY: libc's contract: all threads access the word atomically.
    let word = unsafe { &*once.cast::<AtomicI32>() };
    if word.load(Ordering::Acquire) & DONE != 0 {
        return 0;
    }
    let mine = answer(|me| {
        wait::interleave(me);
        loop {
            match word.compare_exchange(FRESH, BEGUN, Ordering::Acquire, Ordering::Acquire) {
                Ok(_) => return Ok::<_, Errno>(1),
                Err(now) if now & DONE != 0 => return Ok(0),
                Err(_) => wait_at(me, once as usize, WAITS, None),
            };
        }
    });
    if mine == 1 {
        routine();
        answer(|me| {
            word.store(DONE, Ordering::Release);
            wake_at(me, once as usize, usize::MAX);
            // SAFETY: only the address is used.
            unsafe { real::wake(once as usize, usize::MAX >> 33) };
            Ok::<_, Errno>(())
        });
    }
    0
}

/// Returns the functions of this group with their names.
pub(super) fn defined() -> Vec<(&'static CStr, *const c_void)> {
    vec![(c"pthread_once", pthread_once as *const c_void)]
}
