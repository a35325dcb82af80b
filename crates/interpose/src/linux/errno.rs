//! The calling thread's `errno`.

use std::ffi::c_int;

use super::super::hook;

/// The address of a thread's `errno`.
pub struct Location(*mut c_int);

impl Location {
    /// Returns the address for the calling thread. Thread-locals move with a thread when another kernel thread runs it.
    #[inline]
    pub fn here() -> Self {
        // SAFETY: the function only computes the address of a thread-local.
        Self(unsafe { libc::__errno_location() })
    }

    /// Reads the variable.
    #[inline]
    pub fn get(&self) -> c_int {
        // SAFETY: glibc's pointer refers to the calling thread's own variable, which is valid as long as the thread.
        unsafe { *self.0 }
    }

    /// Writes the variable.
    #[inline]
    pub fn set(&self, value: c_int) {
        // SAFETY: the type is not `Send`, so the thread that owns the variable is the one that writes it.
        unsafe { *self.0 = value }
    }
}

/// Returns the calling thread's `errno`.
pub fn get() -> c_int {
    Location::here().get()
}

/// Sets the calling thread's `errno`.
pub fn set(value: c_int) {
    Location::here().set(value);
}

/// Sets `errno` and returns −1, the error result of libc's functions.
pub fn fail<R: From<i8>>(value: c_int) -> R {
    set(value);
    R::from(-1)
}

/// Runs `f` and restores `errno` afterwards.
pub fn preserved<R>(f: impl FnOnce() -> R) -> R {
    let before = get();
    let answer = f();
    set(before);
    answer
}

/// Calls a hook like [`hook::call_hook`] and preserves `errno`.
pub(crate) fn call_hook<R>(f: impl FnOnce() -> R) -> Option<R> {
    preserved(|| hook::call_hook(f))
}
