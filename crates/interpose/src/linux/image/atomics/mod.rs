//! Lets a thread watch its atomic operations, without a change of the program's source.
//!
//! The images run a copy of the code in which each atomic operation is a jump to a stub. The stub calls the thread's
//! [`Watcher`], if it has one, and then executes the operation. That takes nanoseconds, where a breakpoint would take
//! microseconds.
//!
//! Atomic operations are instructions with the prefix `lock`, and `xchg`. Atomic loads and weaker stores are ordinary
//! instructions; they are found only in unoptimised code, which calls a function of std for each.
//!
//! - `decode`: instructions; `scan`: the operations, and the instructions around them that make room for the jump
//! - `stubs`: the machine code of the stubs; `patch`: all changes, and their cache; `code`: the changed copy of the code
//! - `roles`: whether an operation belongs to a task or to its runtime

#[cfg(target_arch = "x86_64")]
mod code;
#[cfg(target_arch = "x86_64")]
#[allow(clippy::cast_lossless, reason = "in a debug build, `from` would be a call for each instruction")]
mod decode;
#[cfg(target_arch = "x86_64")]
mod patch;
mod roles;
#[cfg(target_arch = "x86_64")]
mod scan;
#[cfg(target_arch = "x86_64")]
mod stubs;
#[cfg(all(test, target_arch = "x86_64"))]
mod tests;

use std::cell::Cell;

#[cfg(target_arch = "x86_64")]
pub(super) use code::Code;
#[cfg(target_arch = "x86_64")]
pub use code::{adopt_code, code_descriptor, omit_stubs};
#[cfg(not(target_arch = "x86_64"))]
pub(super) use elsewhere::Code;
#[cfg(not(target_arch = "x86_64"))]
pub use elsewhere::{adopt_code, code_descriptor};
pub use roles::{Caller, is_called_for_workers};
#[cfg(target_arch = "x86_64")]
pub use scan::operations_of;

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

/// The description of an atomic operation in the code.
#[derive(Clone, Copy, Debug)]
#[repr(transparent)]
pub struct Description(u32);

impl Description {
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
#[cfg(target_arch = "x86_64")]
fn watcher_offset() -> i32 {
    // SAFETY: `pthread_self` only reads the thread pointer.
    let thread = unsafe { libc::pthread_self() } as usize;
    WATCHER.with(|watcher| watcher.as_ptr().addr().wrapping_sub(thread)) as i32
}

/// Other processors run the code as it is.
#[cfg(not(target_arch = "x86_64"))]
mod elsewhere {
    use std::convert::Infallible;
    use std::ops::Range;

    use super::super::executable::Executable;

    #[derive(Debug)]
    pub(in super::super) struct Code {
        pub(in super::super) stubs: Range<usize>,
        pub(super) roles: &'static [u64],
        never: Infallible,
    }

    impl Code {
        pub(in super::super) const fn of(_: &Executable) -> Option<Self> {
            None
        }

        pub(in super::super) const fn map(&self, _: usize) -> Result<(), String> {
            match self.never {}
        }

        pub(in super::super) const fn map_original(&self) {
            match self.never {}
        }
    }

    /// Returns `None`.
    pub const fn code_descriptor(_: bool) -> Option<i32> {
        None
    }

    /// Does nothing.
    pub const fn adopt_code(_: i32) {}
}
