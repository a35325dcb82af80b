//! Ends the run of a test that declares a process which this platform cannot run.

use crate::linux;
use crate::sim::RunFailed;
use tumult_base::{OrPanic as _, Time};
use tumult_runtime::runtime::{self, Cause, Failure};

/// Returns if this build can run unmodified programs.
///
/// A missing feature is a mistake on every platform, so it always panics.
#[track_caller]
pub(crate) fn require_programs() {
    if cfg!(feature = "programs") && !linux::IS_AVAILABLE {
        refuse("unmodified programs need x86-64 or AArch64 Linux with glibc");
    }
    linux::check().or_panic();
}

/// Skips the calling test if this platform cannot run executables.
///
/// Declaring a process with [`command`](super::command) does the same. Call this function before code that would fail
/// first, for example because it looks for an installed server.
///
/// ```
/// fn starts(sim: &mut tumult_sim::Sim) {
///     tumult_sim::process::require_executables();
///     let server = std::env::var("SERVER").expect("CI sets SERVER");
///     sim.client("server", tumult_sim::process::command(server).arg("--version"));
///     sim.run();
/// }
/// ```
///
/// # Panics
/// On such a platform, panics outside a test with one of tumult's attributes.
#[cfg(feature = "executables")]
#[track_caller]
pub fn require_executables() {
    if !tumult_executables::IS_AVAILABLE {
        refuse("executables need x86-64 Linux with glibc");
    }
}

#[track_caller]
fn refuse(need: &str) -> ! {
    let message = runtime::unsupported(need);
    let Some(run) = runtime::try_current().filter(|run| run.is_in_search.get()) else {
        panic!("failed to declare a process: {message}")
    };
    let cause = Cause::Unsupported { message };
    // In a process, the unwinding alone would count as its panic.
    run.fail(cause.clone(), None);
    std::panic::resume_unwind(Box::new(RunFailed(Failure { cause, at: Time::ZERO, process: None })))
}
