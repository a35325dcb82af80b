//! Waiting of hosted threads: for a future, or for a condition.

use std::future::Future;
use std::pin::pin;
use std::task::{Context, Poll};
use std::time::Duration;

use super::busy;
use super::errno::Errno;
use super::inspection::LongWait;
use super::object::WaitMode;
use super::ordinary::is_in_stress_loop;
use super::signals;
use super::thread::{Thread, me};
use tumult_base::EARLY_WAKE;
use tumult_kernel::task::{Schedule, Waiter, WakeEffect};
use tumult_runtime::runtime::current;
use tumult_runtime::time::sleep;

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
        me.polling.take();
        me.give_turn(why);
    }
}

/// The events that can interrupt a wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Interrupts {
    Nothing,
    /// A signal handler that was installed without `SA_RESTART`.
    WithoutRestart,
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
    let _long = limit.filter(|_| me.process.remote.is_some()).and_then(|limit| LongWait::begin(me, limit));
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
        // A signal may be due already, if the call has changed the mask.
        if interrupts != Interrupts::Nothing
            && (signals::interrupts_call(me, interrupts == Interrupts::WithoutRestart) || handled() != before)
        {
            return Err(Errno(libc::EINTR));
        }
        me.has_read_pair.set(false);
        me.polling.take();
        me.give_turn(why);
        // A stopped process takes nothing from the object for which it waits.
        while me.process.family.is_stopped() && !me.signals.is_dismissed() {
            me.give_turn("SIGCONT (its process is stopped)");
        }
        match ready(me) {
            None if interrupts != Interrupts::Nothing && handled() != before => return Err(Errno(libc::EINTR)),
            None => {}
            found => return Ok(found),
        }
    }
}

/// The end of a wait, as a time of one of the process's clocks, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Deadline {
    Monotonic(i64),
    /// A calendar time. The wait becomes longer or shorter when the wall clock is stepped.
    Wall(i64),
}

impl Deadline {
    /// Returns the limit that ends `span` from now.
    pub(super) fn after(me: &Thread, span: Duration) -> Self {
        Self::Monotonic(me.process.uptime_ns().saturating_add(i64::try_from(span.as_nanos()).unwrap_or(i64::MAX)))
    }

    /// Returns the time until the limit.
    pub(super) fn left(self, me: &Thread) -> Duration {
        let ns = match self {
            Self::Monotonic(until) => until.saturating_sub(me.process.uptime_ns()),
            Self::Wall(until) => until.saturating_sub(me.process.wall_ns()),
        };
        Duration::from_nanos(u64::try_from(ns).unwrap_or(0))
    }
}

/// Blocks the calling thread like [`until`], with a limit on one of its clocks.
pub(super) fn until_time<T>(
    me: &Thread,
    why: &'static str,
    limit: Option<Deadline>,
    mut ready: impl FnMut(&Thread) -> Option<T>,
) -> Option<T> {
    let Some(limit) = limit else { return until(me, why, None, ready) };
    loop {
        let clock = me.process.clock_change();
        if let Deadline::Wall(_) = limit {
            me.process.watch_clock(me.waiter());
        }
        // The inner value is missing if the clock was changed, so that the remaining time must be computed again.
        let changed = |me: &Thread| (me.process.clock_change() != clock).then_some(None);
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
pub(super) fn attempt_or_wait<T>(
    me: &Thread,
    why: &'static str,
    how: WaitMode,
    mut attempt: impl FnMut(&Thread) -> Option<T>,
) -> Result<T, Errno> {
    let got =
        if how.nonblocking { attempt(me) } else { interruptible(me, why, None, Interrupts::WithoutRestart, attempt)? };
    got.ok_or(Errno(libc::EAGAIN))
}

/// Blocks the calling thread for `ns` nanoseconds.
pub(super) fn sleep_ns(ns: u64, call: &'static str) {
    block_on(call, sleep(Duration::from_nanos(ns)));
}

/// Under a random schedule, one of this many calls lets other threads of the process run first.
const PREEMPTION_ODDS: u64 = 4;
/// The same in the loop of a stress test.
const STRESS_PREEMPTION_ODDS: u64 = 64;

/// Preemption point at a call that does not wait; the schedule decides whether other threads of the process run first.
/// The thread does not yield when no other one is ready, since only it can make another one ready at this instant.
#[inline]
pub(super) fn interleave(me: &Thread) {
    busy::throttle_calls(me);
    if me.machine().is_threaded() {
        may_interleave(me);
    }
}

#[inline(never)]
fn may_interleave(me: &Thread) {
    let schedule = current().world.borrow().config().schedule;
    if yields(me, schedule) && others_are_ready(me) {
        yield_now(me);
    }
}

/// Returns whether another thread of the process can run at this instant.
pub(super) fn others_are_ready(me: &Thread) -> bool {
    let world = current().world.borrow();
    world.core.tasks.any_queued(world.processes.get(me.process.id).tasks)
}

/// Returns whether the schedule lets other threads of the process run first.
fn yields(me: &Thread, schedule: Schedule) -> bool {
    match schedule {
        Schedule::Fifo => false,
        Schedule::Random if is_in_stress_loop(me) => me.draw().is_multiple_of(STRESS_PREEMPTION_ODDS),
        Schedule::Random => me.draw().is_multiple_of(PREEMPTION_ODDS),
        // By priority: the thread with the highest priority continues.
        Schedule::Pct(_) => true,
    }
}

/// One of this many calls that send a packet within the process suspends the sender, so that the receiver can react
/// before the sender's next step.
const SUSPENSION_ODDS: u64 = 8;
/// Duration of that suspension: longer than a packet takes on the loopback.
const REACTION_TIME: Duration = Duration::from_micros(50);

/// Preemption point at the end of a call: if the call has made another thread ready, the schedule decides whether that
/// thread runs before the caller's next step.
#[inline]
pub(super) fn let_woken_run(me: &Thread) {
    if me.machine().is_threaded() {
        may_let_woken_run(me);
    }
}

#[inline(never)]
fn may_let_woken_run(me: &Thread) {
    let mut world = current().world.borrow_mut();
    let schedule = world.config().schedule;
    match world.core.tasks.take_wake_effect() {
        WakeEffect::Nothing => {}
        WakeEffect::Now => {
            drop(world);
            if others_are_ready(me) && yields(me, schedule) {
                yield_now(me);
            }
        }
        WakeEffect::Soon => {
            drop(world);
            if schedule != Schedule::Fifo && me.draw().is_multiple_of(SUSPENSION_ODDS) {
                block_on("its next turn", sleep(REACTION_TIME));
            }
        }
    }
}

/// Returns whether a wait on a condition or a futex must return early, although nothing has woken the thread: a
/// spurious wake-up. Other threads have run meanwhile.
pub(super) fn draw_spurious_wake(me: &Thread) -> bool {
    let early = tumult_runtime::runtime::with(|w| {
        let by = (me.process.id, &*w.processes.get(me.process.id).name);
        w.config().schedule != Schedule::Fifo && w.sites.draw_early_wake(by)
    });
    if early {
        tumult_runtime::runtime::with(|w| w.point(EARLY_WAKE));
        yield_now(me);
    }
    early
}

/// Yields; the thread is ready again immediately, in an order that the schedule decides.
pub(super) fn yield_now(me: &Thread) {
    tumult_runtime::runtime::with(|w| w.core.wake(me.waiter()));
    me.give_turn("its next turn");
}

/// Wakes all `waiters`.
pub(super) fn wake_all(waiters: Vec<Waiter>) {
    tumult_runtime::runtime::with(|w| waiters.into_iter().for_each(|waiter| w.core.wake(waiter)));
}
