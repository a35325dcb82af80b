//! `exit`, `abort` and their variants. They end only the current process, not the other simulated processes or the
//! test.
//!
//! `exit` flushes C's streams. It does not call `atexit` handlers: they belong to the whole program, and would run
//! again when that ends.

use std::ffi::{CStr, c_int, c_void};

use crate::{ends, thread::simulated};
use tumult_interpose::Real;

/// Defines functions that never return.
macro_rules! ends {
    ($( $(#[$attribute:meta])* fn $name:ident($($argument:ident: $type:ty),*) = $body:expr; )*) => {
        $(
            $(#[$attribute])*
            ///
            /// # Safety
            /// The contract of libc's function applies.
            #[unsafe(no_mangle)]
            pub(crate) unsafe extern "C" fn $name($($argument: $type),*) -> ! {
                static REAL: Real<unsafe extern "C" fn($($type),*) -> !> =
                    // SAFETY: the type matches the function's signature.
                    unsafe { Real::new(super::name(concat!(stringify!($name), "\0"))) };
                ::tumult_interpose::in_original!($name($($argument),*): unsafe extern "C" fn($($type),*) -> !);
                if simulated().is_some() {
                    super::answer::<()>($body);
                }
                match REAL.get() {
                    // SAFETY: the caller keeps libc's contract.
                    Some(real) => unsafe { real($($argument),*) },
                    None => loop {
                        // Not reached: every libc has these functions.
                        std::hint::spin_loop();
                    },
                }
            }
        )*

        /// Returns the functions of this group with their names.
        pub(super) fn defined() -> Vec<(&'static CStr, *const c_void)> {
            vec![$((super::name(concat!(stringify!($name), "\0")), $name as *const c_void)),*]
        }
    };
}

ends! {
    /// Ends the current process. std's `process::exit` calls it.
    fn exit(status: c_int) = |me| {
        super::stdio::flush(me);
        ends::exit(me, "exit", status)
    };

    /// Behaves like `exit`, but does not flush C's streams.
    fn _exit(status: c_int) = |me| ends::exit(me, "_exit", status);

    /// Behaves like `exit`, but does not flush C's streams.
    fn _Exit(status: c_int) = |me| ends::exit(me, "_Exit", status);

    /// Behaves like `exit`, but does not flush C's streams.
    fn quick_exit(status: c_int) = |me| ends::exit(me, "quick_exit", status);

    /// Aborts the current process. std's `process::abort` calls it, and so does a panic that cannot unwind.
    fn abort() = |me| ends::abort(me, "abort()");
}
