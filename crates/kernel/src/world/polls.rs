//! Chooses the next step at the current instant, and begins the polls of tasks.

use super::World;
use crate::task::{Schedule, TaskId};
use crate::time::Pending;
use crate::trace::Kind;
use tumult_base::{ProcessId, ProcessSet, Time, scale_draw};

/// The next step of the executor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// This task must be polled.
    Poll(TaskId),
    /// The kernel has deferred work that must run where user code may run.
    RunDeferred,
    /// This observed state has changed: its invariants must be checked.
    Check(u32),
    /// The futures of [`World::prefetched_tasks`] should be loaded into the cache.
    Prefetch,
    /// No task is ready.
    Idle,
    /// The number of polls at this instant exceeds the limit. The next poll would be one of this process.
    Stall(ProcessId),
}

/// A cue that waits until one of these processes has acted a number of times.
#[derive(Debug)]
pub(super) struct Awaited {
    processes: ProcessSet,
    left: u64,
    cue: u32,
}

impl World {
    /// Returns the next step at the current instant.
    #[inline]
    pub fn next_step(&mut self) -> Next {
        if !self.core.deferred.agenda.is_empty() {
            if let Some(observed) = self.core.deferred.agenda.take_only_change() {
                return Next::Check(observed);
            }
            if let Some(next) = self.next_on_agenda() {
                return next;
            }
        }
        let Some(next) = self.core.tasks.next_ready() else { return Next::Idle };
        let stalls;
        (self.polls_left, stalls) = self.polls_left.overflowing_sub(1);
        if stalls {
            self.polls_left = 0;
            return Next::Stall(next.1);
        }
        self.begin_poll(next);
        Next::Poll(next.0)
    }

    /// Does not count the current poll towards the limit of this instant, because its task lets time pass by itself.
    #[inline]
    pub fn exempt_poll(&mut self) {
        self.polls_left = self.polls_left.saturating_add(1);
    }

    /// Lets the next poll at this instant exceed the limit.
    pub fn stall(&mut self) {
        self.polls_left = 0;
    }

    /// Returns the step that precedes the next poll, if there is one.
    #[inline(never)]
    fn next_on_agenda(&mut self) -> Option<Next> {
        if self.core.deferred.agenda.has_deferred() {
            return Some(Next::RunDeferred);
        }
        if let Some(observed) = self.core.deferred.agenda.take_change() {
            return Some(Next::Check(observed));
        }
        if self.core.trace.events() >= self.branch.event {
            self.take_branch();
        }
        self.core.deferred.agenda.take_prefetch_request().then_some(Next::Prefetch)
    }

    /// Begins the poll of a task that has been woken `wakes` times before.
    #[inline]
    fn begin_poll(&mut self, (task, process, wakes): (TaskId, ProcessId, u64)) {
        self.polls += 1;
        let p = self.processes.get_mut(process);
        p.polls += 1;
        p.clock.yielded();
        self.acting.poll(process, task);
        if self.observes_polls {
            self.observe_poll(task, process, wakes);
        } else {
            self.core.trace.count(Kind::Poll, (self.core.pair(process.0, task.index()), wakes), &[]);
        }
    }

    /// Notes a poll for everything that follows polls: the trace, the schedule, waiting cues and the cache.
    #[inline(never)]
    fn observe_poll(&mut self, task: TaskId, process: ProcessId, wakes: u64) {
        let (cause, pair) = (self.core.tasks.polled(task), self.core.pair(process.0, task.index()));
        self.core.record_caused_by(&mut { cause }, (Kind::Poll, pair, wakes), &[]);
        if self.core.trace.records() {
            self.note_further_causes(task, process, cause);
        }
        if !self.awaited.is_empty() {
            self.count_awaited_poll(process);
        }
        if self.core.tasks.exceed_cache() {
            self.prefetch_ready_tasks();
        }
    }

    /// Finds out whether polls are needed for more than the hash of the trace.
    pub(super) fn update_observes_polls(&mut self) {
        let counts_polls = matches!(self.config.schedule, Schedule::Pct(_));
        self.observes_polls =
            self.core.trace.keeps() || counts_polls || !self.awaited.is_empty() || self.core.tasks.exceed_cache();
    }

    /// Starts to collect the features of the run.
    pub fn collect_features(&mut self) {
        self.core.trace.collect_features();
        self.update_observes_polls();
    }

    /// Returns the ready task of a process that `draw` selects.
    pub fn pick_ready(&self, process: ProcessId, draw: u64) -> Option<TaskId> {
        let ready = || self.core.tasks.queued(self.processes.get(process).tasks);
        ready().nth(scale_draw(draw, ready().count() as u64) as usize)
    }

    /// Wakes a task and begins its poll, before all other steps. Returns false if it has ended. The poll counts towards
    /// the limit of this instant, which the executor tests afterwards.
    pub fn begin_poll_of(&mut self, task: TaskId) -> bool {
        if !self.core.tasks.row(task).ready {
            self.core.tasks.wake(task);
        }
        let Some(next) = self.core.tasks.take_ready(task) else { return false };
        self.polls_left = self.polls_left.saturating_sub(1);
        self.begin_poll(next);
        true
    }

    /// Returns whether a thread of a process may be suspended where that was drawn, and records the suspension.
    pub fn allows_suspension(&mut self, site: &str, process: ProcessId, hit: u64) -> bool {
        self.sites.allows(site, &self.processes.get(process).name, hit)
    }

    /// Schedules the cues that wait for this poll of `process`, for just after the current instant.
    #[cold]
    fn count_awaited_poll(&mut self, process: ProcessId) {
        let after = Time::from_nanos((self.core.now.as_nanos() / 1_000 * 1_000).saturating_add(1_000));
        let queue = &mut self.core.queue;
        self.awaited.retain_mut(|awaited| {
            awaited.left -= u64::from(awaited.processes.contains(process));
            if awaited.left == 0 {
                queue.push(after, Pending::Cue(awaited.cue));
            }
            awaited.left > 0
        });
        self.update_observes_polls();
    }

    /// Records the other causes of this poll: further wakes, and a clock fault that changed the time of the task's
    /// timer.
    fn note_further_causes(&mut self, task: TaskId, process: ProcessId, cause: u32) {
        while let Some(further) = self.core.tasks.further_cause(task) {
            self.core.trace.add_cause(further);
        }
        let clock = &self.processes.get(process).clock;
        if clock.drift() != 0 && self.core.trace.kind_of(cause) == Some(Kind::Timer) {
            self.core.trace.add_cause(clock.changed);
        }
    }

    /// Schedules a cue for the end of the instant at which one of `processes` acts for the `nth` time from now.
    pub fn await_act(&mut self, processes: ProcessSet, nth: u64, cue: u32) {
        self.awaited.push(Awaited { processes, left: nth, cue });
        self.update_observes_polls();
    }
}
