//! The parts for `AArch64`.
//!
//! Compilers turn an atomic update into a call of a helper, which chooses the instructions at run time. For a recent
//! processor, they emit one instruction instead. Loads and stores have instructions of their own unless they are `Relaxed`;
//! those are found only in unoptimised code, which calls a function of std for each.

pub(super) mod scan;
pub(super) mod stubs;
#[cfg(test)]
pub(super) mod tests;

use std::ffi::c_long;

use crate::linux::frames::{Frame, word_at};

/// The kinds of relocations.
pub(crate) mod relocations {
    pub(crate) use object::elf::{
        R_AARCH64_ABS64 as R_ABS64, R_AARCH64_COPY as R_COPY, R_AARCH64_GLOB_DAT as R_GLOB_DAT,
        R_AARCH64_JUMP_SLOT as R_JUMP_SLOT, R_AARCH64_RELATIVE as R_RELATIVE,
    };
}

/// The number of the system call `time`, if there is one.
pub(crate) const SYS_TIME: Option<c_long> = None;

/// The bits of a saved return address that are no signature.
const ADDRESS_BITS: usize = (1 << 48) - 1;

/// Returns the address at which a signal has interrupted a thread.
pub(crate) const fn program_counter(machine: &libc::mcontext_t) -> usize {
    machine.pc as usize
}

/// Returns the address relative to which the calling thread finds its thread-locals.
pub(crate) fn thread_pointer() -> usize {
    let pointer;
    // SAFETY: the instruction only reads a register.
    unsafe { std::arch::asm!("mrs {}, tpidr_el0", out(reg) pointer, options(nomem, nostack, preserves_flags)) };
    pointer
}

/// Returns the word of the stack that contains the address at which a frame continues.
///
/// The callee saves it where it likes: LLVM near the top of its frame, and GCC at the bottom. A function that has no frame
/// yet keeps it in a register, which the stub of an atomic operation has then saved.
///
/// # Safety
/// The frame is on the calling thread's stack.
pub(crate) unsafe fn place_of_return_address(frame: &Frame) -> Option<usize> {
    let words = (frame.callee_stack..frame.stack).step_by(size_of::<usize>());
    // SAFETY: these words are the frame of the callee.
    words.rev().find(|at| unsafe { word_at(*at) } & ADDRESS_BITS == frame.continuation)
}

/// The body of a naked function with one argument. It calls `$report` with two numbers and that argument, and jumps to the
/// address that this returns.
macro_rules! report_and_forward {
    ($report:path, $first:expr, $second:expr) => {
        std::arch::naked_asm!(
            ".cfi_startproc",
            "stp x0, x30, [sp, #-16]!",
            ".cfi_def_cfa_offset 16",
            ".cfi_offset x30, -8",
            "mov x2, x0",
            "mov x0, #{first}",
            "mov x1, #{second}",
            "bl {report}",
            "mov x16, x0",
            "ldp x0, x30, [sp], #16",
            ".cfi_def_cfa_offset 0",
            ".cfi_restore x30",
            "br x16",
            ".cfi_endproc",
            first = const $first,
            second = const $second,
            report = sym $report,
        )
    };
}
pub(crate) use report_and_forward;
