//! Histories of read-write-register transactions with known verdicts.

use tumult_check::transactions::{Level, RegisterOptions, check_rw_register};

use crate::notation::registers;

#[track_caller]
fn expect_with(options: RegisterOptions, history: &str, anomalies: &str, strongest: &[Level]) {
    let report = check_rw_register(&registers(history), options).expect("the history is well formed");
    let names: Vec<_> = report.anomalies().iter().map(ToString::to_string).collect();
    assert_eq!(names.join(" "), anomalies, "{report}");
    assert_eq!(report.strongest(), strongest, "{report}");
}

#[track_caller]
fn expect(history: &str, anomalies: &str, strongest: &[Level]) {
    expect_with(RegisterOptions::default(), history, anomalies, strongest);
}

const NOTHING: &[Level] = &[];
const READ_UNCOMMITTED: &[Level] = &[Level::ReadUncommitted];
const READ_COMMITTED: &[Level] = &[Level::ReadCommitted];
const SNAPSHOT_ISOLATION: &[Level] = &[Level::SnapshotIsolation];
const SERIALIZABLE: &[Level] = &[Level::Serializable];
const STRONG_SESSION_SERIALIZABLE: &[Level] = &[Level::StrongSessionSerializable];
const STRICT_SERIALIZABLE: &[Level] = &[Level::StrictSerializable];
const SEQUENTIAL: RegisterOptions = RegisterOptions { sequential_keys: true, linearizable_keys: false };
const LINEARIZABLE: RegisterOptions = RegisterOptions { sequential_keys: false, linearizable_keys: true };

#[test]
fn a_serial_history_is_strict_serializable() {
    expect("1@0-1 rx wx1 rx1; 2@2-3 rx1 wx2 wy1; 1@4-5 rx2 ry1 wx3; 2@6-7 rx3", "", STRICT_SERIALIZABLE);
}

#[test]
fn blind_writes_have_the_order_that_each_level_implies() {
    expect("1@0-3 wx1; 2@2-3 wx2; 3@4-5 rx1", "", STRICT_SERIALIZABLE);
    expect("1@0-1 wx1; 2@2-3 wx2; 3@4-5 rx1", "G-single-realtime", STRONG_SESSION_SERIALIZABLE);
    expect("1@0-1 wx1; 1@2-3 wx2; 1@4-5 rx1", "G-single-process", SERIALIZABLE);
}

#[test]
fn linearizable_keys_reveal_a_stale_read() {
    expect_with(LINEARIZABLE, "1@0-1 wx1; 2@2-3 wx2; 3@4-5 rx1", "cyclic-versions", NOTHING);
}

#[test]
fn sequential_keys_reveal_the_order_of_writes() {
    expect_with(SEQUENTIAL, "1@0-1 wx1 wy2; 2@0-1 wx2 wy1; 1@2-3 rx2; 2@2-3 ry2", "G0", NOTHING);
}

#[test]
fn updates_that_build_on_each_other_in_a_circle_are_cyclic_versions() {
    expect("rx1 wx2; rx2 wx1", "cyclic-versions G1c", NOTHING);
}

#[test]
fn transactions_that_overwrite_each_other_are_g0() {
    expect("rx1 wx2 wy1; ry1 wy2 wx1", "G0", NOTHING);
}

#[test]
fn a_read_from_a_failed_transaction_is_g1a() {
    expect("! wx1; rx1", "G1a", READ_UNCOMMITTED);
}

#[test]
fn a_write_after_reading_a_failed_transaction_is_a_dirty_update() {
    expect("! wx1; rx1 wx2", "G1a dirty-update", READ_UNCOMMITTED);
}

#[test]
fn a_read_between_two_writes_of_a_transaction_is_g1b() {
    expect("wx1 wx2; rx1", "G1b G-single", READ_UNCOMMITTED);
}

#[test]
fn two_transactions_that_read_from_each_other_are_g1c() {
    expect("wx1 ry1; wy1 rx1", "G1c", READ_UNCOMMITTED);
}

#[test]
fn a_client_that_reads_its_next_transaction_is_g1c_process() {
    expect("1@0-1 rx1; 1@2-3 wx1", "G1c-process", SERIALIZABLE);
}

#[test]
fn a_read_of_a_later_transaction_is_g1c_realtime() {
    expect("1@0-1 rx1; 2@2-3 wx1", "G1c-realtime", STRONG_SESSION_SERIALIZABLE);
}

#[test]
fn a_read_of_one_of_two_writes_is_g_single() {
    expect("wx1 wy1; rx1 ry", "G-single", READ_COMMITTED);
}

#[test]
fn a_client_that_misses_its_own_write_is_g_single_process() {
    expect("1@0-1 wx1; 1@2-3 rx", "G-single-process", SERIALIZABLE);
}

#[test]
fn a_stale_read_of_the_initial_state_is_g_single_realtime() {
    expect("1@0-1 wx1; 2@2-3 rx", "G-single-realtime", STRONG_SESSION_SERIALIZABLE);
}

#[test]
fn two_observers_that_disagree_on_the_order_of_writes_are_g_nonadjacent() {
    expect("wx1; wy1; rx1 ry; rx ry1", "G-nonadjacent", READ_COMMITTED);
}

#[test]
fn write_skew_is_g2_item() {
    expect("rx wy1; ry wx1", "G2-item", SNAPSHOT_ISOLATION);
}

#[test]
fn two_updates_of_one_version_are_a_lost_update() {
    expect("rx wx1; rx wx2", "lost-update G2-item", READ_COMMITTED);
}

#[test]
fn a_transaction_that_misses_its_own_write_is_internal() {
    expect("rx1 wx2 rx1; wx1", "internal", &[Level::RepeatableRead]);
}

#[test]
fn a_register_that_changes_within_a_transaction_is_internal() {
    expect("rx rx1; wx1", "internal G-single", READ_COMMITTED);
}

#[test]
fn a_transaction_that_reads_its_later_write_is_a_future_read() {
    expect("rx1 wx1", "future-read", READ_UNCOMMITTED);
}

#[test]
fn a_value_that_was_never_written_is_a_garbage_read() {
    expect("wx1; rx2", "garbage-read", NOTHING);
}

#[test]
fn an_unknown_transaction_that_was_read_takes_part_in_cycles() {
    expect("? wx1 wy1; rx1 ry", "G-single", READ_COMMITTED);
    expect("? wx1 wy1; rx ry", "", STRICT_SERIALIZABLE);
}
