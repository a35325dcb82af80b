//! [`cancellable`]: a future that a fault can drop at each of its suspension points.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

use crate::invariant::reach_point;
use tumult_base::judge::Obligation;
use tumult_interpose::outside;
use tumult_runtime::runtime::suspensions::{Suspension, Suspensions, poll_located};
use tumult_runtime::runtime::{current, try_current, with};
use tumult_runtime::task::yield_now;

/// Awaits a future that a timeout or a `select!` could drop. Returns `None` if a fault has dropped it.
///
/// `search = "requests"` drops the future at each of its suspension points in turn: when it begins to wait, and when it is
/// woken. The test then continues, and checks that nothing was left half done. Its report names the `.await`.
/// If the future waits and no run drops it, the test warns.
///
/// These moments are the [points](super::point()) `NAME waits` and `NAME wakes`, so a test can also choose one:
///
/// ```
/// use std::time::Duration;
/// use tumult_sim::fault::{Condition, Fault, cancellable};
/// use tumult_sim::{Sim, time::sleep};
///
/// let mut sim = Sim::new(1);
/// let app = sim.client("app", || cancellable("nap", async { sleep(Duration::from_secs(1)).await }));
/// sim.fault(Fault::cancel(app).on(Condition::point("nap waits")));
/// assert_eq!(sim.run().output::<Option<()>>(app), Some(&None));
/// ```
pub async fn cancellable<F: IntoFuture>(name: &str, future: F) -> Option<F::Output> {
    let (mut future, mut turn) = (pin!(future.into_future()), 0);
    loop {
        let stack = match poll_fn(|cx| Poll::Ready(poll_located(future.as_mut(), cx.waker()))).await {
            (Poll::Ready(output), _) => return Some(output),
            (Poll::Pending, stack) => stack,
        };
        // A yield may have used up the wake of the future.
        let has_yielded = visit(name, "waits", turn, stack).await?;
        if !has_yielded {
            next_poll().await;
        }
        visit(name, "wakes", turn, stack).await?;
        turn = turn.saturating_add(1);
    }
}

/// Reaches a point. Returns whether the task has yielded to a fault there, or `None` if the future is cancelled.
async fn visit(name: &str, moment: &str, turn: u32, stack: Option<u32>) -> Option<bool> {
    let Some(process) = try_current().and_then(|run| run.world.borrow().living_actor()) else { return Some(false) };
    let (process, point) = (process.index() as u32, format!("{name} {moment}"));
    let suspension = Suspension { process, point: point.clone(), turn, stack, lines: vec![], is_cancelled: false };
    let visit = with_suspensions(|all| all.arrive(suspension));
    let must_yield = reach_point(&point);
    // A combinator may poll this future again before it returns to the executor.
    while must_yield && with(|world| !world.core.deferred.cues.is_empty()) {
        yield_now().await;
    }
    let is_cancelled = with_suspensions(|all| all.leave(visit));
    current().with_ledger(|ledger| {
        ledger.record(Obligation::FaultGroup, &format!("cancellable {name}"), is_cancelled, &|| {
            format!("no fault cancelled the `cancellable` future `{name}`: set `search = \"requests\"`, or add `Fault::cancel`")
        });
    });
    (!is_cancelled).then_some(must_yield)
}

fn with_suspensions<R>(access: impl FnOnce(&mut Suspensions) -> R) -> R {
    let run = current();
    outside(|| access(&mut run.suspensions.borrow_mut()))
}

/// Returns at the next poll, without asking for one.
async fn next_poll() {
    let mut was_polled = false;
    poll_fn(|_| if std::mem::replace(&mut was_polled, true) { Poll::Ready(()) } else { Poll::Pending }).await;
}
