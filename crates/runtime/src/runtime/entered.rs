//! The run that a thread is in.
//!
//! A thread can have entered several runs, and leave them in any order. They form a list that begins with the current run
//! and continues with the runs that were current before.

use std::cell::Cell;
use std::ptr;
use std::rc::Rc;

use super::answers::NATIVE;
use super::{Run, hook};
use tumult_interpose as interpose;
use tumult_kernel::world::World;

thread_local! {
    static CURRENT: Cell<*const Run> = const { Cell::new(ptr::null()) };
}

/// Returns the run that this thread is in, if any.
#[inline]
pub fn try_current() -> Option<&'static Run> {
    let run = CURRENT.get();
    // SAFETY: `Guard` keeps the run alive for as long as CURRENT points to it. The reference is used within one call on
    // this thread and never stored: `'static` means "until the guard is dropped".
    unsafe { run.as_ref() }
}

/// Puts the current thread into `run`. For threads of unmodified programs, which run on other threads of the operating
/// system.
///
/// # Safety
/// The thread must not call the simulation after the run has been dropped.
pub unsafe fn adopt(run: *const Run) {
    CURRENT.set(run);
}

/// Returns the run that this thread is in.
///
/// # Panics
/// Panics at the line of the caller if there is none.
#[inline]
#[track_caller]
pub fn current() -> &'static Run {
    match try_current() {
        Some(run) => run,
        None => panic!("called outside a simulation: call it in a process function or a tumult test"),
    }
}

/// Borrows the world for `f`, which must not run user code.
#[inline]
#[track_caller]
pub fn with<R>(f: impl FnOnce(&mut World) -> R) -> R {
    f(&mut current().world.borrow_mut())
}

/// The place of a run in the list of its thread.
pub(super) struct Place {
    /// The next run of the list, or null.
    before: Cell<*const Run>,
    /// Restores the answers to libc's calls when the thread leaves the run.
    answers: Cell<Option<interpose::Guard>>,
}

impl Place {
    pub(super) const fn new() -> Self {
        Self { before: Cell::new(ptr::null()), answers: Cell::new(None) }
    }
}

impl Run {
    /// Puts this thread into the run until the guard is dropped.
    pub fn enter(self: &Rc<Self>) -> Guard {
        self.place.answers.set(Some(interpose::enter(&NATIVE)));
        hook::install();
        let before = CURRENT.replace(Rc::as_ptr(self));
        self.place.before.set(before);
        let guard = Guard { run: Rc::clone(self), answers: None };
        if before.is_null() {
            self.draw_map_keys();
        } else {
            self.thread.require_own();
        }
        guard
    }

    fn before(&self) -> Option<&Self> {
        // SAFETY: the guard of a run keeps it alive, and takes it out of the list when it is dropped.
        unsafe { self.place.before.get().as_ref() }
    }
}

/// Keeps a thread in a run.
pub struct Guard {
    run: Rc<Run>,
    /// Set when the guard is dropped. The last field, so that libc calls of the run's destructors are still answered.
    answers: Option<interpose::Guard>,
}

impl Guard {
    /// Makes the run the current one again, if the thread has entered or resumed another one since.
    pub fn resume(&self) {
        let run = &*self.run;
        if ptr::eq(CURRENT.get(), run) {
            return;
        }
        let mut list = std::iter::successors(try_current(), |entered| entered.before());
        if let Some(later) = list.find(|entered| ptr::eq(entered.place.before.get(), run)) {
            later.place.before.set(run.place.before.get());
            // The last run of the list must be the one that makes libc's calls real again.
            later.place.answers.swap(&run.place.answers);
        }
        run.place.before.set(CURRENT.replace(run));
    }
}

/// The futures are dropped while this thread is still in the run, so that their destructors find it.
impl Drop for Guard {
    fn drop(&mut self) {
        self.resume();
        self.run.drop_user_code();
        self.answers = self.run.place.answers.take();
        CURRENT.set(self.run.place.before.get());
        hook::remove();
    }
}
