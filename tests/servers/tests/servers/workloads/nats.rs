//! The workloads on NATS JetStream, which syncs its files only every two minutes.

use tumult_servers::Nats;

use super::*;

const KINDS: [Kind; 2] = [Kind::Set, Kind::Queue];

#[test]
fn broker_loses_acknowledged_messages_in_a_power_loss() {
    assert_power_loss_is_found(|sim| Nats::new("nats").jetstream().declare(sim), &KINDS);
}

fn run_under(sim: &mut Sim, brokers: usize, faults: &[FaultKind]) {
    let nats = Nats::new("nats").nodes(brokers).jetstream().declare(sim);
    let mut profile = Profile::default().only(faults.iter().copied()).every(SECOND / 2).lasting(SECOND / 20, SECOND);
    for kind in KINDS {
        profile = short(kind).clients(2).pause(SECOND / 10).declare(sim, &nats).spared_in(profile);
    }
    sim.draw_faults(profile, 2 * SECOND);
    sim.run();
}

#[tumult_sim::test(seeds = 2)]
fn broker_keeps_its_messages_when_it_is_killed(sim: &mut Sim) {
    run_under(sim, 1, &[FaultKind::Partition, FaultKind::Pause, FaultKind::Kill]);
}

#[tumult_sim::test(seeds = 1)]
fn cluster_keeps_its_messages_under_partitions_and_pauses(sim: &mut Sim) {
    run_under(sim, 3, &[FaultKind::Partition, FaultKind::Pause]);
}
