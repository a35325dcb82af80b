//! The ready workloads. Each finds a defect on each of its servers, and accepts the correct server under drawn faults.

mod compare_and_set;
mod etcd;
mod followers;
mod mariadb;
mod mysql;
mod nats;
mod own_clients;
mod postgres;
mod redis;
mod refusals;
mod templates;

use tumult_servers::Servers;
use tumult_servers::workloads::{Clients, Kind, Target, Workload};
use tumult_sim::check::transactions::Level;
use tumult_sim::disk::DiskConfig;
use tumult_sim::fault::Profile;

use super::*;

/// Returns a workload of two seconds.
fn short(kind: Kind) -> Workload {
    Workload::new(kind).duration(2 * SECOND)
}

/// Returns a short workload that claims the strongest guarantee of its kind.
fn strongest(kind: Kind) -> Workload {
    match kind {
        Kind::Set => short(kind).claims(tumult_servers::workloads::Guarantee::NoStaleReads),
        Kind::Append => short(kind).claims(Level::StrictSerializable),
        _ => short(kind),
    }
}

/// Runs a workload of each kind at the same time, under partitions, pauses, kills and power losses of the servers.
fn run_under_faults(sim: &mut Sim, servers: impl Into<Target>, kinds: &[Kind]) {
    let target = servers.into();
    let declare = |kind: &Kind| strongest(*kind).clients(2).pause(SECOND / 10).declare(sim, target.clone());
    let clients: Vec<Clients> = kinds.iter().map(declare).collect();
    let faults = [FaultKind::Partition, FaultKind::Pause, FaultKind::Kill, FaultKind::PowerLoss];
    let profile = Profile::default().only(faults).every(SECOND / 2).lasting(SECOND / 20, SECOND);
    sim.draw_faults(clients.iter().fold(profile, |profile, clients| clients.spared_in(profile)), 2 * SECOND);
    sim.run();
}

/// Returns the failure of the first of 20 seeds that fails.
#[track_caller]
fn first_failure(declare: impl Fn(&mut Sim)) -> String {
    let failure = (1..=20).find_map(|seed| {
        let mut sim = Sim::new(seed);
        declare(&mut sim);
        sim.try_run().err().inspect(|failure| println!("seed {seed}: {failure}"))
    });
    failure.expect("a seed fails").to_string()
}

/// Checks that each workload finds the loss of all unsynced data in a power loss.
#[track_caller]
fn assert_power_loss_is_found(declare: impl Fn(&mut Sim) -> Servers, kinds: &[Kind]) {
    for &kind in kinds {
        let failure = first_failure(|sim| {
            let server = declare(sim);
            strongest(kind).duration(SECOND).declare(sim, &server);
            sim.disk(server.process(), DiskConfig::default().survival(0.0));
            sim.fault(Fault::power_loss(server.process()).at(SECOND * 3 / 4).lasting(SECOND / 10));
        });
        assert_contains(&failure, &[violation_of(kind)]);
    }
}

/// Returns the beginning of the message for a violation.
fn violation_of(kind: Kind) -> &'static str {
    match kind {
        Kind::Register => "register must be linearizable",
        Kind::Set => "set must keep its elements: found lost-element",
        Kind::Append => "append must be strict-serializable: found",
        Kind::Bank => "bank must keep its total: found",
        Kind::Queue => "queue must deliver its elements: found lost-element",
        _ => panic!("the workload `{kind}` has no test"),
    }
}
