//! PostgreSQL: power losses, failovers and migrations.

use std::fs;
use std::time::Duration;

use tumult_servers::{Postgres, Replication};
use tumult_sim::{Fault, Sim, process};

use super::clients::postgres::Client;
use super::*;

fn place_and_check_orders(address: &str) {
    retry(|| Client::connect(address)?.query("INSERT INTO orders VALUES (1, 'book') ON CONFLICT DO NOTHING"));
    std::thread::sleep(3 * SECOND);
    assert_eq!(retry(|| Client::connect(address)?.query("SELECT item FROM orders")), ["book"]);
}

// The example of docs/servers.md.
#[tumult_sim::test(seeds = 2)]
fn orders_survive_a_power_loss(sim: &mut Sim) {
    let db = Postgres::new("db").migrations("migrations").declare(sim);
    sim.fault(Fault::power_loss(db.process()).at(Duration::from_secs(1)).lasting(Duration::from_secs(1)));
    sim.client("customer", process::program(move || place_and_check_orders(&db.address())));
    sim.run();
}

#[tumult_sim::test(seeds = 5)]
fn synced_log_keeps_all_acknowledged_commits(sim: &mut Sim) {
    scenarios::postgres(sim, "on");
    sim.run();
}

#[tumult_sim::test(seeds = 2, search = "seeds")]
fn failover_to_a_synchronous_standby_loses_no_commit(sim: &mut Sim) {
    scenarios::failover(sim, Replication::Synchronous);
    sim.run();
}

/// Returns the answer of a server to a query.
fn answer(postgres: &Postgres, sql: &'static str) -> Vec<String> {
    let mut sim = Sim::new(1);
    let db = postgres.declare(&mut sim);
    let client = sim.client("client", program(move || Client::connect(&db.address()).unwrap().query(sql).unwrap()));
    sim.run().output::<Vec<String>>(client).unwrap().clone()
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
