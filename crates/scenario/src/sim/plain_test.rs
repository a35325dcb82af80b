//! Waits for a test that was not written for a simulation, and so has no limit of virtual time.
//!
//! Virtual time is free, so neither sleeping nor working is a hang. A test that wakes again and again does hang.

use std::rc::Rc;
use std::time::Duration;

use super::{PlannedFaultInternals as _, Process, Sim, SimConfig};
use tumult_base::Time;
use tumult_kernel::process::Exit;
use tumult_runtime::runtime::executables::LONG_WAITS;
use tumult_runtime::task::{Until, run_until};

/// The time after which a test can count as hung. Servers keep a run busy forever, so a test beside them also hangs when its
/// machine has done nothing for this time.
pub const FREE_TIME: Duration = Duration::from_secs(300);
/// A test hangs when it has exceeded both a time and a number of wake-ups.
const LIMITS: &[(Duration, u64)] = &[(FREE_TIME, 50_000)];
/// The same in a search, many of whose runs poll for something that the fault has lost. The first time exceeds its delays,
/// and the second one the usual leases.
const LIMITS_IF_DISTURBED: &[(Duration, u64)] = &[(Duration::from_secs(100), 50_000), (Duration::from_mins(11), 500)];
/// A wake-up follows at least this time in which nothing runs. Threads that work together pause for less.
const IDLE_MIN: Duration = Duration::from_micros(500);
/// The time in which an interrupted suite can print its failures.
const GRACE: Duration = Duration::from_secs(5);

impl Sim {
    /// Makes `process` the plain test.
    pub(super) fn declare_test(&mut self, process: Process) {
        self.run.executables.borrow_mut().tested.process = Some(process);
        self.spare(process);
    }

    /// Runs until the clients have finished, and fails the run if the test hangs or exceeds its `timeout`.
    pub(super) fn await_test(&mut self, timeout: Option<Duration>) {
        self.start();
        let run = Rc::clone(&self.run);
        let Some(test) = run.executables.borrow().tested.process.filter(|_| !self.has_failed()) else { return };
        let limit = run.world.borrow().processes.get(test).since + timeout.unwrap_or(LONG_WAITS.end);
        let (mut hangs, can_skip_rest) = (self.hang_detector(test), self.recovery_detector(test));
        let is_waiting = || run.world.borrow().clients_left > 0 && !run.failed.get();
        let until = Until::Condition(&mut || timeout.is_none() && hangs() || !is_waiting() || can_skip_rest());
        // Only the runs of a search have more in common than their startup, and so take a later snapshot.
        if self.has_searched_fault() || self.config.search.inspection.is_some() {
            self.execute(limit, until)
        } else {
            run_until(&run, limit, until)
        };
        if is_waiting() && can_skip_rest() {
            self.interrupt(test);
        } else if is_waiting() {
            self.time_limit(self.now().since_start());
            self.advance(Until::Clients);
        }
        self.time_limit(self.now().since_start() + SimConfig::default().time_limit);
    }

    /// Returns a function that must be called after each instant, and says whether the test hangs.
    fn hang_detector(&self, test: Process) -> impl FnMut() -> bool + use<> {
        let (run, has_servers) = (Rc::clone(&self.run), self.processes().len() > 1);
        let limits = if self.has_searched_fault() { LIMITS_IF_DISTURBED } else { LIMITS };
        let (mut wake_ups, mut last, mut polls) = (0, Time::ZERO, None);
        move || {
            let (world, waits) = (run.world.borrow(), run.executables.borrow());
            let sleeps = waits.counters.long_waits_begun > waits.counters.long_waits_ended;
            if has_servers && polls.replace(world.processes.get(test).polls) == polls {
                return !sleeps && world.processes.get(test).is_alive() && world.now() > last + FREE_TIME;
            }
            let idle = world.now().saturating_since(std::mem::replace(&mut last, world.now()));
            // A long wait counts once, whatever other threads do meanwhile.
            wake_ups += u64::from(idle >= IDLE_MIN && !sleeps);
            limits
                .iter()
                .any(|(time, count)| last.since_start() > *time && wake_ups + waits.counters.long_waits_ended > *count)
        }
    }

    /// Returns a function that says whether a whole test of a suite has passed since the faults of a search.
    fn recovery_detector(&self, test: Process) -> impl Fn() -> bool + use<> {
        let (run, hooks) = (Rc::clone(&self.run), Rc::clone(&self.hooks));
        move || {
            let (state, injector) = (&run.executables.borrow().test, hooks.injector.borrow());
            let ([.., (begun, _), (_, true)], true) = (&state.outcome.results[..], state.may_fail) else {
                return false;
            };
            let mut faults = injector.outcomes().iter().filter(|it| it.fault.is_searched());
            // Children may run tests in parallel.
            let is_alone = || run.programs.borrow().iter().all(|programs| programs.children(test).is_empty());
            faults.all(|it| it.injected_at.is_some_and(|at| at + it.fault.lasts.unwrap_or_default() <= *begun))
                && is_alone()
        }
    }

    /// Ends a suite early. One that has failed says why first.
    fn interrupt(&mut self, test: Process) {
        self.run.executables.borrow_mut().test.outcome.is_interrupted = true;
        if self.run.executables.borrow().test.has_failed() {
            let programs = self.run.programs.borrow().clone();
            programs.inspect(|programs| programs.interrupt(test));
            self.execute(self.now() + GRACE, Until::Clients);
        }
        self.run.world.borrow_mut().end(test, Exit::Finished);
    }

    /// Ends the faults, and gives the machines that they have hit as much time to recover as the startup has taken.
    pub(super) fn recover_from_faults(&mut self) {
        const MARGIN: Duration = Duration::from_secs(2);
        self.heal_faults();
        if self.await_lifted_faults() && self.fault_outcomes().iter().any(|it| it.injected_at.is_some()) {
            self.advance_to(self.now() + self.ready_at().since_start() + MARGIN);
        }
    }
}
