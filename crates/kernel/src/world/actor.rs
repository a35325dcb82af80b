//! The current process and task of a world.

use super::World;
use crate::process::Process;
use crate::task::TaskId;
use tumult_base::ProcessId;

/// The current process and, if one is being polled, the current task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Actor {
    /// The current process.
    pub process: ProcessId,
    /// The task that is being polled.
    pub task: Option<TaskId>,
}

/// Stands for no process, as in the trace.
const NONE: ProcessId = ProcessId(u32::MAX);

/// An optional [`Actor`], stored so that one comparison tells whether a process is current and alive.
#[derive(Debug)]
#[repr(C)]
pub(super) struct Acting {
    process: ProcessId,
    /// The same process while it is alive.
    living: ProcessId,
    /// Has no meaning without a process.
    task: Option<TaskId>,
}

impl Acting {
    pub(super) const NOBODY: Self = Self { process: NONE, living: NONE, task: None };

    /// Makes a task the current one. Only tasks of living processes are polled.
    #[inline]
    pub(super) const fn poll(&mut self, process: ProcessId, task: TaskId) {
        *self = Self { process, living: process, task: Some(task) };
    }

    #[inline]
    pub(super) const fn end(&mut self) {
        (self.process, self.living) = (NONE, NONE);
    }

    /// Notes that a process has started or ended.
    pub(super) fn changed(&mut self, process: ProcessId, is_alive: bool) {
        if process == self.process {
            self.living = if is_alive { process } else { NONE };
        }
    }
}

impl World {
    /// Returns the current process and task; `None` outside any process.
    #[inline]
    pub fn actor(&self) -> Option<Actor> {
        let Acting { process, task, .. } = self.acting;
        (process != NONE).then_some(Actor { process, task })
    }

    /// Replaces the actor, and returns the former one.
    pub fn act(&mut self, actor: Option<Actor>) -> Option<Actor> {
        let before = self.actor();
        self.acting = Acting::NOBODY;
        if let Some(Actor { process, task }) = actor {
            (self.acting.process, self.acting.task) = (process, task);
            self.acting.changed(process, self.processes.get(process).is_alive());
        }
        before
    }

    /// Returns the number of the current process as the trace records it: `u32::MAX` outside any process.
    #[inline]
    pub const fn acting_number(&self) -> u32 {
        self.acting.process.0
    }

    /// Returns the state of the current process.
    #[inline]
    pub(super) fn acting_process(&self) -> Option<&Process> {
        self.processes.find(self.acting.process)
    }

    /// Returns whether the current process is alive. Outside any process, this is always `true`.
    #[inline]
    pub fn current_process_is_alive(&self) -> bool {
        self.acting.living == self.acting.process
    }

    /// Returns the current process, if it is alive.
    #[inline]
    pub fn living_actor(&self) -> Option<ProcessId> {
        Some(self.acting.living).filter(|process| *process != NONE)
    }

    /// Returns whether `process` is the current process, and alive.
    #[inline]
    pub fn is_living_actor(&self, process: ProcessId) -> bool {
        self.acting.living == process
    }
}
