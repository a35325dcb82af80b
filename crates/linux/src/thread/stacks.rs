//! Stacks for hosted threads, allocated side by side in few memory mappings.
//!
//! A thread whose process was killed, or whose run has ended, leaves its stack forever. With libc, each stack takes two
//! kernel mappings (guard and stack), and std adds two more for signal handlers; a program may have about 65,000
//! mappings. Here, a guard separates a stack from the one below only while it is in use. Afterwards the kernel merges
//! the two mappings again.
//!
//! This module *must never* reuse the stack of a thread that has not ended: statics may refer to its contents.

use std::ffi::c_void;
use std::mem::MaybeUninit;
use std::ptr;
use std::sync::{Mutex, PoisonError};

use libc::pthread_attr_t;

use super::Context;
use super::handover;
use tumult_interpose::audit;

/// Size of a guard in bytes: the largest possible page size of the architecture.
pub(crate) const GUARD: usize = crate::arch::PAGE_SIZE_MAX;
/// Number of stacks in one mapping. Untouched pages use no memory.
const STACKS_PER_MAPPING: usize = 64;

/// A guard, and the stack above it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stack {
    begin: usize,
    /// Size of the guard and the stack together.
    len: usize,
}

/// Stacks of ended threads, and unused ones.
static FREE: Mutex<Vec<Stack>> = Mutex::new(vec![]);

/// Returns the end of the stack that the attributes contain; `None` when the caller has not provided one.
fn own_stack(attributes: *const pthread_attr_t) -> Option<usize> {
    let (mut begin, mut len) = (ptr::null_mut(), 0);
    // SAFETY: the attributes can be read, and the two variables can be written to.
    unsafe { libc::pthread_attr_getstack(attributes, &raw mut begin, &raw mut len) };
    Some((begin as usize).wrapping_add(len)).filter(|end| *end != 0)
}

/// Returns the size of the stack that the attributes ask for, with its guard, and a copy of them. Returns `None` when the
/// caller has provided a stack, or the size exceeds the address space.
pub(super) fn requested(given: *const pthread_attr_t) -> Option<(usize, MaybeUninit<pthread_attr_t>)> {
    let mut attributes = MaybeUninit::uninit();
    let mut size = 0;
    // SAFETY: the attributes are the caller's or initialised here, and can be copied because they have no pointers to
    // themselves.
    unsafe {
        if given.is_null() {
            libc::pthread_attr_init(attributes.as_mut_ptr());
        } else {
            attributes.write(given.read());
        }
        if own_stack(attributes.as_ptr()).is_some() {
            return None;
        }
        libc::pthread_attr_getstacksize(attributes.as_ptr(), &raw mut size);
    }
    Some((size.checked_next_multiple_of(GUARD)?.checked_add(GUARD)?, attributes))
}

/// Returns the distinct sizes of the stacks that are available, in ascending order.
pub(super) fn sizes() -> Vec<usize> {
    let mut sizes: Vec<usize> =
        FREE.lock().unwrap_or_else(PoisonError::into_inner).iter().map(|stack| stack.len).collect();
    sizes.sort_unstable();
    sizes.dedup();
    sizes
}

impl Stack {
    /// Allocates a stack for a thread and returns it with attributes that contain it. Returns `None` when the caller
    /// has provided a stack or no memory is available; libc then handles the attributes as usual.
    pub(super) fn take(given: *const pthread_attr_t) -> Option<(Self, MaybeUninit<pthread_attr_t>)> {
        let (size, mut attributes) = requested(given)?;
        let stack = Self::of(size)?;
        stack.guard();
        // SAFETY: the attributes are initialised.
        unsafe { stack.add_to(&mut attributes) }.then_some((stack, attributes))
    }

    /// Makes the guard inaccessible. That does not concern a later run of the process, which would do the same.
    pub(super) fn guard(self) {
        // SAFETY: the guard is mapped, and nothing uses it.
        audit::untrapped(|| unsafe { libc::mprotect(self.begin as *mut c_void, GUARD, libc::PROT_NONE) });
    }

    /// Makes this the stack of the attributes, and returns whether libc accepts it.
    ///
    /// # Safety
    /// The attributes are initialised.
    pub(super) unsafe fn add_to(self, attributes: &mut MaybeUninit<pthread_attr_t>) -> bool {
        // SAFETY: the attributes are initialised, and the range above the guard is mapped.
        unsafe {
            libc::pthread_attr_setstack(attributes.as_mut_ptr(), self.bottom() as *mut c_void, self.len - GUARD) == 0
        }
    }

    /// Returns the size of the guard and the stack together.
    pub(super) const fn size(self) -> usize {
        self.len
    }

    /// Allocates a stack with this size, whose guard is still accessible.
    pub(super) fn of(len: usize) -> Option<Self> {
        let mut free = FREE.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(at) = free.iter().rposition(|stack| stack.len == len) {
            return Some(free.swap_remove(at));
        }
        let all = len.checked_mul(STACKS_PER_MAPPING)?;
        let (access, flags) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
        let flags = flags | libc::MAP_NORESERVE | libc::MAP_STACK;
        // SAFETY: new memory, at an address that the kernel chooses.
        let begin = unsafe {
            let begin = libc::mmap(ptr::null_mut(), all, access, flags, -1, 0);
            if begin == libc::MAP_FAILED {
                return None;
            }
            // Without this, a stack that is hardly used would take a huge page.
            libc::madvise(begin, all, libc::MADV_NOHUGEPAGE);
            // The kernel merges mappings again only if they were one mapping at their first use.
            begin.cast::<u8>().add(all - 1).write_volatile(0);
            begin as usize
        };
        free.extend((0..STACKS_PER_MAPPING).map(|n| Self { begin: begin + n * len, len }));
        free.pop()
    }

    /// Returns the lowest address of the stack itself.
    const fn bottom(self) -> usize {
        self.begin + GUARD
    }

    /// Returns the alternate signal stack that the thread reports. It is never used, as handlers run on the thread's
    /// own stack, but it keeps std from mapping one.
    pub(super) fn for_handlers(self) -> libc::stack_t {
        libc::stack_t { ss_sp: self.bottom() as *mut c_void, ss_flags: 0, ss_size: libc::SIGSTKSZ }
    }

    /// Makes the stack of an ended thread available to other threads.
    pub(super) fn give_back(self) {
        FREE.lock().unwrap_or_else(PoisonError::into_inner).push(self);
    }

    /// Releases the unused part of a stack whose thread will never run again; the contents above it stay. If the thread
    /// was on another stack that it had created itself, the whole stack is unused.
    pub(super) fn leave(self, context: &Context) {
        let is_here = |at: &usize| (self.bottom()..self.begin + self.len).contains(at);
        let used = handover::left_at(context).filter(is_here).map_or(self.bottom(), |at| at / GUARD * GUARD);
        let (begin, unused) = (self.begin as *mut c_void, used.saturating_sub(self.begin));
        // SAFETY: the range belongs to this stack, whose thread does not run any more; the remaining contents are above
        // it.
        unsafe {
            libc::mprotect(begin, GUARD, libc::PROT_READ | libc::PROT_WRITE);
            libc::madvise(begin, unused, libc::MADV_DONTNEED);
        }
    }
}
