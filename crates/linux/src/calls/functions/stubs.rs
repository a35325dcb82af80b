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

/// The body of a stub, which jumps to its [`target`].
macro_rules! jump {
    ($stub:path) => {
        $crate::arch::jump_to_result!($crate::calls::functions::stubs::target, $stub)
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
