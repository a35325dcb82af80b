//! Functions that need no implementation of their own: the answer to a simulated thread does not depend on the
//! arguments, or the function is another name of one that is defined elsewhere.
//!
//! These definitions know no signature. On other threads they jump to the real function, with all registers and the
//! stack as the caller left them. So variadic functions and `vfork` work too.

use std::ffi::{CStr, c_int};

use crate::calls::counted;
use crate::errno::Errno;
use crate::thread::{Thread, simulated};
use tumult_interpose::{self as interpose, Real, errno, in_original};
use tumult_runtime::runtime::{self, Cause};

/// The answer to a simulated thread.
#[derive(Clone, Copy, Debug)]
pub(super) enum Answer {
    /// Fails the run. The text names an alternative.
    Refuse(&'static str),
    /// Returns -1 with this `errno`, as Linux would in the same situation.
    Fail(c_int),
    /// Returns -1 with this `errno`, although Linux may accept the call. The report of a failing run names it.
    Deny(c_int),
    /// Answers like the system call of the same name, which has no handler.
    AsSystemCall,
    /// Does nothing and returns 0.
    Ignore,
    /// Jumps to the function with this address, in the image of the caller.
    By(fn() -> *const ()),
}

/// A function with a fixed answer.
pub(super) struct Stub {
    answer: Answer,
    real: Real<unsafe extern "C" fn()>,
}

impl Stub {
    pub(super) const fn new(name: &'static CStr, answer: Answer) -> Self {
        // SAFETY: the function is never called through this type, only jumped to with the arguments of the caller.
        Self { answer, real: unsafe { Real::new(name) } }
    }

    /// Looks up the real function before its first call.
    pub(super) fn look_up(&self) {
        self.real.get();
    }
}

extern "C" fn failed() -> isize {
    -1
}

extern "C" fn ignored() -> isize {
    0
}

/// Returns the address of the function to which the stub must jump.
pub(super) extern "C" fn target(stub: &'static Stub) -> *const () {
    in_original!(target(stub): extern "C" fn(&'static Stub) -> *const ());
    let Some(me) = simulated() else {
        return stub.real.get().map_or(failed as *const (), |real| real as *const ());
    };
    me.record_call(stub.real.name());
    match stub.answer {
        Answer::Refuse(instead) => {
            let _: Result<(), _> = counted(me, || refuse(me, &stub.real.name().to_string_lossy(), instead));
            failed as *const ()
        }
        Answer::Fail(number) => {
            errno::set(number);
            failed as *const ()
        }
        Answer::Deny(number) => {
            errno::set(interpose::outside(|| Errno::refused(number, stub.real.name().to_string_lossy())).0);
            failed as *const ()
        }
        Answer::AsSystemCall => {
            let name = stub.real.name().to_string_lossy();
            let answer = interpose::outside(|| crate::calls::table::level_of(&name).admit(&|| name.to_string()));
            answer.map_err(|error| errno::set(error.0)).map_or(failed as *const (), |()| ignored as *const ())
        }
        Answer::Ignore => ignored as *const (),
        Answer::By(function) => function(),
    }
}

/// Fails the run because the program called an unsupported function. The thread does not continue.
fn refuse(me: &Thread, call: &str, instead: &str) -> ! {
    let message = format!(
        "the program called libc's `{call}`, which the simulation does not support: {instead}; \
         docs/reference/calls.md lists the supported functions"
    );
    runtime::current().fail(Cause::Error { message }, Some(me.process.id));
    me.stop()
}

/// The body of a stub: saves the registers that can contain arguments, calls [`target`], restores them and jumps.
#[cfg(target_arch = "x86_64")]
macro_rules! jump {
    ($stub:path) => {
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
            target = sym $crate::calls::functions::stubs::target,
        )
    };
}

/// Same as on x86-64. It has not been run on such a machine yet.
#[cfg(target_arch = "aarch64")]
macro_rules! jump {
    ($stub:path) => {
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
            target = sym $crate::calls::functions::stubs::target,
        )
    };
}
pub(super) use jump;

/// Defines functions with a fixed answer.
macro_rules! stubs {
    ($($answer:expr => $($name:ident)+;)+) => {
        #[allow(non_upper_case_globals, reason = "libc's names")]
        mod statics {
            use super::*;
            $($(pub(super) static $name: Stub = Stub::new($crate::calls::entry::c_name!($name), $answer);)+)+
        }

        $($(
            /// Gives simulated threads the fixed answer of its group.
            ///
            /// # Safety
            /// The contract of libc's function applies.
            #[unsafe(naked)]
            #[unsafe(no_mangle)]
            #[allow(non_snake_case, reason = "libc's name")]
            unsafe extern "C" fn $name() {
                $crate::calls::functions::stubs::jump!(statics::$name)
            }
        )+)+

        /// Returns the functions of this group with their names.
        pub(super) fn defined() -> Vec<$crate::calls::entry::Definition> {
            vec![$($(
                ($crate::calls::entry::c_name!($name), $name as *const std::ffi::c_void)
            ),+),+]
        }
    };
}
pub(super) use stubs;
