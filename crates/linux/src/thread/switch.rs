//! Switches between threads without the kernel, by exchanging the stack pointer and the thread pointer.
//!
//! The switch saves the callee-saved registers on the stack that it leaves. The thread pointer selects all
//! thread-locals, including `errno`, so code cannot observe that another kernel thread executes it.
//!
//! On x86-64 the switch is inlined and continues with a jump instead of a return. The processor predicts returns from a
//! stack of earlier calls, and a call that ends without its return would disturb these predictions.

#[cfg(target_arch = "x86_64")]
use std::arch::asm;
use std::arch::naked_asm;
use std::cell::UnsafeCell;
use std::sync::atomic::AtomicU32;

/// The saved state of a suspended thread, and the two words that control its parked kernel thread.
#[repr(C)]
#[derive(Debug, Default)]
pub(super) struct Context {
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

/// Suspends a thread whose registers are already on its stack. It pushes the floating-point control words and the
/// address at which the thread continues (local label 5), then saves the stack pointer and the thread pointer in the
/// context at `rdi`.
#[cfg(target_arch = "x86_64")]
macro_rules! leave {
    () => {
        concat!(
            "sub rsp, 8; stmxcsr [rsp]; fnstcw [rsp + 4]\n",
            "lea rax, [rip + 5f]; push rax\n",
            "mov [rdi], rsp\n",
            "mov rax, fs:[0]; mov [rdi + 8], rax\n",
        )
    };
}

/// Continues the thread whose stack is now active.
#[cfg(target_arch = "x86_64")]
macro_rules! go_on {
    () => {
        "ldmxcsr [rsp + 8]; fldcw [rsp + 12]; pop r8; jmp r8\n"
    };
}

/// Same as on x86-64.
#[cfg(target_arch = "aarch64")]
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

/// Same as on x86-64.
#[cfg(target_arch = "aarch64")]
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

/// Suspends the calling thread and resumes another one; `$set` sets the thread pointer from `rsi`.
#[cfg(target_arch = "x86_64")]
macro_rules! switch_by {
    ($save:expr, $load:expr, $set:literal) => {
        asm!(
            "push rbx; push rbp",
            leave!(),
            "mov r9d, [rsp + 8]; movzx r10d, word ptr [rsp + 12]",
            "mov rsp, [rsi]; mov rsi, [rsi + 8]",
            $set,
            // The floating-point control words are nearly always equal, and loading them takes longer than the rest of
            // the switch.
            "cmp r9d, [rsp + 8]; jne 2f",
            "cmp r10w, [rsp + 12]; jne 2f",
            "pop r8; jmp r8",
            "2:",
            go_on!(),
            "5: add rsp, 8; pop rbp; pop rbx",
            inout("rdi") $save => _,
            inout("rsi") $load => _,
            out("r12") _,
            out("r13") _,
            out("r14") _,
            out("r15") _,
            clobber_abi("C"),
        )
    };
}

/// Suspends the calling thread in `save` and resumes the one in `load`, on the same kernel thread. Returns when `save`
/// is resumed.
///
/// # Safety
/// `load` was suspended by [`switch`] or [`park`] and not resumed since; both contexts stay at their addresses until
/// they are resumed.
#[cfg(target_arch = "x86_64")]
#[expect(clippy::inline_always, reason = "see the module documentation about returns")]
#[inline(always)]
pub(super) unsafe fn switch(save: *const Context, load: *const Context) {
    // SAFETY: `load` holds the registers of a suspended thread, and the processor supports the chosen instruction.
    unsafe {
        if has_fsgsbase() {
            switch_by!(save, load, "wrfsbase rsi");
        } else {
            // arch_prctl (158), ARCH_SET_FS (0x1002).
            switch_by!(save, load, "mov edi, 0x1002; mov eax, 158; syscall");
        }
    }
}

/// Returns whether user code may set the thread pointer directly (FSGSBASE): bit 1 of `AT_HWCAP2`.
#[cfg(target_arch = "x86_64")]
#[inline]
fn has_fsgsbase() -> bool {
    use std::sync::atomic::{AtomicU8, Ordering};
    static KNOWN: AtomicU8 = AtomicU8::new(0);
    match KNOWN.load(Ordering::Relaxed) {
        0 => {
            // SAFETY: getauxval has no precondition.
            let has = unsafe { libc::getauxval(libc::AT_HWCAP2) } & 2 != 0;
            KNOWN.store(if has { 2 } else { 1 }, Ordering::Relaxed);
            has
        }
        known => known == 2,
    }
}

/// Suspends the calling thread in `me`, and keeps its kernel thread waiting in the kernel, without a stack. Meanwhile
/// other kernel threads may resume the thread. When `me.go` is 1, the thread continues on its own kernel thread. When
/// `me.go` is 2, the kernel thread ends and the stack is left as it is.
///
/// The system calls are futex (202) with `FUTEX_WAKE | FUTEX_PRIVATE_FLAG` (129) and `FUTEX_WAIT | FUTEX_PRIVATE_FLAG`
/// (128), and exit (60), which ends one thread.
///
/// # Safety
/// `me` must exist until the thread continues. Signals must be blocked, since a handler would run on the stack that was
/// left.
#[cfg(target_arch = "x86_64")]
#[unsafe(naked)]
pub(super) unsafe extern "C" fn park(me: *const Context) {
    naked_asm!(
        "push rbp; push rbx; push r12; push r13; push r14; push r15",
        leave!(),
        "mov rbx, rdi",
        "mov eax, 1; xchg [rbx + 16], eax",
        "lea rdi, [rbx + 16]; mov esi, 129; mov edx, 1; mov eax, 202; syscall",
        "2:",
        "mov eax, [rbx + 20]; test eax, eax; jnz 3f",
        "lea rdi, [rbx + 20]; mov esi, 128; xor edx, edx; xor r10d, r10d; mov eax, 202; syscall",
        "jmp 2b",
        "3:",
        "cmp eax, 1; jne 4f",
        "mov rsp, [rbx]",
        go_on!(),
        "4: xor edi, edi; mov eax, 60; syscall",
        "ud2",
        "5: add rsp, 8",
        "pop r15; pop r14; pop r13; pop r12; pop rbx; pop rbp",
        "ret",
    )
}

/// Same as on x86-64. It follows the procedure call standard (x19 to x30 and the low halves of v8 to v15 are
/// preserved), and has not been run on such a machine yet.
///
/// # Safety
/// Same as on x86-64.
#[cfg(target_arch = "aarch64")]
#[unsafe(naked)]
pub(super) unsafe extern "C" fn switch(save: *const Context, load: *const Context) {
    naked_asm!(leave!(), "ldr x9, [x1]; mov sp, x9; ldr x9, [x1, #8]; msr tpidr_el0, x9", go_on!(),)
}

/// Same as on x86-64; futex is system call 98 and exit is 93. It has not been run on such a machine yet.
///
/// # Safety
/// Same as on x86-64.
#[cfg(target_arch = "aarch64")]
#[unsafe(naked)]
pub(super) unsafe extern "C" fn park(me: *const Context) {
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
