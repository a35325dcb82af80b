//! Rolling upgrades of a cluster, with planted incompatibilities.

#[path = "../../src/bin/replica.rs"]
mod replica;

use std::iter::once;
use std::panic::{AssertUnwindSafe, catch_unwind};

use tumult_sim::Fault;
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::net::UdpSocket;
use tumult_sim::process::{ProcessFunction, command, program};
use tumult_sim::search::{Found, Search};
use tumult_sim::time::{sleep, timeout};

use super::*;

const NODES: [&str; 3] = ["n1", "n2", "n3"];
/// The client raises the number up to this.
const NUMBER: u64 = 42;

/// Raises the number until after the faults, and reads it from each replica.
async fn set_and_check() {
    let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
    for number in NUMBER - 19..=NUMBER {
        for node in NODES {
            socket.send_to(format!("set {number}").as_bytes(), format!("{node}:7000")).await.unwrap();
        }
        sleep(SECOND / 4).await;
    }
    for node in NODES {
        socket.send_to(b"get", format!("{node}:7000")).await.unwrap();
        let answer = timeout(SECOND, socket.recv_datagram()).await.expect("a replica is down").unwrap().0;
        assert!(answer == NUMBER.to_string().as_bytes(), "a replica has a number that was never set");
    }
}

const OLD: &str = env!("CARGO_BIN_EXE_replica");
const NEW: &str = OLD;

// The example of docs/upgrades.md.
#[tumult_sim::test(seeds = 3)]
fn cluster_survives_a_rolling_upgrade(sim: &mut Sim) {
    let names = ["n1", "n2", "n3"];
    let peers = names.map(|name| format!("{name}:7000"));
    for name in names {
        let node = sim.process(name, command(OLD).arg("old").args(&peers).ready_on_output("starts"));
        sim.new_release(node, command(NEW).arg("compatible").args(&peers));
    }
    sim.client("client", set_and_check);
    let faults = Profile::default().only([FaultKind::PowerLoss, FaultKind::Partition]).spare("client");
    sim.draw_faults(faults.rolling_upgrade_with_rollback(names), Duration::from_secs(4));
    sim.run();
}

/// Declares a cluster that begins with the first release and is upgraded to the second, and runs it under drawn faults.
fn run<T: 'static, F: ProcessFunction<T>>(
    sim: &mut Sim,
    releases: [&str; 2],
    profile: &Profile,
    replica: fn(Vec<String>) -> F,
) {
    for name in NODES {
        let peers = NODES.iter().filter(|peer| **peer != name).map(|peer| format!("{peer}:7000"));
        let [old, new] = releases.map(|release| replica(once(release.to_owned()).chain(peers.clone()).collect()));
        let node = sim.process(name, old);
        sim.new_release(node, new);
    }
    sim.client("client", set_and_check);
    sim.draw_faults(profile.clone(), 4 * SECOND);
    sim.run();
}

/// Searches with the replica as a program inside the test. Shrinking takes hundreds of runs, and these are faster.
fn search(name: &str, releases: [&str; 2], profile: &Profile) -> Found {
    let replica = |arguments| program(replica::main).args(arguments).ready_on_output("starts");
    Search::new(name).seeds(8).explain(30 * SECOND).out(folder(name)).run(|sim| run(sim, releases, profile, replica))
}

fn faults() -> Profile {
    let kinds = [FaultKind::Kill, FaultKind::PowerLoss, FaultKind::Pause, FaultKind::Partition];
    Profile::default().only(kinds).every(SECOND).lasting(SECOND / 10, SECOND).spare("client")
}

/// Returns the kinds of the faults to which the failure was shrunk.
fn shrunk(found: &Found) -> Vec<FaultKind> {
    found.plan().expect("a seed fails").iter().map(|fault| fault.what.kind()).collect()
}

#[test]
fn changed_message_is_found_and_shrunk_to_one_upgrade() {
    let found = search("message", ["old", "hex-messages"], &faults().rolling_upgrade(NODES));
    assert_eq!(shrunk(&found), [FaultKind::Upgrade]);
    assert_contains(found.report().unwrap(), &["upgrade n", "never set"]);
}

#[test]
fn changed_file_is_found_and_shrunk_to_one_upgrade() {
    let found = search("file", ["old", "hex-file"], &faults().rolling_upgrade(NODES));
    assert_eq!(shrunk(&found), [FaultKind::Upgrade]);
}

#[test]
fn file_that_only_the_new_release_reads_is_found_by_a_rollback() {
    search("forward", ["old", "tagged-file"], &faults().rolling_upgrade(NODES)).assert_held();
    let found = search("back", ["old", "tagged-file"], &faults().rolling_upgrade_with_rollback(NODES));
    assert_eq!(shrunk(&found), [FaultKind::Upgrade, FaultKind::Rollback]);
}

#[test]
fn each_release_is_compatible_with_itself() {
    for release in ["hex-messages", "hex-file", "tagged-file"] {
        search(release, [release; 2], &faults().rolling_upgrade_with_rollback(NODES)).assert_held();
    }
}

#[test]
fn rolling_upgrade_of_executables_fails_only_for_incompatible_releases() {
    let replica = |arguments| command(env!("CARGO_BIN_EXE_replica")).args(arguments).ready_on_output("starts");
    let fails = |new: &str, seed: u64| {
        let profile = faults().rolling_upgrade_with_rollback(NODES);
        let panic = catch_unwind(|| run(&mut Sim::new(seed), ["old", new], &profile, replica)).err();
        panic.inspect(|panic| assert_contains(panic.downcast_ref::<String>().unwrap(), &["a replica "])).is_some()
    };
    for (new, is_compatible) in [("hex-messages", false), ("hex-file", false), ("compatible", true)] {
        assert_eq!((0..4).any(|seed| fails(new, seed)), !is_compatible, "{new}");
    }
}

#[test]
fn upgrade_starts_another_executable_and_refuses_conflicting_files() {
    let mut sim = recorded(1);
    let tool = sim.process("tool", command("cat").arg("/file").file_with("/file", "text\n"));
    let conflict = catch_unwind(AssertUnwindSafe(|| sim.new_release(tool, command("wc").file_with("/file", ""))));
    assert_contains(conflict.unwrap_err().downcast_ref::<String>().unwrap(), &["old release has another `/file`"]);
    sim.new_release(tool, command("wc").args(["-c", "/file"]).file_with("/file", "text\n"));
    sim.fault(Fault::upgrade(tool).at(SECOND));
    sim.fault(Fault::rollback(tool).at(2 * SECOND));
    sim.run();
    assert_eq!(output_of(&mut sim), ["text", "5 /file", "text"]);
}
