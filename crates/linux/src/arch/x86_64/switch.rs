//! Switches between threads without the kernel.
//!
//! The switch is inlined and continues with a jump instead of a return. The processor predicts returns from a stack of
//! earlier calls, and a call that ends without its return would disturb these predictions.

use std::arch::{asm, naked_asm};

use crate::thread::Context;

/// Suspends a thread whose registers are already on its stack. It pushes the floating-point control words and the
/// address at which the thread continues (local label 5), then saves the stack pointer and the thread pointer in the
/// context at `rdi`.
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
macro_rules! go_on {
    () => {
        "ldmxcsr [rsp + 8]; fldcw [rsp + 12]; pop r8; jmp r8\n"
    };
}

/// Suspends the calling thread and resumes another one; `$set` sets the thread pointer from `rsi`.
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
#[expect(clippy::inline_always, reason = "see the module documentation about returns")]
#[inline(always)]
pub(crate) unsafe fn switch(save: *const Context, load: *const Context) {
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
#[unsafe(naked)]
pub(crate) unsafe extern "C" fn park(me: *const Context) {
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
