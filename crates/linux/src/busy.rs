//! Busy threads. Code takes no virtual time, so a thread that waits in a loop would stop the clock. One rule prevents
//! that: **work at one instant is free up to a limit, and beyond it takes time.**
//!
//! | work | free | then takes |
//! |---|---|---|
//! | calls of a process | `microstep_limit` | 1 µs, and 5 µs for each switch of threads |
//! | reads of the clock in one turn | 256 | 1 µs |
//! | edges of an instrumented test between two calls | a million | 1 ns |
//! | yields and empty polls of a thread | 16 | 1 µs, and more the longer the thread has polled |
//! | a loop without calls that cannot end by itself (`traps::spins`) | none | until the memory that it reads changes |
//!
//! The first three durations are about those of a real machine, so that long work which ends exceeds no time-out that it
//! would keep there. The last two rows are usually waits. Their time passes faster and faster, so that an endless one
//! reaches the time limit of the run. Yields speed up only slowly, because a thread that works can yield too, as does an
//! async runtime with a paused clock.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use super::ordinary::is_in_stress_loop;
use super::thread::Thread;
use super::wait::{block_on, others_are_ready, yield_now};
use tumult_base::Time;
use tumult_kernel::time::SPIN_READS;
use tumult_kernel::world::World;
use tumult_runtime::runtime;
use tumult_runtime::time::{Sleep, SleepInternals as _, sleep};

/// The duration of a switch of threads, in microseconds. A call takes one.
const SWITCH_US: u64 = 5;
/// A thread is suspended once for this many calls or yields, which is much faster than a suspension for each.
const BATCH: u64 = 32;
/// The run fails when a process has made this many times its free calls without a break.
const STALL_FACTOR: u64 = 1_000;
/// Free reads of the clock in one turn.
const FREE_READS: u32 = 256;
/// Free yields of a thread at one instant.
const FREE_YIELDS: u32 = 16;
/// After this many microseconds of yields, a thread gets no more free ones.
const FREE_YIELDS_END_US: u64 = 256;
/// Maximum number of times that a yield in the loop of a stress test asks the schedule for another thread.
const HANDOVER_TRIES: u32 = 8;
/// Each suspension of a spinning thread lasts for its whole wait so far, divided by this number.
const SPIN_DIVISOR: u64 = 8;

/// The virtual time that work beyond the free limit takes. A thread sleeps for it in batches.
#[derive(Clone, Copy, Debug, Default)]
struct BusyTime {
    total_us: u64,
    /// The part of the total that has not passed yet.
    pending_us: u64,
}

impl BusyTime {
    const fn plus(self, span_us: u64) -> Self {
        Self { total_us: self.total_us.saturating_add(span_us), pending_us: self.pending_us.saturating_add(span_us) }
    }
}

/// The work of a machine.
#[derive(Debug, Default)]
pub(super) struct Work {
    /// The number of all calls, and the number up to which they are free.
    calls: Cell<u64>,
    free_until: Cell<u64>,
    /// The instant of the last turn of a thread.
    instant: Cell<Option<Time>>,
    /// Number of threads that are suspended for their work. Meanwhile, a new instant brings no free calls.
    suspended: Cell<u32>,
    /// The time of the calls and switches since the free calls ended.
    time: Cell<BusyTime>,
    /// Number of turns that have ended in a loop without calls.
    spins: Cell<u64>,
    suspensions: Cell<u64>,
}

/// The polling of a thread since it last waited for something else than the passing of time.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Polling {
    /// The time of its yields.
    time: BusyTime,
    /// Whether it has used up its free reads of the clock.
    reads_clock: bool,
}

impl Work {
    /// Returns the number of times that a thread was suspended for its work.
    pub(super) fn suspensions(&self) -> u64 {
        self.suspensions.get()
    }

    #[inline]
    fn is_busy(&self) -> bool {
        self.calls.get() > self.free_until.get()
    }

    fn add_time(&self, span_us: u64) {
        self.time.set(self.time.get().plus(span_us));
    }
}

/// Counts a switch to the thread.
#[inline]
pub(super) fn begin_turn(thread: &Thread) {
    let work = &thread.machine().work;
    let (now, limit) = runtime::with(|w| {
        w.exempt_poll();
        (w.now(), w.config().microstep_limit)
    });
    let is_new_instant = work.instant.replace(Some(now)) != Some(now);
    if work.suspended.get() > 0 {
        return;
    }
    if is_new_instant {
        work.free_until.set(work.calls.get().saturating_add(limit));
        work.time.take();
    } else if work.is_busy() {
        work.add_time(SWITCH_US);
    }
}

/// Counts a call at its end.
#[inline]
pub(super) fn count_call(me: &Thread) {
    let work = &me.machine().work;
    work.calls.set(work.calls.get() + 1);
    if work.is_busy() {
        work.add_time(1);
        // With shared statics, the caller may hold a lock that the test needs, such as that of the allocator or of the
        // standard output. Such a thread is suspended only where threads switch anyway.
        if !me.process.shares_statics() {
            throttle_calls(me);
        }
    }
}

/// Suspends the thread if the calls of its process have gathered a batch of time.
#[inline]
pub(super) fn throttle_calls(me: &Thread) {
    if me.machine().work.time.get().pending_us >= BATCH {
        sleep_for_calls(me);
    }
}

#[cold]
fn sleep_for_calls(me: &Thread) {
    if !can_be_suspended() {
        return;
    }
    let time = &me.machine().work.time;
    if time.get().total_us / STALL_FACTOR > runtime::with(|w| w.config().microstep_limit) {
        runtime::with(World::stall);
        yield_now(me);
    }
    suspend(me, time.replace(BusyTime { pending_us: 0, ..time.get() }).pending_us);
}

/// Suspends a thread that has read the clock too often. Otherwise only its own clock would advance, and it could time out
/// before other threads have run.
pub(super) fn throttle_clock_reads(me: &Thread) {
    // An allocator may read the clock while it holds its lock.
    if me.process.locks_in_allocator || !can_be_suspended() {
        return;
    }
    let (reads, steady) = runtime::with(|w| runtime::read_clock(w, |clock, _| (clock.reads(), clock.steady_reads())));
    let polling = me.polling.get();
    let is_busy = polling.reads_clock || polling.time.total_us >= FREE_YIELDS_END_US || me.machine().work.is_busy();
    if steady == 0 && (reads >= FREE_READS || is_busy) {
        me.polling.set(Polling { reads_clock: true, ..polling });
        // The thread gets here once for each series of reads with the same result, and each read takes 1 µs.
        suspend(me, SPIN_READS.into());
    }
}

/// Ends a turn. If reads have advanced a ticking clock, virtual time must catch up, or they would make the sleeps of other
/// threads longer. Returns the time before which the reader must not continue.
#[inline]
pub(super) fn end_of_reads(me: &Thread) -> Option<Time> {
    let stop_clock = |w: &mut World| {
        let now = w.now();
        let clock = &mut w.processes.get_mut(me.process.id).clock;
        (clock.tick_us > 0).then(|| clock.await_virtual_time(now))?
    };
    can_be_delayed(me).then(|| runtime::with(stop_clock))?
}

/// Waits until the result of [`end_of_reads`].
#[cold]
pub(super) fn await_end_of_reads(me: &Thread, end: Time) {
    me.is_late.set(true);
    pass_time(me, "the passing of time (reads of the clock)", Sleep::at(end));
    me.is_late.set(false);
}

/// Handles `sched_yield`: lets other threads that are ready at this instant run first.
///
/// With the default `microstep_limit`, 100,000 yields take 0.3 s, and 700,000 a day.
pub(super) fn yield_to_others(me: &Thread) {
    let mut polling = me.polling.get();
    let (now, limit) = runtime::with(|w| (w.now(), w.config().microstep_limit));
    let has_free_yields = polling.time.total_us < FREE_YIELDS_END_US;
    // Only time can end such a wait, so each of its first calls replaces a batch.
    let is_futile = has_free_yields && is_in_stress_loop(me) && !others_are_ready(me);
    let yields = if has_free_yields && !is_futile { me.count_yield(now) } else { u32::MAX };
    if yields > FREE_YIELDS / 2 {
        me.machine().suspensions.end();
    }
    if yields <= FREE_YIELDS {
        return hand_over(me);
    }
    let yield_us = (1 + polling.time.total_us / limit.div_ceil(2).max(1)).max(if is_futile { BATCH } else { 0 });
    polling.time = polling.time.plus(yield_us);
    let sleeps = has_free_yields || polling.time.pending_us / BATCH >= yield_us;
    let span_us = if sleeps { std::mem::take(&mut polling.time.pending_us) } else { 0 };
    me.polling.set(polling);
    if sleeps {
        suspend(me, span_us);
    } else if others_are_ready(me) {
        hand_over(me);
    }
}

/// Yields. The schedule can choose the same thread again, which in the loop of a stress test would only repeat its call.
fn hand_over(me: &Thread) {
    let turns_of_others = || me.machine().turns.get().wrapping_sub(me.turns.get());
    let before = turns_of_others();
    for _ in 0..if is_in_stress_loop(me) { HANDOVER_TRIES } else { 1 } {
        yield_now(me);
        if turns_of_others() != before {
            return;
        }
    }
}

/// Handles a call that polls without waiting. When it finds nothing, it counts as a yield.
pub(super) fn poll<T>(me: &Thread, mut found: impl FnMut() -> Option<T>) -> Option<T> {
    let found = found().or_else(|| {
        yield_to_others(me);
        found()
    });
    found.inspect(|_| me.polling.set(Polling::default()))
}

/// Suspends a thread that has waited for `waited_us` in a loop without calls, until `is_due` returns true or another
/// thread of the machine has worked: that one may expect the loop to do its work. Returns the new duration of the wait.
pub(super) fn spin(me: &Thread, mut waited_us: u64, is_due: impl Fn() -> bool) -> u64 {
    let spins = &me.machine().work.spins;
    let working_turns = || me.machine().turns.get().wrapping_sub(spins.get());
    let before = working_turns();
    loop {
        let span_us = 1 + waited_us / SPIN_DIVISOR;
        spins.set(spins.get() + 1);
        block_on("the passing of time (a spinning thread)", sleep(Duration::from_micros(span_us)));
        waited_us = waited_us.saturating_add(span_us);
        if is_due() || working_turns() != before {
            return waited_us;
        }
    }
}

/// Returns false while the thread is in a function of the simulation, or panics: then it holds a lock of std that the
/// simulation uses too.
pub(super) fn can_be_suspended() -> bool {
    let is_idle = |run: &runtime::Run| run.unpreempted.get() == 0 && run.world.try_borrow_mut().is_ok();
    runtime::try_current().is_some_and(is_idle) && !std::thread::panicking()
}

/// Returns whether [`delay`] may be called. A global allocator of the program may hold a lock that the simulation needs.
pub(super) fn can_be_delayed(me: &Thread) -> bool {
    !me.is_late.get() && !me.process.locks_in_allocator && can_be_suspended()
}

/// Lets `span_us` microseconds pass for the thread's work.
pub(super) fn suspend(me: &Thread, span_us: u64) {
    let work = &me.machine().work;
    work.suspensions.set(work.suspensions() + 1);
    crate::stalls::after_busy_work(me);
    pass_time(me, "the passing of time (a busy wait)", sleep(Duration::from_micros(span_us)));
}

/// Lets `span` pass before the thread's work, or less if `is_over` returns true after a wake.
pub(super) fn delay(me: &Thread, span: Duration, why: &'static str, is_over: impl Fn() -> bool) {
    let mut timer = pin!(sleep(span));
    me.is_late.set(true);
    pass_time(me, why, poll_fn(|cx| if is_over() { Poll::Ready(()) } else { timer.as_mut().poll(cx) }));
    me.is_late.set(false);
}

fn pass_time(me: &Thread, why: &'static str, end: impl Future<Output = ()>) {
    let (suspended, polling) = (&me.machine().work.suspended, me.polling.get());
    suspended.set(suspended.get() + 1);
    block_on(why, end);
    suspended.set(suspended.get() - 1);
    me.polling.set(polling);
}
