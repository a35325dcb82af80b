//! [`work`]: a simulated computation that takes CPU time.

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use super::caller;
use crate::runtime::{try_current, waiter, with};
use tumult_base::ProcessId;
use tumult_kernel::resources::JobKey;
use tumult_kernel::world::World;

/// Consumes `duration` of CPU time. This takes exactly `duration` alone on a core, and longer when other jobs load the
/// machine. The work begins when the future is first polled. Tasks that work at the same time compete.
///
/// The CPU time is virtual time, independent of the process's clock: a slow clock does not slow the machine down.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn work(duration: Duration) -> Work {
    Work { process: caller(), duration, job: None }
}

/// A simulated computation. Returned by [`work`]. Dropping it cancels the remaining work.
#[derive(Debug)]
#[must_use = "work is not done until it is awaited"]
pub struct Work {
    process: ProcessId,
    duration: Duration,
    job: Option<JobKey>,
}

impl Future for Work {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let waiter = waiter(cx.waker());
        let kept = with(|w| {
            // Work of a process that has ended never begins, and its future stays pending.
            let alive = w.processes.get(self.process).is_alive();
            let World { core, machines, .. } = w;
            match self.job {
                Some(job) => machines.replace_waiter(job, waiter),
                None if self.duration.is_zero() => Err(waiter),
                None if !alive => Ok(Some(waiter)),
                None => {
                    self.job = Some(machines.begin(core, self.process, self.duration, waiter));
                    Ok(None)
                }
            }
        });
        // A waiter that was not stored is dropped here, where user code may run.
        if kept.is_ok() {
            return Poll::Pending;
        }
        (self.job, self.duration) = (None, Duration::ZERO);
        Poll::Ready(())
    }
}

impl Drop for Work {
    fn drop(&mut self) {
        if let Some(job) = self.job
            && let Some(run) = try_current()
        {
            let waiter = {
                let world = &mut *run.world.borrow_mut();
                world.machines.cancel(&mut world.core, job)
            };
            drop(waiter);
        }
    }
}
