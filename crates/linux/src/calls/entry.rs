//! The two ways into a handler: by the name of a libc function, and by the number of a system call.

use std::ffi::{CStr, c_long, c_void};
use std::panic::{AssertUnwindSafe, catch_unwind};

use tumult_interpose::{self as interpose, Real, errno, in_original, original_static};
use tumult_runtime::runtime::{self, Cause, take_panic};

use super::handler::{Failure, Handler, Registers};
use super::insta;
use crate::errno::Errno;
use crate::thread::{Thread, me, simulated};
use crate::{busy, races, wait};

/// The type with which each function of a table is defined, and with which the real one is called.
///
/// All of them take and return only integers and pointers. Both processors pass those in the same registers and stack
/// slots whatever their width, also to variadic functions, and the caller removes them. A parameter that the caller did
/// not pass has the value that its register or stack slot happens to hold, and is ignored.
///
/// C code can unwind through the real functions, for example with an exception from the routine of `pthread_once`.
type AnyFunction = unsafe extern "C-unwind" fn(usize, usize, usize, usize, usize, usize, usize) -> usize;

/// The name and the address of a function that this crate defines.
pub(super) type Definition = (&'static CStr, *const c_void);

/// A function of libc that has a handler.
pub(super) struct Function {
    real: Real<AnyFunction>,
    handler: Handler,
}

impl Function {
    pub(super) const fn new(name: &'static CStr, handler: Handler) -> Self {
        // SAFETY: the handler has the parameters of the function, and can only have those that `AnyFunction` allows.
        Self { real: unsafe { Real::new(name) }, handler }
    }
}

/// Defines the functions of libc and the system calls in its rows, which have the form `[NUMBER] NAMES => HANDLER;`.
///
/// - `NUMBER` is a constant of the libc crate, followed by `on "ARCHITECTURE"` if only one has it. It is missing if the
///   function is no system call, or differs from it.
/// - `NAMES` are the functions that are exported: none, one, or several that differ only in name or in ignored
///   parameters at the end.
/// - `HANDLER` is a function `fn(&Thread, ARGUMENTS) -> Result<OUTPUT, Errno>`, which
///   [`ErrorNumber`](super::handler::ErrorNumber) or [`InProgram`](super::handler::InProgram) may enclose.
macro_rules! table {
    ($([$($number:ident $(on $architecture:literal)?)?] $($name:ident)* => $handler:expr;)*) => {
        $($(
            /// # Safety
            /// The contract of libc's function applies.
            #[unsafe(no_mangle)]
            #[allow(non_snake_case, reason = "libc's name")]
            #[allow(invalid_runtime_symbol_definitions, reason = "the parameters are the registers of libc's signature")]
            unsafe extern "C-unwind" fn $name(a: usize, b: usize, c: usize, d: usize, e: usize, f: usize, g: usize) -> usize {
                static FUNCTION: $crate::calls::entry::Function = $crate::calls::entry::Function::new(
                    $crate::calls::entry::c_name!($name),
                    $crate::calls::handler::handler!($handler),
                );
                // SAFETY: the registers are the arguments that the caller has passed for this function.
                unsafe { $crate::calls::entry::by_name(&FUNCTION, &[a, b, c, d, e, f, g]) }
            }
        )*)*

        // The handler of another processor's system call is no dead code.
        $($($(
            #[cfg(not(target_arch = $architecture))]
            const _: $crate::calls::handler::Handler = $crate::calls::handler::handler!($handler);
        )?)?)*

        /// Returns the exported functions of this table.
        pub(in crate::calls) fn defined() -> Vec<$crate::calls::entry::Definition> {
            vec![$($(($crate::calls::entry::c_name!($name), $name as *const std::ffi::c_void),)*)*]
        }

        /// Returns the name and the handler of a system call.
        #[allow(dead_code, reason = "a table may have no system calls")]
        pub(in crate::calls) fn find(
            number: std::ffi::c_long,
        ) -> Option<(&'static std::ffi::CStr, $crate::calls::handler::Handler)> {
            match number {
                $($(
                    $(#[cfg(target_arch = $architecture)])?
                    libc::$number => const {
                        Some(($crate::calls::entry::c_name!($number), $crate::calls::handler::handler!($handler)))
                    },
                )?)*
                _ => None,
            }
        }
    };
}
pub(super) use table;

/// Returns an identifier as a constant C string.
macro_rules! c_name {
    ($name:ident) => {
        const {
            match std::ffi::CStr::from_bytes_with_nul(concat!(stringify!($name), "\0").as_bytes()) {
                Ok(name) => name,
                Err(_) => unreachable!(),
            }
        }
    };
}
pub(super) use c_name;

/// Executes a function of libc: its handler on a simulated thread, and the real function on any other.
///
/// # Safety
/// `registers` are arguments that keep the contract of the function.
#[inline(never)]
pub(super) unsafe fn by_name(function: &'static Function, registers: &Registers) -> usize {
    in_original!(by_name(original_static(function), registers): unsafe fn(&'static Function, &Registers) -> usize);
    let result = if let Some(me) = simulated() {
        if insta::makes_call(me, function.real.name()) {
            // SAFETY: the arguments are the same.
            return unsafe { for_insta(function, registers) };
        }
        me.record_call(function.real.name());
        run(me, function.handler, registers)
    } else if let Some(real) = function.real.get() {
        let [a, b, c, d, e, f, g] = *registers;
        // SAFETY: the real function gets the arguments that the caller has passed for it.
        return unsafe { real(a, b, c, d, e, f, g) };
    } else {
        errno::set(libc::ENOSYS);
        Err(Errno(libc::ENOSYS))
    };
    match (result, function.handler.convention.failure) {
        (Ok(output), _) => output,
        (Err(error), Failure::Number) => error.0 as usize,
        (Err(error), Failure::MinusOne) => errno::fail::<isize>(error.0).cast_unsigned(),
        (Err(error), Failure::Null) => {
            errno::set(error.0);
            0
        }
    }
}

/// Executes a function of libc as on a thread outside the simulation.
///
/// # Safety
/// The same as for [`by_name`].
#[cold]
unsafe fn for_insta(function: &'static Function, registers: &Registers) -> usize {
    if function.real.name() == c"getenv" {
        // SAFETY: the argument of `getenv` is a C string.
        let name = unsafe { CStr::from_ptr(registers[0] as *const _) };
        return insta::real_variable(name.to_bytes()).map_or(0, |value| value.as_ptr() as usize);
    }
    // SAFETY: the arguments are the same.
    interpose::outside(|| unsafe { by_name(function, registers) })
}

/// Executes a system call of the current simulated thread, with the result and the `errno` of libc's `syscall`.
///
/// # Safety
/// The arguments keep the contract of the system call.
pub(super) unsafe fn by_number(number: c_long, [a, b, c, d, e, f]: [usize; 6]) -> c_long {
    let me = me().expect("only simulated threads have these hooks");
    // The function `read` arrives here too.
    if number == libc::SYS_read && insta::is_asserting(me) {
        // SAFETY: the arguments are those of the caller.
        return interpose::outside(|| unsafe { libc::syscall(number, a, b, c) });
    }
    let result = if let Some((name, handler)) = super::table::find(number) {
        me.record_call(&name["SYS_".len()..]);
        run(me, handler, &[a, b, c, d, e, f, 0])
    } else {
        counted(me, || super::table::answer_without_handler(me, number))
    };
    result.map_or_else(|error| errno::fail(error.0), |output| output as c_long)
}

#[inline]
fn run(me: &Thread, handler: Handler, registers: &Registers) -> Result<usize, Errno> {
    if handler.convention.is_in_program {
        (handler.call)(me, registers)
    } else {
        in_simulator(me, || (handler.call)(me, registers))
    }
}

/// Runs `body` as one call of the program. Only code that runs as a part of the program needs it.
pub(crate) fn counted<R>(me: &Thread, body: impl FnOnce() -> Result<R, Errno>) -> Result<R, Errno> {
    /// The part that is compiled only once.
    fn erased(me: &Thread, body: &mut dyn FnMut()) {
        let _ = in_simulator(me, || {
            body();
            Ok(0)
        });
    }
    let (mut body, mut result) = (Some(body), None);
    erased(me, &mut || result = body.take().map(|body| body()));
    result.expect("the thread continues only if the body has returned")
}

/// Runs `body` outside of simulated code, so that its own libc calls are real, and preserves `errno`. Afterwards the call
/// is counted, and other threads may run. A panic cannot unwind through C, so it fails the run.
#[inline]
fn in_simulator(me: &Thread, body: impl FnOnce() -> Result<usize, Errno>) -> Result<usize, Errno> {
    let errno = errno::Location::here();
    let before = errno.get();
    let call = || {
        races::before_call(me);
        let result = body();
        wait::let_woken_run(me);
        busy::count_call(me);
        crate::stalls::may_stall_after_call(me);
        races::after_call(me);
        result
    };
    let result = interpose::outside(|| catch_unwind(AssertUnwindSafe(call))).unwrap_or_else(|_| panicked(me));
    errno.set(before);
    result
}

/// Fails the run because a handler has panicked. The thread does not continue.
#[cold]
pub(crate) fn panicked(me: &Thread) -> ! {
    let caught = take_panic();
    let what = format!("it panicked in a call of libc: {}   {}", caught.message, caught.site);
    interpose::outside(|| {
        runtime::current().fail(Cause::Simulator { what }, Some(me.process.id));
        me.stop()
    })
}
