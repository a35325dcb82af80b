//! A cluster of etcd.

use tumult_servers::Etcd;

use super::*;

#[tumult_sim::test(seeds = 3)]
fn three_members_keep_all_acknowledged_writes(sim: &mut Sim) {
    scenarios::etcd(sim, Etcd::new("etcd"));
    sim.run();
}

#[test]
fn cluster_survives_a_power_loss_of_all_members_only_with_syncs() {
    let run = |is_unsafe: bool| {
        let mut sim = Sim::new(1);
        let etcd = Etcd::new("etcd").nodes(3).option("unsafe-no-fsync", is_unsafe).declare(&mut sim);
        tumult_server_tests::set::add_and_read::<clients::etcd::Client>(&mut sim, &etcd.addresses());
        for member in etcd.processes() {
            sim.disk(member, tumult_sim::disk::DiskConfig::default().survival(0.0));
            sim.fault(Fault::power_loss(member).at(SECOND).lasting(SECOND));
        }
        sim.time_limit(12 * SECOND);
        sim.try_run()
    };
    run(false).unwrap();
    // The members have even lost each other, so they elect no leader.
    assert_contains(&run(true).unwrap_err().to_string(), &["time limit: alice has not finished"]);
}
