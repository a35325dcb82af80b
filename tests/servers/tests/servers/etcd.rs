//! A cluster of etcd.

use tumult_servers::Etcd;

use super::*;

#[test]
fn cluster_survives_a_power_loss_of_all_members_only_with_syncs() {
    let run = |is_unsafe: bool| {
        let mut sim = Sim::new(1);
        let etcd = Etcd::new("etcd").nodes(3).option("unsafe-no-fsync", is_unsafe).declare(&mut sim);
        scenarios::add_and_read(&mut sim, &etcd);
        for member in etcd.processes() {
            sim.disk(member, tumult_sim::disk::DiskConfig::default().survival(0.0));
            sim.fault(Fault::power_loss(member).at(SECOND).lasting(SECOND));
        }
        sim.time_limit(12 * SECOND);
        sim.try_run()
    };
    run(false).unwrap();
    // The members have even lost each other, so they elect no leader.
    assert_contains(&run(true).unwrap_err().to_string(), &["time limit: set-1 has not finished"]);
}
