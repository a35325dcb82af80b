//! Definitions of libc's functions, one group per file, and a check that the program uses them.

pub mod arch;
pub mod audit;
mod clock;
mod device;
mod entropy;
pub mod errno;
mod frames;
mod futex;
mod handlers;
mod heap;
pub mod hosting;
pub(crate) mod image;
mod interrupt;
mod last_words;
mod objects;
mod old_libc;
mod pthread;
mod real;
mod reusable_thread;
mod sleep;
#[allow(clippy::many_single_char_names, reason = "the arguments of a system call have no names")]
mod syscall;
mod thread_end;

use std::ffi::{CStr, c_void};
use std::sync::atomic::{AtomicBool, Ordering};

use tumult_base::{Error, Kind};

/// Real libc functions on which the threads of unmodified programs are built.
pub mod reals {
    pub use super::interrupt::{INTERRUPT, OnInterrupt, call_on, libc_code, without_interrupts};
    pub use super::objects::executable_object;
    pub use super::pthread::sigaction;
    pub use super::pthread::{
        at_thread_exit, block_signals, cpu_time_and_state, futex_wait, futex_wake, pthread_create, pthread_join, tid,
        wake,
    };
    pub use super::syscall::{address as syscall_address, answered as answered_syscall, real_syscall as syscall};
}
pub use frames::ReturnAddresses;
pub(super) use frames::frames;
pub use handlers::{Interruption, forbid_in_handler, in_handler};
pub use heap::{heap_is_from_glibc, verify_malloc};
pub use hosting::Hosting;
pub(crate) use hosting::hide_time;
pub use last_words::LastWords;
pub use pthread::StartRoutine;
pub use real::Real;
pub use reusable_thread::{FloatEnvironment, ReusableThread, pthread_create};
pub use thread_end::{RobustList, ThreadEnd};

pub(super) const ANSWERED: bool = true;

/// Returns every function defined here, with its symbol name.
///
/// This list keeps the definitions in the test binary: a linker takes an object file from a library only when something
/// refers to a symbol in it. Each run calls [`check`], which refers to all of them.
fn answers() -> [(&'static CStr, *const c_void); 14] {
    [
        (c"clock_gettime", clock::clock_gettime as *const c_void),
        (c"gettimeofday", clock::gettimeofday as *const c_void),
        (c"time", clock::time as *const c_void),
        (c"timespec_get", clock::timespec_get as *const c_void),
        (c"getrandom", entropy::getrandom as *const c_void),
        (c"getentropy", entropy::getentropy as *const c_void),
        (c"read", device::read as *const c_void),
        (c"readv", device::readv as *const c_void),
        (c"nanosleep", sleep::nanosleep as *const c_void),
        (c"clock_nanosleep", sleep::clock_nanosleep as *const c_void),
        (c"usleep", sleep::usleep as *const c_void),
        (c"sleep", sleep::sleep as *const c_void),
        (c"pthread_create", reusable_thread::pthread_create as *const c_void),
        (c"syscall", syscall::syscall as *const c_void),
    ]
}

/// Returns the names of the functions defined here.
pub fn defined_names() -> Vec<&'static CStr> {
    answers().map(|(name, _)| name).to_vec()
}

/// Fails unless the whole program, including `dlsym`, uses each of our definitions: a mixture of real and simulated
/// answers would be worse than real ones. The check runs once per program.
pub(super) fn check() -> Result<(), Error> {
    static CHECKED: AtomicBool = AtomicBool::new(false);
    if image::original_static(&CHECKED).load(Ordering::Relaxed) {
        return Ok(());
    }
    check_each(&answers())?;
    CHECKED.store(true, Ordering::Relaxed);
    Ok(())
}

/// Checks that the whole program uses these definitions of functions, which are given with their names.
///
/// # Errors
/// Names a function for which the program uses another definition.
pub fn check_each(answers: &[(&'static CStr, *const c_void)]) -> Result<(), Error> {
    for (name, ours) in answers {
        // SAFETY: the name ends with a zero byte, and looking it up has no precondition.
        let found = unsafe { libc::dlsym(libc::RTLD_DEFAULT, name.as_ptr()) };
        // The linker exports no name that this glibc lacks or hides. Then there is no other definition either.
        if !found.is_null() && found.cast_const() != *ours {
            let name = name.to_string_lossy();
            return Err(Error::new(
                Kind::Config,
                format!(
                    "override libc's `{name}`: this program uses another definition of it; link tumult-sim into the \
                     test executable itself (no `prefer-dynamic`, no sanitizer), or disable its feature `simulated-libc`, which \
                     leaves clocks and entropy in libc real"
                ),
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{answers, check, check_each, clock};

    #[test]
    fn program_uses_our_definitions() {
        check().unwrap();
    }

    #[test]
    fn check_names_a_function_with_another_definition() {
        let mut planted = answers();
        planted[4].1 = clock::time as *const _;
        let message = check_each(&planted).unwrap_err().to_string();
        assert!(message.starts_with("failed to override libc's `getrandom`: "), "{message}");
    }

    /// The data lists each function with its tests. The tidy tests check that these exist, and that the documentation
    /// lists the function.
    #[test]
    fn every_function_has_tests() {
        // The published package does not contain this file.
        if !std::path::Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs")).exists() {
            return;
        }
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/tests/tidy/data/linux.toml");
        let data = std::fs::read_to_string(path).unwrap();
        for (name, _) in answers() {
            let entry = format!("\n{} = [", name.to_string_lossy());
            assert!(data.contains(&entry), "{path}: missing entry `{}`", entry.trim());
        }
    }
}
