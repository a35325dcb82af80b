//! The workloads on Redis.

use std::net::ToSocketAddrs as _;

use tumult_servers::Redis;
use tumult_servers::clients::RedisClient;

use super::*;

const KINDS: [Kind; 5] = [Kind::Register, Kind::Set, Kind::Append, Kind::Bank, Kind::Queue];

#[test]
fn server_without_a_file_loses_data_in_a_power_loss() {
    assert_power_loss_is_found(|sim| Redis::new("redis").declare(sim), &KINDS);
}

#[tumult_sim::test(seeds = 3)]
fn server_with_a_synced_file_keeps_all_guarantees_under_faults(sim: &mut Sim) {
    let redis = Redis::new("redis").option("appendonly", "yes").option("appendfsync", "always");
    let redis = redis.repair_at_start().declare(sim);
    run_under_faults(sim, &redis, &KINDS);
}

fn add_despite_partitions(sim: &mut Sim, workload: Workload) {
    let redis = Redis::new("redis").replicas(2).sentinels(3);
    let redis = redis.sentinel_option("down-after-milliseconds", 1000).sentinel_option("failover-timeout", 3000);
    let redis = redis.declare(sim);
    workload.duration(8 * SECOND).pause(SECOND / 4).declare(sim, &redis);
    let partitions = Profile::default().only([FaultKind::Partition]).max_active(1);
    sim.draw_faults(partitions.every(2 * SECOND).lasting(2 * SECOND, 5 * SECOND), 5 * SECOND);
}

#[test]
fn failover_by_sentinels_loses_acknowledged_elements() {
    assert_contains(&first_failure(|sim| add_despite_partitions(sim, Workload::set())), &[violation_of(Kind::Set)]);
}

#[tumult_sim::test(seeds = 2)]
fn failover_by_sentinels_keeps_the_elements_that_all_replicas_have(sim: &mut Sim) {
    add_despite_partitions(sim, Workload::set().wait_for_replicas(2));
    sim.run();
}

#[test]
fn node_of_a_cluster_refuses_the_keys_that_it_does_not_serve() {
    let mut sim = Sim::new(1);
    for name in ["owner", "other"] {
        Redis::new(name).option("cluster-enabled", "yes").declare(&mut sim);
    }
    let main = || {
        let [mut owner, mut other] =
            ["owner:6379", "other:6379"].map(|node| RedisClient::connect(node, TIMEOUT).unwrap());
        let mut refusal = || match other.call(["SET", "key", "1"]) {
            Err(Error::Refused(reason)) => reason,
            answer => panic!("expected a refusal, got {answer:?}"),
        };
        assert_contains(&refusal(), &["CLUSTERDOWN"]);
        let address = "other:6379".to_socket_addrs().unwrap().next().unwrap();
        owner.call(["CLUSTER", "ADDSLOTSRANGE", "0", "16383"]).unwrap();
        owner.call(["CLUSTER", "MEET", &address.ip().to_string(), "6379"]).unwrap();
        std::thread::sleep(8 * SECOND);
        assert_contains(&refusal(), &["MOVED"]);
        assert_eq!(owner.call(["SET", "key", "1"]).unwrap(), "OK");
    };
    sim.client("client", program(main));
    sim.run();
}
