//! Waiting of hosted threads: for a future, or for a condition.

use std::future::Future;
use std::pin::pin;
use std::task::{Context, Poll};
use std::time::Duration;

use super::errno::Errno;
use super::object::How;
use super::thread::{Thread, me};
use crate::base::EARLY_WAKE;
use crate::context::current;
use crate::kernel::task::{Schedule, Stirred, Waiter};
use crate::time::sleep;

/// Blocks the calling thread until `future` is ready. `why` describes the wait in reports.
///
/// # Panics
/// Panics when the calling thread is not hosted.
pub(super) fn block_on<F: Future>(why: &'static str, future: F) -> F::Output {
    let me = me().expect("only hosted threads wait here");
    let waker = current().waker(me.task());
    let mut future = pin!(future);
    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
            return output;
        }
        me.give_turn(why);
    }
}

/// The events that can interrupt a wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Interrupts {
    Nothing,
    /// A signal handler that was installed without `SA_RESTART`.
    ByDecisive,
    /// Any signal handler.
    ByAny,
}

/// Blocks the calling thread until `ready` returns a value, or until `limit` has passed on the process's clock; then it
/// returns `None`. `ready` is called again after each wake. When it returns `None`, it must have registered a waiter.
pub(super) fn until<T>(
    me: &Thread,
    why: &'static str,
    limit: Option<Duration>,
    ready: impl FnMut(&Thread) -> Option<T>,
) -> Option<T> {
    // No signal interrupts this wait, so there is no error.
    interruptible(me, why, limit, Interrupts::Nothing, ready).ok().flatten()
}

/// Waits like [`until`], but a signal handler that runs on the thread can interrupt the wait.
///
/// # Errors
/// EINTR when the wait was interrupted.
pub(super) fn interruptible<T>(
    me: &Thread,
    why: &'static str,
    limit: Option<Duration>,
    interrupts: Interrupts,
    mut ready: impl FnMut(&Thread) -> Option<T>,
) -> Result<Option<T>, Errno> {
    if let Some(value) = ready(me) {
        return Ok(Some(value));
    }
    let handled = || me.signals.interruptions(interrupts == Interrupts::ByAny);
    let before = handled();
    let waker = limit.map(|_| current().waker(me.task()));
    let mut late = pin!(limit.map(sleep));
    loop {
        if let (Some(late), Some(waker)) = (late.as_mut().as_pin_mut(), &waker)
            && late.poll(&mut Context::from_waker(waker)).is_ready()
        {
            return Ok(None);
        }
        me.heard.set(false);
        me.give_turn(why);
        match ready(me) {
            None if interrupts != Interrupts::Nothing && handled() != before => return Err(Errno(libc::EINTR)),
            None => {}
            found => return Ok(found),
        }
    }
}

/// The end of a wait, as a time of one of the process's clocks, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Limit {
    Monotonic(i64),
    /// A calendar time. The wait becomes longer or shorter when the wall clock is stepped.
    Wall(i64),
}

impl Limit {
    /// Returns the limit that ends `span` from now.
    pub(super) fn after(me: &Thread, span: Duration) -> Self {
        Self::Monotonic(me.life.uptime_ns().saturating_add(i64::try_from(span.as_nanos()).unwrap_or(i64::MAX)))
    }

    fn left(self, me: &Thread) -> Duration {
        let ns = match self {
            Self::Monotonic(until) => until.saturating_sub(me.life.uptime_ns()),
            Self::Wall(until) => until.saturating_sub(me.life.wall_ns()),
        };
        Duration::from_nanos(u64::try_from(ns).unwrap_or(0))
    }
}

/// Blocks the calling thread like [`until`], with a limit on one of its clocks.
pub(super) fn until_time<T>(
    me: &Thread,
    why: &'static str,
    limit: Option<Limit>,
    mut ready: impl FnMut(&Thread) -> Option<T>,
) -> Option<T> {
    let Some(limit) = limit else { return until(me, why, None, ready) };
    loop {
        let clock = me.life.clock_change();
        if let Limit::Wall(_) = limit {
            me.life.watch_clock(me.waiter());
        }
        // The inner value is missing if the clock was changed, so that the remaining time must be computed again.
        let changed = |me: &Thread| (me.life.clock_change() != clock).then_some(None);
        match until(me, why, Some(limit.left(me)), |me| ready(me).map(Some).or_else(|| changed(me))) {
            Some(Some(value)) => return Some(value),
            _ if limit.left(me).is_zero() => return None,
            _ => {}
        }
    }
}

/// Blocks the calling thread until `attempt` returns a value. A nonblocking call tries only once.
///
/// # Errors
/// EAGAIN when a nonblocking call finds nothing; EINTR when the wait was interrupted.
pub(super) fn as_asked<T>(
    me: &Thread,
    why: &'static str,
    how: How,
    mut attempt: impl FnMut(&Thread) -> Option<T>,
) -> Result<T, Errno> {
    let got =
        if how.nonblocking { attempt(me) } else { interruptible(me, why, None, Interrupts::ByDecisive, attempt)? };
    got.ok_or(Errno(libc::EAGAIN))
}

/// Blocks the calling thread for `ns` nanoseconds.
pub(super) fn sleep_ns(ns: u64, call: &'static str) {
    block_on(call, sleep(Duration::from_nanos(ns)));
}

/// Under a random schedule, one of this many calls lets other threads of the process run first.
const PREEMPTED: u64 = 4;
/// A thread that passes this many preemption points without yielding yields even if no other thread is ready. So a
/// thread that makes calls in an endless loop is reported as a stall of the run and does not run forever.
const GOES_ON: u32 = 64;

/// Preemption point at a call that does not wait; the schedule decides whether other threads of the process run first.
/// It costs one branch in a process with one thread. It usually does not yield when no other thread is ready, since
/// only the current thread can make another one ready at this instant.
#[inline]
pub(super) fn interleave(me: &Thread) {
    if me.life.is_threaded() {
        may_interleave(me);
    }
}

#[inline(never)]
fn may_interleave(me: &Thread) {
    let world = current().world.borrow();
    if !yields(me, world.config().schedule) {
        return;
    }
    let others = world.core.tasks.any_queued(world.processes.get(me.life.process).tasks);
    drop(world);
    if others || me.goes_on() > GOES_ON {
        yield_now(me);
    }
}

/// Returns whether the schedule lets other threads of the process run first.
fn yields(me: &Thread, schedule: Schedule) -> bool {
    match schedule {
        Schedule::Fifo => false,
        Schedule::Random => me.draw().is_multiple_of(PREEMPTED),
        // By priority: the thread with the highest priority continues.
        Schedule::Pct(_) => true,
    }
}

/// One of this many calls that send a packet within the process suspends the sender, so that the receiver can react
/// before the sender's next step.
const SUSPENDED: u64 = 8;
/// Duration of that suspension: longer than a packet takes on the loopback.
const REACTION: Duration = Duration::from_micros(50);

/// Preemption point at the end of a call: if the call has made another thread ready, the schedule decides whether that
/// thread runs before the caller's next step.
#[inline]
pub(super) fn let_woken_run(me: &Thread) {
    if me.life.is_threaded() {
        may_let_woken_run(me);
    }
}

#[inline(never)]
fn may_let_woken_run(me: &Thread) {
    let mut world = current().world.borrow_mut();
    let schedule = world.config().schedule;
    match world.core.tasks.take_stirred() {
        Stirred::Nothing => {}
        Stirred::Now => {
            let others = world.core.tasks.any_queued(world.processes.get(me.life.process).tasks);
            drop(world);
            if others && yields(me, schedule) {
                yield_now(me);
            }
        }
        Stirred::Soon => {
            drop(world);
            if schedule != Schedule::Fifo && me.draw().is_multiple_of(SUSPENDED) {
                block_on("its next turn", sleep(REACTION));
            }
        }
    }
}

/// Returns whether a wait on a condition or a futex must return early, although nothing has woken the thread: a
/// spurious wake-up. Other threads have run meanwhile.
pub(super) fn wakes_early(me: &Thread) -> bool {
    let early = crate::context::with(|w| {
        let by = (me.life.process, &*w.processes.get(me.life.process).name);
        w.config().schedule != Schedule::Fifo && w.sites.wakes_early(by)
    });
    if early {
        crate::context::with(|w| w.point(EARLY_WAKE));
        yield_now(me);
    }
    early
}

/// Yields; the thread is ready again immediately, in an order that the schedule decides.
pub(super) fn yield_now(me: &Thread) {
    crate::context::with(|w| w.core.wake(me.waiter()));
    me.give_turn("its next turn");
}

/// Maximum number of yields at one instant. A thread that yields more often is in a busy wait, so time must pass.
const YIELDS_MAX: u32 = 16;
/// After this many microseconds of a busy wait, each yield lets time pass.
const EACH_PASSES_US: u64 = 256;
/// The share of a long busy wait that its next yield adds to it, beyond a microsecond. So a busy wait that never ends
/// soon reaches the time limit of the run, and any other one ends hardly later than it would.
const LONGER: u64 = 256;
/// The share for busy waits of more than a second. Most of them never end.
const LONGER_LATE: u64 = 32;
const LATE_US: u64 = 1_000_000;

/// Handles `sched_yield`: lets other threads that are ready at this instant run first.
///
/// A loop that works and yields looks like a busy wait, as does an async runtime that polls for events between its tasks.
/// So yields take longer only after a quarter of the polls that native tasks may make at one instant. With more, the
/// report of an endless loop would take over ten seconds.
pub(super) fn yield_to_others(me: &Thread) {
    let (turn, waited_us) = me.busy.get();
    let waited_us = if turn == me.turns.get() { waited_us } else { 0 };
    let (now, short_yields) = crate::context::with(|w| (w.now(), w.config().microstep_limit / 4));
    let passes = waited_us >= EACH_PASSES_US || me.yields_at(now) > YIELDS_MAX;
    let share = if waited_us < LATE_US { LONGER } else { LONGER_LATE };
    let span_us = if passes { 1 + waited_us.saturating_sub(short_yields) / share } else { 0 };
    if passes {
        block_on("the passing of time (a busy wait)", sleep(Duration::from_micros(span_us)));
    } else {
        yield_now(me);
    }
    me.busy.set((me.turns.get(), waited_us + span_us));
}

/// Up to this duration in microseconds, each suspension of a spinning thread takes twice as long as the previous one.
const SPIN_US_DOUBLED: u64 = 10_000;

/// Suspends a thread that waits in a loop without calls. Each further suspension takes longer, since it costs
/// milliseconds of real time to detect one. So a thread that spins forever soon reaches the time limit of the run.
#[cfg_attr(not(target_arch = "x86_64"), expect(dead_code, reason = "spins are found on x86-64 only"))]
pub(super) fn spin(me: &Thread) {
    let (turn, last) = me.spun.get();
    let longer = if last < SPIN_US_DOUBLED { 2 * last } else { last + last / 8 };
    let span = if turn == me.turns.get() { longer.max(1) } else { 1 };
    block_on("the passing of time (a spinning thread)", sleep(Duration::from_micros(span)));
    me.spun.set((me.turns.get(), span));
    me.has_yielded();
}

/// Handles a call that polls without waiting. When it finds nothing, other threads run first. Repeated polling lets
/// time pass, so that a busy wait ends.
pub(super) fn glance<T>(me: &Thread, mut found: impl FnMut() -> Option<T>) -> Option<T> {
    found().or_else(|| {
        yield_to_others(me);
        found().inspect(|_| me.busy.set((0, 0)))
    })
}

/// Wakes all `waiters`.
pub(super) fn wake_all(waiters: Vec<Waiter>) {
    crate::context::with(|w| waiters.into_iter().for_each(|waiter| w.core.wake(waiter)));
}
