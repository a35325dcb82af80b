//! Hooks mark the threads that run simulated code, and contain the functions that answer their libc calls.

use std::any::Any;
use std::cell::Cell;
use std::io::Write;
use std::marker::PhantomData;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::ptr;
use std::time::Duration;

use super::linux::Hosting;
use tumult_base::OrPanic;

/// Functions that answer the libc calls of simulated code. They find the run and the process in a thread-local, since
/// libc's functions have no context parameter.
///
/// Hooks run [`outside`] of simulated code, so their own libc calls are real, and `errno` is preserved around them.
/// They may allocate. A panic in a hook cannot unwind through C, so it is kept until [`take_panic`] or the end of the
/// guard.
pub struct Hooks {
    /// Returns the nanoseconds of the current process's monotonic clock. It never decreases.
    pub monotonic_ns: fn() -> u64,
    /// Returns the nanoseconds since 1970 on the current process's wall clock. It may go back.
    pub realtime_ns: fn() -> i64,
    /// Fills the slice with random bytes of the current process. It is never called with an empty slice: libraries
    /// probe with one, once per program, and that must not consume random numbers.
    pub fill: fn(&mut [u8]),
    /// Handles a blocking sleep of the given nanoseconds (never 0) by the named call. It must not really sleep: it
    /// advances the process's clock, or rejects the call by a panic ([`refuse_sleep`]).
    pub blocking_sleep: fn(u64, &'static str),
    /// Additional hooks for the threads of unmodified programs; `None` for native processes.
    pub hosting: Option<&'static Hosting>,
}

impl Hooks {
    /// Creates the hooks of native processes.
    pub const fn native(
        monotonic_ns: fn() -> u64,
        realtime_ns: fn() -> i64,
        fill: fn(&mut [u8]),
        blocking_sleep: fn(u64, &'static str),
    ) -> Self {
        Self { monotonic_ns, realtime_ns, fill, blocking_sleep, hosting: None }
    }
}

/// Returns whether the calling thread belongs to an unmodified program and runs its code.
pub fn is_hosting() -> bool {
    CURRENT.get().is_some_and(|hooks| hooks.hosting.is_some())
}

/// Returns whether the calling thread has called a libc function that is defined here since the last query.
pub fn take_has_called() -> bool {
    HAS_CALLED.replace(false)
}

/// Limit of sleeps after a rejected one. The process ends at its next await; a process that sleeps this often never
/// gets there.
const REFUSED_SLEEPS_MAX: u32 = 100_000;

thread_local! {
    // Constant and without destructors, so that a read is one instruction, at any point in the lifetime of a thread.
    static CURRENT: Cell<Option<&'static Hooks>> = const { Cell::new(None) };
    static HAS_CALLED: Cell<bool> = const { Cell::new(false) };
    static PENDING_PANIC: Cell<*mut Payload> = const { Cell::new(ptr::null_mut()) };
    static REFUSED_SLEEPS: Cell<u32> = const { Cell::new(0) };
}

type Payload = Box<dyn Any + Send>;

/// Marks the calling thread as simulated until the guard is dropped, which restores the previous state.
///
/// Enter only around user code (a poll, a drop, a factory). The simulator's own code must not use the simulated libc
/// clock: the hooks borrow the kernel, which may be borrowed already.
///
/// # Panics
/// Panics when libc's functions are defined here but another definition takes precedence.
#[must_use = "the thread is simulated only while the guard lives"]
#[track_caller]
pub fn enter(hooks: &'static Hooks) -> Guard {
    super::linux::check().or_panic();
    Guard { former: CURRENT.replace(Some(hooks)), of_this_thread: PhantomData }
}

/// Keeps its thread simulated. Guards must be dropped in the reverse order of their creation.
pub struct Guard {
    former: Option<&'static Hooks>,
    of_this_thread: PhantomData<*const ()>,
}

impl Drop for Guard {
    /// # Panics
    /// Raises a hook's panic that was not taken, unless the thread is panicking already.
    fn drop(&mut self) {
        CURRENT.set(self.former);
        if let Some(payload) = take_panic()
            && !std::thread::panicking()
        {
            resume_unwind(payload);
        }
    }
}

/// Runs `f` with the real clock and entropy, for example for subscribers, panic hooks and backtraces.
pub fn outside<R>(f: impl FnOnce() -> R) -> R {
    struct Restore(Option<&'static Hooks>);
    impl Drop for Restore {
        fn drop(&mut self) {
            CURRENT.set(self.0);
        }
    }
    let _restore = Restore(CURRENT.replace(None));
    f()
}

/// Takes the panic that a hook raised in the code that has just run. The caller raises it again where unwinding is
/// allowed: after a poll, by `std::panic::resume_unwind`. The panic's message has been printed already.
///
/// Rust and C declare libc's functions as non-unwinding and omit the landing pads around their calls. A panic that left
/// such a function would be undefined behaviour in the caller, whatever ABI the definition has.
#[inline]
pub fn take_panic() -> Option<Payload> {
    let pending = PENDING_PANIC.get();
    if pending.is_null() {
        return None;
    }
    PENDING_PANIC.set(ptr::null_mut());
    REFUSED_SLEEPS.set(0);
    // SAFETY: `keep_panic` made it by `Box::into_raw`, and taking it left null behind.
    Some(*unsafe { Box::from_raw(pending) })
}

/// Rejects a blocking sleep, for [`Hooks::blocking_sleep`]. The message names the call and its replacement.
///
/// # Panics
/// Always panics; the panic is kept, see [`take_panic`].
pub fn refuse_sleep(ns: u64, call: &'static str) {
    panic!(
        "failed to sleep for {:?} in `{call}`: model processes share one thread, so a call that blocks it stops all of \
         them; await `tumult_sim::time::sleep` (or `timeout`) instead",
        Duration::from_nanos(ns)
    );
}

/// Returns the hooks of this thread, for a definition of a libc function; `None` outside of simulated code.
#[inline]
pub(super) fn current() -> Option<&'static Hooks> {
    super::linux::forbid_in_handler("calls a simulated function of libc");
    HAS_CALLED.set(true);
    CURRENT.get()
}

/// Sets or removes the hooks of the calling thread, and returns the previous ones.
pub(super) fn replace(hooks: Option<&'static Hooks>) -> Option<&'static Hooks> {
    CURRENT.replace(hooks)
}

/// Calls a hook outside of simulated code. Returns `None` if it panicked; the panic is kept.
pub(super) fn call_hook<R>(f: impl FnOnce() -> R) -> Option<R> {
    outside(|| catch_unwind(AssertUnwindSafe(f))).map_err(keep_panic).ok()
}

/// Reports a blocking sleep to the hook. A sleep that follows a rejected one returns immediately, and too many of them
/// abort the program: the process can only be stopped at its next await, which it does not reach.
pub(super) fn block(hooks: &Hooks, ns: u64, call: &'static str) {
    if ns == 0 {
        return;
    }
    if PENDING_PANIC.get().is_null() {
        call_hook(|| (hooks.blocking_sleep)(ns, call));
        return;
    }
    REFUSED_SLEEPS.set(REFUSED_SLEEPS.get() + 1);
    if REFUSED_SLEEPS.get() == REFUSED_SLEEPS_MAX {
        outside(|| give_up(call));
    }
}

/// Aborts the program. The message goes directly to standard error, because an abort loses the test harness's captured
/// output.
#[cold]
fn give_up(call: &'static str) -> ! {
    let payload = take_panic();
    let refusal = payload.as_ref().and_then(|payload| payload.downcast_ref::<String>());
    let refusal = refusal.map_or("a hook panicked", String::as_str);
    let mut stderr = std::io::stderr();
    let _ =
        writeln!(stderr, "{refusal}\n`{call}` was called {REFUSED_SLEEPS_MAX} times since, without an await: aborting");
    std::process::abort();
}

/// Keeps the first panic; later ones are only its consequences.
fn keep_panic(payload: Payload) {
    if PENDING_PANIC.get().is_null() {
        PENDING_PANIC.set(Box::into_raw(Box::new(payload)));
    }
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::super::testing::{self, HOOKS};
    use super::{Hooks, call_hook, current, enter, outside, take_panic};

    static OTHER: Hooks = Hooks {
        monotonic_ns: || 7,
        realtime_ns: || 7,
        fill: |bytes| bytes.fill(7),
        blocking_sleep: |_, _| (),
        hosting: None,
    };

    fn now() -> Option<u64> {
        current().map(|hooks| (hooks.monotonic_ns)())
    }

    #[test]
    fn guards_nest_and_restore() {
        testing::set_monotonic(1);
        assert_eq!(now(), None);
        let first = enter(&HOOKS);
        assert_eq!(now(), Some(1));
        let second = enter(&OTHER);
        assert_eq!(now(), Some(7));
        assert_eq!(outside(now), None);
        assert_eq!(now(), Some(7));
        drop(second);
        assert_eq!(now(), Some(1));
        drop(first);
        assert_eq!(now(), None);
    }

    #[test]
    fn outside_restores_the_hooks_after_a_panic() {
        let _guard = enter(&OTHER);
        assert!(catch_unwind(|| outside(|| panic!("planted"))).is_err());
        assert_eq!(now(), Some(7));
    }

    #[test]
    fn hooks_do_not_affect_other_threads() {
        let _guard = enter(&OTHER);
        assert_eq!(std::thread::spawn(now).join().unwrap(), None);
    }

    #[test]
    fn take_panic_returns_the_first_panic_of_a_hook_once() {
        let _guard = enter(&OTHER);
        assert_eq!(call_hook(|| 3), Some(3));
        assert!(take_panic().is_none());
        assert_eq!(call_hook(|| -> u8 { panic!("first") }), None);
        assert_eq!(call_hook(|| -> u8 { panic!("second") }), None);
        assert_eq!(take_panic().unwrap().downcast_ref(), Some(&"first"));
        assert!(take_panic().is_none());
    }

    #[test]
    fn dropping_the_guard_raises_a_panic_that_was_not_taken() {
        let panicked = catch_unwind(AssertUnwindSafe(|| {
            let _guard = enter(&OTHER);
            call_hook(|| panic!("left"));
        }));
        assert_eq!(panicked.unwrap_err().downcast_ref(), Some(&"left"));
        assert_eq!(now(), None);
    }
}
