//! The state of all tasks.

use super::causes::Wakes;
use super::id::TaskId;
use super::interests::Interests;
use super::ready::Ready;
use super::schedule::{Policy, Schedule};
use tumult_base::{Counter, Key, ProcessId, Site, prefetch};

/// The reason that a task ended, as the trace records it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum EndReason {
    /// Its future returned.
    Finished = 0,
    /// It was aborted.
    Aborted = 1,
    /// Its future panicked.
    Panicked = 2,
    /// Its process ended.
    ProcessEnded = 3,
}

const NONE: u32 = u32::MAX;

/// The number of tasks from which on their state no longer fits into the cache.
const TASKS_IN_CACHE: usize = 4096;

/// The task is in the ready set, or due to enter it when its process resumes.
const QUEUED: u64 = 1;
/// The process of the task is paused.
const FROZEN: u64 = 2;
const ENDED: u64 = 4;

/// Returns the state of a task with these flags.
#[inline]
const fn state(id: TaskId, flags: u64) -> u64 {
    id.bits() << 3 | flags
}

/// The state of a task, in one cache line.
#[derive(Debug)]
#[repr(align(64))]
struct Cell {
    /// The bits of its ID, and the flags above. One comparison thus tells that an ID is valid and that its task waits.
    state: u64,
    /// Hash of the spawn path: the random key of its wakes.
    key: Counter,
    wakes: u64,
    /// The trace event that woke it.
    woken_by: u32,
    process: u32,
    pct: u64,
    children: u64,
    /// Neighbours in the linked list of its process's tasks.
    next: u32,
    prev: u32,
    site: Option<Site>,
}

impl Cell {
    const fn id(&self) -> TaskId {
        TaskId::from_bits(self.state >> 3)
    }

    const fn is_alive(&self, id: TaskId) -> bool {
        self.state & !(QUEUED | FROZEN) == state(id, 0)
    }

    const fn is_queued(&self) -> bool {
        self.state & QUEUED != 0
    }
}

/// Returns the priority of a ready task.
#[inline]
fn priority(cells: &[Cell], policy: &mut Policy, id: TaskId) -> u64 {
    let cell = &cells[id.index() as usize];
    policy.priority(cell.key, cell.wakes - 1, cell.pct)
}

/// One row of the task table in stall and deadlock reports.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    /// The task.
    pub id: TaskId,
    /// The process of the task.
    pub process: ProcessId,
    /// The name of the task.
    pub name: &'static str,
    /// The place at which the task was spawned. A thread of a program has none.
    pub site: Option<Site>,
    /// The number of times that the task was woken.
    pub wakes: u64,
    /// Whether the task is ready, or would be if its process were not paused.
    pub ready: bool,
}

/// All tasks of a run.
#[derive(Debug)]
pub struct Tasks {
    cells: Vec<Cell>,
    /// The name of each task.
    names: Vec<&'static str>,
    free: Vec<u32>,
    ready: Ready,
    policy: Policy,
    causes: Wakes,
    /// The registrations of `epoll` sets, which are woken like tasks.
    pub interests: Interests,
    /// Whether the running task has woken another one, since it was polled or since the last query.
    has_woken: bool,
    /// Whether it will soon wake another one.
    will_wake: bool,
}

/// The effect of a running task on other tasks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WakeEffect {
    /// The task has woken no other task.
    Nothing,
    /// The task has made another task ready.
    Now,
    /// The task has sent a packet within its process, which soon makes another task ready.
    Soon,
}

impl Tasks {
    pub(crate) fn new(schedule: Schedule, key: &Key) -> Self {
        Self {
            cells: vec![],
            names: vec![],
            free: vec![],
            ready: Ready::default(),
            policy: Policy::new(schedule, key),
            causes: Wakes::new(),
            interests: Interests::default(),
            has_woken: false,
            will_wake: false,
        }
    }

    /// Creates a task, which is ready immediately. `list` is the head of the task list of its process; `key` is the
    /// hash of its spawn path.
    pub(crate) fn spawn(
        &mut self,
        process: ProcessId,
        list: &mut u32,
        key: Counter,
        name: &'static str,
        site: Option<Site>,
    ) -> TaskId {
        let id = if let Some(index) = self.free.pop() {
            TaskId::new(index, self.cells[index as usize].id().generation() + 1)
        } else {
            assert!(self.cells.len() < TaskId::SLOTS, "more than {} tasks at once", TaskId::SLOTS);
            TaskId::new(self.cells.len() as u32, 0)
        };
        let cell = Cell {
            state: state(id, 0),
            process: process.0,
            key,
            wakes: 0,
            woken_by: 0,
            pct: Policy::initial(key),
            children: 0,
            next: *list,
            prev: NONE,
            site,
        };
        if let Some(slot) = self.cells.get_mut(id.index() as usize) {
            (*slot, self.names[id.index() as usize]) = (cell, name);
        } else {
            self.cells.push(cell);
            self.names.push(name);
        }
        if *list != NONE {
            self.cells[*list as usize].prev = id.index();
        }
        *list = id.index();
        self.wake(id);
        id
    }

    #[inline]
    fn cell(&mut self, id: TaskId) -> Option<&mut Cell> {
        self.cells.get_mut(id.index() as usize).filter(|c| c.is_alive(id))
    }

    /// Returns whether a task exists and has not ended.
    pub fn is_alive(&self, id: TaskId) -> bool {
        self.cells.get(id.index() as usize).is_some_and(|c| c.is_alive(id))
    }

    /// Gives the ready tasks their priorities now. Must precede any change of their keys or of the policy.
    fn rank(&mut self) {
        self.ready.rank(|id| priority(&self.cells, &mut self.policy, id));
    }

    /// Derives new random keys from the current ones; later draws use them.
    pub(crate) fn branch(&mut self, salt: u64) {
        self.rank();
        self.cells.iter_mut().for_each(|cell| cell.key = cell.key.below(salt));
    }

    /// Sets whether ready tasks run in the order that the schedule draws, or in the order of their wakes.
    pub(crate) fn draw_order(&mut self, drawn: bool) {
        self.rank();
        self.policy.draws(drawn);
    }

    /// Makes a task ready. Has no effect if the task is ready already or has ended.
    #[inline]
    pub fn wake(&mut self, id: TaskId) {
        if self.queue(id, 0) { self.ready.push(id) } else { self.wake_other(id) }
    }

    /// Marks a task as queued if it waits and has these flags. Returns whether it did.
    #[inline]
    fn queue(&mut self, id: TaskId, flags: u64) -> bool {
        let waits = |cell: &&mut Cell| cell.state == state(id, flags);
        let Some(cell) = self.cells.get_mut(id.index() as usize).filter(waits) else { return false };
        cell.state |= QUEUED;
        cell.woken_by = self.causes.by;
        cell.wakes += 1;
        self.has_woken = true;
        true
    }

    /// Returns whether so many tasks have existed at once that their state does not fit into the cache.
    #[inline]
    pub(crate) const fn exceed_cache(&self) -> bool {
        self.cells.len() >= TASKS_IN_CACHE
    }

    /// Starts to load the state of tasks into the cache.
    pub(crate) fn prefetch(&self, tasks: &[TaskId]) {
        tasks.iter().filter_map(|id| self.cells.get(id.index() as usize)).for_each(prefetch);
    }

    /// Returns the ready tasks that were ranked together, in their order.
    pub(crate) fn ranked(&self) -> impl ExactSizeIterator<Item = TaskId> {
        self.ready.batch()
    }

    /// Notes that the running task soon makes another one ready.
    #[inline]
    pub(crate) fn expect_wake(&mut self) {
        self.will_wake = true;
    }

    /// Returns the effect of the running task on others since the last call.
    pub fn take_wake_effect(&mut self) -> WakeEffect {
        match (std::mem::take(&mut self.has_woken), std::mem::take(&mut self.will_wake)) {
            (_, true) => WakeEffect::Soon,
            (true, _) => WakeEffect::Now,
            _ => WakeEffect::Nothing,
        }
    }

    /// Handles a wake of anything but a waiting task of a running process. If `id` is an interest, the tasks that wait
    /// for its set are woken.
    #[inline(never)]
    fn wake_other(&mut self, id: TaskId) {
        if self.queue(id, FROZEN) {
            return;
        }
        let Some(set) = self.interests.fire(id) else { return self.causes.record_further_wake(id.index()) };
        // This iterates by index because `wake` borrows all of `self`. It ends even if sets wait for each other,
        // because an interest fires only once.
        for n in 0.. {
            let Some(waiter) = self.interests.waiting(set, n) else { break };
            self.wake(waiter);
        }
        self.interests.all_woken(set);
    }

    /// Makes `event` the cause of all wakes from now on.
    #[inline]
    pub(crate) fn set_cause(&mut self, event: u32) {
        self.causes.by = event;
    }

    /// Records every wake of a ready task, and not only the first. Used when the run is recorded.
    pub(crate) fn keep_causes(&mut self) {
        self.causes.keep();
    }

    /// Reserves memory for the recorded wakes, as `Recording::reserve` does for events.
    pub fn reserve_causes(&mut self) {
        self.causes.reserve();
    }

    /// Returns a further cause of the poll of a task that is about to run, and removes it; `None` when there are no
    /// more.
    pub(crate) fn further_cause(&mut self, id: TaskId) -> Option<u32> {
        self.causes.take(id.index())
    }

    /// Takes the task that runs next. Returns its id, its process, and the number of its earlier wakes.
    #[inline]
    pub(crate) fn next_ready(&mut self) -> Option<(TaskId, ProcessId, u64)> {
        loop {
            let next = self.ready.pop(|id| priority(&self.cells, &mut self.policy, id))?;
            if let Some(taken) = self.take(next) {
                return Some(taken);
            }
        }
    }

    /// Takes a task that runs next, like [`next_ready`](Self::next_ready). Returns `None` if it is not ready.
    pub(crate) fn take_ready(&mut self, id: TaskId) -> Option<(TaskId, ProcessId, u64)> {
        self.rank();
        self.take(id)
    }

    #[inline]
    fn take(&mut self, id: TaskId) -> Option<(TaskId, ProcessId, u64)> {
        let cell = &mut self.cells[id.index() as usize];
        if cell.state != state(id, QUEUED) {
            return None;
        }
        cell.state &= !QUEUED;
        (self.has_woken, self.will_wake) = (false, false);
        Some((id, ProcessId(cell.process), cell.wakes - 1))
    }

    /// Counts the poll of a task for the schedule, which only PCT needs. Returns the event that woke the task.
    #[inline]
    pub(crate) fn polled(&mut self, id: TaskId) -> u32 {
        let cell = &mut self.cells[id.index() as usize];
        if let Some(fallen) = self.policy.polled() {
            cell.pct = fallen;
        }
        cell.woken_by
    }

    /// Returns the key and the number of the next child of `parent`.
    pub(crate) fn child_key(&mut self, parent: TaskId) -> Option<(Counter, u64)> {
        let cell = self.cell(parent)?;
        cell.children += 1;
        Some((cell.key.below(cell.children), cell.children))
    }

    /// Returns a random number for the current wake of this task, for decisions that are made while it runs.
    #[inline]
    pub(crate) fn draw_for_wake(&mut self, id: TaskId, slot: u64) -> u64 {
        self.cell(id).map_or(0, |c| c.key.draw(c.wakes, slot))
    }

    /// Ends a task. The caller must then drop its future and release its slot. `list` is the head of the task list of
    /// its process.
    pub(crate) fn end(&mut self, id: TaskId, list: &mut u32) -> bool {
        let Some(cell) = self.cell(id) else { return false };
        cell.state = state(id, ENDED);
        let (prev, next) = (cell.prev, cell.next);
        while self.causes.take(id.index()).is_some() {}
        debug_assert_eq!(prev == NONE, *list == id.index(), "only the head of the list has no predecessor");
        if prev == NONE {
            *list = next;
        } else {
            self.cells[prev as usize].next = next;
        }
        if next != NONE {
            self.cells[next as usize].prev = prev;
        }
        true
    }

    /// Releases the slot of an ended task, whose future has been dropped. The slot is reused unless its generations are
    /// used up.
    pub fn release(&mut self, id: TaskId) {
        debug_assert_eq!(self.cells[id.index() as usize].state, state(id, ENDED), "only an ended task is released");
        if id.generation() < TaskId::LAST_GENERATION {
            self.free.push(id.index());
        }
    }

    /// Returns the tasks of a process, newest first.
    pub(crate) fn of(&self, list: u32) -> impl Iterator<Item = TaskId> {
        let mut at = list;
        std::iter::from_fn(move || {
            let cell = self.cells.get(at as usize)?;
            at = cell.next;
            Some(cell.id())
        })
    }

    /// Pauses or resumes the tasks of a process.
    pub(crate) fn freeze(&mut self, list: u32, frozen: bool) {
        let mut at = list;
        while at != NONE {
            let cell = &mut self.cells[at as usize];
            cell.state = if frozen { cell.state | FROZEN } else { cell.state & !FROZEN };
            if !frozen && cell.is_queued() {
                self.ready.push(cell.id());
                // The resumption of its process is a cause of its next poll.
                self.causes.record_further_wake(at);
            }
            at = cell.next;
        }
    }

    /// Returns whether any task of a process is ready, or would be if the process were not paused.
    pub fn any_queued(&self, list: u32) -> bool {
        self.queued(list).next().is_some()
    }

    /// Returns these tasks.
    pub(crate) fn queued(&self, list: u32) -> impl Iterator<Item = TaskId> {
        self.of(list).filter(|id| self.cells[id.index() as usize].is_queued())
    }

    /// Returns the process of a task whose slot has not been reused.
    pub fn process_of(&self, id: TaskId) -> ProcessId {
        ProcessId(self.cells[id.index() as usize].process)
    }

    /// Describes a task for reports.
    pub fn row(&self, id: TaskId) -> Row {
        let (c, name) = (&self.cells[id.index() as usize], self.names[id.index() as usize]);
        Row { id, process: ProcessId(c.process), name, site: c.site, wakes: c.wakes, ready: c.is_queued() }
    }

    /// Returns all living tasks, by slot.
    pub fn rows(&self) -> impl Iterator<Item = Row> {
        self.cells.iter().filter(|c| c.state & ENDED == 0).map(|c| self.row(c.id()))
    }
}

/// The task list of a process without tasks.
pub(crate) const NO_TASKS: u32 = NONE;
