//! Stand-ins for platforms on which libc's functions cannot be defined: unmodified programs are rejected with an error.

use std::alloc::{GlobalAlloc, Layout, System};
use std::future::Ready;

use tumult_base::{Error, Kind};

/// Whether this build can run unmodified programs.
pub const IS_AVAILABLE: bool = false;

/// Always fails.
///
/// # Errors
/// The message names the platforms that support unmodified programs.
pub fn check() -> Result<(), Error> {
    let message = "host a program: unmodified programs need 64-bit Linux with glibc, linked dynamically and without a \
                   sanitizer, and the feature `programs` of tumult-sim; use a model process (an async closure) instead";
    Err(Error::new(Kind::Config, message))
}

/// Never called, because [`check`] fails first.
///
/// # Errors
/// Always returns the error of [`check`].
pub fn start_main(
    _: Box<dyn FnOnce()>,
    _: &[std::ffi::CString],
    _: &[(String, String)],
    _: bool,
) -> Result<Ready<()>, Error> {
    check().map(|()| std::future::ready(()))
}

/// Always fails.
///
/// # Errors
/// Those of [`check`].
pub fn copy_to_disk(
    _: &mut tumult_kernel::world::World,
    _: tumult_base::ProcessId,
    _: &str,
    _: Option<&std::path::Path>,
) -> Result<(), Error> {
    check()
}

/// Always fails.
///
/// # Errors
/// Those of [`check`].
pub fn make_ordinary(
    _: &tumult_runtime::runtime::Run,
    _: tumult_base::ProcessId,
    _: (&[std::path::PathBuf], Option<&std::path::Path>),
    _: &[(String, String)],
) -> Result<(), Error> {
    check()
}

/// Does nothing, as no image can run.
#[cfg(feature = "images")]
pub fn set_root(
    _: &tumult_runtime::runtime::Run,
    _: tumult_base::ProcessId,
    _: std::rc::Rc<dyn tumult_kernel::disk::RootSource>,
    _: bool,
) {
}

/// Returns `None`, as no image can run.
#[cfg(feature = "images")]
pub const fn save_container(
    _: &tumult_runtime::runtime::Run,
    _: tumult_base::ProcessId,
) -> Option<tumult_kernel::disk::Snapshot> {
    None
}

/// Does nothing, as no image can run.
#[cfg(feature = "images")]
pub const fn restore_container(
    _: &tumult_runtime::runtime::Run,
    _: tumult_base::ProcessId,
    _: &tumult_kernel::disk::Snapshot,
) {
}

/// Does nothing, as there are no ordinary machines.
pub const fn import_working_directory(_: &tumult_runtime::runtime::Run, _: tumult_base::ProcessId) {}

/// The main function of a process. It is never called.
#[derive(Debug)]
pub struct Main<F>(F);

impl<F: Fn() -> T, T> Main<F> {
    /// Wraps the function.
    pub const fn new(function: F) -> Self {
        Self(function)
    }

    /// Calls the function.
    pub fn call(&self) -> T {
        self.0()
    }
}

/// Returns false.
pub const fn allows_own_statics() -> bool {
    false
}

/// Does nothing, as no process has its own statics.
pub const fn prepare() {}

/// Does nothing, as there are no images.
pub const fn prepare_image(_: usize) {}

/// Returns `None`, as the code of the program is not changed.
pub const fn code_descriptor(_: bool) -> Option<(i32, bool)> {
    None
}

/// Does nothing, for the same reason.
pub const fn adopt_code(_: i32, _: bool) {}

/// Runs cannot be undone, as their system calls are not audited.
pub mod undo {
    /// Returns false.
    pub const fn is_possible() -> bool {
        false
    }
    /// Does nothing.
    pub const fn prepare() {}
    /// Does nothing.
    pub const fn audit() {}
    /// Returns false.
    pub const fn can_be_undone() -> bool {
        false
    }
}

/// Does nothing, as no unmodified program runs.
#[cfg(answers_libc)]
pub const fn check_threads() {}

/// The system allocator. It has no preemption points on this platform.
#[derive(Clone, Copy, Debug, Default)]
pub struct Preempting;

/// Returns true, as there are no preemption points that a missing allocator could disable.
pub const fn is_in_use() -> bool {
    true
}

// SAFETY: every block comes from the system allocator and returns to it.
unsafe impl GlobalAlloc for Preempting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's promise.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: the caller's promise.
        unsafe { System.dealloc(block, layout) };
    }
}

#[cfg(test)]
mod tests {
    use tumult_scenario::process::program;
    use tumult_scenario::sim::Sim;

    #[test]
    fn declaring_a_program_names_the_supported_platforms() {
        let declare = || {
            Sim::new(1).client("main", program(|| ()));
        };
        let payload = std::panic::catch_unwind(declare).unwrap_err();
        let message = payload.downcast_ref::<String>().unwrap();
        for word in
            ["failed to host a program", "64-bit Linux with glibc", "linked dynamically", "sanitizer", "`programs`"]
        {
            assert!(message.contains(word), "`{word}` is missing in {message}");
        }
    }
}
