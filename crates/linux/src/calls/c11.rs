//! C11 threads. glibc implements them with the same machinery as POSIX threads and calls it internally, so each
//! function here is answered as its POSIX equivalent. The functions that work on memory alone stay glibc's: `mtx_init`,
//! `mtx_destroy`, `tss_*`, `thrd_current`, `thrd_equal`.

use std::ffi::{CStr, c_int, c_void};

use libc::{pthread_cond_t, pthread_mutex_t, pthread_once_t, pthread_t, timespec};

use super::composed::composed;

/// C11's result codes: `thrd_success`, `thrd_busy`, `thrd_error`, `thrd_nomem` and `thrd_timedout`.
const SUCCESS: c_int = 0;
const BUSY: c_int = 1;
const ERROR: c_int = 2;
const NO_MEMORY: c_int = 3;
const TIMED_OUT: c_int = 4;

const fn code(number: c_int) -> c_int {
    match number {
        0 => SUCCESS,
        libc::EBUSY => BUSY,
        libc::ENOMEM | libc::EAGAIN => NO_MEMORY,
        libc::ETIMEDOUT => TIMED_OUT,
        _ => ERROR,
    }
}

unsafe extern "C" {
    // The libc crate does not declare it for Linux.
    fn pthread_once(once: *mut pthread_once_t, routine: extern "C" fn()) -> c_int;
}

type Start = extern "C-unwind" fn(*mut c_void) -> c_int;

/// The start function of a thread and its argument.
struct Begin(Start, *mut c_void);

extern "C-unwind" fn begin(argument: *mut c_void) -> *mut c_void {
    // SAFETY: `thrd_create` allocated it for this thread.
    let Begin(start, argument) = *unsafe { Box::from_raw(argument.cast::<Begin>()) };
    start(argument) as isize as *mut c_void
}

/// Ends the calling thread, like `pthread_exit`.
///
/// # Safety
/// The contract of libc's function applies.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C-unwind" fn thrd_exit(result: c_int) -> ! {
    // SAFETY: the caller keeps libc's contract. On real threads this calls glibc's `pthread_exit`, as glibc's
    // `thrd_exit` does.
    unsafe { super::threads::pthread_exit(result as isize as *mut c_void) }
}

composed! {
    /// Behaves like `pthread_create`.
    fn thrd_create(into: *mut pthread_t, start: Start, argument: *mut c_void) -> c_int = {
        let given = Box::into_raw(Box::new(Begin(start, argument)));
        let result = code(tumult_interpose::pthread_create(into, std::ptr::null(), begin, given.cast()));
        if result != SUCCESS {
            drop(Box::from_raw(given));
        }
        result
    };

    /// Behaves like `pthread_join`.
    fn thrd_join(thread: pthread_t, into: *mut c_int) -> c_int = {
        let mut result = std::ptr::null_mut();
        let joined = code(libc::pthread_join(thread, &raw mut result));
        if joined == SUCCESS && !into.is_null() {
            into.write(result as isize as c_int);
        }
        joined
    };

    /// Behaves like `pthread_detach`.
    fn thrd_detach(thread: pthread_t) -> c_int = code(libc::pthread_detach(thread));

    /// Behaves like `sched_yield`.
    fn thrd_yield() -> () = _ = libc::sched_yield();

    /// Behaves like `nanosleep`.
    fn thrd_sleep(span: *const timespec, left: *mut timespec) -> c_int = match libc::nanosleep(span, left) {
        0 => 0,
        _ if *libc::__errno_location() == libc::EINTR => -1,
        _ => -2,
    };

    /// Behaves like `pthread_mutex_lock`.
    fn mtx_lock(mutex: *mut pthread_mutex_t) -> c_int = code(libc::pthread_mutex_lock(mutex));

    /// Behaves like `pthread_mutex_trylock`.
    fn mtx_trylock(mutex: *mut pthread_mutex_t) -> c_int = code(libc::pthread_mutex_trylock(mutex));

    /// Behaves like `pthread_mutex_timedlock`.
    fn mtx_timedlock(mutex: *mut pthread_mutex_t, until: *const timespec) -> c_int = {
        code(libc::pthread_mutex_timedlock(mutex, until))
    };

    /// Behaves like `pthread_mutex_unlock`.
    fn mtx_unlock(mutex: *mut pthread_mutex_t) -> c_int = code(libc::pthread_mutex_unlock(mutex));

    /// Behaves like `pthread_cond_init`.
    fn cnd_init(condition: *mut pthread_cond_t) -> c_int = {
        code(libc::pthread_cond_init(condition, std::ptr::null()))
    };

    /// Behaves like `pthread_cond_destroy`.
    fn cnd_destroy(condition: *mut pthread_cond_t) -> () = _ = libc::pthread_cond_destroy(condition);

    /// Behaves like `pthread_cond_wait`.
    fn cnd_wait(condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t) -> c_int = {
        code(libc::pthread_cond_wait(condition, mutex))
    };

    /// Behaves like `pthread_cond_timedwait`.
    fn cnd_timedwait(condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t, until: *const timespec) -> c_int = {
        code(libc::pthread_cond_timedwait(condition, mutex, until))
    };

    /// Behaves like `pthread_cond_signal`.
    fn cnd_signal(condition: *mut pthread_cond_t) -> c_int = code(libc::pthread_cond_signal(condition));

    /// Behaves like `pthread_cond_broadcast`.
    fn cnd_broadcast(condition: *mut pthread_cond_t) -> c_int = code(libc::pthread_cond_broadcast(condition));

    /// Behaves like `pthread_once`.
    fn call_once(once: *mut pthread_once_t, routine: extern "C" fn()) -> () = _ = pthread_once(once, routine);
}

/// Returns all functions of this file, including the one that the macro does not define.
pub(super) fn all() -> Vec<(&'static CStr, *const c_void)> {
    let mut all = defined();
    all.push((c"thrd_exit", thrd_exit as *const c_void));
    all
}
