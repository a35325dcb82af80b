//! Whether a run has left the kernel's state of its process as it was, so that restoring the memory undoes the run.
//!
//! While the audit is on, the kernel traps each real system call of the run's kernel thread (`linux::traps`), and one
//! with a lasting effect ends the audit. Only that kernel thread changes the state here.

use std::sync::atomic::{AtomicBool, Ordering};

static IS_ON: AtomicBool = AtomicBool::new(false);
/// The kernel reads this byte at each system call, and traps the call if it is set.
static TRAPS: AtomicBool = AtomicBool::new(false);

/// Returns the address of the selector for Syscall User Dispatch.
pub fn selector() -> *const bool {
    TRAPS.as_ptr()
}

/// Turns the audit on or off.
pub fn set(is_on: bool) {
    IS_ON.store(is_on, Ordering::SeqCst);
    TRAPS.store(is_on, Ordering::SeqCst);
}

/// Returns whether the audit has begun, and has seen no lasting effect.
#[inline]
pub fn is_on() -> bool {
    IS_ON.load(Ordering::Relaxed)
}

/// Stops trapping calls, because the run is over. Returns whether they were trapped.
pub(super) fn pause() -> bool {
    // Other processes have many threads here, which only read.
    TRAPS.load(Ordering::Relaxed) && TRAPS.swap(false, Ordering::SeqCst)
}

/// Calls `f` without trapping its system calls. They have no effect on later runs, or the run undoes it. `f` must not
/// switch to another thread.
pub fn untrapped<R>(f: impl FnOnce() -> R) -> R {
    let was_trapped = pause();
    let result = f();
    if was_trapped {
        TRAPS.store(true, Ordering::SeqCst);
    }
    result
}
