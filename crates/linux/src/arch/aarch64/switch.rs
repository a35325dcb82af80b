//! Switches between threads without the kernel.

use std::arch::naked_asm;

use crate::thread::Context;

/// Suspends a thread. It pushes the registers that a call preserves and the floating-point control word, then saves the
/// stack pointer and the thread pointer in the context at `x0`.
macro_rules! leave {
    () => {
        concat!(
            "sub sp, sp, #176\n",
            "stp x19, x20, [sp, #0]; stp x21, x22, [sp, #16]; stp x23, x24, [sp, #32]\n",
            "stp x25, x26, [sp, #48]; stp x27, x28, [sp, #64]; stp x29, x30, [sp, #80]\n",
            "stp d8, d9, [sp, #96]; stp d10, d11, [sp, #112]; stp d12, d13, [sp, #128]; stp d14, d15, [sp, #144]\n",
            "mrs x9, fpcr; str x9, [sp, #160]\n",
            "mov x9, sp; str x9, [x0]; mrs x9, tpidr_el0; str x9, [x0, #8]\n",
        )
    };
}

/// Continues the thread whose stack is now active.
macro_rules! go_on {
    () => {
        concat!(
            "ldr x9, [sp, #160]; msr fpcr, x9\n",
            "ldp x19, x20, [sp, #0]; ldp x21, x22, [sp, #16]; ldp x23, x24, [sp, #32]\n",
            "ldp x25, x26, [sp, #48]; ldp x27, x28, [sp, #64]; ldp x29, x30, [sp, #80]\n",
            "ldp d8, d9, [sp, #96]; ldp d10, d11, [sp, #112]; ldp d12, d13, [sp, #128]; ldp d14, d15, [sp, #144]\n",
            "add sp, sp, #176\n",
            "ret\n",
        )
    };
}

/// Same as on x86-64.
///
/// # Safety
/// Same as on x86-64.
#[unsafe(naked)]
pub(crate) unsafe extern "C" fn switch(save: *const Context, load: *const Context) {
    naked_asm!(leave!(), "ldr x9, [x1]; mov sp, x9; ldr x9, [x1, #8]; msr tpidr_el0, x9", go_on!(),)
}

/// Same as on x86-64; futex is system call 98 and exit is 93.
///
/// # Safety
/// Same as on x86-64.
#[unsafe(naked)]
pub(crate) unsafe extern "C" fn park(me: *const Context) {
    naked_asm!(
        leave!(),
        "mov x19, x0",
        "mov w9, #1; add x10, x19, #16; stlr w9, [x10]",
        "add x0, x19, #16; mov x1, #129; mov x2, #1; mov x8, #98; svc #0",
        "2:",
        "add x10, x19, #20; ldar w9, [x10]; cbnz w9, 3f",
        "add x0, x19, #20; mov x1, #128; mov x2, #0; mov x3, #0; mov x8, #98; svc #0",
        "b 2b",
        "3:",
        "cmp w9, #1; b.ne 4f",
        "ldr x9, [x19]; mov sp, x9",
        go_on!(),
        "4: mov x0, #0; mov x8, #93; svc #0",
        "brk #1",
    )
}
