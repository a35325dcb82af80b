//! Applies the effects of faults to the world.

use super::World;
use crate::process::Exit;
use crate::trace::Kind;
use tumult_base::{ClockChange, Effect, NameId, ProcessId};

impl World {
    /// Applies one effect. Returns `false` if it changed nothing, for example because the process has already ended.
    pub fn apply(&mut self, effect: &Effect) -> bool {
        match effect {
            Effect::Kill(p) => self.end(*p, Exit::Killed) || self.cancel_restart(*p),
            Effect::PowerLoss(p) => self.end(*p, Exit::PowerLost) || self.switch_off(*p),
            Effect::PowerCycle(p, lost) => self.power_cycle(*p, lost),
            Effect::Restart(p) => self.restart(*p),
            Effect::Pause(p) => self.pause(*p, true),
            Effect::Resume(p) => self.pause(*p, false),
            Effect::Shutdown(p, grace) => self.shutdown(*p, *grace),
            Effect::Signal(p, signal) => self.signal(*p, *signal),
            Effect::Overlay { id, reach, change } => {
                self.net.overlay(&mut self.core, *id, reach.clone(), change.clone());
                true
            }
            Effect::ResetStreams(p) => self.net.reset_streams(&mut self.core, *p),
            Effect::Lift(id) => self.net.lift(&mut self.core, *id),
            Effect::Rule(rule, on) => {
                self.net.switch_rule(*rule, *on);
                true
            }
            Effect::Name(id, change) => self.net.directory.apply(*id, change),
            Effect::Clock(p, change) => self.change_clock(*p, *change),
            Effect::PressMemory(p, ppm) => self.press_memory(*p, *ppm),
            Effect::Revive(p) => self.revive(*p),
            Effect::StealCpu(p, ppm) => self.machines.steal(&mut self.core, *p, *ppm),
            Effect::Disk(p, change) => self.disks.apply(&mut self.core, *p, change),
            Effect::Descriptors(p, limit) => self.limit_descriptors(*p, *limit),
            Effect::SlowThreads(p, longest) => self.slow_threads(*p, *longest),
            Effect::Load(p, factor) => {
                self.processes.get_mut(*p).load_factor = *factor;
                true
            }
        }
    }

    /// Sets the processes that a DNS name resolves to, and declares the name if it is new.
    pub fn set_name(&mut self, name: &str, answers: Vec<ProcessId>) -> NameId {
        let called: Vec<&str> = answers.iter().map(|p| &*self.processes.get(*p).name).collect();
        let text = format!("{name} stands for {}", if called.is_empty() { "nobody".into() } else { called.join(", ") });
        self.core.trace.note(self.core.now, Kind::Name, 0, 0, text.as_bytes());
        let id = self.net.directory.declare(name);
        self.net.directory.set(id, answers);
        id
    }

    fn limit_descriptors(&mut self, p: ProcessId, limit: u32) -> bool {
        let former = self.processes.get_mut(p).descriptors.set_limit(limit);
        self.core.trace.note(self.core.now, Kind::Limit, u64::from(p.0), u64::from(limit), &[]);
        former != limit
    }

    fn change_clock(&mut self, p: ProcessId, change: ClockChange) -> bool {
        let (now, clock) = (self.core.now, &mut self.processes.get_mut(p).clock);
        let mut changed = true;
        let (which, by) = match change {
            ClockChange::Step(ns) => {
                clock.step(ns);
                (0, ns as u64)
            }
            ClockChange::Drift(ppb) => {
                clock.set_drift(now, ppb);
                (1, ppb as u64)
            }
            ClockChange::Smear(id, window_ns) => {
                clock.smear(now, id, window_ns);
                (2, window_ns)
            }
            ClockChange::EndSmear(id, window_ns) => {
                changed = clock.end_smear(now, id);
                (3, window_ns)
            }
        };
        let word = self.core.pair(which, p.0);
        self.processes.get_mut(p).clock.changed = self.core.trace.next_event();
        self.core.trace.note(now, Kind::Clock, word, by, &[]);
        for waiter in std::mem::take(&mut self.processes.get_mut(p).waits_for_step) {
            self.core.wake(waiter);
        }
        changed
    }
}
