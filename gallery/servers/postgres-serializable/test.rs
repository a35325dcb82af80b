//! Clients run random transactions that append to lists and read them, at the level `SERIALIZABLE`.

use std::time::Duration;

use tumult_server_tests::scenarios::SECOND;
use tumult_servers::Postgres;
use tumult_servers::workloads::Workload;
use tumult_sim::Sim;

#[tumult_sim::test(seeds = 50)]
fn transactions_are_serializable(sim: &mut Sim) {
    let db = Postgres::new("db").option("deadlock_timeout", "10ms").declare(sim);
    Workload::append().clients(5).writes_per_key(2).pause(Duration::ZERO).duration(2 * SECOND).declare(sim, &db);
    sim.run();
}
