//! Replacement of libc's time and random functions: code of a simulated process gets the clocks and the entropy of the
//! run.
//!
//! On Linux with glibc this crate defines these libc functions in the test binary. The definitions take precedence
//! over the shared library, for Rust, for C, and for callers that use `dlsym`. On a thread that runs simulated code,
//! [`Hooks`] answer the calls. On every other thread the call goes to the real function, at the cost of one
//! thread-local read. On other platforms nothing is defined: native processes work, but see the real clocks and entropy
//! ([`ANSWERED`] is false).
//!
//! `docs/reference/calls.md` lists the functions and their differences from Linux.
//!
//! This crate is a part of [tumult-sim](https://docs.rs/tumult-sim), and has no stable interface of its own.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "the tests compare simulated with real values"))]

mod assumptions;
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
mod boundary;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
pub mod descendants;
#[cfg(answers_libc)]
pub mod elf;
pub mod fork;
#[cfg_attr(not(answers_libc), allow(dead_code, reason = "unused where no libc function is defined"))]
mod hook;
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
mod mappings;

#[cfg(answers_libc)]
mod linux;

#[cfg(test)]
#[allow(dead_code, reason = "only builds that define libc functions have tests that use it")]
mod testing;

use std::sync::atomic::{AtomicBool, Ordering};

#[cfg(answers_libc)]
pub use linux::defined_names;
#[cfg(answers_libc)]
pub use linux::image::{
    Functions, Image, WakerCall, WakerFunction, WakerKind, atomics, has_symbols, is_in_image, is_in_stub,
    observe_wakers, offset_in_program, original_function, original_static, prepare, prepare_image, verify_panics,
};
#[cfg(answers_libc)]
pub use linux::{
    FloatEnvironment, Hosting, Interruption, Real, ReturnAddresses, RobustList, StartRoutine, ThreadEnd, arch, audit,
    check_each, errno, forbid_in_handler, heap_is_from_glibc, hosting, in_handler, pthread_create, reals as real,
    verify_malloc,
};
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
pub use mappings::{Mapping, for_each_mapping};

pub use assumptions::Assumption;
pub use hook::{Guard, Hooks, enter, outside, refuse_sleep, take_panic};
pub use hook::{is_hosting, take_has_called};
pub use linux::{LastWords, ReusableThread};

/// Stand-ins for platforms on which no libc function is defined.
#[cfg(not(answers_libc))]
mod linux {
    pub(super) const ANSWERED: bool = false;

    /// Has no values, as no thread runs an unmodified program.
    pub enum Hosting {}

    /// Prints nothing, as no signal is handled.
    #[derive(Debug, Default)]
    pub struct LastWords {}

    impl LastWords {
        /// Does nothing.
        pub fn set(&self, _: String) {}
    }

    /// Has no values, as each thread needs its own kernel thread.
    #[derive(Debug)]
    pub enum ReusableThread {}

    impl ReusableThread {
        /// Returns `None`.
        pub const fn start() -> Option<Self> {
            None
        }

        #[allow(dead_code, reason = "unused where no process is forked")]
        pub(super) const fn boundary(&self) -> usize {
            match *self {}
        }

        /// Cannot be called, as the type has no values.
        pub fn run<S, W>(&self, _: String, _: S, _: W) {
            match *self {}
        }
    }

    #[expect(clippy::unnecessary_wraps, reason = "the real check can fail")]
    pub(super) fn check() -> Result<(), tumult_base::Error> {
        Ok(())
    }

    pub(super) fn frames(into: &mut Vec<usize>) {
        into.clear();
    }

    pub(super) const fn forbid_in_handler(_: &str) {}

    pub(super) const fn hide_time() -> u32 {
        0
    }
}

/// Returns the static itself: the program has only one image.
#[cfg(not(answers_libc))]
pub fn original_static<T>(of: &'static T) -> &'static T {
    of
}

/// Discards the cached value of the clock, because time may pass or a read must be counted. Returns the number of reads
/// that the calling thread has answered from the cache.
#[inline]
pub fn hide_time() -> u32 {
    linux::hide_time()
}

/// Writes all return addresses of the calling thread's stack to `into`, innermost first. The list is empty where no
/// libc function is defined. Call it [`outside`] of simulated code.
pub fn frames(into: &mut Vec<usize>) {
    linux::frames(into);
}

/// Returns whether operations that bypass libc are intercepted, which `TUMULT_TRAPS=off` disables.
///
/// # Panics
/// Panics if the variable has an invalid value.
#[cfg(answers_libc)]
pub fn has_traps() -> bool {
    static HAS_TRAPS: std::sync::OnceLock<bool> = std::sync::OnceLock::new();
    *HAS_TRAPS.get_or_init(|| {
        #[allow(clippy::disallowed_methods, reason = "the variable makes no difference for calls through libc")]
        let value = outside(|| std::env::var("TUMULT_TRAPS")).unwrap_or_default();
        match value.trim() {
            "" | "on" => true,
            "off" => false,
            other => panic!("invalid value `{other}` of TUMULT_TRAPS: expected `on` or `off`"),
        }
    })
}

/// Whether this build answers libc's clocks and entropy from the simulation.
pub const ANSWERED: bool = linux::ANSWERED;

static HAS_ONLY_EXECUTABLES: AtomicBool = AtomicBool::new(false);

/// Returns whether [`simulate_only_executables`] was called.
pub fn has_only_executables() -> bool {
    HAS_ONLY_EXECUTABLES.load(Ordering::Relaxed)
}

/// Skips the preparations for in-process programs, which take as long as several short runs and make each fork slower.
pub fn simulate_only_executables() {
    HAS_ONLY_EXECUTABLES.store(true, Ordering::Relaxed);
    #[cfg(answers_libc)]
    atomics::omit_stubs();
}
