//! Traps for operations that bypass libc: direct system calls, reads of the processor's time stamp counter,
//! and loops that wait for another thread without a call.
//!
//! The kernel traps the first two for the kernel thread that executes the hosted threads, and they are handled like calls
//! through libc: simulated, or rejected with an error that names them. So simulated code cannot reach the OS.
//! `TUMULT_TRAPS=off` disables the traps, which valgrind requires: its own system calls come from the same places as
//! those of the program and would be mistaken for them.
//!
//! Other code on that thread (the simulator) gets the real result, at a cost of some microseconds. The traps are off
//! whenever the test itself runs.

mod audit;
mod calls;
mod handler;
mod spins;
mod steps;
mod tsc;

pub(crate) use audit::prepare_audit;
pub use audit::{audit, can_be_undone};

/// Whether the real system calls of a run can be audited.
pub(crate) const CAN_AUDIT: bool = true;

/// Examines the parts of the kernel and of glibc that the traps need. The calling thread has no traps.
pub(crate) fn verify_assumptions() {
    if tumult_interpose::has_traps() {
        tumult_interpose::Assumption::CallTraps.verify(calls::turn_off());
        // std ignores this signal before `main`.
        audit::signal_return(libc::SIGPIPE);
    }
}

/// Enables the traps for the calling kernel thread, until [`end`]. On older kernels the operations stay real;
/// docs/reference/limits.md lists the required versions.
pub(crate) fn begin() {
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
pub(crate) fn join() {
    if tumult_interpose::has_traps() {
        trap();
    }
}

fn trap() {
    tumult_interpose::outside(|| {
        calls::trap();
        tsc::trap();
    });
}

/// Lets the end of a thread read the time-stamp counter, on its own kernel thread. That one has inherited the trap, and it
/// blocks all signals.
pub(crate) fn leave() {
    tsc::release();
}

/// Disables the traps for the calling kernel thread. New child processes would inherit them, and each reading of the
/// real clock would take some microseconds.
pub(crate) fn end() {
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
pub(crate) fn request_spin_check(kernel_thread: i32, intervals: u64, is_long: bool) {
    spins::announce(intervals, is_long);
    #[expect(clippy::disallowed_methods, reason = "the real ID, for a real signal")]
    let process = std::process::id();
    // SAFETY: the signal is ignored unless its handler is installed.
    unsafe { libc::syscall(libc::SYS_tgkill, process, kernel_thread, steps::REQUEST) };
}
