//! Properties of the verdicts on histories of a simulated database.

use tumult_check::Operation;
use tumult_check::transactions::{
    self, Level, ListHistory, ListOp, RegisterOptions, Report, Workload, check_list_append, check_rw_register,
};

use crate::database::{Isolation, run};
use crate::notation::lists;
use crate::random::Random;

const WORKLOAD: Workload = Workload { keys: 4, operations: 1..=5, writes_per_key: 12 };

fn list_history(isolation: Isolation, seed: u64) -> ListHistory {
    run(isolation, 5, WORKLOAD.list_append(seed).take(200), seed)
}

fn check(history: &ListHistory) -> Report {
    check_list_append(history).expect("the database records well-formed histories")
}

#[test]
fn list_histories_of_a_strict_serializable_database_have_no_anomaly() {
    for seed in 0..100 {
        let report = check(&list_history(Isolation::StrictSerializable, seed));
        assert!(report.findings().is_empty(), "seed {seed}: {report}");
        assert!(report.committed() > 150);
    }
}

#[test]
fn register_histories_of_a_strict_serializable_database_have_no_anomaly() {
    for seed in 0..100 {
        let history = run(Isolation::StrictSerializable, 5, WORKLOAD.rw_register(seed).take(200), seed);
        for (sequential_keys, linearizable_keys) in [(false, false), (true, false), (false, true), (true, true)] {
            let options = RegisterOptions { sequential_keys, linearizable_keys };
            let report = check_rw_register(&history, options).unwrap();
            assert!(report.findings().is_empty(), "seed {seed}, {options:?}: {report}");
        }
    }
}

#[test]
fn a_snapshot_database_is_accepted_at_its_level_and_rejected_above() {
    let mut rejected = 0;
    for seed in 0..100 {
        let lists = check(&list_history(Isolation::Snapshot, seed));
        let history = run(Isolation::Snapshot, 5, WORKLOAD.rw_register(seed).take(200), seed);
        let registers = check_rw_register(&history, RegisterOptions::default()).unwrap();
        for report in [lists, registers] {
            assert!(report.provides(transactions::Isolation::StrongSnapshot), "seed {seed}: {report}");
            rejected += u32::from(!report.allows(Level::Serializable));
        }
    }
    assert!(rejected > 100, "write skew was found in {rejected} of 200 histories only");
}

#[test]
fn a_database_that_reads_old_snapshots_is_rejected() {
    for seed in 0..20 {
        let report = check(&list_history(Isolation::Stale, seed));
        assert!(!report.allows(Level::SnapshotIsolation), "seed {seed}: {report}");
    }
}

/// Small histories with the anomaly that they contain. Their transactions are concurrent.
const PLANTS: [(&str, &str); 13] = [
    ("ax1 ay1; ax2 ay2; rx1,2 ry2,1", "G0"),
    ("! ax1; rx1", "G1a"),
    ("! ax1; ax2; rx1,2", "dirty-update"),
    ("ax1 ax2; rx1", "G1b"),
    ("ax1 ry1; ay1 rx1", "G1c"),
    ("ax1 ay1; rx1 ry", "G-single"),
    ("ax1; ay1; rx1 ry; rx ry1", "G-nonadjacent"),
    ("rx ay1; ry ax1", "G2-item"),
    ("rx ax1; rx ax2", "lost-update"),
    ("ax1 rx", "internal"),
    ("ax1; rx1,1", "duplicate-elements"),
    ("ax1; rx1,2", "garbage-read"),
    ("ax1; ax2; rx1; rx2", "incompatible-order"),
];

#[test]
fn a_planted_anomaly_is_always_found_by_name() {
    for (plant, name) in PLANTS {
        for seed in 0..40 {
            let mut history = list_history(Isolation::StrictSerializable, seed);
            let at = Random::new(seed).below(history.operations.len() as u64) as usize;
            let invoked = history.operations[at].invoked;
            let planted = lists(plant).map(|input| renamed(input), |output| renamed(output)).operations;
            let planted = planted.into_iter().zip(1000..).map(|(operation, client)| {
                let completed = Some(invoked + 9);
                Operation { client, invoked, completed, ..operation }
            });
            history.operations.splice(at..at, planted);
            let report = check(&history);
            let names: Vec<_> = report.anomalies().iter().map(ToString::to_string).collect();
            assert!(names.iter().any(|found| found == name), "seed {seed}: {name} is not in {names:?}");
        }
    }
}

/// Gives the lists of a planted anomaly names that the history does not use.
fn renamed(micro_ops: &[ListOp<char>]) -> Vec<ListOp> {
    let renamed = |micro_op: &ListOp<char>| match micro_op {
        ListOp::Append { key, value } => ListOp::Append { key: 1_000_000 + u64::from(*key), value: *value },
        ListOp::Read { key, values } => ListOp::Read { key: 1_000_000 + u64::from(*key), values: values.clone() },
    };
    micro_ops.iter().map(renamed).collect()
}
