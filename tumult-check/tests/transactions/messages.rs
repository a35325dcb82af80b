//! The texts for people: explanations of anomalies, and refused histories.

use tumult_check::transactions::{RegisterOptions, check_list_append, check_rw_register};

use crate::notation::{lists, registers};

#[track_caller]
fn explains(history: &str, expected: &str) {
    assert_eq!(check_list_append(&lists(history)).unwrap().to_string().trim_end(), expected.trim_end());
}

#[test]
fn a_cycle_is_explained_step_by_step() {
    explains(
        "1@0-1 ax1; 1@2-3 ax2 ay1; 2@4-5 ry1 rx1; 3@6-7 rx1,2",
        "\
violated: snapshot-isolation, repeatable-read, serializable, strong-session-serializable, strict-serializable
may hold: read-committed

G-single
  Let
    T1 = client 1 (operation 1): append 2 to x, append 1 to y
    T2 = client 2 (operation 2): read y = [1], read x = [1]
  Then
    T1 precedes T2, because T2 observed T1's append of 1 to key y.
    However, T2 precedes T1, because T2 did not observe T1's append of 2 to key x: a contradiction.
",
    );
}

#[test]
fn a_stale_read_is_explained_with_the_times() {
    explains(
        "1@0-1 ax1; 2@2-3 rx; 3@4-5 rx1",
        "\
violated: strict-serializable
may hold: strong-session-serializable

G-single-realtime
  Let
    T1 = client 1 (operation 0): append 1 to x
    T2 = client 2 (operation 1): read x = []
  Then
    T1 precedes T2, because T1 completed at 1 ns, before T2 was invoked at 2 ns.
    However, T2 precedes T1, because T2 observed the initial state of key x, to which T1 appended 1: a contradiction.
",
    );
}

#[test]
fn an_aborted_read_names_both_transactions() {
    explains(
        "! ax1; rx1",
        "\
violated: read-committed, snapshot-isolation, repeatable-read, serializable, strong-session-serializable, strict-serializable
may hold: read-uncommitted

G1a
  Let
    T1 = client 2 (operation 1): read x = [1]
    T2 = client 1 (operation 0): append 1 to x (failed)
  Then T1's read of key x returned 1, which T2 wrote, but T2 failed.
",
    );
}

#[test]
fn cyclic_versions_are_explained_with_their_evidence() {
    let options = RegisterOptions { sequential_keys: true, linearizable_keys: false };
    let report = check_rw_register(&registers("1@0-1 wx1; 2@0-1 wx2; 1@2-3 rx2; 1@4-5 rx1"), options).unwrap();
    let text = report.findings()[0].explanation.clone();
    assert_eq!(
        text,
        "  The values of key x have no order:
    1 precedes 2, because a client used 1 and then 2.
    2 precedes 1, because a client used 2 and then 1."
    );
}

#[test]
fn a_malformed_history_is_refused_with_the_reason_and_the_fix() {
    for (history, reason) in [
        ("1@5-6 ax1; 2@4-5 ax2", "transaction 1 was invoked before the preceding transaction: sort the operations"),
        ("1@5-4 ax1", "transaction 0 completed before it was invoked: check the times"),
        (
            "1@0-5 ax1; 1@4-6 ax2",
            "client 1 invoked transaction 1 before it completed the previous one: give concurrent",
        ),
        ("ax1; ax1", "transaction 1 writes the value 1 to key x, which was written before: write each value"),
    ] {
        let error = check_list_append(&lists(history)).unwrap_err().to_string();
        assert!(error.starts_with(reason), "{error}");
    }
}

#[test]
fn an_outcome_with_other_operations_than_the_request_is_refused() {
    let mut history = lists("ax1 rx1");
    history.operations[0].input.pop();
    let error = check_list_append(&history).unwrap_err();
    assert_eq!(error.transaction(), 0);
    assert!(error.to_string().contains("record the requested operations"), "{error}");
}
