//! Hooks for the threads of unmodified programs, for libc functions that this crate defines anyway.

use std::cell::Cell;
use std::ffi::{c_int, c_long, c_void};

use libc::{clockid_t, pthread_attr_t, pthread_t, timespec};

use super::super::hook::{self, Hooks};
use super::StartRoutine;

/// Answers to libc calls of unmodified programs, for functions that this crate also defines for native processes. They run
/// inside of simulated code and behave like libc's functions, including `errno`.
pub struct Hosting {
    /// Handles `pthread_create`, whose contract the caller must keep.
    pub pthread_create: unsafe fn(*mut pthread_t, *const pthread_attr_t, StartRoutine, *mut c_void) -> c_int,
    /// Returns the nanoseconds of the process's monotonic clock, and how many more reads before the next switch get the
    /// same answer. It runs inside of simulated code, so it calls no libc function, does not allocate and does not
    /// panic. It returns `None` when it would have to; then the ordinary hooks are used.
    pub monotonic_ns: fn() -> Option<(u64, u32)>,
    /// Sleeps until the wall clock of the process shows a time, in nanoseconds since 1970.
    pub sleep_until: fn(i64),
    /// Returns the time of a CPU time clock, or `None` when the ID is not such a clock.
    pub cpu_ns: fn(clockid_t) -> Option<i64>,
    /// Handles any system call, whose contract the caller must keep.
    pub syscall: unsafe fn(c_long, [usize; 6]) -> c_long,
}

/// Returns whether the calling thread belongs to an unmodified program and runs its code.
#[inline]
pub fn is_current() -> bool {
    hook::current().is_some_and(|hooks| hooks.hosting.is_some())
}

/// Answers the calling thread's libc calls by `hooks`, until [`leave`].
pub fn enter(hooks: &'static Hooks) {
    hook::replace(Some(hooks));
}

/// Makes the calling thread's libc calls real again.
pub fn leave() {
    hook::replace(None);
}

/// The cached value of the monotonic clock. No time passes between two switches of threads, so a runtime that reads the
/// clock several times per message asks the simulation only once.
struct Shown {
    time: Cell<timespec>,
    /// Number of reads that may still use the cached value.
    left: Cell<u32>,
    /// Number of reads that used the cached value and are not reported to the simulation yet.
    made: Cell<u32>,
}

thread_local! {
    // Constant and without a destructor, as a clock can be read at any point in the lifetime of a thread.
    static SHOWN: Shown = const {
        Shown { time: Cell::new(timespec { tv_sec: 0, tv_nsec: 0 }), left: Cell::new(0), made: Cell::new(0) }
    };
}

/// Caches `time` for the next `reads` reads of the monotonic clock.
pub(super) fn show(time: timespec, reads: u32) {
    SHOWN.with(|shown| {
        shown.time.set(time);
        shown.left.set(reads);
    });
}

/// Returns the cached value of the monotonic clock, if it is valid.
#[inline]
pub(super) fn shown() -> Option<timespec> {
    SHOWN.with(|shown| {
        let left = shown.left.get().checked_sub(1)?;
        shown.left.set(left);
        shown.made.set(shown.made.get() + 1);
        Some(shown.time.get())
    })
}

/// See `interpose::hide_time`.
#[inline]
pub fn hide_time() -> u32 {
    SHOWN.with(|shown| {
        shown.left.set(0);
        shown.made.replace(0)
    })
}
