//! Invalid declarations of servers, and their messages.

use std::panic::{AssertUnwindSafe, catch_unwind};

use tumult_servers::{Etcd, MariaDb, Nats, Postgres, Redis};

use super::*;

/// Returns the message with which a declaration, or the start of its servers, fails.
pub(crate) fn refusal<T>(declare: impl FnOnce(&mut Sim) -> T) -> String {
    let run = || {
        let mut sim = Sim::new(1);
        declare(&mut sim);
        sim.client("client", async {});
        sim.try_run().map(drop)
    };
    match catch_unwind(AssertUnwindSafe(run)) {
        Ok(result) => result.expect_err("the declaration is invalid").to_string(),
        Err(panic) => *panic.downcast().unwrap(),
    }
}

#[test]
fn missing_server_is_named_with_the_command_that_installs_it() {
    let (passed, output) = child::run("workloads::etcd::cluster_keeps_all_guarantees_under_faults", &[("PATH", "")]);
    assert!(!passed);
    assert_contains(&output, &["failed to find `etcd`: it is not in PATH", "apt install etcd-server"]);
    assert_contains(&output, &["HINT    the test failed during setup"]);
    assert!(!output.contains(" TURN ") && !output.contains(" SUSPECT "), "{output}");

    let postgres = refusal(|sim| Postgres::new("db").executable("/missing/postgres").declare(sim));
    assert_contains(&postgres, &["`/missing/postgres`: there is no such file", "apt install postgresql"]);
    let redis = refusal(|sim| Redis::new("cache").executable("missing").declare(sim));
    assert_contains(&redis, &["`missing`", "apt install redis-server"]);
    assert_contains(&refusal(|sim| Nats::new("nats").executable("missing").declare(sim)), &["apt install nats-server"]);
}

#[test]
fn invalid_settings_are_refused_with_their_fix() {
    for (message, expected) in [
        (refusal(|sim| Redis::new("my cache").declare(sim)), "invalid server name `my cache`"),
        (refusal(|sim| Etcd::new("etcd").nodes(0).declare(sim)), "expected at least 1"),
        (refusal(|_| Etcd::new("etcd").option("--snapshot-count", 5)), "without leading dashes"),
        (refusal(|_| Redis::new("cache").option("save", "1 1\nport 1")), "expected one line"),
        (refusal(|_| Postgres::new("db").option("Port", 1)), "cannot set the option `Port`"),
        (refusal(|sim| Redis::new("cache").sentinel_option("parallel-syncs", 1).declare(sim)), "call `sentinels(3)`"),
        (refusal(|sim| Postgres::new("db").migrations("missing").declare(sim)), "migrations `missing`: No such file"),
        (refusal(|sim| Postgres::new("db").migrations(folder("empty")).declare(sim)), "contains no `*.sql`"),
        (refusal(|sim| Postgres::new("db").migrate(".", ["missing"]).declare(sim)), "migration command `missing`"),
        (refusal(|sim| Postgres::new("db").migrate("missing", ["true"]).declare(sim)), "migrate in `missing`"),
    ] {
        assert_contains(&message, &[expected]);
    }
}

#[test]
fn option_that_the_server_rejects_fails_the_run_with_its_output() {
    let message = refusal(|sim| Redis::new("cache").option("apendonly", "yes").declare(sim));
    assert_contains(&message, &["apendonly", "Bad directive"]);
}

#[test]
fn migration_command_reaches_mariadb_and_must_succeed() {
    let server = |script| MariaDb::new("db").database("shop").migrate(".", ["bash", "-c", script]);
    assert_contains(&refusal(|sim| server("echo $DATABASE_URL; false").declare(sim)), &["127.0.0.1:3306/shop"]);
    let mut sim = Sim::new(1);
    server("read -n 1 </dev/tcp/127.0.0.1/3306").sql("CREATE TABLE orders (id int)").declare(&mut sim);
    sim.client("client", async {});
    sim.run();
}
