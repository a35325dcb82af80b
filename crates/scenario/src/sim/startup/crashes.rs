//! The crash points of a start-up, and the power cycle at one of them.
//!
//! Its process must then become ready again.

use super::conditions::Conditions;
use crate::fault::{PlannedFault, What, When};
use crate::sim::{Process, Sim, SimConfig};
use tumult_base::Time;
use tumult_kernel::disk::CrashPoint;

/// The ID of the power cycle of a start-up. It precedes `e1`, the first fault that a search adds after the start-up.
pub const START_UP_CYCLE: &str = "e0";

/// The state of a start-up that concerns crash points.
#[derive(Default)]
pub(in crate::sim) struct Crashes {
    /// Whether the test has included the start-up in the search.
    is_searched: bool,
    /// The crash points, if the run collects them.
    pub(in crate::sim) points: Vec<CrashPoint>,
    /// The power cycle, until it has occurred.
    planned: Option<Cycle>,
}

struct Cycle {
    at: Time,
    process: Process,
    /// The conditions for its next start.
    conditions: Option<Conditions>,
}

/// Returns the time and the process of a fault, if it is the power cycle of a start-up.
pub(in crate::sim) fn as_start_up_cycle(fault: &PlannedFault) -> Option<(Time, &str)> {
    match (&fault.when, &fault.what) {
        (When::At(at), What::PowerCycle(process, _)) if fault.id == START_UP_CYCLE => Some((*at, process)),
        _ => None,
    }
}

impl SimConfig {
    /// Returns the fault of the given plan that occurs during the start-up.
    pub(in crate::sim) fn start_up_cycle(&self) -> Option<&PlannedFault> {
        self.plan.iter().flatten().find(|fault| as_start_up_cycle(fault).is_some())
    }
}

impl Sim {
    /// Sets whether a crash-point search also cuts the power during the [startup](Self::ready_on_port). Default: `false`.
    ///
    /// The process must then listen, print and pass its probes again, and processes that have not started wait for that.
    ///
    /// # Panics
    /// Panics if the simulation has started.
    #[track_caller]
    pub fn crash_first_start(&mut self, on: bool) {
        assert!(!self.started, "failed to set `crash_first_start`: the simulation has started; call it before the run");
        self.startup.crashes.is_searched = on;
    }

    /// Arms the power cycle of the start-up, if the plan has one.
    pub(super) fn arm_start_up_cycle(&mut self) {
        let Some(fault) = self.config.start_up_cycle().cloned() else { return };
        let (at, name) = as_start_up_cycle(&fault).expect("it was chosen so");
        // Arming refuses an unknown name.
        let process = self.run.world.borrow().processes.named(name);
        let conditions = process.and_then(|it| self.startup.conditions.get(&it)).and_then(Conditions::for_restart);
        self.startup.crashes.planned = process.map(|process| Cycle { at, process, conditions });
        self.arm(vec![fault], Time::ZERO);
    }

    /// Begins to collect the crash points of the start-up, if the search wants them.
    pub(super) fn survey_start_up(&self) {
        if self.startup.crashes.is_searched {
            self.collect_crash_points();
            self.run.world.borrow_mut().disks.begin_crash_points();
        }
    }

    /// Begins to collect crash points, if the search wants them. An audit needs none of ready-made servers, which have many.
    pub(in crate::sim) fn collect_crash_points(&self) {
        let Some(states) = self.config.search.crash_states else { return };
        let skipped = self.config.search.audit.map_or_default(|_| self.dependencies());
        self.run.world.borrow_mut().disks.collect_crash_points(states, &skipped);
    }

    /// Keeps the crash points of the start-up, which ends now.
    pub(super) fn end_survey_of_start_up(&mut self) {
        self.startup.crashes.points = self.take_crash_points().unwrap_or_default().points;
    }

    /// Returns the last instant before the power cycle, unless that is over.
    pub(super) fn instant_before_cycle(&self) -> Option<Time> {
        self.startup.crashes.planned.as_ref().map(|cycle| Time::from_nanos(cycle.at.as_nanos().saturating_sub(1)))
    }

    /// Runs the instant of the power cycle, and renews the conditions of its process. Returns false if the run has failed.
    pub(super) fn pass_cycle(&mut self) -> bool {
        let Cycle { at, process, conditions } = self.startup.crashes.planned.take().expect("the cycle is due");
        let incarnation = |sim: &Self| sim.run.world.borrow().processes.get(process).incarnation;
        let before = incarnation(self);
        // The process can print its line in the instant of its restart.
        if let Some(conditions) = &conditions {
            conditions.watch_output(&self.run, process);
        }
        if !self.advance_to(at.max(self.now())) {
            return false;
        }
        if let Some(mut conditions) = conditions.filter(|_| incarnation(self) != before) {
            conditions.functions = self.startup.conditions.remove(&process).unwrap_or_default().functions;
            conditions.start_waiting(&self.run, process);
            // An audit expects only that the process starts in the end, as when a lease has expired.
            if self.config.search.audit.is_some() {
                self.hooks.supervisor.borrow_mut().take_over(&self.run, process, conditions.declared.clone());
            }
            self.startup.conditions.insert(process, conditions);
        }
        true
    }
}
