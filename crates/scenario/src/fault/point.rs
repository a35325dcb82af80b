//! Named points in the code under test, at which faults can occur.

use tumult_interpose as interpose;
use tumult_runtime::runtime::try_current;
use tumult_runtime::task::yield_now;

/// Marks that the code has reached the point `name`. A fault that waits for this point occurs here, before the next
/// line runs: a pause suspends the process at this line, and a kill ends it here.
///
/// If no fault waits for the point, the call only writes an entry to the trace. It does not yield, so adding a point
/// does not change the schedule. Outside a simulation the call does nothing, so it can stay in production code.
///
/// ```
/// # async fn lease() {}
/// # async fn work() {}
/// # async fn worker() {
/// lease().await;
/// tumult_sim::fault::point("worker.leased").await;
/// work().await; // not reached while a fault `on point worker.leased` keeps the process paused
/// # }
/// ```
pub async fn point(name: &str) {
    let Some(run) = try_current() else { return };
    if run.is_inert() {
        return;
    }
    let waited_for = run.world.borrow_mut().point(name);
    if waited_for && interpose::is_hosting() {
        // A runtime such as tokio's would continue with this task before the executor can handle the fault.
        let yields = run.guests.borrow().as_ref().map(|guests| guests.yields());
        if let Some(yields) = yields {
            yields();
        }
    } else if waited_for {
        // The executor handles the fault before it polls another task.
        yield_now().await;
    }
}
