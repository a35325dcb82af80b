//! The saved state of a thread, for switches without the kernel.
//!
//! A switch saves the callee-saved registers on the stack that it leaves, and exchanges the stack pointer and the thread
//! pointer. The thread pointer selects all thread-locals, including `errno`, so code cannot observe that another kernel
//! thread executes it.

use std::cell::UnsafeCell;
use std::sync::atomic::AtomicU32;

/// The saved state of a suspended thread, and the two words that control its parked kernel thread. The
/// assembly in [`arch`](crate::arch) relies on its layout.
#[repr(C)]
#[derive(Debug, Default)]
pub(crate) struct Context {
    stack: UnsafeCell<usize>,
    thread_pointer: UnsafeCell<usize>,
    /// Set to 1 when the kernel thread has left its stack.
    pub(super) parked: AtomicU32,
    /// Tells the parked kernel thread what to do: 1 to take its stack back, 2 to end without it.
    pub(super) go: AtomicU32,
}

impl Context {
    /// Makes this the context of the thread that is suspended in `other`.
    pub(super) fn take_over(&self, other: &Self) {
        // SAFETY: the thread has written the values when it left its stack, and nothing uses this context yet.
        unsafe { (*self.stack.get(), *self.thread_pointer.get()) = (*other.stack.get(), *other.thread_pointer.get()) };
        self.parked.store(1, std::sync::atomic::Ordering::Relaxed);
    }

    /// Returns the saved stack pointer of a suspended thread.
    pub(super) fn left_at(&self) -> usize {
        // SAFETY: the thread has written the value when it left its stack, before this call.
        unsafe { *self.stack.get() }
    }
}
