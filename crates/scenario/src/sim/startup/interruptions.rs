//! The faults that wait for a request of the start-up. They are armed before it, and end with it.

use std::time::Duration;

use super::crashes::as_start_up_cycle;
use super::supervisor::INTERVAL;
use crate::fault::PlannedFault;
use crate::sim::{PlannedFaultInternals as _, Process, Sim, SimConfig};
use tumult_base::{Time, VecMap};

/// The time after which a fault without a duration is healed, since the start-up waits for that.
const LASTS_MAX: Duration = Duration::from_secs(60);

/// The state of a start-up that concerns its requests.
#[derive(Default)]
pub(in crate::sim) struct Interruptions {
    /// Number of its writes to connections, once it has ended.
    pub(in crate::sim) writes: u64,
    ready_at: VecMap<Process, Time>,
    /// The arguments of [`Sim::spare_startup`].
    spared: Vec<Process>,
}

impl SimConfig {
    /// Returns the faults of the given plan that occur during the start-up.
    pub(in crate::sim) fn start_up_faults(&self) -> impl Iterator<Item = &PlannedFault> {
        self.plan.iter().flatten().filter(|fault| fault.is_of_startup() || as_start_up_cycle(fault).is_some())
    }

    /// Returns whether a search has added one of them.
    pub(in crate::sim) fn moves_start_up(&self) -> bool {
        self.start_up_faults().any(PlannedFault::is_searched)
    }
}

impl Sim {
    /// Keeps searches from disturbing the requests that `process` sends before it is [ready](Self::ready_on_port), as for a
    /// process that only loads test data. The server presets do this themselves. If the process runs a container image,
    /// the files that it has written by then also become durable.
    pub fn spare_startup(&mut self, process: Process) {
        self.startup.interruptions.spared.push(process);
    }

    /// Arms the faults that wait for a request of the start-up.
    pub(super) fn arm_interruptions(&mut self) {
        self.hooks.supervisor.borrow_mut().remember(&self.startup.conditions);
        // Any fault that waits for a request has turned the tap on.
        if self.run.world.borrow().net.tcp.common.tap.is_none() {
            return;
        }
        let mut own: Vec<PlannedFault> =
            self.faults.triggers.plan.as_ref().unwrap_or(&self.faults.declared).clone().into();
        own.extend(self.planned_triggers(&self.faults.triggers.faults));
        for fault in own.iter_mut().filter(|fault| self.config.search.early_faults.contains(&fault.id)) {
            fault.when.move_to_startup();
        }
        // The settings do not show whether this start-up has the faults of the test, so no other run can share it.
        if own.iter().any(PlannedFault::is_of_startup) && self.config.start_up_faults().next().is_none() {
            self.snapshots.resume = None;
        }
        let mut chosen = self.config.plan.clone().map_or(own, Vec::from);
        chosen.retain(PlannedFault::is_of_startup);
        self.arm(chosen, Time::ZERO);
    }

    /// Returns whether one of these faults has occurred.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.hooks.supervisor.borrow().is_active()
    }

    /// Runs an interrupted start-up for one interval, and then until no fault is active. Returns false if the run has failed.
    pub(super) fn supervise(&mut self) -> bool {
        // Each fault ends after its duration or after `LASTS_MAX`.
        loop {
            self.hooks.supervisor.borrow_mut().adopt(&self.run, &self.startup.conditions);
            if !self.advance_to(self.now() + INTERVAL) {
                return false;
            }
            let mut injector = self.hooks.injector.borrow_mut();
            if injector.quiet_since().is_none()
                && injector.settled_since().is_some_and(|at| at + LASTS_MAX <= self.now())
            {
                injector.heal_all(&mut self.run.world.borrow_mut());
            }
            let quiet_since = injector.quiet_since();
            drop(injector);
            self.hooks.supervisor.borrow_mut().check(&self.run, &mut self.startup.conditions, quiet_since);
            if quiet_since.is_some() || self.has_failed() {
                return !self.has_failed();
            }
        }
    }

    /// Notes the time for those of the `waiting` processes that have become ready.
    pub(super) fn note_ready(&mut self, mut waiting: Vec<Process>) {
        let now = self.now();
        waiting.retain(|process| !self.startup.conditions.contains_key(process));
        #[cfg(feature = "images")]
        for process in waiting.iter().filter(|process| self.startup.images.contains_key(process)) {
            // Its entry point has done the work of a preparation, which is durable. Only a fault can prevent that.
            if self.startup.interruptions.spared.contains(process) {
                _ = self.run.world.borrow_mut().disks.get_mut(*process).sync_disk();
            }
        }
        let unready = &self.run.executables.borrow().processes.unready;
        waiting.retain(|process| !unready.contains(process));
        self.startup.listeners.retain(|process| !unready.contains(process));
        self.startup.interruptions.ready_at.extend(waiting.into_iter().map(|process| (process, now)));
    }

    /// Returns how long a process with conditions has taken to become ready, unless the startup has faults.
    pub(in crate::sim) fn time_to_ready(&self, process: Process) -> Option<Duration> {
        let has_faults =
            self.config.start_up_cycle().is_some() || self.faults.plan.iter().any(PlannedFault::is_of_startup);
        let ready_at = self.startup.interruptions.ready_at.get(&process).filter(|_| !has_faults)?;
        let processes = &self.run.world.borrow().processes;
        let first = processes.ended_incarnations().iter().find(|incarnation| incarnation.process == process);
        Some(ready_at.saturating_since(first.map_or(processes.get(process).since, |first| first.from)))
    }

    /// Cancels the faults whose request has not come, because all processes are ready.
    pub(super) fn end_interruptions(&mut self) {
        self.startup.interruptions.writes = self.count_writes();
        if self.is_interrupted() || self.faults.plan.iter().any(PlannedFault::is_of_startup) {
            self.hooks.injector.borrow_mut().heal_all(&mut self.run.world.borrow_mut());
            self.hooks.supervisor.borrow_mut().dismiss(&self.run);
        }
    }

    /// Returns the servers whose start a search can interrupt, each with the time at which it was ready.
    pub(in crate::sim) fn searchable_starts(&self) -> Vec<(u32, Time)> {
        let (Interruptions { ready_at, spared, .. }, servers) = (&self.startup.interruptions, self.roles().servers);
        let searchable =
            ready_at.iter().filter(|(process, _)| servers.contains(&process.0) && !spared.contains(process));
        searchable.map(|(process, at)| (process.0, *at)).collect()
    }

    /// Returns the IDs of the declared faults whose request only the start-up has sent.
    pub(in crate::sim) fn early_faults(&self) -> Vec<String> {
        let writes = self.startup.interruptions.writes;
        // Beside random faults, such a fault may wait for a restart that this seed lacks.
        if writes == 0 || self.given_plan().is_some() || self.faults.has_random() {
            return vec![];
        }
        let mut injector = self.hooks.injector.borrow_mut();
        injector.read_requests(&mut self.run.world.borrow_mut());
        injector.due_only_before(writes).map(|fault| fault.id.clone()).collect()
    }
}
