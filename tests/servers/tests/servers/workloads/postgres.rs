//! The workloads on PostgreSQL.

use tumult_server_tests::scenarios::database;
use tumult_servers::Postgres;
use tumult_servers::workloads::{SqlIsolation, Workload};
use tumult_sim::Sim;
use tumult_sim::check::transactions::Level;

use super::*;

// The example of docs/workloads.md.
fn transactions_are_serializable(sim: &mut Sim) {
    let db = Postgres::new("db").declare(sim);
    Workload::append().isolation(SqlIsolation::RepeatableRead).claims(Level::Serializable).declare(sim, &db);
}

#[test]
fn repeatable_read_has_a_write_skew() {
    assert_contains(&first_failure(transactions_are_serializable), &["append must be serializable: found G2-item"]);
}

#[tumult_sim::test(seeds = 2)]
fn repeatable_read_is_snapshot_isolation(sim: &mut Sim) {
    let db = database().declare(sim);
    short(Kind::Append).isolation(SqlIsolation::RepeatableRead).claims(Level::SnapshotIsolation).declare(sim, &db);
    short(Kind::Bank).isolation(SqlIsolation::RepeatableRead).declare(sim, &db);
    sim.run();
}

#[test]
fn read_committed_changes_the_total_of_a_bank() {
    let failure = first_failure(|sim| {
        let db = database().declare(sim);
        short(Kind::Bank).isolation(SqlIsolation::ReadCommitted).declare(sim, &db);
    });
    assert_contains(&failure, &["bank must keep its total: found wrong-total"]);
}

#[test]
fn asynchronous_commits_are_lost_in_a_power_loss() {
    let lossy = database().option("synchronous_commit", "off").option("wal_writer_delay", "10s");
    assert_power_loss_is_found(|sim| lossy.declare(sim), &[Kind::Register, Kind::Set]);
}

#[tumult_sim::test(seeds = 2)]
fn server_keeps_all_guarantees_under_faults(sim: &mut Sim) {
    let db = database().declare(sim);
    run_under_faults(sim, &db, &[Kind::Register, Kind::Set, Kind::Append, Kind::Bank]);
}
