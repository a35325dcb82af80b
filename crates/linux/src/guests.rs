//! State that all hosted processes of a run share: futex waiters, and the threads for reports.

use std::any::Any;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::rc::{Rc, Weak};
use std::task::Waker;

use tracing::dispatcher::Dispatch;

use super::awaits::Awaits;
use super::calls::functions::locks::{mutexes, rwlocks};
use super::calls::futex::{self, Futexes};
use super::life::Life;
use super::loader::Loader;
use super::memory::Ptr;
use super::statics::Statics;
use super::thread::{Thread, me};
use super::{footprint, wait, wakers};
use tumult_base::{Error, ProcessId};
use tumult_interpose as interpose;
use tumult_kernel::task::TaskId;
use tumult_runtime::runtime::{self, Locator, Run, ThreadRow};

/// The shared state of a run's hosted processes.
#[derive(Debug, Default)]
pub(super) struct Guests {
    pub(super) futexes: Rc<RefCell<Futexes>>,
    lives: RefCell<Vec<Weak<Life>>>,
    statics: RefCell<BTreeMap<ProcessId, Box<Statics>>>,
    pub(super) loaders: RefCell<BTreeMap<ProcessId, Box<Loader>>>,
    /// Numbers for the addresses at which threads wait. Addresses differ between runs, these numbers do not.
    numbers: RefCell<BTreeMap<usize, usize>>,
    /// The tasks of async runtimes, if the run finds their lines.
    pub(super) awaits: Option<RefCell<Awaits>>,
}

impl Guests {
    /// Returns the state of a run; creates it at the first call.
    pub(super) fn of(run: &Run) -> Rc<Self> {
        let mut guests = run.guests.borrow_mut();
        let guests = guests.get_or_insert_with(|| {
            let awaits = run.finds_awaits.get().then(|| RefCell::new(Awaits::begin()));
            Rc::new(Self { awaits, ..Self::default() })
        });
        let guests: Rc<dyn Any> = Rc::clone(guests) as _;
        guests.downcast().expect("nothing else is kept there")
    }

    /// Returns the statics for a new incarnation of a process, with their initial values.
    ///
    /// # Errors
    /// Says why the process cannot have its own statics.
    pub(super) fn statics_of(&self, process: ProcessId) -> Result<*const Statics, Error> {
        match self.statics.borrow_mut().entry(process) {
            Entry::Occupied(known) => {
                known.get().reset()?;
                Ok(&raw const **known.get())
            }
            Entry::Vacant(place) => Ok(&raw const **place.insert(Box::new(Statics::new()?))),
        }
    }

    /// Adds a new incarnation of a process.
    pub(super) fn add(&self, life: &Rc<Life>) {
        self.lives.borrow_mut().retain(|life| life.strong_count() > 0);
        self.lives.borrow_mut().push(Rc::downgrade(life));
    }

    fn threads(&self) -> Vec<Rc<Thread>> {
        let lives: Vec<_> = self.lives.borrow().iter().filter_map(Weak::upgrade).collect();
        lives.iter().flat_map(|life| life.threads.borrow().clone()).collect()
    }

    /// Returns whether a kernel thread's ID belongs to a simulated thread. It does not allocate.
    pub(super) fn contain(&self, tid: i32) -> bool {
        // A new thread has no ID yet.
        let is_of = |life: Rc<Life>| life.threads.borrow().iter().any(|thread| thread.real_tid.get() == tid);
        tid != 0 && self.lives.borrow().iter().filter_map(Weak::upgrade).any(is_of)
    }

    /// Describes what a thread waits for, and which thread holds it, if known.
    fn waits_for(&self, thread: &Thread) -> String {
        let (what, at) = (thread.waits_for(), thread.waits_at.get());
        if at == 0 {
            return what.to_owned();
        }
        let next = self.numbers.borrow().len() + 1;
        let number = *self.numbers.borrow_mut().entry(at).or_insert(next);
        let holder = match what {
            mutexes::WAITS => mutexes::holder(thread, Ptr::new(at)),
            rwlocks::WAITS => rwlocks::writer(thread, Ptr::new(at)),
            _ => 0,
        };
        let holds = |t: &&Rc<Thread>| holder != 0 && t.real_tid.get() == holder;
        let by = self.threads().iter().find(holds).map_or_else(String::new, |t| format!(", held by {}", named(t)));
        format!("{what}, number {number}{by}")
    }
}

impl runtime::Guests for Guests {
    fn thread(&self, task: TaskId, finds_lines: bool) -> Option<ThreadRow> {
        let thread = self.threads().into_iter().find(|t| t.is_task(task))?;
        let (name, mut waits_for, mut backtrace) = (named(&thread), self.waits_for(&thread), vec![]);
        if let Some(stack) = Some(&thread).filter(|_| finds_lines).and_then(|thread| thread.backtrace()) {
            let locator = Locator::new();
            backtrace = locator.program_frames(&stack);
            if let Some(called) = locator.called(&stack) {
                waits_for = waits_for.replace(futex::WAITS, &format!("a futex ({called})"));
            }
        }
        Some(ThreadRow { name, waits_for, backtrace })
    }

    fn calling_thread(&self) -> Option<String> {
        // This may interrupt a change of the name.
        me().filter(|me| me.name.try_borrow().is_ok()).map(named)
    }

    fn may_be_thread(&self, task: TaskId) -> bool {
        let lacks = |life: Rc<Life>| life.threads.try_borrow().is_ok_and(|all| !all.iter().any(|t| t.is_task(task)));
        !self.lives.try_borrow().is_ok_and(|lives| lives.iter().filter_map(Weak::upgrade).all(lacks))
    }

    fn tasks(&self) -> Vec<(ProcessId, ThreadRow)> {
        self.awaits.as_ref().map_or_else(Vec::new, |awaits| awaits.borrow().rows())
    }

    fn waker(&self, waker: &Waker) -> Waker {
        me().map_or_else(|| waker.clone(), |me| wakers::stored(&me.life, waker))
    }

    fn subscriber(&self) -> Option<Dispatch> {
        me()?.life.statics()?.subscriber()
    }

    fn yields(&self) -> fn() {
        || {
            if let Some(me) = me() {
                interpose::outside(|| wait::yield_now(me));
            }
        }
    }

    fn occupy(&self) -> bool {
        footprint::occupy()
    }

    fn vacate(&self) {
        footprint::vacate();
    }
}

/// Returns the name of a thread in reports.
fn named(thread: &Thread) -> String {
    let number = match thread.number {
        0 => "main thread".to_owned(),
        n => format!("thread {n}"),
    };
    let name = thread.name.borrow();
    if name.is_empty() { number } else { format!("{number} `{name}`") }
}
