//! Decides when a thread looks at its points. A look takes much longer than an atomic operation, so their number is bounded.
//!
//! A *stretch* is the code between two libc calls or waits of a thread. A thread watches only stretches in which another
//! thread can run or it can stall, only a sample of them once it has had many, and only the beginning of a long one. The sample depends on
//! the number of the stretch and not on a count of points: recording the events of `tracing` adds points to a run.

use std::cell::{Cell, RefCell};
use std::hint::black_box;

use super::tasks::Operations;
use super::{Action, Point, on_atomic};
use crate::stalls;
use crate::thread::Thread;
use crate::wait::others_are_ready;
use tumult_base::{VecMap, scale_draw};
use tumult_interpose::{self as interpose, atomics};
use tumult_kernel::task::Schedule;
use tumult_runtime::runtime;

/// A thread watches this many stretches. Of later ones, it watches a share that falls with their number, down to one in
/// the second number.
const FULL_STRETCHES: u64 = 256;
const RAREST_STRETCHES: u64 = 64;
/// The budget of a stretch suffices for 256 atomic operations, or 4,096 plain accesses. It is doubled up to
/// `DOUBLINGS_MAX` times, each with a probability of one half.
const BUDGET: u32 = 4096;
const ATOMIC_COST: u32 = 16;
const DOUBLINGS_MAX: u32 = 8;
/// Maximum number of times that the budget of a stretch is renewed.
const RENEWALS_MAX: u32 = 8;
/// Maximum number of points of a stretch at which the thread cannot be suspended. Then the watch ends, because a loop
/// that calls the watcher is never proved to be a wait.
const IGNORED_MAX: u32 = 1 << 16;
/// A greater distance from the thread's first frame belongs to another stack, such as that of a coroutine.
const DEPTH_MAX: usize = 64 << 20;
/// The slot of the thread's random numbers that this module draws.
const SLOT: u64 = 2;

/// The state of a thread's watch.
#[derive(Debug, Default)]
pub(crate) struct Watch {
    /// An address in the frame that calls the thread's function.
    first_frame: Cell<usize>,
    /// Number of stretches so far.
    stretches: Cell<u64>,
    /// The remaining budget of this stretch, the number of its renewals, and the number of its ignored points.
    budget: Cell<u32>,
    renewals: Cell<u32>,
    ignored: Cell<u32>,
    is_in_call: Cell<bool>,
    /// Whether the thread looks at its points only to note the locks that it takes, and the number of such looks.
    pub(super) is_passive: Cell<bool>,
    passive_points: Cell<u32>,
    /// Whether the thread has started another one.
    pub(super) has_started_thread: Cell<bool>,
    /// Whether the thread stops at its next call, because its process has ended.
    pub(super) is_ending: Cell<bool>,
    pub(super) operations: RefCell<Operations>,
    /// Number of watched visits, by place.
    visits: RefCell<VecMap<u64, u64>>,
}

impl Watch {
    /// Counts the visit of a point. Returns its place, and the number of the visit.
    ///
    /// A place is an instruction and a depth of the stack. The depth tells the callers of a function apart, which matters
    /// most in unoptimised code: there, all locks share one instruction.
    pub(super) fn count_visit(&self, point: &Point) -> (u64, u64) {
        let place = (self.depth_of(point).unwrap_or(0) as u64) << 32 | u64::from(point.instruction);
        let mut all = self.visits.borrow_mut();
        let visits = all.get_or_insert(place, 0);
        *visits += 1;
        (place, *visits)
    }

    /// Returns the depth of the stack at a point, unless that is on another stack.
    pub(super) fn depth_of(&self, point: &Point) -> Option<usize> {
        Some(self.first_frame.get().wrapping_sub(point.stack)).filter(|depth| *depth < DEPTH_MAX)
    }

    /// Returns whether an address is in a frame of this thread. `stack` is in the innermost one.
    pub(super) fn is_on_stack(&self, address: usize, stack: usize) -> bool {
        let first_frame = self.first_frame.get();
        (stack..first_frame).contains(&address) && first_frame - stack < DEPTH_MAX
    }

    /// Pays for a point. Returns whether any budget is left.
    pub(super) fn spend(&self, action: Action) -> bool {
        let cost = if matches!(action, Action::Atomic(_)) { ATOMIC_COST } else { 1 };
        self.budget.set(self.budget.get().saturating_sub(cost));
        self.budget.get() > 0
    }

    /// Renews the budget. Returns false if that has happened too often in this stretch.
    pub(super) fn renew(&self) -> bool {
        self.budget.set(BUDGET);
        self.renewals.replace(self.renewals.get() + 1) < RENEWALS_MAX
    }

    /// Counts a point at which the thread cannot be suspended. Returns whether the watch goes on.
    pub(super) fn ignore_point(&self) -> bool {
        self.ignored.replace(self.ignored.get() + 1) < IGNORED_MAX
    }
}

/// Calls the function of a thread, and begins its first stretch.
#[inline(never)]
pub(crate) fn call_function<R>(me: &Thread, function: impl FnOnce() -> R) -> R {
    /// Aligns the frame. Otherwise the depth of a later frame that is aligned would depend on the origin of the stack.
    #[repr(align(256))]
    struct Aligned(#[expect(dead_code, reason = "only its address is used")] u8);
    let first = Aligned(0);
    me.watch.first_frame.set(std::ptr::from_ref(black_box(&first)).addr());
    interpose::outside(|| begin_stretch(me));
    let result = function();
    black_box(&first);
    result
}

/// Ends the stretch at a libc call.
#[inline]
pub(crate) fn before_call(me: &Thread) {
    end_watch();
    me.watch.is_in_call.set(true);
    if me.watch.is_ending.get() {
        me.stop();
    }
}

/// Begins a stretch after a libc call.
#[inline]
pub(crate) fn after_call(me: &Thread) {
    me.watch.is_in_call.set(false);
    begin_stretch(me);
}

/// Begins a stretch after a wait, unless the end of a call follows.
#[inline]
pub(crate) fn after_wait(me: &Thread) {
    if !me.watch.is_in_call.get() {
        end_watch();
        begin_stretch(me);
    }
}

/// Ends the watch of the calling thread, until its next stretch.
#[inline]
pub(crate) fn end_watch() {
    atomics::set_watcher(None);
}

#[inline]
fn begin_stretch(me: &Thread) {
    if me.machine().holders.is_some() && can_watch(me) {
        me.watch.is_passive.set(true);
        me.watch.passive_points.set(0);
        atomics::set_watcher(Some(on_atomic));
    }
    if me.machine().is_threaded() {
        may_watch(me);
    }
}

#[inline(never)]
fn may_watch(me: &Thread) {
    let (watch, suspensions) = (&me.watch, &me.machine().suspensions);
    let can_stall = stalls::can_stall_in_turn(me);
    if !can_watch(me) || !(can_stall || suspensions.odds.get().are_positive()) {
        return;
    }
    let number = watch.stretches.replace(watch.stretches.get() + 1);
    let draw = me.choices.get().draw(number, SLOT);
    let is_sampled = scale_draw(draw, number.min(FULL_STRETCHES * RAREST_STRETCHES)) < FULL_STRETCHES;
    if (is_sampled || suspensions.is_any_suspended()) && (can_stall || is_worthwhile(me)) {
        watch.budget.set(BUDGET << draw.trailing_zeros().min(DOUBLINGS_MAX));
        suspensions.update_odds(me);
        watch.renewals.set(0);
        watch.ignored.set(0);
        watch.operations.borrow_mut().clear();
        watch.is_passive.set(false);
        atomics::set_watcher(Some(on_atomic));
    }
}

/// Returns whether the simulation may work at the points of a thread.
///
/// The simulation allocates too, and would wait for a suspended thread that holds a lock of the allocator. In a run that is
/// not isolated, real threads of other tests use the same statics.
fn can_watch(me: &Thread) -> bool {
    let has_statics_alone = me.process.statics().is_some() || runtime::isolation::isolated();
    !me.process.locks_in_allocator && has_statics_alone && me.process.remote.is_none()
}

/// Returns whether a thread that is no longer suspended in this stretch still looks at its points, to note its locks.
pub(super) fn goes_on_passively(me: &Thread) -> bool {
    let Some(holders) = &me.machine().holders else { return false };
    me.watch.is_passive.set(true);
    let goes_on = me.watch.passive_points.replace(me.watch.passive_points.get() + 1) < IGNORED_MAX;
    if !goes_on {
        interpose::outside(|| holders.borrow_mut().forget());
    }
    goes_on
}

/// Returns whether a suspension of the thread could let another one run.
pub(super) fn is_worthwhile(me: &Thread) -> bool {
    let is_drawn = || runtime::with(|w| w.config().schedule != Schedule::Fifo);
    !me.watch.is_ending.get() && (me.machine().suspensions.is_any_suspended() || others_are_ready(me)) && is_drawn()
}
