//! The calls of unmodified programs: system calls, and functions of libc.
//!
//! A *handler* is a safe function that takes the calling thread and typed arguments, and returns a `Result`. It reaches
//! the caller's memory through [`memory`](crate::memory). Each file here has the handlers of one group of system calls,
//! and [`table`] gives them their numbers and their names in libc. [`functions`] has the rest of libc, with a table of
//! the same kind. [`entry`] generates the code of both tables. Calls with options, such as `prctl`, have [`rows`] for them.
//!
//! On a simulated thread (a thread of an unmodified program), a function of libc calls its handler; an unsupported
//! function fails the run, which names it. On every other thread, the real function is called.

#![allow(clippy::unnecessary_wraps, reason = "each handler returns a `Result`")]

mod children;
mod credentials;
mod descriptors;
mod entry;
mod epoll;
mod eventfd;
#[cfg(test)]
mod exported;
mod fcntl;
mod files;
pub(super) mod functions;
pub(super) mod futex;
mod handler;
mod identity;
mod insta;
mod interfaces;
mod ioctl;
pub(super) mod limits;
mod memory;
mod parker;
mod pipe;
mod poll;
pub(super) mod process;
pub(super) mod processors;
#[cfg(all(test, target_arch = "x86_64"))]
mod reference;
pub(super) mod remote;
pub(super) mod rows;
mod scheduling;
pub(super) mod semaphores;
pub(super) mod shared_memory;
mod signals;
mod sockets;
mod table;
mod terminals;
mod time;
mod timerfd;
mod timers;
mod usage;

use tumult_interpose::{self as interpose, Assumption, Hooks, Hosting};
use tumult_runtime::runtime::{self, Cause};

use super::busy;
use super::process::since_boot;
use super::thread::{Thread, me};
use super::wait::{self, Deadline};

pub(super) use entry::{counted, panicked};
pub(super) use functions::stdio;

/// Answers to libc calls on simulated threads, as far as the calls of native processes are answered too.
pub(super) static ANSWERS: Hooks = Hooks {
    monotonic_ns: || {
        me().inspect(|me| busy::throttle_clock_reads(me));
        since_boot((runtime::ANSWERS.monotonic_ns)())
    },
    realtime_ns: || {
        me().inspect(|me| busy::throttle_clock_reads(me));
        (runtime::ANSWERS.realtime_ns)()
    },
    blocking_sleep: wait::sleep_ns,
    hosting: Some(&HOSTING),
    ..runtime::ANSWERS
};

/// Answers to calls that only simulated threads get, for functions that `tumult_interpose` defines.
static HOSTING: Hosting = Hosting {
    pthread_create: functions::threads::pthread_create,
    monotonic_ns: || {
        // insta reads the clock only to limit the time for a diff.
        if me().is_some_and(insta::is_asserting) {
            return Some((0, 0));
        }
        // A recorded run notes each read of the clock, which this path does not do.
        let mut world = runtime::try_current()?.world.try_borrow_mut().ok().filter(|w| !w.core.trace.records())?;
        runtime::read_clock(&mut world, |clock, now| {
            // A thread that has read the clock so often may have to wait first.
            let is_steady = clock.steady_reads() > 0;
            let reading = is_steady.then(|| since_boot(clock.read_monotonic(now)))?;
            Some((reading, if clock.tick_us > 0 { 0 } else { clock.steady_reads() }))
        })
    },
    sleep_until: |wall_ns| {
        let me = me().expect("only simulated threads have these hooks");
        let _ =
            counted(me, || Ok(wait::until_time(me, "clock_nanosleep", Some(Deadline::Wall(wall_ns)), |_| None::<()>)));
    },
    cpu_ns: |clock| interpose::outside(|| usage::read_cpu_clock(me()?, clock)),
    syscall: entry::by_number,
};

/// Fails the run because the simulation does not support a call. The thread does not continue.
pub(super) fn refuse(me: &Thread, call: &str) -> ! {
    let used = match &me.process.remote {
        Some(remote) => {
            crate::inspection::note_failure(runtime::executables::Limit::Unsupported(call.to_owned()));
            format!("`{}` used", remote.executable())
        }
        None => "the program called libc's".to_owned(),
    };
    let message = format!(
        "{used} {call}, which the simulation does not support; docs/reference/calls.md lists the supported functions"
    );
    runtime::current().fail(Cause::Error { message }, Some(me.process.id));
    me.stop()
}

/// Returns all functions that are defined in this module, with their names.
fn defined() -> Vec<entry::Definition> {
    [table::defined(), functions::defined()].concat()
}

/// Checks that the whole program uses the functions defined here, and examines the details on which they rely.
///
/// # Errors
/// Names a function for which the program uses another definition.
pub fn check() -> Result<(), tumult_base::Error> {
    use std::sync::atomic::{AtomicBool, Ordering};
    static CHECKED: AtomicBool = AtomicBool::new(false);
    if !interpose::original_static(&CHECKED).load(Ordering::Relaxed) {
        interpose::check_each(&defined())?;
        // Without a use, the linker would drop these weak definitions.
        std::hint::black_box(functions::recent::defined());
        interpose::outside(verify_assumptions);
        CHECKED.store(true, Ordering::Relaxed);
    }
    Ok(())
}

/// Makes the examinations that would change a run, or that a simulated thread cannot make.
fn verify_assumptions() {
    Assumption::Parker.verify(parker::value_while_parked() == Some(parker::PARKED));
    Assumption::LibcLocks.verify(functions::locks::layout::is_known());
    Assumption::SpawnActions.verify(functions::spawn::has_known_layout());
    interpose::verify_malloc();
    interpose::verify_panics();
    crate::arch::traps::verify_assumptions();
}

/// Fails the run like [`refuse`] if `call` relies on an assumption about glibc that does not hold.
fn require(me: &Thread, assumption: Assumption, call: &str) {
    if !assumption.holds() {
        interpose::outside(|| refuse(me, &format!("{call} of an unknown version of glibc")));
    }
}
