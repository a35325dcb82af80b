//! Stalls of threads, as after a page fault or on a busy machine. The fault `slow-threads` allows them.
//!
//! Unlike a switch of threads, a stall takes virtual time: the other threads pass their sleeps and syncs meanwhile.

use std::cell::{Cell, RefCell};
use std::ffi::CStr;
use std::fmt;
use std::time::Duration;

use crate::busy;
use crate::races::Name;
use crate::thread::Thread;
use tumult_base::{Fired, Variation, VecMap, nanos, scale_draw, stable_hash};
use tumult_kernel::process::StallPlace;
use tumult_kernel::trace::Kind;
use tumult_runtime::runtime;
use tumult_runtime::runtime::steps::Act;

/// The longest stall of a fault is 2 to this power times its shortest. Each power of two is equally likely.
const RANGE_BITS: u64 = 7;
/// The slots of a thread's draws for the durations of stalls, and for their places. No other decision uses them.
const SPAN_SLOT: u64 = 6;
const PLACE_SLOT: u64 = 5;
/// As a variation, a stall has the probability of the first number, divided by the sum of the second and the thread's turns.
const VARIED_ODDS: (u64, u64) = (3, 8);
/// Such stalls begin only in this first part of a run. Those of thousands of threads would add up to the limit for a hang.
const VARIED_SPAN: Duration = Duration::from_secs(120);
/// Such a stall ends after one to two times this many suspensions of busy threads. A second of their work takes far longer to
/// simulate.
const BUSY_SUSPENSIONS: u64 = 128;

/// The calls of a thread, as places for stalls.
#[derive(Debug, Default)]
pub(crate) struct Calls {
    /// The name of the current call.
    pub(crate) current: Cell<&'static CStr>,
    /// Number of calls during the fault, by the hash of their name.
    visits: RefCell<VecMap<u64, u64>>,
    /// Number of turns that could begin with a stall of a variation.
    turns: Cell<u64>,
}

/// Begins a turn of a thread, which sometimes stalls first.
#[inline]
pub(crate) fn may_stall_at_switch(me: &Thread) {
    if is_slow(me)
        && let Some(place) = place_of_switch(me)
    {
        may_stall(me, place, format_args!("at the start of its turn"));
    }
}

/// Returns the place at the start of a turn. As a variation, slow threads have only a few seeds, so stalls are more likely. Each
/// thread then counts its own turns, so that shrinking can remove one stall without moving the others.
fn place_of_switch(me: &Thread) -> Option<StallPlace> {
    if !runtime::current().executables.borrow().varies(Variation::SlowThreads) {
        return Some(StallPlace::Switch);
    }
    let is_possible = busy::can_be_delayed(me) && runtime::with(|w| w.now().since_start()) < VARIED_SPAN;
    let turn = is_possible.then(|| me.calls.turns.replace(me.calls.turns.get() + 1))?;
    let draw = me.choices.get().draw(turn, PLACE_SLOT);
    (scale_draw(draw, VARIED_ODDS.1 + turn) < VARIED_ODDS.0)
        .then_some(StallPlace::Drawn { hit: Fired::hit_of_suspension(me.number, draw) })
}

/// Returns whether the thread can stall within its turn. With shared statics, it could hold a lock that the test needs.
#[inline]
pub(crate) fn can_stall_in_turn(me: &Thread) -> bool {
    me.machine().is_threaded() && is_slow(me) && !me.process.shares_statics() && me.process.remote.is_none()
}

/// Handles the moment before an atomic operation, outside of simulated code. `name` identifies the place and the visit.
pub(crate) fn may_stall_at_atomic(me: &Thread, name: u64, visit: u64, operation: &str) {
    if can_stall_in_turn(me) {
        may_stall(me, in_turn(me, name, visit), format_args!("before {operation}"));
    }
}

/// Handles the end of a call.
#[inline]
pub(crate) fn may_stall_after_call(me: &Thread) {
    if can_stall_in_turn(me) {
        visit_call(me);
    }
}

#[inline(never)]
fn visit_call(me: &Thread) {
    let call = me.calls.current.get();
    let place = stable_hash(call.to_bytes());
    let visit = {
        let mut all = me.calls.visits.borrow_mut();
        let visits = all.get_or_insert(place, 0);
        *visits += 1;
        *visits
    };
    let name = me.choices.get().below(place >> 16).draw(visit, 0);
    may_stall(me, in_turn(me, name, visit), format_args!("after `{}`", call.to_string_lossy()));
}

fn in_turn(me: &Thread, name: u64, visit: u64) -> StallPlace {
    let (hit, draw) = (Fired::hit_of_suspension(me.number, name), me.choices.get().draw(name >> 16, PLACE_SLOT));
    StallPlace::InTurn { hit, visit, draw }
}

/// Returns whether a fault lets the threads of the process stall.
#[inline]
fn is_slow(me: &Thread) -> bool {
    let world = runtime::current().world.try_borrow();
    world.is_ok_and(|world| !world.processes.get(me.process.id).longest_stall().is_zero())
}

/// Draws a stall, and waits for its end. `moment` describes the place in the trace.
#[inline(never)]
fn may_stall(me: &Thread, place: StallPlace, moment: fmt::Arguments<'_>) {
    if !busy::can_be_delayed(me) || !me.process.is_alive() {
        return;
    }
    let Some(longest) = runtime::with(|w| w.draw_stall(me.process.id, place)) else { return };
    // A stall within a turn keeps its duration when shrinking removes earlier ones.
    let number = match place {
        StallPlace::InTurn { draw, .. } => draw >> 16,
        StallPlace::Drawn { hit } => hit >> 16,
        StallPlace::Switch => me.turns.get(),
    };
    let draws = me.choices.get().draw(number, SPAN_SLOT);
    let least_us = (nanos(longest) / 1000) >> (1 + scale_draw(draws, RANGE_BITS));
    let span = Duration::from_micros((least_us + scale_draw(draws << 32, least_us)).max(1));
    let text = format!("{} stalls for {span:?} {moment}", Name(me));
    runtime::with(|w| {
        let word = w.core.pair(me.process.id.0, 0);
        w.core.trace.note(w.core.now, Kind::Note, word, 0, text.as_bytes());
    });
    crate::steps::note(|| Some(Act::Stalls(span)));
    let rounds = || me.machine().work.suspensions() / BUSY_SUSPENSIONS;
    let end = matches!(place, StallPlace::Drawn { .. }).then(|| rounds() + 2);
    busy::delay(me, span, "a core (the fault slow-threads)", || {
        end.is_some_and(|end| rounds() >= end) || has_ended(me)
    });
    crate::steps::end_stall(me);
}

/// Handles the suspension of a busy thread, which may end the stalls of a variation.
pub(crate) fn after_busy_work(me: &Thread) {
    if me.machine().work.suspensions().is_multiple_of(BUSY_SUSPENSIONS)
        && runtime::current().executables.borrow().varies(Variation::SlowThreads)
    {
        runtime::with(|w| w.wake_stalled_threads(me.process.id));
    }
}

/// Returns whether the fault has ended. Otherwise the thread is woken at its end.
fn has_ended(me: &Thread) -> bool {
    runtime::with(|w| {
        let slow = w.processes.get_mut(me.process.id).slow_threads.as_mut().filter(|slow| !slow.longest.is_zero());
        slow.map(|slow| slow.waiters.add(me.waiter())).is_none()
    })
}
