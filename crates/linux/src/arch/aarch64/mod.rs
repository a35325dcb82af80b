//! The parts for `AArch64`.

pub(super) mod switch;
pub(crate) mod traps;

pub(crate) use tumult_interpose::fork::page_size;

/// Whether a program can start children, which run as executables.
pub(crate) const HAS_EXECUTABLES: bool = false;

/// The largest size of a page.
pub(crate) const PAGE_SIZE_MAX: usize = 64 << 10;

/// Returns the assembly that jumps to a function, which may be in a shared library.
macro_rules! jump_to {
    ($function:expr) => {
        concat!("b ", $function)
    };
}
pub(crate) use jump_to;

/// The body of a naked function. It saves the registers that can contain arguments, calls `$target` with the address of a
/// static, restores them, and jumps to the result.
macro_rules! jump_to_result {
    ($target:path, $stub:path) => {
        std::arch::naked_asm!(
            "stp x29, x30, [sp, #-224]!",
            "stp x0, x1, [sp, #16]; stp x2, x3, [sp, #32]; stp x4, x5, [sp, #48]; stp x6, x7, [sp, #64]",
            "str x8, [sp, #80]",
            "stp q0, q1, [sp, #96]; stp q2, q3, [sp, #128]; stp q4, q5, [sp, #160]; stp q6, q7, [sp, #192]",
            "adrp x0, {stub}; add x0, x0, :lo12:{stub}",
            "bl {target}",
            "mov x16, x0",
            "ldp x0, x1, [sp, #16]; ldp x2, x3, [sp, #32]; ldp x4, x5, [sp, #48]; ldp x6, x7, [sp, #64]",
            "ldr x8, [sp, #80]",
            "ldp q0, q1, [sp, #96]; ldp q2, q3, [sp, #128]; ldp q4, q5, [sp, #160]; ldp q6, q7, [sp, #192]",
            "ldp x29, x30, [sp], #224",
            "br x16",
            stub = sym $stub,
            target = sym $target,
        )
    };
}
pub(crate) use jump_to_result;
