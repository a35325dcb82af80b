//! The rules for the simulator's signal handlers.
//!
//! A signal can interrupt `malloc`, or any other code that holds a lock. So a handler *must never* allocate, take a lock or
//! run a hook, unless it knows the interrupted place. [`in_handler`] turns the hooks off, and debug builds check the rest.
//! `docs/contributing/architecture.md` lists the handlers.

use std::cell::Cell;
use std::sync::atomic::{Ordering, compiler_fence};

use super::errno;
use super::image::atomics::{self, Description, Operation, Watcher};
use super::syscall::real_syscall;
use crate::hook::{self, Hooks};

thread_local! {
    // Constant and without a destructor, because signal handlers use it.
    static IS_IN_HANDLER: Cell<bool> = const { Cell::new(false) };
}

/// Runs the body of a signal handler without hooks, and keeps `errno`. The handler must do nothing before or after it:
/// even the load of an atomic flag may be a stub that switches threads.
pub fn in_handler<R>(body: impl FnOnce(&mut Interruption) -> R) -> R {
    let mut interruption = Interruption(Mode::HANDLER.enter());
    let result = errno::preserved(|| body(&mut interruption));
    interruption.0.enter();
    result
}

/// The state of the code that a signal has interrupted.
pub struct Interruption(Mode);

impl Interruption {
    /// Returns whether that code belongs to an unmodified program, and not to the simulation of one of its calls.
    pub fn is_in_program(&self) -> bool {
        self.0.hooks.is_some_and(|hooks| hooks.hosting.is_some())
    }

    /// Returns whether that code is another handler, which may itself have interrupted anything.
    pub const fn is_in_handler(&self) -> bool {
        self.0.is_handler
    }

    /// Runs `f` as if the interrupted code had called it: with its hooks, and free to allocate and to switch threads. The
    /// caller must know that the code could make such a call at this place.
    pub fn as_call<R>(&mut self, f: impl FnOnce() -> R) -> R {
        Mode { is_handler: false, ..self.0 }.enter();
        let result = f();
        self.0.watcher = Mode::HANDLER.enter().watcher;
        result
    }
}

/// The thread-locals that decide which hooks run.
#[derive(Clone, Copy)]
struct Mode {
    hooks: Option<&'static Hooks>,
    watcher: Option<Watcher>,
    is_handler: bool,
}

impl Mode {
    const HANDLER: Self =
        Self { hooks: None, watcher: if cfg!(debug_assertions) { Some(forbid_locks) } else { None }, is_handler: true };

    /// Sets the mode of the calling thread, and returns the previous one.
    fn enter(self) -> Self {
        // The compiler knows neither stubs nor signals, and could move code across the change.
        compiler_fence(Ordering::SeqCst);
        let former = Self {
            hooks: hook::replace(self.hooks),
            watcher: atomics::replace_watcher(self.watcher),
            is_handler: IS_IN_HANDLER.replace(self.is_handler),
        };
        compiler_fence(Ordering::SeqCst);
        former
    }
}

/// Watches the atomic operations of a handler. Locks of Rust begin with a compare-exchange, even if they are free.
extern "C" fn forbid_locks(description: Description, _: usize, _: usize, _: usize) {
    if description.operation() == Operation::CompareExchange {
        forbid_in_handler("takes a lock");
    }
}

/// In debug builds, aborts the program if a signal handler is running. `action` completes the message.
#[inline]
pub fn forbid_in_handler(action: &str) {
    if cfg!(debug_assertions) && IS_IN_HANDLER.get() {
        abort(action);
    }
}

/// Reports a broken rule. A panic would allocate.
#[cold]
fn abort(action: &str) -> ! {
    IS_IN_HANDLER.set(false);
    for part in ["tumult: a signal handler of the simulator ", action, "; this is a bug in tumult\n"] {
        // SAFETY: the kernel only reads the text.
        unsafe { real_syscall(libc::SYS_write, [2, part.as_ptr().addr(), part.len(), 0, 0, 0]) };
    }
    std::process::abort()
}
