//! Lets the snapshot assertions of the crate insta work outside the simulation: with the real files, variables and output.
//!
//! A snapshot belongs to the test and not to the simulated machine. A run must also stay the same if an earlier one has
//! updated the snapshot, so these calls take no virtual time and add no event.
//!
//! Each assertion reads [`WORKSPACE`] after it has computed its value. From then on, the calls of its thread are real, until
//! [`ASSERTION`] has left the stack.

use std::ffi::{CStr, CString};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use tumult_interpose::{Functions, outside};

use crate::races::watch::end_watch;
use crate::thread::Thread;

/// The variable that spares insta a call of `cargo metadata`.
const WORKSPACE: &[u8] = b"INSTA_WORKSPACE_ROOT";

/// The function that compares a value with its snapshot.
static ASSERTION: LazyLock<Functions> = LazyLock::new(|| Functions::named(c"5insta7runtime15assert_snapshot"));

/// The beginnings of the functions that stay simulated, because they act on the thread or on the image of its process.
const SIMULATED: [&[u8]; 3] = [b"pthread_", b"__cxa_", b"dl"];

/// Returns the root of the workspace if a thread reads that variable, and so begins an assertion.
pub(super) fn begin_assertion(me: &Thread, variable: &[u8]) -> Option<&'static CStr> {
    static ROOT: LazyLock<Option<CString>> = LazyLock::new(|| {
        let package = real_variable(b"CARGO_MANIFEST_DIR").and_then(|path| path.to_str().ok()).map(PathBuf::from);
        #[expect(clippy::disallowed_methods, reason = "snapshots are real files of the package")]
        let package = package.or_else(|| std::env::current_dir().ok())?;
        let has_lock = |directory: &&Path| directory.join("Cargo.lock").is_file();
        CString::new(package.ancestors().find(has_lock).unwrap_or(&package).as_os_str().as_bytes()).ok()
    });
    if variable != WORKSPACE || me.process.remote.is_some() || ASSERTION.is_empty() {
        return None;
    }
    me.may_be_in_insta.set(true);
    real_variable(WORKSPACE).or_else(|| ROOT.as_deref())
}

/// Returns whether the thread's call of a libc `function` is a part of an assertion, and so must be real.
#[inline]
pub(super) fn makes_call(me: &Thread, function: &CStr) -> bool {
    me.may_be_in_insta.get()
        && !SIMULATED.iter().any(|start| function.to_bytes().starts_with(start))
        && is_asserting(me)
}

/// Returns whether an assertion is on the thread's stack. The thread is then not suspended before its next simulated call.
#[inline]
pub(super) fn is_asserting(me: &Thread) -> bool {
    #[cold]
    fn is_on_stack() -> bool {
        let is_on_stack = outside(|| ASSERTION.is_any_running());
        if is_on_stack {
            end_watch();
        }
        is_on_stack
    }
    me.may_be_in_insta.update(|may_be| may_be && is_on_stack());
    me.may_be_in_insta.get()
}

/// Returns a variable with which the test has started. In an isolated run, `environ` has those of the simulated process.
pub(super) fn real_variable(name: &[u8]) -> Option<&'static CStr> {
    static ALL: LazyLock<Vec<u8>> =
        LazyLock::new(|| outside(|| std::fs::read("/proc/self/environ")).unwrap_or_default());
    let mut values =
        ALL.split_inclusive(|byte| *byte == 0).filter_map(|text| text.strip_prefix(name)?.strip_prefix(b"="));
    CStr::from_bytes_with_nul(values.next()?).ok()
}
