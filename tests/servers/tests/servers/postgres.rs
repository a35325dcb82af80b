//! PostgreSQL: power losses, failovers and migrations.

use std::fs;
use std::time::Duration;

use tumult_servers::clients::PostgresClient;
use tumult_sim::process::command;
use tumult_sim::servers::{Postgres, Replication};
use tumult_sim::{Fault, Sim, process};

use super::*;

fn place_and_check_orders(address: &str) {
    retry(|| {
        PostgresClient::connect(address, TIMEOUT)?.query("INSERT INTO orders VALUES (1, 'book') ON CONFLICT DO NOTHING")
    });
    std::thread::sleep(3 * SECOND);
    assert_eq!(retry(|| PostgresClient::connect(address, TIMEOUT)?.query("SELECT item FROM orders")), [["book"]]);
}

// The example of docs/testing-executables.md.
#[tumult_sim::test(seeds = 2)]
fn orders_survive_a_power_loss(sim: &mut Sim) {
    let db = Postgres::new("db").migrations("migrations").declare(sim);
    sim.fault(Fault::power_loss(db.process()).at(Duration::from_secs(1)).lasting(Duration::from_secs(1)));
    sim.client("customer", process::program(move || place_and_check_orders(&db.address())));
    sim.run();
}

// The example of docs/testing-executables.md.
#[test]
fn client_finds_postgresql_prepared_and_ready() {
    let mut sim = Sim::new(1);
    let postgres = command("postgres")
        .args(["-D", "/db", "-h", "*"])
        .prepare(command("initdb").args(["-D", "/db"]))
        .file_with("/db/pg_hba.conf", "host all all all trust")
        .ready_on_output("ready to accept connections");
    sim.process("db", postgres);
    sim.client("client", command("psql").args(["-h", "db", "-c", "select 1", "postgres"]));
    sim.run();
}

#[test]
fn loss_without_fsync_is_found_and_shrunk_to_one_power_loss() {
    assert_loss_by_one_power_loss("postgres", |sim| scenarios::postgres(sim, "off"), "pg_wal/0000");
}

#[tumult_sim::test(seeds = 2, search = "seeds")]
fn failover_to_a_synchronous_standby_loses_no_commit(sim: &mut Sim) {
    scenarios::failover(sim, Replication::Synchronous);
    sim.run();
}

#[test]
fn failover_to_an_asynchronous_standby_loses_commits() {
    let failure = (0..50).find_map(|seed| {
        let mut sim = Sim::new(seed);
        scenarios::failover(&mut sim, Replication::Asynchronous);
        sim.try_run().err()
    });
    assert_contains(&failure.expect("a seed fails").to_string(), &["lost-element"]);
}

/// Returns the answer of a server to a query.
fn answer(postgres: &Postgres, sql: &'static str) -> Vec<String> {
    let mut sim = Sim::new(1);
    let db = postgres.declare(&mut sim);
    let client = sim.client(
        "client",
        program(move || PostgresClient::connect(&db.address(), TIMEOUT).unwrap().query(sql).unwrap().concat()),
    );
    sim.run().output::<Vec<String>>(client).unwrap().clone()
}

#[test]
fn migrations_run_in_the_order_of_their_numbers_and_again_after_a_change() {
    let folder = folder("migrations");
    fs::create_dir(folder.join("3_diesel")).unwrap();
    let write = |name: &str, step: &str| fs::write(folder.join(name), format!("INSERT INTO steps VALUES ('{step}');"));
    for name in ["10_last.sql", "2_sqlx.up.sql", "2_sqlx.down.sql", "3_diesel/up.sql", "3_diesel/down.sql", "notes.txt"]
    {
        write(name, name).unwrap();
    }
    let postgres = Postgres::new("db").sql("CREATE TABLE steps (step text)").migrations(&folder);
    assert_eq!(answer(&postgres, "TABLE steps"), ["2_sqlx.up.sql", "3_diesel/up.sql", "10_last.sql"]);
    write("10_last.sql", "changed").unwrap();
    assert_eq!(answer(&postgres, "TABLE steps")[2], "changed");
}

#[test]
fn later_value_of_an_option_reaches_the_server_unchanged() {
    let postgres = Postgres::new("db").option("shop.motto", 1).option("shop.motto", r"it's 100% \n $HOME");
    assert_eq!(answer(&postgres, "SHOW shop.motto"), [r"it's 100% \n $HOME"]);
}

#[test]
fn failed_migration_is_named_with_its_line() {
    let file = folder("invalid").join("1_orders.sql");
    fs::write(&file, "SELECT 1;\nCREATE TABEL orders ();\n").unwrap();
    let message = declarations::refusal(|sim| Postgres::new("db").migrations(&file).declare(sim));
    assert_contains(&message, &["1_orders.sql:2", "syntax error at or near \"TABEL\""]);
}
