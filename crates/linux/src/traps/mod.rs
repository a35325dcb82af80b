//! Traps for operations that bypass libc on x86-64: direct system calls, reads of the processor's time stamp counter,
//! and loops that wait for another thread without a call.
//!
//! The kernel traps the first two for the kernel thread that executes the hosted threads, and they are handled like calls
//! through libc: simulated, or rejected with an error that names them. So simulated code cannot reach the OS.
//! `TUMULT_TRAPS=off` disables the traps, which valgrind requires: its own system calls come from the same places as
//! those of the program and would be mistaken for them.
//!
//! Other code on that thread (the simulator) gets the real result, at a cost of some microseconds. The traps are off
//! whenever the test itself runs.

#[cfg(target_arch = "x86_64")]
mod audit;
#[cfg(target_arch = "x86_64")]
mod calls;
#[cfg(target_arch = "x86_64")]
mod handler;
#[cfg(target_arch = "x86_64")]
mod spins;
#[cfg(target_arch = "x86_64")]
mod steps;
#[cfg(target_arch = "x86_64")]
mod tsc;

#[cfg(target_arch = "x86_64")]
pub(crate) use audit::prepare_audit;
#[cfg(target_arch = "x86_64")]
pub use audit::{audit, can_be_undone};

/// Examines the parts of the kernel and of glibc that the traps need. The calling thread has no traps.
pub(super) fn verify_assumptions() {
    #[cfg(target_arch = "x86_64")]
    if tumult_interpose::has_traps() {
        tumult_interpose::Assumption::CallTraps.verify(calls::turn_off());
        // std ignores this signal before `main`.
        audit::signal_return(libc::SIGPIPE);
    }
}

/// Enables the traps for the calling kernel thread, until [`end`]. On older kernels the operations stay real;
/// docs/reference/limits.md lists the required versions.
#[cfg(target_arch = "x86_64")]
pub(super) fn begin() {
    if tumult_interpose::has_traps() {
        spins::prepare();
        tumult_interpose::audit::untrapped(|| {
            calls::HANDLER.install();
            tsc::HANDLER.install();
            steps::REQUESTED.install();
            steps::STEPPED.install();
            trap();
        });
    }
}

/// Enables the traps for another kernel thread of the run, which ends with the run.
#[cfg(target_arch = "x86_64")]
pub(super) fn join() {
    if tumult_interpose::has_traps() {
        trap();
    }
}

#[cfg(target_arch = "x86_64")]
fn trap() {
    tumult_interpose::outside(|| {
        calls::trap();
        tsc::trap();
    });
}

/// Lets the end of a thread read the time-stamp counter, on its own kernel thread. That one has inherited the trap, and it
/// blocks all signals.
#[cfg(target_arch = "x86_64")]
pub(super) fn leave() {
    tsc::release();
}

/// Disables the traps for the calling kernel thread. New child processes would inherit them, and each reading of the
/// real clock would take some microseconds.
#[cfg(target_arch = "x86_64")]
pub(super) fn end() {
    if tumult_interpose::has_traps() {
        tumult_interpose::audit::untrapped(|| {
            tsc::release();
            calls::release();
            steps::STEPPED.remove();
            steps::REQUESTED.remove();
            tsc::HANDLER.remove();
        });
        if !tumult_interpose::audit::is_on() {
            calls::HANDLER.remove();
        }
    }
}

/// Lets the hosted thread of a kernel thread yield if it is spinning. Its turn has lasted for `intervals` of the watchdog,
/// and `is_long` if that was a second of CPU time. Without traps, the signal has no effect.
#[cfg(target_arch = "x86_64")]
pub(super) fn request_spin_check(kernel_thread: i32, intervals: u64, is_long: bool) {
    spins::announce(intervals, is_long);
    #[expect(clippy::disallowed_methods, reason = "the real ID, for a real signal")]
    let process = std::process::id();
    // SAFETY: the signal is ignored unless its handler is installed.
    unsafe { libc::syscall(libc::SYS_tgkill, process, kernel_thread, steps::REQUEST) };
}

/// Does nothing.
#[cfg(not(target_arch = "x86_64"))]
pub(super) const fn request_spin_check(_: i32, _: u64, _: bool) {}

/// Does nothing: other architectures have no traps.
#[cfg(not(target_arch = "x86_64"))]
pub(super) const fn begin() {}

/// Does nothing.
#[cfg(not(target_arch = "x86_64"))]
pub(super) const fn join() {}

/// Does nothing.
#[cfg(not(target_arch = "x86_64"))]
pub(super) const fn leave() {}

/// Does nothing.
#[cfg(not(target_arch = "x86_64"))]
pub(super) const fn end() {}

/// Does nothing.
#[cfg(not(target_arch = "x86_64"))]
pub const fn prepare_audit() {}

/// Does nothing.
#[cfg(not(target_arch = "x86_64"))]
pub const fn audit() {}

/// Returns false, as no run is audited.
#[cfg(not(target_arch = "x86_64"))]
pub const fn can_be_undone() -> bool {
    false
}
