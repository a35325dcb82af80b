//! Methods of [`Sim`] that run the simulation: to its end, for a duration, or until a condition is true.

use std::rc::Rc;
use std::time::Duration;

use super::{Report, Sim};
use tumult_base::{Fired, Time, VariedChoices as _};
use tumult_runtime::runtime::{Cause, Failure};
use tumult_runtime::task::{Stop, Until, deadlock, table};

impl Sim {
    /// Runs until all client processes have finished, or until no event is left.
    ///
    /// # Panics
    /// Panics with the failure if the run fails. Under `#[tumult_sim::test]` the report is printed instead.
    #[track_caller]
    pub fn run(&mut self) -> Report {
        match self.try_run() {
            Ok(report) => report,
            Err(failure) => self.unwind(failure),
        }
    }

    /// Runs like [`run`](Self::run), and returns a failure as a value.
    ///
    /// # Errors
    /// Returns the failure if the run fails.
    ///
    /// # Panics
    /// Panics if the simulation has already run.
    #[track_caller]
    pub fn try_run(&mut self) -> Result<Report, Failure> {
        self.refuse_second_run();
        self.start();
        if self.flows.is_empty() {
            self.take_triggers_of_run().inspect(|triggers| self.arm_triggers(triggers));
            if self.judge_recovery() {
                self.until_clients_finish();
            }
        } else {
            self.run_flows();
        }
        self.settle();
        // A system that has lost its quorum need not meet its deadlines either.
        if self.liveness.excused.is_none() {
            self.decide_deadlines();
        }
        self.finish()
    }

    /// Makes this simulation the current one of the thread. The first call starts all declared processes, and runs the
    /// start-up.
    pub(crate) fn start(&mut self) {
        self.guard.resume();
        if std::mem::replace(&mut self.started, true) {
            return;
        }
        self.declared_first = self.run.world.borrow().processes.len();
        let mut hits = self.config.choices.allowed_hits().into_iter().flatten();
        self.run.world.borrow_mut().sites.repeats_suspension = hits.any(Fired::is_suspension);
        let chosen = self.run.world.borrow_mut().choose(&self.config.choices_of_start_up());
        if let Err(name) = chosen {
            return self.refuse_unknown_process(&name);
        }
        self.tap_if_needed();
        self.set_stage();
        if !self.start_processes() {
            return;
        }
        self.prepare_operations();
        self.watch_children_for_crashes();
        self.run.executables.borrow_mut().test.may_fail = self.disturbs_clients() && !self.config.search.must_pass;
        self.draw_overlap();
        self.arm_faults();
        if self.config.search.features {
            self.liveness.states.note_values(&self.run);
        }
        self.boundary();
        self.instruct_clients();
    }

    /// Decides whether work overlaps, once the start-up is over. Runs of models alone keep their traces.
    pub(super) fn draw_overlap(&self) {
        if self.started && self.has_programs {
            self.run.world.borrow_mut().draw_overlap();
        }
    }

    /// Fails the run, because its choices contain this name.
    pub(super) fn refuse_unknown_process(&self, name: &str) {
        let message = format!(
            "cannot replay: the token names the process `{name}`, which the test does not declare; the test was changed \
             since the token was made, so run it without the token"
        );
        self.run.fail(Cause::Setup { message }, None);
    }

    /// Whether a client process is declared.
    pub(super) fn has_clients(&self) -> bool {
        self.run.world.borrow().processes.iter().any(|(_, p)| p.is_client)
    }

    fn until_clients_finish(&mut self) {
        if self.has_clients() {
            self.advance(Until::Clients);
        } else {
            // Without clients, the run ends when no event is left.
            self.execute(self.limit(), Until::Limit);
        }
    }

    /// Runs until the end that `until` describes. The run fails if no event is left before, or at the time limit.
    /// Returns whether that end was reached.
    pub(super) fn advance(&mut self, until: Until<'_>) -> bool {
        match self.execute(self.limit(), until) {
            Stop::Done => return true,
            Stop::Failed => {}
            Stop::Empty => deadlock(&self.run),
            Stop::Reached => {
                let waiting = self.run.world.borrow().unfinished_client();
                self.run.fail(Cause::TimeLimit { tasks: table(&self.run) }, waiting);
            }
        }
        false
    }

    fn limit(&self) -> Time {
        Time::ZERO + self.config.time_limit
    }

    /// Runs the simulation for `duration` of virtual time and pauses it. The test can then read observed state, plan
    /// faults, declare processes, and continue with this function, [`run_until`](Self::run_until) or [`run`](Self::run).
    ///
    /// ```
    /// use std::time::Duration;
    /// use tumult_sim::{Fault, Sim, time::sleep};
    ///
    /// let mut sim = Sim::new(1);
    /// let ticks = sim.observe("ticks", 0);
    /// let counted = ticks.clone();
    /// let clock = sim.process("clock", move || {
    ///     let ticks = counted.clone();
    ///     async move {
    ///         loop {
    ///             sleep(Duration::from_secs(1)).await;
    ///             ticks.update(|ticks| *ticks += 1);
    ///         }
    ///     }
    /// });
    ///
    /// sim.run_for(Duration::from_millis(3500));
    /// assert_eq!(ticks.read(|ticks| *ticks), 3);
    ///
    /// sim.fault(Fault::kill(clock));
    /// sim.run_for(Duration::from_secs(10));
    /// assert_eq!(ticks.read(|ticks| *ticks), 3);
    /// ```
    ///
    /// The first call runs the [startup](Self::ready_on_port) before `duration` begins.
    ///
    /// Invariants that are declared with [`at_end`](Self::at_end) are checked by [`run`](Self::run), and at the end of a
    /// test under `#[tumult_sim::test]`.
    ///
    /// # Panics
    /// Panics with the failure if the run fails, or if the simulation has run to its end already.
    #[track_caller]
    pub fn run_for(&mut self, duration: Duration) {
        self.refuse_second_run();
        self.start();
        let until = self.now() + duration;
        if !self.advance_to(until) {
            self.raise_failure();
        }
    }

    /// Runs the simulation until `condition` is true and pauses it, as [`run_for`](Self::run_for) does. The condition is
    /// evaluated between two instants of virtual time. It can read observed state.
    ///
    /// # Panics
    /// Panics with the failure if the run fails, if the condition is still false when no event is left or at the
    /// [time limit](Self::time_limit), or if the simulation has run to its end already.
    #[track_caller]
    pub fn run_until(&mut self, mut condition: impl FnMut() -> bool) {
        self.refuse_second_run();
        self.start();
        if !self.advance(Until::Condition(&mut condition)) {
            self.raise_failure();
        }
    }

    #[track_caller]
    fn refuse_second_run(&self) {
        assert!(!self.finished, "failed to run: this simulation has run already; create another one");
    }

    #[track_caller]
    fn raise_failure(&self) -> ! {
        self.unwind(self.run.failure().expect("the run has failed"))
    }

    /// Runs until `limit`, whether or not the client processes have finished. Returns false if the run has failed.
    pub(crate) fn advance_to(&mut self, limit: Time) -> bool {
        self.start();
        if self.execute(limit, Until::Limit) == Stop::Empty {
            self.run.world.borrow_mut().idle_until(limit);
        }
        !self.run.failed.get()
    }

    /// Checks the invariants that are due between two phases.
    pub(crate) fn boundary(&mut self) {
        let run = Rc::clone(&self.run);
        run.outside_any_process(|| self.hooks.boundary(false));
    }

    /// Ends the run: checks the invariants that are due at the end, and returns the report.
    pub(crate) fn finish(&mut self) -> Result<Report, Failure> {
        self.finished = true;
        self.settle_plan();
        if !self.run.failed.get() {
            let run = Rc::clone(&self.run);
            run.outside_any_process(|| self.hooks.boundary(true));
        }
        if let Some(failure) = self.run.failure() {
            return Err(failure);
        }
        let verdicts = (self.budget_excess(), self.liveness.excused.clone());
        let surprises = self.surprises();
        Ok(Report::new(
            &self.run.world.borrow(),
            self.hooks.checks.found(),
            self.extras.outputs.take(),
            verdicts,
            surprises,
        ))
    }
}
