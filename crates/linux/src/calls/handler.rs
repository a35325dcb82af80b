//! Turns a handler, a safe function with typed arguments and a `Result`, into a function of registers.

use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;

/// The arguments of a call. A system call has at most six, and `getnameinfo` has seven. Those that the call does not
/// have are unspecified.
pub(super) type Registers = [usize; 7];

/// A handler without its types.
#[derive(Clone, Copy)]
pub(super) struct Handler {
    pub(super) call: fn(&Thread, &Registers) -> Result<usize, Errno>,
    pub(super) convention: Convention,
}

/// The way in which a handler is called, and in which libc's function reports its errors.
#[derive(Clone, Copy)]
pub(super) struct Convention {
    pub(super) failure: Failure,
    /// Set by [`InProgram`].
    pub(super) is_in_program: bool,
}

/// The way in which a function of libc reports an error.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Failure {
    /// It returns -1 and sets `errno`.
    MinusOne,
    /// It returns null and sets `errno`.
    Null,
    /// It returns the error number.
    Number,
}

/// Marks a handler in a table: libc's function returns the error number and leaves `errno` unchanged, like those of
/// pthreads.
pub(super) struct ErrorNumber<F>(pub(super) F);

/// Marks a handler in a table: it runs as code of the program. Its own libc calls are simulated, it can call functions
/// of the program, and it is neither counted as a call nor a preemption point. It enters the simulator by
/// [`counted`](super::entry::counted), and must not panic elsewhere.
pub(super) struct InProgram<F>(pub(super) F);

/// A type of a handler's parameter.
pub(super) trait Argument {
    /// Truncates the register to the width of the type: its upper bits are undefined.
    fn from_register(register: usize) -> Self;
}

/// A type of a handler's result.
pub(super) trait Output {
    const FAILURE: Failure = Failure::MinusOne;

    fn into_register(self) -> usize;
}

macro_rules! numbers {
    ($($type:ty),*) => {$(
        impl Argument for $type {
            #[inline]
            fn from_register(register: usize) -> Self {
                register as Self
            }
        }

        impl Output for $type {
            #[inline]
            fn into_register(self) -> usize {
                self as usize
            }
        }
    )*};
}
numbers!(i32, u32, i64, u64, isize, usize);

impl<T> Argument for Ptr<T> {
    #[inline]
    fn from_register(register: usize) -> Self {
        Self::new(register)
    }
}

impl<T> Output for Ptr<T> {
    const FAILURE: Failure = Failure::Null;

    #[inline]
    fn into_register(self) -> usize {
        self.address()
    }
}

/// The address of a function of the program that takes and returns integers or pointers.
#[derive(Clone, Copy, Debug)]
pub(super) struct Callback(pub(super) usize);

impl Callback {
    /// Calls the function, which ignores the arguments that it does not have. Only code that runs as a part of the program
    /// may do so.
    pub(super) fn call(self, [a, b, c]: [usize; 3]) -> usize {
        type Function = extern "C-unwind" fn(usize, usize, usize) -> usize;
        // SAFETY: the program has passed or listed this address as a function that libc calls with these arguments.
        let function = unsafe { std::mem::transmute::<usize, Option<Function>>(self.0) };
        function.map_or(0, |function| function(a, b, c))
    }
}

impl Argument for Callback {
    fn from_register(register: usize) -> Self {
        Self(register)
    }
}

/// A call without a result returns 0.
impl Output for () {
    #[inline]
    fn into_register(self) -> usize {
        0
    }
}

/// A function that can be a handler. `Parameters` only keeps the implementations apart.
pub(super) trait Signature<Parameters> {
    const CONVENTION: Convention;

    fn call(self, me: &Thread, registers: &Registers) -> Result<usize, Errno>;
}

macro_rules! signatures {
    ($(($($parameter:ident $index:tt),*))*) => {$(
        impl<H, R: Output, $($parameter: Argument),*> Signature<(R, $($parameter),*)> for H
        where
            H: FnOnce(&Thread, $($parameter),*) -> Result<R, Errno>,
        {
            const CONVENTION: Convention = Convention { failure: R::FAILURE, is_in_program: false };

            #[inline]
            #[allow(unused_variables, reason = "a handler may have no parameters")]
            fn call(self, me: &Thread, registers: &Registers) -> Result<usize, Errno> {
                // A `match` compiles to less code than `map` or `?`, which each handler would instantiate.
                match self(me, $($parameter::from_register(registers[$index])),*) {
                    Ok(output) => Ok(output.into_register()),
                    Err(error) => Err(error),
                }
            }
        }
    )*};
}
signatures! {
    ()
    (A 0)
    (A 0, B 1)
    (A 0, B 1, C 2)
    (A 0, B 1, C 2, D 3)
    (A 0, B 1, C 2, D 3, E 4)
    (A 0, B 1, C 2, D 3, E 4, F 5)
    (A 0, B 1, C 2, D 3, E 4, F 5, G 6)
}

impl<P, F: Signature<P>> Signature<ErrorNumber<P>> for ErrorNumber<F> {
    const CONVENTION: Convention = Convention { failure: Failure::Number, ..F::CONVENTION };

    #[inline]
    fn call(self, me: &Thread, registers: &Registers) -> Result<usize, Errno> {
        self.0.call(me, registers)
    }
}

impl<P, F: Signature<P>> Signature<InProgram<P>> for InProgram<F> {
    const CONVENTION: Convention = Convention { is_in_program: true, ..F::CONVENTION };

    #[inline]
    fn call(self, me: &Thread, registers: &Registers) -> Result<usize, Errno> {
        self.0.call(me, registers)
    }
}

pub(super) const fn convention_of<P, F: Signature<P>>(_: &F) -> Convention {
    F::CONVENTION
}

/// Makes a [`Handler`] of a function. It is a constant.
macro_rules! handler {
    ($function:expr) => {
        $crate::calls::handler::Handler {
            call: |me, registers| $crate::calls::handler::Signature::call($function, me, registers),
            convention: $crate::calls::handler::convention_of(&$function),
        }
    };
}
pub(super) use handler;
