//! Invalid workloads, and their messages.

use std::time::Duration;

use tumult_servers::clients::{Error, RedisClient};
use tumult_servers::workloads::{Guarantee, Protocol, SetClient, SqlIsolation, Target};

use super::*;

struct Empty;

impl SetClient for Empty {
    fn add(&mut self, _: u64) -> Result<(), Error> {
        Ok(())
    }

    fn read(&mut self) -> Result<Vec<u64>, Error> {
        Ok(vec![])
    }
}

#[test]
fn invalid_workload_is_refused_with_its_fix_and_declares_nothing() {
    let at = |protocol| Target::new(protocol, ["db:1"]);
    let (postgres, etcd) = (at(Protocol::Postgres), at(Protocol::Etcd));
    for (workload, target, expected) in [
        (Workload::bank(), &at(Protocol::Nats), "`nats` has no workload `bank`: expected `set` or `queue`"),
        (Workload::set().claims(Guarantee::Linearizable), &etcd, "expected `durable` or `no-stale-reads`"),
        (Workload::set().keys(2), &etcd, "`keys` applies only to the workload `register`, `append` or `bank`"),
        (Workload::bank().isolation(SqlIsolation::Serializable), &etcd, "applies only to the protocol `postgres`"),
        (Workload::set().serializable_reads(true), &postgres, "applies only to the protocol `etcd`"),
        (Workload::set().wait_for_replicas(1), &postgres, "applies only to the protocol `redis`"),
        (Workload::set().stream_replicas(1), &postgres, "applies only to the protocol `nats`"),
        (Workload::bank().keys(1), &etcd, "`keys` is 1: expected at least 2"),
        (Workload::set().clients(0), &etcd, "`clients` is 0: expected at least 1"),
        (Workload::set().min_writes(0), &etcd, "`min_writes` is 0"),
        (Workload::set().timeout(Duration::ZERO), &etcd, "`timeout` is 0 s"),
        (Workload::set().name("my set"), &etcd, "invalid workload `my set`: the name is part of host names"),
        (Workload::set().name("db"), &etcd, "another process is called `db-1`"),
        (Workload::set(), &Target::new(Protocol::Etcd, ["db"]), "the address `db` has no port"),
        (Workload::set(), &Target::new(Protocol::Etcd, [""; 0]), "the target has no address"),
        (Workload::bank(), &Target::set(["db:1"], |_, _| Ok(Empty)), "a client for `set`: use `Target::bank`"),
    ] {
        let mut sim = Sim::new(1);
        sim.process("db-1", || async {});
        assert_contains(&workload.try_declare(&mut sim, target.clone()).unwrap_err().to_string(), &[expected]);
        assert_eq!(sim.processes().len(), 1);
    }
}

#[test]
fn unreachable_target_fails_the_setup_with_the_last_error() {
    let mut sim = Sim::new(1);
    sim.process("db", std::future::pending::<()>);
    Workload::set().declare(
        &mut sim,
        Target::set(["db:1"], |address, timeout| RedisClient::connect(address, timeout).map(|_| Empty)),
    );
    let failure = sim.try_run().unwrap_err().to_string();
    assert_contains(&failure, &["the setup has not succeeded within 40s", "db:1: failed to connect"]);
}
