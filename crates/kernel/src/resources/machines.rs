//! All machines of a run, their processes, and the timer for the next job that completes.

use std::time::Duration;

use super::{Cpu, JobId, Memory};
use crate::core::Core;
use crate::task::Waiter;
use crate::time::TimerKey;
use crate::trace::Kind;
use tumult_base::collections::HashMap;
use tumult_base::{Bytes, ProcessId, Time};

/// Number of cores of a machine that was not configured.
const CORES: u32 = 4;
/// Memory of a machine that was not configured: 4 GiB.
const MEMORY: Bytes = Bytes(4 << 30);
/// Marks a process that has no machine yet.
const NONE: u32 = u32::MAX;

/// A change of a job or of memory, as the trace records it. For memory, `Begin` is a reservation and `Done` a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum ResourceEvent {
    /// A job begins, or memory is reserved.
    Begin = 0,
    /// A job completes, or memory is released.
    Done = 1,
    /// A job is cancelled.
    GivenUp = 2,
    /// A fault changes the share that it takes.
    Changed = 3,
    /// A reservation does not fit.
    Refused = 4,
}

/// The id of a job, unique in the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JobKey {
    machine: u32,
    id: JobId,
}

#[derive(Debug)]
struct Machine {
    cpu: Cpu,
    memory: Memory,
    /// The timer for the next job that completes.
    timer: Option<TimerKey>,
}

/// All machines of a run.
#[derive(Debug, Default)]
pub struct Machines {
    /// The machine of each process, by process index. Processes beyond its end have no machine yet.
    of: Vec<u32>,
    all: Vec<Machine>,
    /// The machine of each timer, by the number of the timer.
    timers: HashMap<u64, u32>,
}

impl Machines {
    fn slot(&mut self, p: ProcessId) -> &mut u32 {
        if self.of.len() <= p.index() {
            self.of.resize(p.index() + 1, NONE);
        }
        &mut self.of[p.index()]
    }

    fn add(&mut self, cores: u32) -> u32 {
        self.all.push(Machine { cpu: Cpu::new(cores), memory: Memory::new(MEMORY), timer: None });
        self.all.len() as u32 - 1
    }

    /// Returns the machine of a process, and creates it if needed.
    fn machine(&mut self, p: ProcessId) -> u32 {
        let index = *self.slot(p);
        if index != NONE {
            return index;
        }
        let index = self.add(CORES);
        *self.slot(p) = index;
        index
    }

    fn known(&self, p: ProcessId) -> Option<u32> {
        self.of.get(p.index()).copied().filter(|m| *m != NONE)
    }

    /// Places all processes of `on` on one machine. Returns `Err` with the first process that already has a machine.
    pub fn declare(&mut self, on: &[ProcessId]) -> Result<(), ProcessId> {
        if let Some(p) = on.iter().find(|p| self.known(**p).is_some()) {
            return Err(*p);
        }
        let index = self.add(CORES);
        for p in on {
            *self.slot(*p) = index;
        }
        Ok(())
    }

    /// Sets the number of cores of a process's machine. Nothing may have run on it yet.
    pub fn set_cores(&mut self, p: ProcessId, cores: u32) {
        let index = self.machine(p);
        self.all[index as usize].cpu = Cpu::new(cores);
    }

    /// Sets the memory of a process's machine. None of it may be reserved yet.
    pub fn set_memory(&mut self, p: ProcessId, total: Bytes) {
        self.memory(p).set_total(total);
    }

    /// Returns the CPU of a process's machine, for queries.
    pub fn cpu(&mut self, p: ProcessId) -> &mut Cpu {
        let index = self.machine(p);
        &mut self.all[index as usize].cpu
    }

    /// Returns the memory of a process's machine.
    pub fn memory(&mut self, p: ProcessId) -> &mut Memory {
        let index = self.machine(p);
        &mut self.all[index as usize].memory
    }

    /// Returns all processes on the machine of `p`, including `p`.
    pub(crate) fn neighbours(&self, p: ProcessId) -> Vec<ProcessId> {
        let index = self.known(p);
        (0..).map(ProcessId).zip(&self.of).filter(|(q, m)| *q == p || Some(**m) == index).map(|(q, _)| q).collect()
    }

    /// Returns the usage of a process over all incarnations: its CPU time, and the most memory that it held at once.
    pub fn usage(&self, now: Time, p: ProcessId) -> (Duration, Bytes) {
        self.known(p).map_or((Duration::ZERO, Bytes(0)), |index| {
            let machine = &self.all[index as usize];
            (machine.cpu.used(now, p), machine.memory.peak_of(p))
        })
    }

    /// Starts a job of a process that takes the CPU time `work`.
    pub fn begin(&mut self, core: &mut Core, p: ProcessId, work: Duration, waiter: Waiter) -> JobKey {
        let machine = self.machine(p);
        let id = self.all[machine as usize].cpu.begin(core.now, p, work, waiter);
        note(core, p, ResourceEvent::Begin, tumult_base::nanos(work));
        self.rearm(core, machine);
        JobKey { machine, id }
    }

    /// Replaces the waiter of a job. Returns `Err` if the job is done.
    pub fn replace_waiter(&mut self, job: JobKey, waiter: Waiter) -> Result<Option<Waiter>, Waiter> {
        self.all[job.machine as usize].cpu.replace_waiter(job.id, waiter)
    }

    /// Cancels a job and returns its waiter.
    pub fn cancel(&mut self, core: &mut Core, job: JobKey) -> Option<Waiter> {
        let (p, waiter) = self.all[job.machine as usize].cpu.cancel(core.now, job.id)?;
        note(core, p, ResourceEvent::GivenUp, 0);
        self.rearm(core, job.machine);
        waiter
    }

    /// Handles a timer without a waiter: completes the jobs that are due on its machine.
    #[cold]
    pub(crate) fn fired(&mut self, core: &mut Core, timer: u64) {
        let Some(index) = self.timers.swap_remove(&timer) else { return };
        let machine = &mut self.all[index as usize];
        machine.timer = None;
        for (p, waiter) in machine.cpu.finish(core.now) {
            note(core, p, ResourceEvent::Done, 0);
            if let Some(waiter) = waiter {
                core.wake(waiter);
            }
        }
        self.rearm(core, index);
    }

    /// Pauses or resumes the jobs of a process.
    pub(crate) fn freeze(&mut self, core: &mut Core, p: ProcessId, frozen: bool) {
        if let Some(index) = self.known(p) {
            self.all[index as usize].cpu.freeze(core.now, p, frozen);
            self.rearm(core, index);
        }
    }

    /// Ends the jobs and releases the memory of a process that has ended. Returns the waiters of the jobs.
    pub(crate) fn end(&mut self, core: &mut Core, p: ProcessId) -> Vec<Waiter> {
        let Some(index) = self.known(p) else { return vec![] };
        let machine = &mut self.all[index as usize];
        machine.memory.end(p);
        let waiters = machine.cpu.end(core.now, p);
        self.rearm(core, index);
        waiters
    }

    /// Applies a fault that targets `p` and takes `ppm` parts in a million of each core. Returns `false` if it took the
    /// same amount before.
    pub(crate) fn steal(&mut self, core: &mut Core, p: ProcessId, ppm: u32) -> bool {
        let index = self.machine(p);
        let cpu = &mut self.all[index as usize].cpu;
        let before = cpu.stolen_by(p);
        cpu.steal(core.now, p, ppm);
        note(core, p, ResourceEvent::Changed, u64::from(ppm));
        self.rearm(core, index);
        before != ppm
    }

    /// Sets the machine's timer to the time at which its next job completes.
    fn rearm(&mut self, core: &mut Core, index: u32) {
        let machine = &mut self.all[index as usize];
        let at = machine.cpu.next_at();
        if let Some(timer) = machine.timer.take() {
            if at == Some(core.timers.due(timer)) {
                machine.timer = Some(timer);
                return;
            }
            self.timers.swap_remove(&timer.number());
            core.timers.cancel(timer);
        }
        if let Some(at) = at {
            let timer = core.set_timer(at, None);
            self.timers.insert(timer.number(), index);
            machine.timer = Some(timer);
        }
    }
}

fn note(core: &mut Core, p: ProcessId, act: ResourceEvent, amount: u64) {
    let word = core.pair(p.0, act as u32);
    core.trace.note(core.now, Kind::Cpu, word, amount, &[]);
}
