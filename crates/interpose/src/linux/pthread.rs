//! Real libc and kernel functions that create, park and wake the threads of unmodified programs.

use std::ffi::{c_int, c_long, c_void};
use std::io::Write as _;
use std::ptr;
use std::sync::atomic::AtomicU32;
use std::time::Duration;

use libc::{pthread_attr_t, pthread_t};

use super::real::Real;
use super::syscall::real_syscall;

/// The function of a thread.
pub type StartRoutine = extern "C-unwind" fn(*mut c_void) -> *mut c_void;
type Create = unsafe extern "C" fn(*mut pthread_t, *const pthread_attr_t, StartRoutine, *mut c_void) -> c_int;
// SAFETY: `Create` is the C signature of `pthread_create`.
static PTHREAD_CREATE: Real<Create> = unsafe { Real::new(c"pthread_create") };

/// # Safety
/// Same as for libc's function.
pub unsafe fn pthread_create(
    into: *mut pthread_t,
    attributes: *const pthread_attr_t,
    start: StartRoutine,
    argument: *mut c_void,
) -> c_int {
    let Some(real) = PTHREAD_CREATE.get() else { return libc::ENOSYS };
    // SAFETY: glibc's `pthread_create` gets the caller's own arguments, and has the same contract.
    unsafe { real(into, attributes, start, argument) }
}

type Join = unsafe extern "C" fn(pthread_t, *mut *mut c_void) -> c_int;
// SAFETY: `Join` is the C signature of `pthread_join`.
static PTHREAD_JOIN: Real<Join> = unsafe { Real::new(c"pthread_join") };

/// # Safety
/// Same as for libc's function.
pub unsafe fn pthread_join(thread: pthread_t, into: *mut *mut c_void) -> c_int {
    let Some(real) = PTHREAD_JOIN.get() else { return libc::ENOSYS };
    // SAFETY: glibc's `pthread_join` gets the caller's own arguments, and has the same contract.
    unsafe { real(thread, into) }
}

type Sigaction = unsafe extern "C" fn(c_int, *const libc::sigaction, *mut libc::sigaction) -> c_int;
// SAFETY: `Sigaction` is the C signature of `sigaction`.
static SIGACTION: Real<Sigaction> = unsafe { Real::new(c"sigaction") };

/// # Safety
/// Same as for libc's function.
pub unsafe fn sigaction(signal: c_int, new: *const libc::sigaction, old: *mut libc::sigaction) -> c_int {
    let Some(real) = SIGACTION.get() else { return -1 };
    // SAFETY: glibc's `sigaction` gets the caller's own arguments, and has the same contract.
    unsafe { real(signal, new, old) }
}

/// Waits at a futex of this process while it has `value`, at most for `time`. Returns the result of the system call.
pub fn futex_wait(word: &AtomicU32, value: u32, time: Option<Duration>) -> c_long {
    let time = time.map(|time| libc::timespec { tv_sec: time.as_secs() as _, tv_nsec: time.subsec_nanos().into() });
    let limit = time.as_ref().map_or(0, |time| ptr::from_ref(time).addr());
    let operation = (libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG) as usize;
    // SAFETY: the word and the time can be read.
    unsafe { real_syscall(libc::SYS_futex, [word.as_ptr().addr(), operation, value as usize, limit, 0, 0]) }
}

/// Wakes one real waiter at a futex of this process.
pub fn futex_wake(word: &AtomicU32) {
    wake_at(word.as_ptr().addr(), 1);
}

/// Wakes up to `limit` real waiters at an address for a simulated thread, which keeps its `errno`.
pub fn wake(word: usize, limit: usize) {
    super::errno::preserved(|| super::audit::untrapped(|| wake_at(word, limit)));
}

fn wake_at(address: usize, limit: usize) {
    let operation = (libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG) as usize;
    // SAFETY: the kernel uses the address only as a key.
    unsafe { real_syscall(libc::SYS_futex, [address, operation, limit, 0, 0, 0]) };
}

/// Returns the kernel's ID of the calling kernel thread.
pub fn tid() -> c_int {
    // SAFETY: `gettid` takes no arguments.
    unsafe { real_syscall(libc::SYS_gettid, [0; 6]) as c_int }
}

/// Returns the CPU time of a kernel thread of this process in milliseconds, and whether it is waiting for an event.
/// Allocates nothing.
pub fn cpu_time_and_state(tid: c_int) -> (u64, bool) {
    /// The bits that mark the clock of a thread's CPU time.
    const OF_THREAD: c_int = 6;
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    let (mut path, mut stat) = ([0_u8; 64], [0_u8; 256]);
    // The array has room for the path, and the rest of it stays zero.
    let _ = write!(&mut path[..], "/proc/self/task/{tid}/stat");
    // SAFETY: the time and the array can be written, and the path ends with a zero.
    let length = unsafe {
        real_syscall(libc::SYS_clock_gettime, [(!tid << 3 | OF_THREAD) as usize, &raw mut time as usize, 0, 0, 0, 0]);
        let fd = real_syscall(libc::SYS_openat, [libc::AT_FDCWD as usize, path.as_ptr() as usize, 0, 0, 0, 0]);
        let length = real_syscall(libc::SYS_read, [fd as usize, stat.as_mut_ptr() as usize, stat.len(), 0, 0, 0]);
        real_syscall(libc::SYS_close, [fd as usize, 0, 0, 0, 0, 0]);
        length
    };
    // The state follows the name, which is in parentheses and may contain others.
    let stat = &stat[..usize::try_from(length).unwrap_or(0).min(stat.len())];
    let state = stat.iter().rposition(|byte| *byte == b')').and_then(|at| stat.get(at + 2));
    (time.tv_sec as u64 * 1_000 + time.tv_nsec as u64 / 1_000_000, state != Some(&b'R'))
}

/// Blocks all signals for the calling kernel thread, including those that glibc reserves for itself.
///
/// # Safety
/// The thread must not run code that needs signals afterwards.
pub unsafe fn block_signals() {
    let all = u64::MAX;
    let set = ptr::from_ref(&all) as usize;
    // SAFETY: the set can be read, and has the size that the kernel expects.
    unsafe { real_syscall(libc::SYS_rt_sigprocmask, [libc::SIG_SETMASK as usize, set, 0, size_of::<u64>(), 0, 0]) };
}

unsafe extern "C" {
    static __dso_handle: u8;
    fn __cxa_thread_atexit_impl(
        destructor: unsafe extern "C" fn(*mut c_void),
        object: *mut c_void,
        dso: *const u8,
    ) -> c_int;
}

/// Registers `destructor` to be called when the calling thread exits, after those that are registered later.
///
/// # Safety
/// `destructor` must be safe to call with `object` at that time.
pub unsafe fn at_thread_exit(destructor: unsafe extern "C" fn(*mut c_void), object: *mut c_void) {
    // SAFETY: the caller passes a destructor that accepts `object`, and the handle names this executable.
    unsafe { __cxa_thread_atexit_impl(destructor, object, &raw const __dso_handle) };
}
