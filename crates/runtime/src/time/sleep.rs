//! [`sleep`] and [`sleep_until`].

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use super::Instant;
use crate::runtime::{Run, current, try_current, with};
use tumult_base::Time;
use tumult_kernel::task::Waiter;
use tumult_kernel::time::TimerKey;
use tumult_kernel::world::World;

/// Waits until the process's clock has advanced by `duration`.
///
/// The wait never ends early by that clock. If a fault slows the clock down meanwhile, the wait becomes longer. If a
/// fault speeds the clock up, the wait does not become shorter, so it ends late by the difference.
///
/// # Panics
/// Panics outside a simulation.
#[inline(always)]
#[track_caller]
pub fn sleep(duration: Duration) -> Sleep {
    let (until, deadline_ns) = with(|w| w.after(duration));
    Sleep { until, deadline_ns, timer: None }
}

/// Waits until the process's clock shows `deadline`. Returns at once if the deadline has passed.
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn sleep_until(deadline: Instant) -> Sleep {
    sleep(deadline.saturating_duration_since(Instant::now()))
}

/// A wait until a point of virtual time. Dropping it cancels the wait.
#[derive(Debug)]
#[must_use = "a sleep does nothing until it is awaited"]
pub struct Sleep {
    until: Time,
    /// The time that the process's monotonic clock must have reached; 0 for no condition.
    deadline_ns: u64,
    timer: Option<TimerKey>,
}

impl Sleep {
    /// Waits until a point of virtual time, independent of the process's clock. Simulated machines use it.
    #[doc(hidden)]
    pub const fn at(until: Time) -> Self {
        Self { until, deadline_ns: 0, timer: None }
    }

    /// Returns whether the wait has ended.
    pub fn is_elapsed(&self) -> bool {
        with(|w| w.now() >= self.until && w.left_until(self.deadline_ns).is_none())
    }

    /// Polls the deadline of a time-out. Usually that sets a timer which needs no entry in the event queue.
    #[inline(always)]
    pub(super) fn poll_deadline(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let run = current();
        if self.timer.is_none()
            && let Some(task) = run.task_of(cx.waker())
            && let core = &mut run.world.borrow_mut().core
            && core.now < self.until
            && let Some(timer) = core.timers.set_held(&mut core.queue, self.until, task, core.trace.current_cause())
        {
            self.timer = Some(timer);
            return Poll::Pending;
        }
        if self.ends(run, cx.waker()) { Poll::Ready(()) } else { Poll::Pending }
    }

    /// Returns whether the wait has ended. Otherwise makes the timer wake `waker`.
    #[inline(never)]
    fn ends(&mut self, run: &Run, waker: &Waker) -> bool {
        let mut world = run.world.borrow_mut();
        if world.now() >= self.until {
            // The timer has fired, or was never set.
            self.timer = None;
            if world.has_surely_reached(self.deadline_ns) || self.has_ended_by_clock(&world) {
                return true;
            }
        }
        if self.timer.is_none()
            && let Some(task) = run.task_of(waker)
        {
            self.timer = Some(world.core.set_timer(self.until, Some(Waiter::Task(task))));
        } else {
            drop(world);
            self.wait_with_any(run, waker);
        }
        false
    }

    /// Returns whether the clock of the process has reached the deadline. If it has slowed down, `until` is moved.
    #[cold]
    fn has_ended_by_clock(&mut self, world: &World) -> bool {
        let Some(left) = world.left_until(self.deadline_ns) else { return true };
        self.until = world.now() + left;
        false
    }

    /// Makes the timer, which may be set already, wake a waker of any kind.
    #[inline(never)]
    fn wait_with_any(&mut self, run: &Run, waker: &Waker) {
        // Wakers are cloned and dropped only while the world is released, because they may run user code.
        let waiter = run.waiter(waker);
        let mut world = run.world.borrow_mut();
        if let Some(timer) = self.timer {
            let unused = world.core.timers.replace_waiter(timer, waiter);
            drop(world);
            drop(unused);
        } else {
            self.timer = Some(world.core.set_timer(self.until, Some(waiter)));
        }
    }
}

impl Future for Sleep {
    type Output = ();

    #[inline(always)]
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        if self.ends(current(), cx.waker()) { Poll::Ready(()) } else { Poll::Pending }
    }
}

impl Drop for Sleep {
    #[inline]
    fn drop(&mut self) {
        if let Some(timer) = self.timer {
            cancel(timer);
        }
    }
}

#[inline(never)]
fn cancel(timer: TimerKey) {
    let Some(run) = try_current() else { return };
    if !run.world.borrow_mut().core.timers.cancel_held(timer) {
        cancel_any(run, timer);
    }
}

#[inline(never)]
fn cancel_any(run: &Run, timer: TimerKey) {
    let waiter = run.world.borrow_mut().core.timers.cancel(timer);
    drop(waiter);
}
