//! The option `faults = ["slow-threads"]` of a test with a simulation.

use std::time::Duration;

use super::{Process, Sim};
use crate::fault::Fault;
use tumult_runtime::runtime::Cause;

/// The limit for stalls that the option `slow-threads` allows.
pub(crate) const LONGEST_STALL: Duration = Duration::from_millis(128);

/// The state of the option in one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SlowThreads {
    Off,
    /// No unmodified program was declared yet.
    Unused,
    Used,
}

impl Sim {
    /// Calls `test`, and plans the fault `slow-threads` for each unmodified program that it declares.
    #[doc(hidden)]
    pub fn with_slow_threads(&mut self, test: fn(&mut Self)) {
        self.begin_slow_threads();
        test(self);
        self.end_slow_threads();
    }

    pub(crate) const fn begin_slow_threads(&mut self) {
        self.slow_threads = SlowThreads::Unused;
    }

    pub(crate) fn end_slow_threads(&self) {
        if self.slow_threads == SlowThreads::Unused {
            let message = "the option `slow-threads` has no effect, because only unmodified programs have threads, and the \
                           test declares none; remove the option, or use `Fault::pause`";
            self.run.fail(Cause::Setup { message: message.into() }, None);
        }
    }

    /// Applies the option to an unmodified program that was just declared.
    pub(super) fn apply_slow_threads(&mut self, program: Process) {
        if self.slow_threads != SlowThreads::Off {
            self.slow_threads = SlowThreads::Used;
            let fault = Fault::slow_threads(program, LONGEST_STALL);
            if self.started { self.fault(fault) } else { self.offer_fault(&fault) }
        }
    }
}
