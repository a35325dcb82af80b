//! The functions with which a test, or a workload, adds to the records from which its verdict follows.

use std::fmt::Display;
use std::time::Duration;

use crate::fault::quiet_since;
use tumult_base::OrPanic as _;
use tumult_base::judge::Obligation;
use tumult_kernel::process::Release;
use tumult_runtime::runtime::{Successes, current, try_current};

/// The time after a start in which failing writes say nothing about a server.
pub(crate) const RESTART: Duration = Duration::from_secs(1);

/// Declares that the test expects a problem, which then neither warns nor fails the test.
///
/// `problem` is the name at the end of the message, such as `"panics"`. If a colon and some text follow, only the
/// messages that contain this text are allowed. Call it in the test function or in any process. Outside a simulation it
/// does nothing.
///
/// ```
/// tumult_sim::verdict::allow("unused-faults: pause worker");
/// ```
///
/// # Panics
/// Panics if the name is unknown.
#[track_caller]
pub fn allow(problem: &str) {
    let allowance = problem.parse().or_panic();
    if let Some(run) = try_current() {
        run.with_ledger(|ledger| ledger.allow(allowance));
    }
}

/// Records the result of a workload's operation that changes no data. The test warns if the operation with this `name`
/// never succeeds in any seed, and a passing test reports how many operations succeeded during faults.
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn record_read(name: &str, result: Result<(), &dyn Display>) {
    current().with_ledger(|ledger| match result {
        Ok(()) => {
            ledger.meet(Obligation::Operation, name, 1);
            ledger.meet(Obligation::OperationsUnderFaults, "", quiet_since().is_none().into());
        }
        Err(error) => ledger.miss(Obligation::Operation, name, &|| {
            format!("`{name}` never succeeded, so check its request and its address; one result was: {error}")
        }),
    });
}

/// Records the result of a write, like [`record_read`]. The test also warns if writes succeed only after the last fault,
/// never again after it, or never with a new release.
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn record_write(name: &str, result: Result<(), &dyn Display>) {
    record_read(name, result);
    if is_upgraded() {
        let why = || "no write succeeded while all servers ran their new release".to_owned();
        current().with_ledger(|ledger| ledger.record(Obligation::Progress, "upgraded", result.is_ok(), &why));
    }
    let now = tumult_runtime::time::now();
    current().writes.update(|earlier| Successes::after(earlier, now, result.is_ok()));
}

/// Returns whether each process with a new release has been running it for a while.
fn is_upgraded() -> bool {
    tumult_runtime::runtime::with(|world| {
        let mut upgradable = world.processes.iter().filter(|(_, it)| it.release.is_some()).peekable();
        upgradable.peek().is_some()
            && upgradable.all(|(_, it)| {
                it.release == Some(Release::New)
                    && it.is_alive()
                    && !it.asked_to_end
                    && world.now() > it.since + RESTART
            })
    })
}
