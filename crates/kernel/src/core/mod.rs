//! The state that all parts of the kernel share: the current time, the event queue, the timers, the tasks, the trace,
//! and the work that is deferred to the layers above.

mod agenda;

use std::task::Waker;

use self::agenda::Agenda;
use super::task::{Schedule, TaskId, Tasks, Waiter, Waiters};
use super::time::{Entry, EventQueue, TimerKey, Timers};
use crate::trace::{Kind, NO_EVENT, Trace};
use tumult_base::{Incarnation, Key, ProcessId, Time};

/// Work that the kernel defers until user code may run.
#[derive(Debug, Default)]
pub struct Deferred {
    /// Wakers that were made outside the kernel, for example by a combinator.
    pub wakes: Vec<Waker>,
    /// Tasks that have ended and whose futures must be dropped, with the incarnation of their process.
    pub ended: Vec<(TaskId, Incarnation)>,
    /// Waiters that must be dropped.
    pub garbage: Vec<Waiter>,
    /// Processes whose process function must be called.
    pub starts: Vec<ProcessId>,
    /// Packets that wait for the verdict of the network rules.
    pub packets_for_rules: Vec<u32>,
    /// Cues that are due.
    pub cues: Vec<u32>,
    /// Whether any of these lists may contain work, and what else precedes the next poll.
    pub agenda: Agenda,
}

impl Deferred {
    /// Wakes a task of the run immediately. A foreign waker is stored and called later.
    #[inline]
    pub(crate) fn wake(&mut self, tasks: &mut Tasks, waiter: Waiter) {
        match waiter {
            Waiter::Task(id) => tasks.wake(id),
            Waiter::Foreign(waker) => {
                self.wakes.push(waker);
                self.agenda.defer();
            }
        }
    }
}

/// The state that all parts of the kernel share.
#[derive(Debug)]
pub struct Core {
    /// The current virtual time.
    pub now: Time,
    /// The future events.
    pub(crate) queue: EventQueue,
    /// The pending timers.
    pub timers: Timers,
    /// The state of all tasks.
    pub tasks: Tasks,
    /// The hash and the recording of past events.
    pub trace: Trace,
    /// The work that waits for the executor.
    pub deferred: Deferred,
}

impl Core {
    pub(crate) fn new(schedule: Schedule, key: &Key, record: bool) -> Self {
        let mut tasks = Tasks::new(schedule, &key.child("schedule"));
        if record {
            tasks.keep_causes();
        }
        let mut core = Self {
            now: Time::ZERO,
            queue: EventQueue::default(),
            timers: Timers::default(),
            tasks,
            trace: Trace::new(record),
            deferred: Deferred::default(),
        };
        core.set_cause(NO_EVENT);
        core
    }

    /// Makes `event` the cause of everything that happens from now on; `NO_EVENT` stands for no cause.
    #[inline]
    pub fn set_cause(&mut self, event: u32) {
        self.trace.set_cause(event);
        self.tasks.set_cause(event);
    }

    /// Makes the event that is recorded next the cause of everything that happens from now on.
    #[inline]
    pub(crate) fn set_cause_to_next_event(&mut self) {
        self.set_cause(self.trace.next_event());
    }

    /// Adds an event to the trace that `cause` has caused, and that is the cause of everything that happens from now on.
    /// Then `cause` is this event. Only a recording needs causes, so other runs skip that.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn record_caused_by(&mut self, cause: &mut u32, (kind, a, b): (Kind, u64, u64), bytes: &[u8]) {
        if self.trace.keeps() {
            self.set_cause_to_next_event();
            self.trace.note_after(std::mem::replace(cause, self.trace.next_event()), self.now, (kind, a, b), bytes);
        } else {
            self.trace.count(kind, (a, b), bytes);
        }
    }

    /// Runs `f` with `event` as the cause of its effects, then restores the current cause.
    pub(crate) fn with_cause<R>(&mut self, event: u32, f: impl FnOnce(&mut Self) -> R) -> R {
        let step = self.trace.current_cause();
        self.set_cause(event);
        let result = f(self);
        self.set_cause(step);
        result
    }

    /// Packs two ids into one word of the trace.
    #[inline]
    pub const fn pair(&self, high: u32, low: u32) -> u64 {
        (high as u64) << 32 | low as u64
    }

    /// Sets a timer that wakes `waiter` at `at`. Without a waiter, the world looks up its number when it fires.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn set_timer(&mut self, at: Time, waiter: Option<Waiter>) -> TimerKey {
        self.timers.set(&mut self.queue, at, waiter, self.trace.current_cause())
    }

    /// Takes the next event, if it is due at `limit` or before.
    #[inline]
    pub(crate) fn take_due(&mut self, limit: Time) -> Option<Entry> {
        self.queue.take(&mut self.timers, limit)
    }

    /// Wakes a task of the run immediately. A foreign waker is deferred.
    pub fn wake(&mut self, waiter: Waiter) {
        self.deferred.wake(&mut self.tasks, waiter);
    }

    /// Adds a waiter to `waiters`. If an equal one is there already, it is dropped where user code may run.
    #[inline]
    pub(crate) fn register(&mut self, waiters: &mut Waiters, waiter: Waiter) {
        if let Some(unused @ Waiter::Foreign(_)) = waiters.add(waiter) {
            self.discard(vec![unused]);
        }
    }

    #[inline]
    pub(crate) fn wake_all(&mut self, waiters: &mut Waiters) {
        waiters.wake(|waiter| self.deferred.wake(&mut self.tasks, waiter));
    }

    pub(crate) fn discard(&mut self, waiters: Vec<Waiter>) {
        if !waiters.is_empty() {
            self.deferred.garbage.extend(waiters);
            self.deferred.agenda.defer();
        }
    }
}
