//! Clients write to the primary that a sentinel names, while the network is partitioned at times.

use tumult_server_tests::scenarios::SECOND;
use tumult_servers::Redis;
use tumult_servers::workloads::Workload;
use tumult_sim::Sim;
use tumult_sim::fault::{FaultKind, Profile};

fn write_despite_partitions(sim: &mut Sim, workload: Workload) {
    let redis = Redis::new("redis").replicas(2).sentinels(3);
    let redis = redis.sentinel_option("down-after-milliseconds", 1000).sentinel_option("failover-timeout", 3000);
    let redis = redis.declare(sim);
    workload.clients(2).duration(12 * SECOND).pause(SECOND / 2).declare(sim, &redis);
    let partitions = Profile::default().only([FaultKind::Partition]).max_active(1);
    sim.draw_faults(partitions.every(3 * SECOND).lasting(SECOND, 8 * SECOND), 10 * SECOND);
    sim.run();
}

#[tumult_sim::test(seeds = 50)]
fn acknowledged_writes_are_kept(sim: &mut Sim) {
    write_despite_partitions(sim, Workload::set());
}

#[tumult_sim::test(seeds = 50)]
fn writes_that_all_replicas_have_are_kept(sim: &mut Sim) {
    write_despite_partitions(sim, Workload::set().wait_for_replicas(2));
}
