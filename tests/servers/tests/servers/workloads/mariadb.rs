//! MariaDB, and the workloads on it.

use tumult_servers::MariaDb;
use tumult_servers::clients::MysqlClient;
use tumult_servers::workloads::SqlIsolation;

use super::*;

#[test]
fn repeatable_read_is_no_snapshot_isolation() {
    let append = short(Kind::Append).claims(Level::SnapshotIsolation);
    for (workload, expected) in [(append, "must be snapshot-isolation: found"), (short(Kind::Bank), "wrong-total")] {
        let failure = first_failure(|sim| {
            // This option is on by default in 11.8, and off in 10.11. With `loose_`, a version without it starts too.
            let db = MariaDb::new("db").option("loose_innodb_snapshot_isolation", "OFF").declare(sim);
            workload.clone().isolation(SqlIsolation::RepeatableRead).declare(sim, &db);
        });
        assert_contains(&failure, &[expected]);
    }
}

#[test]
fn commits_without_a_sync_are_lost_in_a_power_loss() {
    let lossy = MariaDb::new("db").option("innodb_flush_log_at_trx_commit", 0);
    // A table in a file of its own would vanish with that unsynced file, and the server could not start.
    let lossy = lossy.option("innodb_file_per_table", "OFF");
    assert_power_loss_is_found(|sim| lossy.declare(sim), &[Kind::Register, Kind::Set]);
}

#[tumult_sim::test(seeds = 2)]
fn server_keeps_all_guarantees_under_faults(sim: &mut Sim) {
    let db = MariaDb::new("db").declare(sim);
    run_under_faults(sim, &db, &[Kind::Register, Kind::Set, Kind::Append, Kind::Bank]);
}

#[test]
fn statements_run_in_the_preparation_and_an_error_is_named() {
    let mut sim = Sim::new(1);
    let db = MariaDb::new("db").sql("CREATE TABLE orders (item text);").sql("INSERT INTO orders VALUES ('book')");
    let db = db.declare(&mut sim);
    let main = move || {
        let mut client = MysqlClient::connect(&db.address(), TIMEOUT).unwrap();
        assert_eq!(client.query("SELECT item, NULL FROM test.orders").unwrap(), [["book", ""]]);
        assert_contains(&client.query("TABEL").unwrap_err().to_string(), &["error in your SQL syntax"]);
    };
    sim.client("client", program(main));
    sim.run();
    assert_contains(&declarations::refusal(|sim| MariaDb::new("db").sql("CREATE TABEL t ()").declare(sim)), &["TABEL"]);
}

#[test]
fn read_only_server_is_not_taken_for_a_primary() {
    let failure = first_failure(|sim| {
        let db = MariaDb::new("db").option("read_only", "ON").declare(sim);
        short(Kind::Set).declare(sim, &db);
    });
    assert_contains(&failure, &["the server is read-only"]);
}
