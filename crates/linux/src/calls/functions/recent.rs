//! Functions that came after glibc 2.36, and would reach the real system.
//!
//! C libraries bring their own definitions of such names for older systems. So these are weak, and cause no conflict.

use super::stubs::Answer::{AsSystemCall, By, Deny, Refuse};
use super::stubs::{Stub, jump};
use crate::calls::entry::{Definition, c_name};

/// Defines weak functions with a fixed answer. Stable Rust can do that only in assembly.
macro_rules! weak_stubs {
    ($($answer:expr => $($name:ident)+;)+) => {
        $($(
            #[unsafe(naked)]
            unsafe extern "C" fn $name() {
                static STUB: Stub = Stub::new(c_name!($name), $answer);
                jump!(STUB)
            }
            std::arch::global_asm!(
                ".pushsection .text",
                ".balign 4",
                concat!(".weak ", stringify!($name)),
                concat!(".type ", stringify!($name), ", %function"),
                concat!(stringify!($name), ":"),
                crate::arch::jump_to!("{}"),
                ".popsection",
                sym $name,
            );
        )+)+

        /// Returns the names, and the functions to which they jump. A use of the result keeps them in the program.
        pub(in crate::calls) fn defined() -> Vec<Definition> {
            vec![$($((c_name!($name), $name as *const std::ffi::c_void)),+),+]
        }
    };
}

weak_stubs! {
    AsSystemCall => mseal openat2 sched_getattr sched_setattr;
    Deny(libc::ENOSYS) => pidfd_getpid;
    By(|| missing as *const ()) => pidfd_spawn pidfd_spawnp;
    Refuse("let the thread call `gettid`") => pthread_gettid_np;
}

/// Answers a function that returns its error. Programs then use `posix_spawn`.
extern "C" fn missing() -> std::ffi::c_int {
    libc::ENOSYS
}
