//! The state of one process, and the table of all processes.

use std::time::Duration;

use super::{Descriptors, OutputWatch, RestartPolicy, SlowThreads};
use crate::task::{NO_TASKS, TaskId, Waiter};
use crate::time::Clock;
use crate::trace::NO_EVENT;
use tumult_base::collections::HashMap;
use tumult_base::{Incarnation, Key, OrderBy, ProcessId, Site, Stream, Time, prefetch};

/// Describes how a process incarnation ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    /// The process function returned.
    Finished = 0,
    /// A fault or an unhandled signal killed it, or its grace period expired.
    Killed = 1,
    /// The machine lost power.
    PowerLost = 2,
    /// The process panicked.
    Panicked = 3,
    /// The process was killed because memory ran out.
    OutOfMemory = 4,
    /// The process called `exit` with a non-zero status.
    Exited(i32) = 5,
    /// The process called `abort`, or raised a fatal signal.
    Aborted = 6,
}

/// The current state of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum State {
    /// Declared; it starts when the run begins.
    Declared,
    /// Its tasks are polled.
    Running,
    /// A fault has paused it.
    Paused,
    /// Its last incarnation has ended.
    Ended(Exit),
}

/// The release of its program that a process runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Release {
    /// The one with which it was declared.
    Old,
    /// The one that an upgrade installs.
    New,
}

/// The time span of one incarnation of a process, and how it ended. `end` is `None` while the process is alive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IncarnationSpan {
    /// The process.
    pub process: ProcessId,
    /// The number of the incarnation.
    pub incarnation: Incarnation,
    /// The start time.
    pub from: Time,
    /// The time and the kind of the end.
    pub end: Option<(Time, Exit)>,
}

/// One process.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent")]
pub struct Process {
    /// The name, which is unique in the run.
    pub name: Box<str>,
    /// The place at which it was declared.
    pub site: Site,
    /// Whether this is a client process: the run ends when all client processes have finished.
    pub is_client: bool,
    /// Whether a panic ends only this process, and not the run.
    pub survives_panic: bool,
    /// Its current state.
    pub state: State,
    /// The number of its current or last incarnation.
    pub incarnation: Incarnation,
    /// The start time of the current incarnation.
    pub since: Time,
    /// The trace event of the last change of its state.
    pub changed: u32,
    /// The task that runs its process function.
    pub main: Option<TaskId>,
    /// Head of the list of its tasks.
    pub tasks: u32,
    /// The clock of its machine.
    pub clock: Clock,
    /// The count and the limit of its open files and sockets.
    pub descriptors: Descriptors,
    /// The stalls of its threads, if a fault has ever allowed them.
    pub slow_threads: Option<Box<SlowThreads>>,
    /// The multiple of its usual load that a fault asks for.
    pub load_factor: u32,
    /// Number of times that it has read this factor.
    pub load_reads: u32,
    /// Number of times that its tasks were polled.
    pub polls: u64,
    key: Key,
    /// Created at the first draw, so that idle processes stay small.
    random: Option<Box<Stream>>,
    entropy: Option<Box<Stream>>,
    /// Whether it was asked to terminate.
    pub asked_to_end: bool,
    /// The number of the signal with which a shutdown asks that.
    pub stop_signal: u32,
    /// The waiters for a shutdown request or a signal.
    pub waits_for_end: Vec<Waiter>,
    /// Waits of an unmodified program for a calendar time. They are woken when its wall clock is stepped.
    pub waits_for_step: Vec<Waiter>,
    /// Pending signals, as a bit set: signal number n is bit n − 1.
    pub signals: u64,
    /// Signals that it handles, so that they do not kill it. An unmodified program has all bits set.
    pub takes_signals: u64,
    /// Signals that have reached its unmodified program without a handler.
    pub unhandled_signals: u64,
    /// Signals for which a task waits through the API of the simulation. The handlers of an unmodified program do not
    /// get them.
    pub awaits_signals: u64,
    /// Whether locks of its program stay locked if it is killed, because they are in statics that it shares.
    pub leaves_locks: bool,
    /// The release that its next incarnation runs; `None` if it has only one.
    pub release: Option<Release>,
    /// Receives the lines that it prints, until it is ready.
    pub output: Option<Box<OutputWatch>>,
    /// The end of the grace period of the last shutdown request.
    pub(crate) grace_until: Option<Time>,
    /// Starts it again when it has ended by itself.
    pub restart_policy: Option<RestartPolicy>,
    /// The time of that start.
    pub(crate) restarts_at: Option<Time>,
    /// The delay that the policy has chosen at the last end; zero if it did not apply.
    pub(crate) restart_delay: Duration,
    /// Whether such a start has exceeded the limit of the policy, or without one that of systemd.
    pub has_exceeded_start_limit: bool,
}

impl Process {
    /// Returns whether the process is running or paused.
    #[inline]
    pub fn is_alive(&self) -> bool {
        matches!(self.state, State::Running | State::Paused)
    }

    /// Returns the limit for the duration of a stall of its threads; zero if they do not stall.
    #[inline]
    pub fn longest_stall(&self) -> Duration {
        self.slow_threads.as_ref().map_or(Duration::ZERO, |slow| slow.longest)
    }

    /// Starts to load what a poll needs into the cache.
    pub(crate) fn prefetch(&self) {
        prefetch(&self.polls);
        prefetch(&self.clock);
    }

    /// Returns the random key of the current incarnation: each incarnation gets different values.
    pub fn incarnation_key(&self) -> Key {
        self.key.numbered(u64::from(self.incarnation.0))
    }

    /// Derives new random keys from the current ones; later draws use them.
    fn branch(&mut self, salt: u64) {
        self.key = self.key.numbered(salt);
        self.random = None;
        self.entropy = None;
    }

    /// Returns the random stream of the process.
    pub(crate) fn random(&mut self) -> &mut Stream {
        if self.random.is_none() {
            self.random = Some(Box::new(self.incarnation_key().child("random").stream()));
        }
        self.random.as_mut().expect("just made")
    }

    /// Returns the stream that the process reads as entropy of the operating system.
    pub(crate) fn entropy(&mut self) -> &mut Stream {
        if self.entropy.is_none() {
            self.entropy = Some(Box::new(self.incarnation_key().child("entropy").stream()));
        }
        self.entropy.as_mut().expect("just made")
    }

    /// Begins the next incarnation: clears the state that belonged to the last one.
    pub(crate) fn next_incarnation(&mut self) {
        debug_assert!(!self.is_alive(), "incarnations do not overlap");
        self.incarnation.0 += 1;
        self.main = None;
        self.random = None;
        self.entropy = None;
        self.descriptors.clear();
        self.asked_to_end = false;
        self.signals = 0;
        self.takes_signals = 0;
        self.unhandled_signals = 0;
        self.awaits_signals = 0;
        self.grace_until = None;
        self.restarts_at = None;
    }
}

/// All processes of a run, in the order in which they were declared.
#[derive(Debug, Default)]
pub struct Processes {
    cells: Vec<Process>,
    by_name: HashMap<Box<str>, u32>,
    /// Completed incarnations, in the order in which they ended. Only faults restart processes, so the fault plan
    /// bounds their number.
    past: Vec<IncarnationSpan>,
}

impl Processes {
    /// Declares a process. Returns `Err` with the existing process if the name is taken.
    pub(crate) fn declare(
        &mut self,
        name: &str,
        is_client: bool,
        site: Site,
        key: &Key,
        clock: Clock,
    ) -> Result<ProcessId, ProcessId> {
        if let Some(id) = self.named(name) {
            return Err(id);
        }
        let id = ProcessId(self.cells.len() as u32);
        self.by_name.insert(name.into(), id.0);
        self.cells.push(Process {
            name: name.into(),
            site,
            is_client,
            survives_panic: false,
            state: State::Declared,
            incarnation: Incarnation(0),
            since: Time::ZERO,
            changed: NO_EVENT,
            main: None,
            tasks: NO_TASKS,
            clock,
            descriptors: Descriptors::default(),
            slow_threads: None,
            load_factor: 1,
            load_reads: 0,
            polls: 0,
            key: key.child("process").child(name),
            random: None,
            entropy: None,
            asked_to_end: false,
            stop_signal: tumult_base::Signal::Terminate.number(),
            waits_for_end: vec![],
            waits_for_step: vec![],
            signals: 0,
            takes_signals: 0,
            unhandled_signals: 0,
            leaves_locks: false,
            awaits_signals: 0,
            release: None,
            output: None,
            grace_until: None,
            restart_policy: None,
            restart_delay: Duration::ZERO,
            restarts_at: None,
            has_exceeded_start_limit: false,
        });
        Ok(id)
    }

    /// Derives new random keys for all processes, as [`Process::branch`] does.
    pub(crate) fn branch(&mut self, salt: u64) {
        self.cells.iter_mut().for_each(|process| process.branch(salt));
    }

    /// Stores the time span of an incarnation that has ended.
    pub(crate) fn record_incarnation(&mut self, id: ProcessId, until: Time, exit: Exit) {
        let p = self.get(id);
        let span = IncarnationSpan { process: id, incarnation: p.incarnation, from: p.since, end: Some((until, exit)) };
        self.past.push(span);
    }

    /// Returns all incarnations, including the current ones, sorted by process and incarnation.
    pub fn incarnations(&self) -> Vec<IncarnationSpan> {
        let alive = self.iter().filter(|(_, p)| p.is_alive());
        let now =
            alive.map(|(id, p)| IncarnationSpan { process: id, incarnation: p.incarnation, from: p.since, end: None });
        let mut all: Vec<IncarnationSpan> = self.past.iter().copied().chain(now).collect();
        all.order_by(|span| (span.process, span.incarnation));
        all
    }

    /// Returns the incarnations that have ended, in the order of their ends.
    pub fn ended_incarnations(&self) -> &[IncarnationSpan] {
        &self.past
    }

    /// Returns the process that has this name.
    pub fn named(&self, name: &str) -> Option<ProcessId> {
        self.by_name.get(name).copied().map(ProcessId)
    }

    /// Returns a process, which must exist.
    #[inline]
    pub fn get(&self, id: ProcessId) -> &Process {
        &self.cells[id.index()]
    }

    /// Returns a process if it exists.
    #[inline]
    pub(crate) fn find(&self, id: ProcessId) -> Option<&Process> {
        self.cells.get(id.index())
    }

    /// Returns a process, which must exist, for changes.
    #[inline]
    pub fn get_mut(&mut self, id: ProcessId) -> &mut Process {
        &mut self.cells[id.index()]
    }

    /// Returns all processes with their IDs.
    pub fn iter(&self) -> impl Iterator<Item = (ProcessId, &Process)> {
        (0..).map(ProcessId).zip(&self.cells)
    }

    /// Returns the number of processes.
    pub fn len(&self) -> usize {
        self.cells.len()
    }

    /// Returns whether no process is declared.
    pub fn is_empty(&self) -> bool {
        self.cells.is_empty()
    }
}
