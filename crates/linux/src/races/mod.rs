//! Switches of threads between libc calls: before atomic operations and, in instrumented code, before loads and stores.
//!
//! A thread that reaches such a *point* may be suspended there, while the other threads of its process run. No virtual
//! time passes meanwhile.
//!
//! - [`watch`]: the stretches of a thread in which it looks at its points
//! - [`odds`]: the random decisions, which belong to places in the code and not to threads
//! - [`tasks`]: the points of tokio tasks, to which most runs with worker threads confine their suspensions
//! - [`suspended`]: the suspended threads, and the order in which all threads run until none is left

mod odds;
mod suspended;
mod tasks;
pub(crate) mod watch;

pub(crate) use suspended::{Name, Suspensions};
pub(crate) use watch::{Watch, after_call, after_wait, before_call, call_function};

use std::sync::atomic::{AtomicBool, Ordering};

use self::tasks::Part;
use crate::busy;
use crate::stalls;
use crate::thread::{Thread, me};
use tumult_interpose::atomics::{self, Description, Operation};
use tumult_interpose::{self as interpose, errno, in_original, original_static};
use tumult_runtime::runtime;

/// Whether each run of this program has the same addresses.
static ARE_ADDRESSES_FIXED: AtomicBool = AtomicBool::new(false);

/// Prepares a worker for the isolated runs that it forks. All its other threads must wait in a call meanwhile.
pub fn prepare() {
    interpose::prepare();
    ARE_ADDRESSES_FIXED.store(interpose::fork::addresses_are_fixed(), Ordering::Relaxed);
}

/// Returns whether the current run suspends threads.
///
/// By default that needs fixed addresses. Suspensions make threads contend for locks, and under contention, the locks of
/// `parking_lot` and thus of tokio behave differently at different addresses. The few suspensions of a shrunk run seldom
/// have that effect.
fn are_on() -> bool {
    let are_fixed = original_static(&ARE_ADDRESSES_FIXED).load(Ordering::Relaxed);
    runtime::with(|w| w.sites.suspends_threads.unwrap_or(are_fixed || w.sites.repeats_suspension))
}

/// Notes that the calling thread starts another one.
pub(crate) fn note_start(me: &Thread, started: &Thread) {
    me.watch.has_started_thread.set(true);
    if are_on() {
        let suspensions = &me.machine().suspensions;
        suspensions.tasks.note_start(me, started.number);
        suspensions.update_odds(me);
    }
}

/// The kinds of plain accesses to memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// A load.
    Read,
    /// A store.
    Write,
}

/// The action that a thread is about to take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Action {
    Atomic(Operation),
    Plain(Access),
}

impl Action {
    /// Describes the action in reports.
    const fn words(self) -> &'static str {
        match self {
            Self::Atomic(Operation::Load) => "an atomic load",
            Self::Atomic(Operation::Store) => "an atomic store",
            Self::Atomic(Operation::Swap) => "an atomic swap",
            Self::Atomic(Operation::CompareExchange) => "a compare-exchange",
            Self::Atomic(Operation::Update) => "an atomic update",
            Self::Plain(Access::Read) => "a load",
            Self::Plain(Access::Write) => "a store",
        }
    }
}

/// The moment before an access to memory.
#[derive(Clone, Copy, Debug)]
struct Point {
    action: Action,
    address: usize,
    /// The address of the instruction.
    code: usize,
    /// A number for the instruction that is the same in all images and processes.
    instruction: u32,
    /// The stack pointer.
    stack: usize,
}

impl Point {
    const fn writes(&self) -> bool {
        !matches!(self.action, Action::Atomic(Operation::Load) | Action::Plain(Access::Read))
    }

    /// Returns whether the order of the two accesses matters.
    const fn conflicts_with(&self, other: &Self) -> bool {
        self.address == other.address && (self.writes() || other.writes())
    }
}

/// Handles the moment at which the instruction at `place` is about to access `address`. The thread may be suspended here.
///
/// Any thread can call it at any time. It has no effect outside of simulated code.
#[inline]
pub fn before_access(place: usize, address: usize, access: Access) {
    if atomics::has_watcher() {
        on_access(place, address, access);
    }
}

fn on_access(place: usize, address: usize, access: Access) {
    in_original!(on_access(place, address, access): fn(usize, usize, Access));
    let stack = (&raw const address).addr();
    if me().is_some_and(|me| interpose::is_hosting() && !me.watch.is_on_stack(address, stack)) {
        let instruction = interpose::offset_in_program(place) as u32;
        reach(Point { action: Action::Plain(access), address, code: place, instruction, stack });
    }
}

/// Returns whether the thread of an executable could be suspended before its next system call.
pub(crate) fn watches_remote(me: &Thread) -> bool {
    me.machine().suspensions.odds.get().are_positive() && watch::is_worthwhile(me)
}

/// Behaves like [`before_access`] for the thread of an executable, whose hooks report only a sample of the accesses.
pub(crate) fn before_remote_access(me: &'static Thread, place: usize, address: usize, access: Access) {
    visit_remote(me, Action::Plain(access), place, address);
}

/// The same for an atomic operation.
pub(crate) fn before_remote_atomic(me: &'static Thread, place: usize, address: usize, operation: Operation) {
    visit_remote(me, Action::Atomic(operation), place, address);
}

fn visit_remote(me: &'static Thread, action: Action, place: usize, address: usize) {
    me.machine().suspensions.update_odds(me);
    me.watch.renew();
    visit(me, Point { action, address, code: place, instruction: place as u32, stack: 0 });
    if me.watch.is_ending.get() {
        me.stop();
    }
}

extern "C" fn on_atomic(description: Description, code: usize, address: usize, stack: usize) {
    let action = Action::Atomic(description.operation());
    reach(Point { action, address, code, instruction: description.fingerprint(), stack });
}

/// Handles a point. Reports find the line of a switch by the name of this function.
#[inline(never)]
fn reach(point: Point) {
    let Some(me) = me().filter(|_| interpose::is_hosting()) else { return };
    // The code of the simulation has points too.
    atomics::set_watcher(None);
    let goes_on = if is_of_process(me, point.code) && busy::can_be_suspended() {
        errno::preserved(|| {
            interpose::outside(|| {
                let goes_on = !me.watch.is_passive.get() && visit(me, point);
                // A stall within the visit has begun a new stretch, which must not end this watch.
                me.watch.is_passive.set(!goes_on);
                note_holder(me, point);
                goes_on
            })
        })
    } else {
        // A thread that panics may hold the lock of std's backtraces, so the locks that it takes have no known holder.
        if let Some(holders) = me.machine().holders.as_ref().filter(|_| std::thread::panicking() && point.writes()) {
            interpose::outside(|| holders.borrow_mut().forget_at(point.address));
        }
        me.watch.ignore_point()
    };
    atomics::set_watcher((goes_on || watch::goes_on_passively(me)).then_some(on_atomic));
}

/// Notes an operation that may take a lock, if the run finds the holders of locks. No other thread runs before it.
fn note_holder(me: &Thread, point: Point) {
    if let (Some(holders), Action::Atomic(Operation::CompareExchange | Operation::Swap)) =
        (&me.machine().holders, point.action)
    {
        holders.borrow_mut().note_exchange(me, point.address);
    }
}

/// Returns whether code is in the image of the thread's process. The original has stubs only in isolated runs, which must
/// make no difference to a process with its own image.
fn is_of_process(me: &Thread, code: usize) -> bool {
    me.process.statics().is_none_or(|statics| statics.contains(code))
}

/// Suspends the thread at a point if that is drawn. Returns whether it goes on watching its points.
fn visit(me: &'static Thread, point: Point) -> bool {
    let suspensions = &me.machine().suspensions;
    let (place, visits) = me.watch.count_visit(&point);
    let odds = suspensions.odds.get();
    let part = odds.are_confined().then(|| suspensions.tasks.part_of(me, &point));
    let draws = part.map_or_else(|| odds.at(place, visits), |part| odds.in_task(place, visits, me.number, part));
    if let Action::Atomic(_) = point.action {
        stalls::may_stall_at_atomic(me, draws.name(), visits, point.action.words());
    }
    let hands_over = suspensions.is_any_due() && part.is_none_or(|part| part == Part::Start);
    let is_suspended = (draws.suspends(point.action) || hands_over) && suspensions.suspend(me, point, draws);
    // The access follows.
    suspensions.note_access(me, &point, draws);
    if is_suspended && !watch::is_worthwhile(me) && !stalls::can_stall_in_turn(me) {
        return false;
    }
    me.watch.spend(point.action) || suspensions.give_way(me, point, draws)
}
