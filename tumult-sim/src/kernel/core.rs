//! The state that all parts of the kernel share: the current time, the event queue, the timers, the tasks, the trace,
//! and the work that is deferred to the layers above.

use std::task::Waker;

use super::task::{Schedule, TaskId, Tasks, Waiter};
use super::time::{Entry, EventQueue, TimerKey, Timers};
use crate::base::{Incarnation, Key, ProcessId, Time};
use crate::trace::{NO_EVENT, Trace};

/// Work that the kernel defers until user code may run.
#[derive(Debug, Default)]
pub(crate) struct Out {
    /// Wakers that were made outside the kernel, for example by a combinator.
    pub(crate) wakes: Vec<Waker>,
    /// Tasks that have ended and whose futures must be dropped, with the incarnation of their process.
    pub(crate) ended: Vec<(TaskId, Incarnation)>,
    /// Waiters that must be dropped.
    pub(crate) garbage: Vec<Waiter>,
    /// Processes whose process function must be called.
    pub(crate) starts: Vec<ProcessId>,
    /// Packets that wait for the verdict of the network rules.
    pub(crate) judge: Vec<u32>,
    /// Cues that are due.
    pub(crate) cues: Vec<u32>,
    /// Observed states that have changed, so that their invariants must be checked.
    pub(crate) dirty: Changed,
    /// Whether any of these lists may contain work.
    pub(crate) any: bool,
}

/// A stack of distinct observed states. Most polls change only one, which needs no vector.
#[derive(Debug, Default)]
pub(crate) struct Changed {
    last: Option<u32>,
    earlier: Vec<u32>,
}

impl Changed {
    /// Adds a state unless the stack contains it.
    #[inline(always)]
    pub(crate) fn push(&mut self, state: u32) {
        match self.last {
            None => self.last = Some(state),
            Some(last) if last == state => {}
            Some(last) => self.push_after(last, state),
        }
    }

    #[inline(never)]
    fn push_after(&mut self, last: u32, state: u32) {
        if !self.earlier.contains(&state) {
            self.earlier.push(last);
            self.last = Some(state);
        }
    }

    /// Takes the state that was added last.
    #[inline(always)]
    pub(crate) fn pop(&mut self) -> Option<u32> {
        let last = self.last?;
        self.last = self.earlier.pop();
        Some(last)
    }
}

impl Out {
    /// Wakes a task of the run immediately. A foreign waker is stored and called later.
    #[inline(always)]
    pub(crate) fn wake(&mut self, tasks: &mut Tasks, waiter: Waiter) {
        match waiter {
            Waiter::Task(id) => tasks.wake(id),
            Waiter::Foreign(waker) => {
                self.wakes.push(waker);
                self.any = true;
            }
        }
    }
}

/// The state that all parts of the kernel share.
#[derive(Debug)]
pub(crate) struct Core {
    pub(crate) now: Time,
    pub(crate) queue: EventQueue,
    pub(crate) timers: Timers,
    pub(crate) tasks: Tasks,
    pub(crate) trace: Trace,
    pub(crate) out: Out,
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
            out: Out::default(),
        };
        core.follow(NO_EVENT);
        core
    }

    /// Makes `event` the cause of everything that happens from now on; `NO_EVENT` stands for no cause.
    #[inline]
    pub(crate) fn follow(&mut self, event: u32) {
        self.trace.follow(event);
        self.tasks.follow(event);
    }

    /// Makes the event that is recorded next the cause of everything that happens from now on.
    #[inline]
    pub(crate) fn follow_next(&mut self) {
        self.follow(self.trace.next());
    }

    /// Runs `f` with `event` as the cause of its effects, then restores the current cause.
    pub(crate) fn following<R>(&mut self, event: u32, f: impl FnOnce(&mut Self) -> R) -> R {
        let step = self.trace.step();
        self.follow(event);
        let result = f(self);
        self.follow(step);
        result
    }

    /// Packs two ids into one word of the trace.
    #[inline]
    #[expect(clippy::unused_self, reason = "reads as the trace's own packing where it is used")]
    pub(crate) const fn pair(&self, high: u32, low: u32) -> u64 {
        (high as u64) << 32 | low as u64
    }

    /// Sets a timer that wakes `waiter` at `at`. Without a waiter, the world looks up its number when it fires.
    #[inline(always)]
    pub(crate) fn set_timer(&mut self, at: Time, waiter: Option<Waiter>) -> TimerKey {
        self.timers.set(&mut self.queue, at, waiter, self.trace.step())
    }

    /// Takes the next event, if it is due at `limit` or before.
    #[inline(always)]
    pub(crate) fn take_due(&mut self, limit: Time) -> Option<Entry> {
        self.queue.take(&mut self.timers, limit)
    }

    /// Returns whether many timers are due soon, and if so loads them and their tasks into the cache. In this short loop
    /// the processor overlaps the cache misses; in the loop that fires the timers it would wait for each one.
    #[inline(always)]
    pub(crate) fn load_ahead(&self) -> bool {
        /// Fewer timers fit into the cache anyway.
        const FEWEST_TIMERS: usize = 8192;
        const FEWEST_DUE: usize = 16;
        let is_crowded = self.timers.slots() >= FEWEST_TIMERS && self.queue.soon().len() >= FEWEST_DUE;
        if is_crowded {
            let tasks = self.queue.soon().iter().filter_map(|entry| self.timers.task_of(entry.what));
            std::hint::black_box(tasks.filter(|task| self.tasks.is_alive(*task)).count());
        }
        is_crowded
    }

    pub(crate) fn wake(&mut self, waiter: Waiter) {
        self.out.wake(&mut self.tasks, waiter);
    }

    pub(crate) fn discard(&mut self, waiters: Vec<Waiter>) {
        if !waiters.is_empty() {
            self.out.garbage.extend(waiters);
            self.out.any = true;
        }
    }
}
