//! The limit for a thread that computes without a system call.

use std::time::Duration;

use tumult_interpose::fork;
use tumult_linux::inspection;
use tumult_linux::remote::Remote as _;
use tumult_runtime::runtime::executables::Limit;
use tumult_runtime::runtime::{self, Cause, busy_thread};

use crate::confinement::TICK;
use crate::spins::Spin;
use crate::stacks::Samples;
use crate::thread::Thread;

/// The factor by which the hooks of an instrumented build slow code down, roughly.
const SLOWDOWN: u64 = 10;
/// The CPU time after which a computation beside other threads gets an instrumented build.
const SHORT_LIMIT: Duration = Duration::from_secs(2);
/// The same for a run that repeats a failing one, which may have kept the limit narrowly.
const REPEATED_LIMIT: Duration = Duration::from_secs(8);

/// The work of a thread since the last system call that has [ended](Thread::computes_beyond) a computation.
#[derive(Default)]
pub(crate) struct Computation {
    pub(crate) spin: Spin,
    /// Number of ticks since virtual time has last passed. The first one can come at once, so it counts for nothing.
    pub(crate) ticks: u32,
    /// The CPU time for which the slices of an instrumented program count.
    slices: Duration,
    samples: Samples,
}

impl Computation {
    pub(crate) fn count_tick(&mut self, thread: &Thread) {
        thread.check_limits(TICK * self.ticks, TICK, &mut self.samples);
        self.ticks += 1;
    }

    /// Suspends a spinning thread. It takes a tick to notice a wait, and single steps to prove it, so a run with many waits is
    /// faster in an instrumented build.
    pub(crate) fn wait(&mut self, thread: &Thread) {
        self.ticks = 0;
        if thread.short_limit().is_some() {
            let total = runtime::current().executables.borrow().counters.spin_time + TICK + self.spin.time_of_proof();
            runtime::current().executables.borrow_mut().counters.spin_time = total;
            thread.check_limits(total, Duration::ZERO, &mut self.samples);
        }
        self.spin.waited_us = thread.proxy.spin(self.spin.waited_us);
    }

    /// Slices take virtual time, so real time must not decide in which of them the run ends.
    pub(crate) fn count_slice(&mut self, thread: &Thread) {
        let step = Duration::from_micros(SLOWDOWN * thread.slice_us());
        (self.slices, self.ticks) = (self.slices + step, 0);
        thread.check_limits(self.slices, step, &mut self.samples);
    }
}

impl Thread {
    /// Returns whether the process has more threads than those of a harness and its test.
    pub(crate) fn may_wait_for_others(&self) -> bool {
        runtime::harness::Harness::has_further_threads(self.proxy.threads() as u32)
    }

    /// Returns whether a computation goes on after this call. The loop of a test that waits for another thread may allocate
    /// memory and draw random numbers.
    pub(crate) fn computes_beyond(&self, call: libc::c_long) -> bool {
        use libc::{SYS_brk, SYS_getrandom, SYS_madvise, SYS_mmap, SYS_mprotect, SYS_mremap, SYS_munmap};
        [SYS_brk, SYS_getrandom, SYS_madvise, SYS_mmap, SYS_mprotect, SYS_mremap, SYS_munmap].contains(&call)
            && self.may_wait_for_others()
            && self.proxy.is_ordinary_program()
            && !runtime::current().executables.borrow().harness.tests.is_empty()
    }

    fn short_limit(&self) -> Option<Duration> {
        let run = runtime::current().executables.borrow();
        let limit = if run.setup.is_repeated { REPEATED_LIMIT } else { SHORT_LIMIT };
        (run.setup.may_instrument && self.may_wait_for_others()).then_some(limit)
    }

    /// Warns of a thread that has `computed` for long, and fails the run at the limit of the watchdog. Call it after each `step`.
    fn check_limits(&self, computed: Duration, step: Duration, samples: &mut Samples) {
        let Some((warn, abort)) = busy_thread::limits() else { return };
        let abort = self.short_limit().map_or(abort, |short| short.min(abort));
        let describe = |limit: Duration| {
            let seconds = limit.as_secs_f64();
            format!(
                "a thread of `{}` has made no system call for {seconds} s of CPU time; a loop that \
                 counts while it waits for another thread must yield or sleep (TUMULT_WATCHDOG sets the limit)",
                self.process.executable()
            )
        };
        if computed + step * Samples::NEEDED >= abort {
            samples.add(self);
        }
        if computed >= abort.max(TICK) {
            inspection::note_loop(samples.usual_frames());
            inspection::note_failure(Limit::Watchdog(abort));
            self.proxy.fail_with(Cause::Watchdog { message: describe(abort) });
        }
        if computed.checked_sub(warn.max(TICK)).is_some_and(|late| late < step) {
            // The place depends on real time, so the failure, which a replay compares, must not name it.
            fork::print_now(format_args!("tumult: {}; it is at {}", describe(warn), self.place()));
        }
    }
}
