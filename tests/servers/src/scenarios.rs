//! Servers under drawn faults, with a set that must keep its elements.

use std::thread::sleep;
use std::time::Duration;

use tumult_servers::clients::{PostgresClient, RedisClient};
use tumult_servers::workloads::{Clients, Guarantee, Workload};
use tumult_servers::{Etcd, Postgres, Redis, Replication, Servers};
use tumult_sim::disk::DiskConfig;
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::process::program;
use tumult_sim::{Fault, Sim};

use crate::{TIMEOUT, retry};

/// One second.
pub const SECOND: Duration = Duration::from_secs(1);

/// Declares two clients that have 30 elements acknowledged, and read the set meanwhile.
pub fn add_and_read(sim: &mut Sim, servers: &Servers) -> Clients {
    let workload = Workload::set().claims(Guarantee::NoStaleReads).clients(2).pause(SECOND / 10);
    workload.duration(2 * SECOND).min_writes(30).declare(sim, servers)
}

/// Draws partitions, pauses, kills and power losses for the time in which the clients work.
fn draw_faults(sim: &mut Sim, clients: &Clients, spared: &[&str]) {
    let kinds = [FaultKind::Partition, FaultKind::Pause, FaultKind::Kill, FaultKind::PowerLoss];
    let profile = Profile::default().only(kinds).every(SECOND / 2).lasting(SECOND / 20, SECOND);
    sim.draw_faults(spared.iter().copied().fold(clients.spared_in(profile), Profile::spare), 2 * SECOND);
    sim.time_limit(60 * SECOND);
}

/// Redis with an append-only file, while a client lets it save snapshots and rewrite this file in child processes.
pub fn redis(sim: &mut Sim, appendfsync: &str) {
    let redis = Redis::new("redis").option("appendonly", "yes").option("appendfsync", appendfsync);
    let redis = redis.repair_at_start().declare(sim);
    // A rewrite renames the new file and then the manifest that names it, with no sync of their directory in between.
    sim.disk(redis.process(), DiskConfig::default().ordered_names(true));
    let clients = add_and_read(sim, &redis);
    let backups = move || {
        for command in ["BGSAVE SCHEDULE", "BGREWRITEAOF"] {
            sleep(SECOND * 2 / 3);
            retry(|| RedisClient::connect(&redis.address(), TIMEOUT)?.call(command.split(' ')));
        }
    };
    sim.process("backups", program(backups));
    draw_faults(sim, &clients, &["backups"]);
}

/// Describes a PostgreSQL that syncs its thousand files with one call after a crash.
pub fn database() -> Postgres {
    Postgres::new("db").option("recovery_init_sync_method", "syncfs")
}

/// A single PostgreSQL server.
pub fn postgres(sim: &mut Sim, fsync: &str) {
    let db = database().option("fsync", fsync).declare(sim);
    let clients = add_and_read(sim, &db);
    draw_faults(sim, &clients, &[]);
}

/// Three members of etcd.
pub fn etcd(sim: &mut Sim, etcd: Etcd) {
    let etcd = etcd.nodes(3).declare(sim);
    let clients = add_and_read(sim, &etcd);
    draw_faults(sim, &clients, &[]);
}

/// For 30 s, a client commits five times a second, while both servers lose power at drawn times. After 15 s, the primary
/// loses it for good, and an operator promotes the standby.
pub fn failover(sim: &mut Sim, replication: Replication) {
    let db = database().standby(replication).declare(sim);
    let clients = Workload::set().clients(1).duration(30 * SECOND).pause(SECOND / 5).declare(sim, &db);
    let profile = Profile::default().only([FaultKind::PowerLoss]).every(6 * SECOND).lasting(SECOND / 10, 3 * SECOND);
    let profile = clients.spared_in(profile).spare("operator");
    // A primary without power would skip its last loss, and later return beside the promoted standby.
    sim.draw_faults(profile.clone().spare("db-standby"), 13 * SECOND);
    sim.draw_faults(profile.spare("db"), 27 * SECOND);
    sim.fault(Fault::power_loss(db.process()).at(15 * SECOND));
    let promote = move || {
        sleep(16 * SECOND);
        let query = |sql| retry(|| PostgresClient::connect(&db.addresses()[1], TIMEOUT)?.query(sql));
        query("SELECT pg_promote() WHERE pg_is_in_recovery()");
        // The promoted standby must accept a commit.
        query("CREATE TABLE IF NOT EXISTS promotion ()");
    };
    sim.client("operator", program(promote));
    sim.time_limit(90 * SECOND);
}
