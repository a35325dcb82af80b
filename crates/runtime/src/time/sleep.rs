//! [`sleep`] and [`sleep_until`].

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use super::Instant;
use crate::runtime::{current, try_current, with};
use tumult_base::Time;
use tumult_kernel::time::TimerKey;
use tumult_kernel::world::World;

/// Waits until the process's clock has advanced by `duration`.
///
/// The wait never ends early by that clock. If a fault slows the clock down meanwhile, the wait becomes longer. If a
/// fault speeds the clock up, the wait does not become shorter, so it ends late by the difference.
///
/// # Panics
/// Panics outside a simulation.
#[inline]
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

/// A future that completes at a point in virtual time. Dropping it cancels the wait.
#[derive(Debug)]
#[must_use = "a sleep does nothing until it is awaited"]
pub struct Sleep {
    until: Time,
    /// The time that the process's monotonic clock must have reached; 0 for no condition.
    deadline_ns: u64,
    timer: Option<TimerKey>,
}

impl Sleep {
    /// Returns whether the wait has ended.
    pub fn is_elapsed(&self) -> bool {
        with(|w| w.now() >= self.until && w.left_until(self.deadline_ns).is_none())
    }

    /// Returns whether the wait has ended. If the timer has fired but the clock of the process has slowed down, this
    /// moves `until`.
    #[inline]
    fn update_deadline(&mut self, world: &World) -> bool {
        if world.now() < self.until {
            return false;
        }
        // The timer has fired, or was never set.
        self.timer = None;
        let Some(left) = world.left_until(self.deadline_ns) else { return true };
        self.until = world.now() + left;
        false
    }
}

/// The parts of [`Sleep`] that only tumult's own crates use.
#[doc(hidden)]
pub trait SleepInternals {
    /// Waits until a point of virtual time, independent of the process's clock. Simulated machines use it.
    fn at(until: Time) -> Self;
}

impl SleepInternals for Sleep {
    fn at(until: Time) -> Self {
        Self { until, deadline_ns: 0, timer: None }
    }
}

impl Future for Sleep {
    type Output = ();

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let run = current();
        if self.update_deadline(&run.world.borrow()) {
            return Poll::Ready(());
        }
        // Wakers are cloned and dropped only while the world is released, because they may run user code.
        let waiter = run.waiter(cx.waker());
        if let Some(timer) = self.timer {
            let unused = run.world.borrow_mut().core.timers.replace_waiter(timer, waiter);
            drop(unused);
        } else {
            self.timer = Some(run.world.borrow_mut().core.set_timer(self.until, Some(waiter)));
        }
        Poll::Pending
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

fn cancel(timer: TimerKey) {
    let Some(run) = try_current() else { return };
    // The waiter is dropped after the world is released.
    let waiter = run.world.borrow_mut().core.timers.cancel(timer);
    drop(waiter);
}
