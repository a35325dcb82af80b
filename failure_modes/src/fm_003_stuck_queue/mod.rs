//! `FM_003`: a stuck queue.

#[cfg(test)]
mod one_of_two;

use std::time::Duration;

use tumult_invariants::{Bounds, INV_006};
use tumult_models::job_queue::JobQueue;
use tumult_sim::experiments::Estimate;
use tumult_sim::{Experiment, failure_mode};

const SECOND: Duration = Duration::from_secs(1);
/// The key of the first job, whose work never ends.
const POISON: &str = "client-1";

/// A queue that does a job in 0.2 s and promises the end of each job within 10 s.
pub(crate) fn queue(lease_expiry: bool, dead_letter: bool) -> JobQueue {
    JobQueue::new()
        .lease(SECOND)
        .work(SECOND / 5)
        .lease_expiry(lease_expiry)
        .budget(dead_letter.then_some(3))
        .bounds(Bounds { liveness: 10 * SECOND, attempts: 50, ..Bounds::default() })
}

/// Returns the scenario's queue.
pub(crate) fn guarded_queue(guarded: bool) -> JobQueue {
    queue(guarded, guarded).poison([POISON])
}

/// The job of a crashed worker is never reassigned, and a poison job is attempted forever: neither ends.
#[failure_mode(id = "FM_003", violates = [INV_006], seeds = 64, spec = "spec.md")]
fn stuck_queue(x: &mut Experiment<'_>) {
    // The poison job alone violates the invariant too. `one_of_two` tests each cause separately.
    tumult_sim::verdict::allow("needless-triggers");
    let queue = guarded_queue(x.guarded());
    scenario(x, queue);
}

pub(crate) fn scenario(x: &mut Experiment<'_>, queue: JobQueue) {
    let queue = queue.install(x);
    x.baseline(5 * SECOND).during(20 * SECOND);
    let estimate = Estimate::degraded().recovery_s(0.1).data_loss(false);
    x.estimate(estimate.confidence(0.8).because("two leases for the one, three for the other: 4 s, long before POST"));
    queue.submit_during(x, 6);
    x.trigger(queue.kill_worker("B", SECOND));
}
