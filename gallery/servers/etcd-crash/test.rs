//! A client writes keys to a single member of etcd as fast as it can, and the member crashes at times.

use std::time::Duration;

use tumult_server_tests::scenarios::SECOND;
use tumult_servers::Etcd;
use tumult_servers::workloads::Workload;
use tumult_sim::Sim;
use tumult_sim::fault::{FaultKind, Profile};

#[tumult_sim::test(seeds = 50)]
fn completed_writes_are_durable(sim: &mut Sim) {
    let etcd = Etcd::new("etcd").declare(sim);
    let writes = Workload::set().clients(1).pause(Duration::ZERO).duration(SECOND / 10).min_writes(50);
    let crashes =
        writes.declare(sim, &etcd).spared_in(Profile::default().only([FaultKind::Kill, FaultKind::PowerLoss]));
    sim.draw_faults(crashes.every(SECOND / 20).lasting(SECOND / 100, SECOND / 10), SECOND / 10);
    sim.run();
}
