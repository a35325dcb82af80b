//! Calls a function on another thread, which a signal interrupts for it.
//!
//! This *must never* change what the thread does next, so the handler keeps `errno`, and its calls are not simulated. The
//! function learns where the thread was interrupted, because libc may hold a lock there that the function needs.

use std::ffi::{c_int, c_void};
use std::mem::MaybeUninit;
use std::ptr;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};

use super::{Interruption, arch, in_handler, reals as real};
use crate::for_each_mapping;

/// By default, this signal is ignored.
pub const INTERRUPT: c_int = libc::SIGWINCH;
/// Number of attempts, and the time for each in milliseconds, without the time in which the thread waits for a core.
const ATTEMPTS: u32 = 50;
const ATTEMPT_MS: u32 = 4;
/// The limit for an attempt with that time.
const ATTEMPT_MS_MAX: u32 = 1_000;

/// Held during a call on another thread.
static ONE_CALLER: Mutex<()> = Mutex::new(());
/// The function to call; 0 if there is none.
static PENDING_CALL: AtomicUsize = AtomicUsize::new(0);
/// Number of calls that have returned true.
static COMPLETED_CALLS: AtomicU32 = AtomicU32::new(0);

/// A function for an interrupted thread. It keeps the rules of handlers, and learns whether the thread was in the code of
/// libc or of the dynamic linker. It returns false to be called again at another place.
pub type OnInterrupt = fn(&mut Interruption, is_in_libc: bool) -> bool;

/// Calls `f` on a kernel thread of this process until it returns true. Returns false if it never has.
pub fn call_on(kernel_thread: i32, f: OnInterrupt) -> bool {
    let _one = ONE_CALLER.lock().unwrap_or_else(PoisonError::into_inner);
    libc_code();
    let mut before = MaybeUninit::<libc::sigaction>::zeroed();
    let mut action = MaybeUninit::<libc::sigaction>::zeroed();
    // SAFETY: zeroed values are valid, and the handler has the type that SA_SIGINFO requires.
    unsafe {
        (*action.as_mut_ptr()).sa_sigaction = on_signal as *const () as usize;
        (*action.as_mut_ptr()).sa_flags = libc::SA_SIGINFO | libc::SA_RESTART;
        if real::sigaction(INTERRUPT, action.as_ptr(), before.as_mut_ptr()) != 0 {
            return false;
        }
    }
    let done = (0..ATTEMPTS).any(|_| attempt(kernel_thread, f));
    // SAFETY: the call above has filled in the previous action.
    unsafe { real::sigaction(INTERRUPT, before.as_ptr(), ptr::null_mut()) };
    done
}

/// Calls `f` while no thread is in [`call_on`].
pub fn without_interrupts<R>(f: impl FnOnce() -> R) -> R {
    let _one = ONE_CALLER.lock().unwrap_or_else(PoisonError::into_inner);
    f()
}

fn attempt(kernel_thread: i32, f: OnInterrupt) -> bool {
    let before = COMPLETED_CALLS.load(Ordering::Acquire);
    PENDING_CALL.store(f as usize, Ordering::Release);
    #[expect(clippy::disallowed_methods, reason = "the real ID, for a real signal")]
    let process = std::process::id();
    // SAFETY: the signal has a handler.
    unsafe { libc::syscall(libc::SYS_tgkill, process, kernel_thread, INTERRUPT) };
    let is_done = || COMPLETED_CALLS.load(Ordering::Acquire) != before;
    let (mut left_ms, mut last_cpu_ms) = (ATTEMPT_MS, 0);
    for _ in 0..ATTEMPT_MS_MAX {
        let pause = libc::timespec { tv_sec: 0, tv_nsec: 1_000_000 };
        // SAFETY: the time can be read; the sleep is real, as this thread is not simulated.
        unsafe { libc::nanosleep(&raw const pause, ptr::null_mut()) };
        if is_done() {
            return true;
        }
        let (cpu_ms, is_blocked) = real::cpu_time_and_state(kernel_thread);
        left_ms -= u32::from(is_blocked || std::mem::replace(&mut last_cpu_ms, cpu_ms) != cpu_ms);
        if left_ms == 0 {
            break;
        }
    }
    // A handler that begins later finds no function.
    PENDING_CALL.store(0, Ordering::Release);
    is_done()
}

/// Returns the addresses of libc's code. The first call allocates.
pub fn libc_code() -> &'static [(usize, usize)] {
    static CODE: OnceLock<Vec<(usize, usize)>> = OnceLock::new();
    CODE.get_or_init(|| {
        let mut ranges = vec![];
        // Without the list of mappings, no code is known to be libc's.
        let _ = for_each_mapping(&mut |mapping| {
            if mapping.file_name_starts_with("libc") || mapping.file_name_starts_with("ld-") {
                ranges.push((mapping.addresses.start, mapping.addresses.end));
            }
        });
        ranges
    })
}

/// Returns the address at which the thread was interrupted.
fn interrupted_at(context: *mut c_void) -> usize {
    // SAFETY: the kernel passes a valid pointer to a handler.
    arch::program_counter(unsafe { &(*context.cast::<libc::ucontext_t>()).uc_mcontext })
}

/// # Safety
/// Called by the kernel only.
unsafe extern "C" fn on_signal(_: c_int, _: *mut libc::siginfo_t, context: *mut c_void) {
    in_handler(|interruption| {
        let at = interrupted_at(context);
        let call = PENDING_CALL.swap(0, Ordering::AcqRel);
        if call != 0 {
            // SAFETY: `attempt` has stored a function of this type.
            let f = unsafe { std::mem::transmute::<usize, OnInterrupt>(call) };
            if f(interruption, libc_code().iter().any(|(from, to)| (*from..*to).contains(&at))) {
                COMPLETED_CALLS.fetch_add(1, Ordering::Release);
            }
        }
    });
}
