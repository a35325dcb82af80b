//! An invariant over the data of a real server, as in docs/invariants.md.

use tumult_servers::Postgres;
use tumult_servers::clients::PostgresClient;
use tumult_sim::invariant::Query;
use tumult_sim::{Verdict, invariant, violated};

use super::*;

/// No account is overdrawn.
#[invariant(id = "INV_001")]
fn none_overdrawn(count: &usize) -> Verdict {
    if *count == 0 { Verdict::Holds } else { violated!("{count} accounts are overdrawn") }
}

fn watch_balances(sim: &mut Sim) {
    let rows = || PostgresClient::connect("db:5432", TIMEOUT)?.query("SELECT FROM accounts WHERE balance < 0");
    sim.sample(INV_001, Query::new(move || rows().map(|rows| rows.len())));
}

#[test]
fn last_sample_waits_for_the_server_and_sees_the_last_write() {
    for balance in [1, -1] {
        let mut sim = Sim::new(1);
        let db = Postgres::new("db").sql("CREATE TABLE accounts (balance int)").declare(&mut sim);
        watch_balances(&mut sim);
        let insert = format!("INSERT INTO accounts VALUES ({balance})");
        sim.client(
            "bank",
            program(move || PostgresClient::connect("db:5432", TIMEOUT)?.query(&insert)).shares_statics(),
        );
        sim.fault(Fault::kill(db.process()).at(SECOND / 2).lasting(3 * SECOND));
        assert_eq!(sim.try_run().err().and_then(|failure| failure.invariant()), (balance < 0).then_some("INV_001"));
        assert!(sim.now().since_start() > 3 * SECOND);
    }
}
