//! The two ways to switch from one hosted thread to another.
//!
//! `switch` runs all hosted threads on one kernel thread and takes about 30 ns for a switch and back. `futex` runs each
//! hosted thread on its own kernel thread while the others sleep. It takes some microseconds, but needs no assembly and
//! works with debuggers and valgrind. `TUMULT_HANDOVER=futex` selects the second way.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};

use super::Context;
use crate::arch;
use tumult_interpose::{self as interpose, real};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Method {
    Switch,
    Futex,
}

fn method() -> Method {
    static METHOD: OnceLock<Method> = OnceLock::new();
    *METHOD.get_or_init(|| {
        #[expect(clippy::disallowed_methods, reason = "a run cannot observe which way is used")]
        let asked = interpose::outside(|| std::env::var("TUMULT_HANDOVER"));
        match asked.as_deref().unwrap_or_default().trim() {
            "" | "switch" => Method::Switch,
            "futex" => Method::Futex,
            other => panic!("invalid value `{other}` of TUMULT_HANDOVER: expected `switch` or `futex`"),
        }
    })
}

/// Returns whether every hosted thread runs on its own kernel thread, so that each of them must be prepared.
pub(crate) fn is_by_futex() -> bool {
    method() == Method::Futex
}

/// Suspends the calling thread `from` and resumes `to`. Returns when `from` is resumed.
///
/// # Safety
/// `to` is suspended in this function or in [`park`]; both contexts stay at their addresses until they are resumed.
#[expect(
    clippy::inline_always,
    reason = "a return between the switch and the waiting function would be mispredicted by the processor"
)]
#[inline(always)]
pub(super) unsafe fn give(from: *const Context, to: *const Context) {
    match method() {
        // SAFETY: `to` is suspended, and with this method only `switch` and `park` suspend a thread.
        Method::Switch => unsafe { arch::switch(from, to) },
        // SAFETY: both contexts stay at their addresses, and only their atomic words are used.
        Method::Futex => unsafe {
            wake(&(*to).go, TURN);
            take(&(*from).go);
        },
    }
}

/// Suspends a new thread until it is first resumed.
///
/// # Safety
/// The context must exist until then.
pub(super) unsafe fn park(me: *const Context) {
    match method() {
        // SAFETY: the context exists until the thread is resumed. This kernel thread only sleeps, and needs no signal.
        Method::Switch => unsafe {
            real::block_signals();
            arch::park(me);
        },
        // SAFETY: the context exists until the thread is resumed, and only its atomic words are used.
        Method::Futex => unsafe {
            wake(&(*me).parked, 1);
            take(&(*me).go);
        },
    }
}

/// Returns the stack to the thread's own kernel thread, which then exits.
pub(super) fn return_to_own_thread(context: &Context) {
    wake(&context.go, TURN);
}

/// Ends the kernel thread of a suspended thread that will never be resumed. The contents of its stack stay.
pub(super) fn abandon(context: &Context) {
    wait_until_parked(context);
    wake(&context.go, END);
}

/// Returns the lowest used address of a suspended thread's stack; `None` when its kernel thread still uses the stack.
pub(super) fn left_at(context: &Context) -> Option<usize> {
    (method() == Method::Switch).then(|| context.left_at())
}

/// Waits until the new thread is parked.
pub(super) fn wait_until_parked(context: &Context) {
    while context.parked.load(Ordering::Acquire) == 0 {
        real::futex_wait(&context.parked, 0, None);
    }
}

/// Values of the word `go`.
const TURN: u32 = 1;
const END: u32 = 2;

fn wake(word: &AtomicU32, value: u32) {
    word.store(value, Ordering::Release);
    real::futex_wake(word);
}

/// Waits until `word` is set, and resets it.
fn take(word: &AtomicU32) {
    loop {
        match word.swap(0, Ordering::Acquire) {
            0 => _ = real::futex_wait(word, 0, None),
            TURN => return,
            // SAFETY: ends this kernel thread; nothing runs on its stack any more.
            _ => drop(unsafe { real::syscall(libc::SYS_exit, [0; 6]) }),
        }
    }
}
