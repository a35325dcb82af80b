//! The end of a run that cannot end by itself.

use std::fmt;
use std::fs::File;
use std::io::Write as _;
use std::mem::ManuallyDrop;
use std::os::fd::FromRawFd as _;
use std::sync::atomic::Ordering;

use super::child::{IS_CHILD, IS_OVERDUE};
use super::forks::GIVEN_UP;
use super::layout::TEST_STDERR;

/// Prints a line that cannot wait for the end of the run.
pub fn print_now(text: fmt::Arguments<'_>) {
    eprintln!("{text}");
    print_for_child(text);
}

/// In a process for isolated runs, prints a line to the standard error of the test.
pub(super) fn print_for_child(text: fmt::Arguments<'_>) {
    if IS_CHILD.load(Ordering::Relaxed) {
        // SAFETY: `fix_addresses` has opened the descriptor, and nothing closes it. Without it, the write fails.
        let terminal = ManuallyDrop::new(unsafe { File::from_raw_fd(TEST_STDERR) });
        let _ = writeln!(&*terminal, "{text}");
    }
}

/// Returns whether the run of this process has exceeded its limit of real time, and is about to be killed.
pub fn is_overdue() -> bool {
    IS_OVERDUE.load(Ordering::Relaxed)
}

/// Calls `explain` and ends this process, because a computation does not end. If `explain` waits for a lock that the
/// computation holds, an alarm ends the process.
pub fn exit_unfinished(explain: impl FnOnce()) -> ! {
    const EXPLAIN_S_MAX: u32 = 120;
    if !IS_CHILD.load(Ordering::Relaxed) {
        // SAFETY: the call takes only a number. A child needs none, because its parent kills it.
        unsafe { libc::alarm(EXPLAIN_S_MAX) };
    }
    explain();
    if !IS_CHILD.load(Ordering::Relaxed) {
        std::process::abort();
    }
    // SAFETY: the call ends the process.
    unsafe { libc::_exit(GIVEN_UP) }
}
