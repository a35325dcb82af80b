//! Finds isolation anomalies in histories of transactions, by the method of Adya and Elle.
//!
//! The checker derives which transactions must precede each other from the values that they read and wrote. A cycle of
//! such dependencies is an anomaly, and each anomaly rules out some isolation levels. The time and the memory are linear
//! in the size of a correct history.
//!
//! ```
//! use tumult_check::transactions::{Anomaly, Level, ListOp::{Append, Read}, Scope, check_list_append};
//! use tumult_check::{History, Operation, Outcome};
//!
//! let transaction = |client, input, output| {
//!     Operation { client, input, outcome: Outcome::Ok(output), invoked: 0, completed: Some(10) }
//! };
//! // Two doctors go off call at the same time: each sees that the other one is still on call.
//! let history = History {
//!     operations: vec![
//!         transaction(
//!             1,
//!             vec![Read { key: "alice", values: None }, Append { key: "bob", value: "off" }],
//!             vec![Read { key: "alice", values: None }, Append { key: "bob", value: "off" }],
//!         ),
//!         transaction(
//!             2,
//!             vec![Read { key: "bob", values: None }, Append { key: "alice", value: "off" }],
//!             vec![Read { key: "bob", values: None }, Append { key: "alice", value: "off" }],
//!         ),
//!     ],
//! };
//! let report = check_list_append(&history)?;
//! assert_eq!(report.anomalies(), [Anomaly::G2Item(Scope::Data)]);
//! assert_eq!(report.strongest(), [Level::SnapshotIsolation]);
//! # Ok::<(), tumult_check::transactions::HistoryError>(())
//! ```
//!
//! # Workloads
//!
//! | workload | checker | detects |
//! |---|---|---|
//! | [`ListOp`]: append to lists, read lists | [`check_list_append`] | every violation of serializability that the replies show |
//! | [`RegisterOp`]: write and read registers | [`check_rw_register`] | fewer, because a read does not show the order of the earlier writes |
//!
//! [`Workload`] generates transactions for both.
//!
//! # Outcomes
//!
//! A failed transaction had no effect; a read of its writes is an anomaly. A transaction with an unknown outcome counts
//! as committed if a committed transaction read one of its writes, and is ignored otherwise. Lists are empty and
//! registers are unset at the beginning.

mod anomaly;
mod cycle;
mod cycles;
mod dependencies;
mod direct;
mod error;
mod findings;
mod generate;
mod graph;
mod intern;
mod isolation;
mod json;
mod level;
mod micro_op;
mod pattern;
mod report;
mod versions;
mod words;

use std::fmt::Display;
use std::hash::Hash;

pub use anomaly::{Anomaly, Scope};
pub use error::HistoryError;
pub use generate::{ListTransactions, RegisterTransactions, Workload};
pub use isolation::Isolation;
pub use json::{check_recorded_list_append, check_recorded_rw_register};
pub use level::Level;
pub use micro_op::{ListHistory, ListOp, RegisterHistory, RegisterOp};
pub use report::{Finding, Report};
pub use versions::RegisterOptions;

use findings::Findings;
use intern::Interned;
use versions::Versions;

/// Checks a history of transactions that append to lists and read them.
///
/// # Errors
///
/// Returns an error if the operations are not sorted by their invocation, if a transaction writes a value that was
/// written to the same key before, or if an outcome does not belong to its request.
pub fn check_list_append<K, V>(history: &ListHistory<K, V>) -> Result<Report, HistoryError>
where
    K: Eq + Hash + Display,
    V: Eq + Hash + Display,
{
    let interned = intern::intern(history)?;
    let mut findings = direct(&interned);
    let versions = versions::list_versions(&interned, &mut findings);
    report_cycles(&interned, &versions, &mut findings);
    Ok(report(&interned, findings))
}

/// Checks a history of transactions that write registers and read them.
///
/// Each level is checked against the version order that it implies: each client's order for a session level, and
/// real-time order for a level that respects real time. `options` are guarantees to assume at all levels.
///
/// # Errors
///
/// The same as for [`check_list_append`].
pub fn check_rw_register<K, V>(
    history: &RegisterHistory<K, V>,
    options: RegisterOptions,
) -> Result<Report, HistoryError>
where
    K: Eq + Hash + Display,
    V: Eq + Hash + Display,
{
    let interned = intern::intern(history)?;
    Ok(check_registers(&interned, options))
}

fn check_registers(interned: &Interned<'_>, mut options: RegisterOptions) -> Report {
    let search = |options, findings: &mut Findings| {
        let versions = versions::register_versions(interned, options, findings);
        report_cycles(interned, &versions, findings);
    };
    let mut findings = direct(interned);
    search(options, &mut findings);
    for (scope, weakest) in
        [(Scope::Process, Isolation::StrongSessionSnapshot), (Scope::RealTime, Isolation::StrongSnapshot)]
    {
        options.sequential_keys = true;
        options.linearizable_keys |= scope == Scope::RealTime;
        if findings.possible_levels().contains(&weakest) {
            let mut further = Findings::default();
            search(options, &mut further);
            findings.add_relying_on(scope, further);
        }
    }
    report(interned, findings)
}

/// Finds the anomalies that need no order of versions.
fn direct(interned: &Interned<'_>) -> Findings {
    let mut findings = Findings::default();
    direct::report_direct(interned, &mut findings);
    findings
}

fn report_cycles(interned: &Interned<'_>, versions: &Versions, findings: &mut Findings) {
    let graph = dependencies::dependencies(interned, versions);
    for (anomaly, cycles) in cycles::cycles(&graph, interned.transactions.len() as u32) {
        for (_, cycle) in cycles {
            let transactions: Vec<_> = cycle.steps.iter().map(|step| step.transaction).collect();
            findings.add(anomaly, &transactions, || words::cycle(interned, versions, &cycle));
        }
    }
}

fn report(interned: &Interned<'_>, findings: Findings) -> Report {
    Report::new(interned.committed().count(), findings.into_sorted())
}
