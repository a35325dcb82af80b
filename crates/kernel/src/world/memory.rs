//! Memory reservations, and the out-of-memory killer.

use super::World;
use crate::process::{Exit, State};
use crate::resources::{ResourceEvent, Room};
use crate::trace::Kind;
use tumult_base::{Bytes, ProcessId};

/// The named point that a process reaches when it is killed because memory ran out.
pub const OUT_OF_MEMORY: &str = "mem.out-of-memory";

impl World {
    /// Reserves memory for `p` if there is room. Otherwise returns `false` and reserves nothing.
    pub fn try_reserve(&mut self, p: ProcessId, bytes: Bytes) -> bool {
        let enough = self.machines.memory(p).room(p, bytes.0) == Room::Enough;
        if enough {
            self.machines.memory(p).hold(p, bytes.0);
        }
        self.note_memory(p, if enough { ResourceEvent::Begin } else { ResourceEvent::Refused }, bytes.0);
        enough
    }

    /// Reserves memory for `p`, and kills processes until there is room. Returns `false` if `p` itself was killed.
    pub fn reserve(&mut self, p: ProcessId, bytes: Bytes) -> bool {
        // This loop ends: each round but the last kills a process that held memory.
        while !self.try_reserve(p, bytes) {
            let memory = self.machines.memory(p);
            let victim = match memory.room(p, bytes.0) {
                Room::OverMachine => memory.victim(Some((p, bytes.0))).unwrap_or(p),
                _ => p,
            };
            self.kill_for_memory(victim);
            if victim == p {
                return false;
            }
        }
        true
    }

    /// Releases memory that `p` has reserved.
    pub fn release(&mut self, p: ProcessId, bytes: Bytes) {
        self.machines.memory(p).release(p, bytes.0);
        self.note_memory(p, ResourceEvent::Done, bytes.0);
    }

    /// Applies a memory pressure fault that targets `p`: it takes `ppm` parts in a million of the machine's memory.
    /// Processes are killed until the rest fits. Returns `false` if the fault took the same amount before.
    pub(super) fn press_memory(&mut self, p: ProcessId, ppm: u32) -> bool {
        let memory = self.machines.memory(p);
        let before = memory.pressed_by(p);
        memory.press(p, ppm);
        self.note_memory(p, ResourceEvent::Changed, u64::from(ppm));
        while let Some(victim) = self.machines.memory(p).victim(None) {
            self.kill_for_memory(victim);
        }
        before != ppm
    }

    fn kill_for_memory(&mut self, p: ProcessId) {
        self.reach(Some(p), OUT_OF_MEMORY);
        self.end(p, Exit::OutOfMemory);
    }

    /// Restarts every process on the machine of `p` that was killed because memory ran out.
    pub(super) fn revive(&mut self, p: ProcessId) -> bool {
        let dead = |q: &ProcessId| self.processes.get(*q).state == State::Ended(Exit::OutOfMemory);
        let dead: Vec<ProcessId> = self.machines.neighbours(p).into_iter().filter(dead).collect();
        for q in &dead {
            self.restart(*q);
        }
        !dead.is_empty()
    }

    fn note_memory(&mut self, p: ProcessId, act: ResourceEvent, amount: u64) {
        let word = self.core.pair(p.0, act as u32);
        self.core.trace.note(self.core.now, Kind::Memory, word, amount, &[]);
    }
}
