//! The parts for x86-64.
//!
//! Its atomic operations are instructions with the prefix `lock`, and `xchg`. Atomic loads and weaker stores are ordinary
//! instructions; they are found only in unoptimised code, which calls a function of std for each.

#[allow(clippy::cast_lossless, reason = "in a debug build, `from` would be a call for each instruction")]
mod decode;
pub(super) mod scan;
pub(super) mod stubs;
#[cfg(test)]
pub(super) mod tests;

use std::ffi::c_long;

use crate::linux::frames::Frame;

/// The kinds of relocations.
pub(crate) mod relocations {
    pub(crate) use object::elf::{
        R_X86_64_64 as R_ABS64, R_X86_64_COPY as R_COPY, R_X86_64_GLOB_DAT as R_GLOB_DAT,
        R_X86_64_JUMP_SLOT as R_JUMP_SLOT, R_X86_64_RELATIVE as R_RELATIVE,
    };
}

/// The number of the system call `time`, if there is one.
pub(crate) const SYS_TIME: Option<c_long> = Some(libc::SYS_time);

/// Returns the address at which a signal has interrupted a thread.
pub(crate) const fn program_counter(machine: &libc::mcontext_t) -> usize {
    machine.gregs[libc::REG_RIP as usize] as usize
}

/// Returns the address relative to which the calling thread finds its thread-locals.
pub(crate) fn thread_pointer() -> usize {
    // SAFETY: `pthread_self` only reads the thread pointer.
    unsafe { libc::pthread_self() as usize }
}

/// Returns the word of the stack that contains the address at which a frame continues.
///
/// # Safety
/// The frame is on the calling thread's stack.
#[expect(clippy::unnecessary_wraps, reason = "other processors have to search for it")]
pub(crate) const unsafe fn place_of_return_address(frame: &Frame) -> Option<usize> {
    Some(frame.stack - size_of::<usize>())
}

/// The body of a naked function with one argument. It calls `$report` with two numbers and that argument, and jumps to the
/// address that this returns.
macro_rules! report_and_forward {
    ($report:path, $first:expr, $second:expr) => {
        std::arch::naked_asm!(
            ".cfi_startproc",
            "push rdi",
            ".cfi_adjust_cfa_offset 8",
            "mov rdx, rdi",
            "mov edi, {first}",
            "mov esi, {second}",
            "call {report}",
            "pop rdi",
            ".cfi_adjust_cfa_offset -8",
            "jmp rax",
            ".cfi_endproc",
            first = const $first,
            second = const $second,
            report = sym $report,
        )
    };
}
pub(crate) use report_and_forward;
