//! The parts for x86-64.

pub(super) mod switch;
pub(crate) mod traps;

/// Whether a program can start children, which run as executables.
pub(crate) const HAS_EXECUTABLES: bool = true;

/// The largest size of a page.
pub(crate) const PAGE_SIZE_MAX: usize = 4 << 10;

/// Returns the size of a page.
pub(crate) const fn page_size() -> usize {
    PAGE_SIZE_MAX
}

/// Returns the assembly that jumps to a function, which may be in a shared library.
macro_rules! jump_to {
    ($function:expr) => {
        concat!("jmp ", $function, "@PLT")
    };
}
pub(crate) use jump_to;

/// The body of a naked function. It saves the registers that can contain arguments, calls `$target` with the address of a
/// static, restores them, and jumps to the result.
macro_rules! jump_to_result {
    ($target:path, $stub:path) => {
        std::arch::naked_asm!(
            "push rdi; push rsi; push rdx; push rcx; push r8; push r9; push rax",
            "sub rsp, 128",
            "movups [rsp], xmm0; movups [rsp + 16], xmm1; movups [rsp + 32], xmm2; movups [rsp + 48], xmm3",
            "movups [rsp + 64], xmm4; movups [rsp + 80], xmm5; movups [rsp + 96], xmm6; movups [rsp + 112], xmm7",
            "lea rdi, [rip + {stub}]",
            "call {target}",
            "mov r11, rax",
            "movups xmm0, [rsp]; movups xmm1, [rsp + 16]; movups xmm2, [rsp + 32]; movups xmm3, [rsp + 48]",
            "movups xmm4, [rsp + 64]; movups xmm5, [rsp + 80]; movups xmm6, [rsp + 96]; movups xmm7, [rsp + 112]",
            "add rsp, 128",
            "pop rax; pop r9; pop r8; pop rcx; pop rdx; pop rsi; pop rdi",
            "jmp r11",
            stub = sym $stub,
            target = sym $target,
        )
    };
}
pub(crate) use jump_to_result;
