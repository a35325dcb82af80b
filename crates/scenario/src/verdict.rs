//! The functions with which a test, or a workload, adds to the records from which its verdict follows.

use std::fmt::Display;

use crate::fault::quiet_since;
use tumult_base::OrPanic as _;
use tumult_base::judge::Obligation;
use tumult_runtime::runtime::{Writes, current, try_current};

/// Declares that the test expects a problem, which then neither warns nor fails the test.
///
/// `problem` is the name at the end of the message, such as `"panics"`. With a text after a colon, only the messages that
/// contain this text are allowed. Call it in the test function or in any process. Outside a simulation it does nothing.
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
/// succeeds in no seed, and a pass says how many operations have succeeded during faults.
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

/// Records the result of a write, like [`record_read`]. The test also warns if writes succeed only after the last fault, or
/// never again after it.
///
/// # Panics
/// Panics outside a simulation.
#[track_caller]
pub fn record_write(name: &str, result: Result<(), &dyn Display>) {
    record_read(name, result);
    let now = tumult_runtime::time::now();
    current().writes.update(|earlier| match result {
        Ok(()) => Some(Writes { first: earlier.map_or(now, |it| it.first), last: now, last_attempt: now }),
        Err(_) => earlier.map(|it| Writes { last_attempt: now, ..it }),
    });
}
