//! Lets a thread watch its atomic operations, without a change of the program's source.
//!
//! The images run a copy of the code in which each atomic operation is a jump to a stub. The stub calls the thread's
//! [`Watcher`], if it has one, and then executes the operation. That takes nanoseconds, where a breakpoint would take
//! microseconds.
//!
//! - `arch` finds the operations in a `program`, and writes the machine code of their stubs
//! - `patch`: all changes, and their cache; `code`: the changed copy of the code
//! - `roles`: whether an operation belongs to a task or to its runtime

mod code;
mod patch;
mod program;
mod roles;
#[cfg(test)]
pub(crate) mod tests;

use std::cell::Cell;

pub(super) use code::Code;
pub use code::{adopt_code, code_descriptor, omit_stubs};
pub(crate) use program::{Program, Stubs};
pub use roles::{Caller, is_called_for_workers};

use crate::linux::arch;

/// The kinds of atomic operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// A load.
    Load,
    /// A store.
    Store,
    /// An exchange, which optimised code also uses for a store with the ordering `SeqCst`.
    Swap,
    /// A comparison and an exchange, as in most locks.
    CompareExchange,
    /// An addition, or another change that depends on the old value.
    Update,
}

/// The description of an atomic operation in the code: its kind in three bits, a flag for its stub, and its offset in its
/// function.
#[derive(Clone, Copy, Debug)]
#[repr(transparent)]
pub struct Description(u32);

impl Description {
    pub(crate) const fn new(operation: Operation, offset: usize) -> Self {
        Self((offset as u32) << 4 | operation as u32)
    }

    /// Returns the kind of the operation.
    pub const fn operation(self) -> Operation {
        use Operation::{CompareExchange, Load, Store, Swap, Update};
        [Load, Store, Swap, CompareExchange, Update][self.0 as usize & 7]
    }

    /// Returns a number for its kind and its offset in its function. Changes of other functions do not affect it.
    pub const fn fingerprint(self) -> u32 {
        self.0
    }
}

/// Runs before an atomic operation. It gets an address within the operation's instruction, the address of the atomic
/// value, and the stack pointer. It may switch to other threads.
pub type Watcher = extern "C" fn(Description, code: usize, value: usize, stack: usize);

thread_local! {
    // Constant and without a destructor, because the stubs read it directly.
    static WATCHER: Cell<Option<Watcher>> = const { Cell::new(None) };
}

/// Sets or removes the watcher of the calling thread. It must be a function of the original.
#[inline]
pub fn set_watcher(watcher: Option<Watcher>) {
    WATCHER.set(watcher);
}

/// Behaves like [`set_watcher`], and returns the previous watcher.
pub(crate) fn replace_watcher(watcher: Option<Watcher>) -> Option<Watcher> {
    WATCHER.replace(watcher)
}

/// Returns whether the calling thread has a watcher.
#[inline]
pub fn has_watcher() -> bool {
    WATCHER.get().is_some()
}

/// Returns the offset of a thread's watcher from its thread pointer, which is the same for all threads and images.
fn watcher_offset() -> i32 {
    WATCHER.with(|watcher| watcher.as_ptr().addr().wrapping_sub(arch::thread_pointer())) as i32
}
