//! Ends faults before their time, as at the end of DURING.
//!
//! A process that a fault has asked to stop gets the time to do so first. Healing can only restart a process that has ended,
//! and an early kill would blame it for the work that it has not finished.

use std::time::Duration;

use super::{INJECTOR_CUE, Injector, LIFT_CUE};
use tumult_base::{Effect, ProcessId, ProcessSet, Time};
use tumult_kernel::process::{Exit, State};
use tumult_kernel::world::World;

/// The reason for which a fault is skipped that was still waiting.
pub(crate) const LIFTED: &str = "the faults were lifted before it was due";

/// The interval at which a lifted fault checks whether its process has ended.
const INTERVAL: Duration = Duration::from_millis(100);
/// The time that a process gets to react to a signal without a duration. It is the grace period of Docker.
const REACTION: Duration = Duration::from_secs(10);
/// Maximum time for which a lifted fault waits for its process.
const WAIT_MAX: Duration = Duration::from_secs(3600);

impl Injector {
    /// Heals all active faults and cancels the pending ones. Some [may take longer](Self::is_lifting).
    pub(crate) fn heal_all(&mut self, world: &mut World) {
        self.settle(world);
        for n in 0..self.faults.len() {
            if self.outcomes[n].is_active() {
                self.lift(world, n);
            } else {
                self.cancel(world, n);
            }
        }
    }

    /// Repairs the processes of `core` and the links between them, and cancels the pending faults. All other effects of
    /// faults stay as they are until the end of the run. Faults of names and rules are healed, because they may affect
    /// any process.
    pub(crate) fn heal_core(&mut self, world: &mut World, core: &ProcessSet) {
        self.settle(world);
        for n in 0..self.faults.len() {
            if !self.outcomes[n].is_active() {
                self.cancel(world, n);
            } else if self.affects_process_of(n, core) {
                self.lift(world, n);
            }
        }
        world.net.heal_between(&mut world.core, core.clone());
        let failed = |state| matches!(state, State::Ended(exit) if exit != Exit::Finished);
        let failed: Vec<ProcessId> = world
            .processes
            .iter()
            .filter(|(p, cell)| core.contains(*p) && failed(cell.state))
            .map(|(p, _)| p)
            .collect();
        for process in failed {
            world.apply(&Effect::Restart(process));
        }
        self.frozen = true;
    }

    /// Cancels a fault that has not occurred yet.
    fn cancel(&mut self, world: &mut World, n: usize) {
        if self.outcomes[n].injected_at.is_none() && self.outcomes[n].skipped.is_none() {
            self.skip(world, n, LIFTED.into());
        }
    }

    /// Returns whether a lifted fault still waits for its process to stop, or for its operator.
    pub(crate) fn is_lifting(&self) -> bool {
        self.faults
            .iter()
            .zip(&self.outcomes)
            .any(|(armed, outcome)| armed.lifted_until.is_some() && outcome.is_active())
    }

    /// Heals an active fault as soon as possible.
    fn lift(&mut self, world: &mut World, n: usize) {
        if self.faults[n].compiled.is_operation() {
            self.faults[n].lifted_until = Some(Time::MAX);
        } else if self.faults[n].lifted_until.is_none() {
            let until = self.time_to_stop(world, n).unwrap_or(Time::ZERO);
            self.faults[n].lifted_until = Some(until.min(world.now() + WAIT_MAX));
            self.heal_once_stopped(world, n);
        }
    }

    /// Returns the time until which the process of a fault may take to stop, if the fault has asked for that.
    fn time_to_stop(&self, world: &World, n: usize) -> Option<Time> {
        let (injected_at, lasts) = (self.outcomes[n].injected_at?, self.outcomes[n].fault.lasts);
        self.faults[n].compiled.inject.iter().find_map(|effect| match effect {
            Effect::Shutdown(_, grace) => Some(injected_at + *grace),
            Effect::Signal(process, _) => {
                // A paused process gets its signals when it resumes.
                let is_paused = world.processes.get(*process).state == State::Paused;
                let received_at = if is_paused { world.now() } else { injected_at };
                Some(received_at + lasts.unwrap_or(REACTION))
            }
            _ => None,
        })
    }

    /// Heals a lifted fault if its process has ended or has no time left. Otherwise plans the next check.
    pub(super) fn heal_once_stopped(&mut self, world: &mut World, n: usize) {
        let armed = &self.faults[n];
        let is_running = armed.incarnations.iter().any(|(id, incarnation)| {
            let process = world.processes.get(*id);
            process.is_alive() && process.incarnation == *incarnation
        });
        match armed.lifted_until.filter(|until| is_running && world.now() < *until) {
            Some(until) if self.outcomes[n].is_active() => {
                world.cue_at(until.min(world.now() + INTERVAL), INJECTOR_CUE | LIFT_CUE | n as u32);
            }
            _ => self.heal(world, n),
        }
    }
}
