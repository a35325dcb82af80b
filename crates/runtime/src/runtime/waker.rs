//! Wakers that fit into one word: run (16 bits), generation (24 bits), index (24 bits).

use std::task::{RawWaker, RawWakerVTable, Waker};

use super::{Run, taint, try_current};
use tumult_interpose as interpose;
use tumult_kernel::task::{TaskId, Waiter};

#[cfg(not(target_pointer_width = "64"))]
compile_error!("tumult-sim packs a waker into one 64-bit word: 64-bit targets only");

const RUN_SHIFT: u32 = 48;

// The data of these wakers is a number that is never dereferenced and owns nothing: clone copies it, and drop does
// nothing.
static VTABLE: RawWakerVTable = RawWakerVTable::new(|data| RawWaker::new(data, &VTABLE), wake, wake, |_| {});

/// The functions of a waker that notes the stack on which it is cloned. The clone is an ordinary waker.
static NOTING: RawWakerVTable = RawWakerVTable::new(
    |data| {
        try_current().inspect(|run| run.note_stack());
        RawWaker::new(data, &VTABLE)
    },
    wake,
    wake,
    |_| {},
);

/// Returns the functions of these wakers. They have one address for all processes, by which the wakers are recognized.
#[inline]
fn functions() -> &'static RawWakerVTable {
    interpose::original_static(&VTABLE)
}

/// The parts that all wakers of a run have in common.
pub(super) struct Wakers {
    functions: &'static RawWakerVTable,
    /// The bits of the run in their data.
    run: u64,
}

impl Wakers {
    pub(super) fn of(run: u16) -> Self {
        Self { functions: functions(), run: u64::from(run) << RUN_SHIFT }
    }

    /// Returns the waker of a task.
    #[inline]
    pub(super) fn make(&self, id: TaskId) -> Waker {
        self.with(id, self.functions)
    }

    /// Returns a waker that finds out where a task waits. It is not recognized, so each wait clones it.
    pub(super) fn noting(&self, id: TaskId) -> Waker {
        self.with(id, &NOTING)
    }

    #[inline]
    fn with(&self, id: TaskId, functions: &'static RawWakerVTable) -> Waker {
        let data = std::ptr::without_provenance::<()>((self.run | id.bits()) as usize);
        // SAFETY: the vtable's functions treat the data as a number; they are thread-safe (a wake from another thread
        // or run only marks the registry) and own nothing.
        unsafe { Waker::from_raw(RawWaker::new(data, functions)) }
    }
}

/// Converts a waker into the kernel's representation.
#[inline]
pub fn waiter(waker: &Waker) -> Waiter {
    try_current().map_or_else(|| Waiter::Foreign(stored(waker)), |run| run.waiter(waker))
}

impl Run {
    /// Converts a waker into the kernel's representation. The calling thread is in this run.
    #[inline]
    pub(crate) fn waiter(&self, waker: &Waker) -> Waiter {
        self.task_of(waker).map_or_else(|| Waiter::Foreign(stored(waker)), Waiter::Task)
    }

    /// Returns the task that a waker wakes, if that is one of this run.
    #[inline]
    fn task_of(&self, waker: &Waker) -> Option<TaskId> {
        let bits = waker.data() as usize as u64 ^ self.wakers.run;
        (std::ptr::eq(waker.vtable(), self.wakers.functions) && bits >> RUN_SHIFT == 0).then(|| TaskId::from_bits(bits))
    }
}

/// Returns the waker that the simulation stores in place of `waker`.
///
/// A waker that was made by an unmodified program, for example by a tokio runtime, runs code of this program. The
/// stored one therefore calls it on a thread of its process. If the process has ended, it does nothing. Wakers that are
/// equal stay equal.
#[inline(never)]
pub fn stored(waker: &Waker) -> Waker {
    if !std::ptr::eq(waker.vtable(), functions()) && interpose::is_hosting() {
        return of_program(waker);
    }
    waker.clone()
}

#[cold]
fn of_program(waker: &Waker) -> Waker {
    let programs = try_current().and_then(|run| run.programs.borrow().clone());
    programs.map_or_else(|| waker.clone(), |programs| programs.waker(waker))
}

fn wake(data: *const ()) {
    let word = data.addr() as u64;
    let (target, id) = ((word >> RUN_SHIFT) as u16, TaskId::from_bits(word));
    match try_current() {
        Some(run) if run.id == target => {
            // A destructor of an ended process may also wake a task, namely one of another process that waits at a
            // channel between both. The world is never borrowed here, because the kernel does not run destructors.
            run.world.borrow_mut().core.tasks.wake(id);
        }
        Some(run) => {
            let acting = run.world.try_borrow().ok().and_then(|w| w.actor()).and_then(|a| a.task);
            let who = acting.map_or_else(|| "the test".into(), |task| run.describe(task));
            let why = "a waker was kept in a static, or shared, from one run to the next";
            taint::mark(run.id, None, format!("{who} woke a task of another run: {why}"));
            taint::mark(target, Some(id), format!("was woken by another run: {why}"));
        }
        None => {
            let thread = std::thread::current();
            let name = thread.name().map_or_else(|| format!("{:?}", thread.id()), |n| format!("`{n}`"));
            taint::mark(target, Some(id), format!("was woken by thread {name}, outside the run"));
        }
    }
}
