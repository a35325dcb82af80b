//! Redis: its append-only file, its snapshots, and a failover by Sentinel.

use std::thread::sleep;

use serde_json::{Value, json};
use tumult_servers::Redis;
use tumult_servers::clients::RedisClient;
use tumult_sim::SimConfig;
use tumult_sim::trace::Kind;

use super::*;

/// Sends a command on a new connection.
fn call(address: &str, command: &str) -> Result<Value, Error> {
    RedisClient::connect(address, TIMEOUT)?.call(command.split(' '))
}

#[tumult_sim::test(seeds = 5)]
fn synced_file_keeps_all_acknowledged_writes(sim: &mut Sim) {
    scenarios::redis(sim, "always");
    sim.run();
}

#[test]
fn loss_without_syncs_is_found_and_shrunk_to_one_power_loss() {
    assert_loss_by_one_power_loss("redis", |sim| scenarios::redis(sim, "no"), ".incr.aof");
}

#[test]
fn repair_checks_the_configured_file_and_not_that_of_an_interrupted_rewrite() {
    let mut sim = Sim::with_config(SimConfig { record: true, ..SimConfig::default() });
    let redis = Redis::new("redis").option("appendonly", "yes").option("appendfilename", "\"journal\"");
    // The rewrite of one key takes ten seconds.
    let redis = redis.option("appenddirname", "log").option("rdb-key-save-delay", 10_000_000);
    let redis = redis.repair_at_start().declare(&mut sim);
    sim.fault(Fault::kill(redis.process()).at(SECOND).lasting(SECOND));
    let main = move || {
        call(&redis.address(), "SADD elements 1")?;
        call(&redis.address(), "BGREWRITEAOF")?;
        sleep(2 * SECOND);
        assert_eq!(retry(|| call(&redis.address(), "SMEMBERS elements")), json!(["1"]));
        Ok::<_, Error>(())
    };
    sim.client("client", program(main));
    sim.run();
    let recording = sim.recording().unwrap();
    let lines = recording.iter().filter(|event| event.kind == Kind::Output);
    let output: String = lines.map(|line| String::from_utf8_lossy(line.bytes) + "\n").collect();
    assert!(output.contains("All AOF files and manifest are valid") && !output.contains("temp-"), "{output}");
}

#[tumult_sim::test(seeds = 2)]
fn background_save_keeps_the_elements_from_before_its_fork(sim: &mut Sim) {
    let redis = Redis::new("redis").option("save", "").declare(sim);
    sim.fault(Fault::power_loss(redis.process()).at(SECOND).lasting(SECOND));
    let main = move || {
        call(&redis.address(), "SADD elements 1")?;
        call(&redis.address(), "BGSAVE")?;
        call(&redis.address(), "SADD elements 2")?;
        sleep(2 * SECOND);
        assert_eq!(retry(|| call(&redis.address(), "SMEMBERS elements")), json!(["1"]));
        Ok::<_, Error>(())
    };
    sim.client("client", program(main));
    sim.run();
}

#[tumult_sim::test(seeds = 2)]
fn sentinels_promote_a_replica_and_the_old_primary_follows_it(sim: &mut Sim) {
    let cache = Redis::new("cache").replicas(2).sentinels(3);
    let cache = cache.sentinel_option("down-after-milliseconds", 1000).sentinel_option("failover-timeout", 3000);
    let cache = cache.declare(sim);
    sim.fault(Fault::power_loss(cache.process()).at(SECOND).lasting(5 * SECOND));
    let main = move || {
        let primary = || {
            let answer = call(&cache.sentinels()[0].address(), "SENTINEL get-master-addr-by-name cache")?;
            Ok::<_, Error>([0, 1].map(|part| answer[part].as_str().unwrap()).join(":"))
        };
        assert_eq!(primary()?, cache.address());
        let mut client = RedisClient::connect(&cache.address(), TIMEOUT)?;
        client.call(["SADD", "elements", "1"])?;
        assert_eq!(client.call(["WAIT", "2", "500"])?, 2);

        sleep(2 * SECOND);
        while primary()? == cache.address() {
            sleep(SECOND / 10);
        }
        call(&primary()?, "SADD elements 2")?;
        while retry(|| call(&cache.address(), "SMEMBERS elements")) != json!(["1", "2"]) {
            sleep(SECOND / 10);
        }
        Ok::<_, Error>(())
    };
    sim.client("client", program(main));
    sim.time_limit(60 * SECOND);
    sim.run();
}
