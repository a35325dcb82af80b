//! The limit for a thread that computes without a system call.

use std::time::Duration;

use tumult_interpose::fork;
use tumult_linux::inspection;
use tumult_linux::remote::Remote as _;
use tumult_runtime::runtime::busy_thread;
use tumult_runtime::runtime::executables::Limit;

use crate::confinement::TICK;
use crate::stacks::Samples;
use crate::thread::Thread;

/// The limit for a computation if an instrumented build can follow, and if there are more threads than those of the harness and
/// the test. The thread may be waiting for one of them.
const SHORT_LIMIT: Duration = Duration::from_secs(2);
const THREADS_OF_HARNESS: u64 = 2;
/// Number of stacks before the limit that are compared to find the loop.
const SAMPLES: u32 = 32;

impl Thread {
    /// Warns of a thread that has computed without a call for many `steps`, and fails the run at the limit of the watchdog.
    pub(crate) fn check_limits(&self, steps: u32, step: Duration, samples: &mut Samples) {
        let Some((warn, abort)) = busy_thread::limits() else { return };
        let may_instrument = tumult_runtime::runtime::current().executables.borrow().may_instrument;
        let abort =
            if may_instrument && self.proxy.threads() > THREADS_OF_HARNESS { abort.min(SHORT_LIMIT) } else { abort };
        let describe = |limit: Duration| {
            let seconds = limit.as_secs_f64();
            format!(
                "a thread of `{}` has made no system call for {seconds} s of CPU time; a loop that \
                 counts while it waits for another thread must yield or sleep (TUMULT_WATCHDOG sets the limit)",
                self.process.executable()
            )
        };
        let computed = step * steps;
        if computed + step * SAMPLES >= abort {
            samples.add(self);
        }
        if computed >= abort.max(TICK) {
            inspection::note_loop(samples.take_common());
            inspection::note_failure(Limit::Watchdog(abort));
            self.proxy.fail(describe(abort));
        }
        if computed.checked_sub(warn.max(TICK)).is_some_and(|late| late < step) {
            // The place depends on real time, so the failure, which a replay compares, must not name it.
            fork::print_now(format_args!("tumult: {}; it is at {}", describe(warn), self.place()));
        }
    }
}
