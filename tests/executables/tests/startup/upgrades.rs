//! Rolling upgrades of a cluster, with planted incompatibilities.

#[path = "../../src/bin/replica.rs"]
mod replica;

use std::iter::once;

use tumult_sim::Fault;
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::net::UdpSocket;
use tumult_sim::process::{command, program};
use tumult_sim::search::Search;
use tumult_sim::time::{sleep, timeout};

use super::shrinking::assert_shrinks_to;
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

// The example of docs/reference/operations.md.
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

/// The way in which a replica runs.
#[derive(Clone, Copy, Debug)]
enum Form {
    Executable,
    /// The same code as a program inside the test, whose runs are faster.
    Program,
}

/// Returns a test of a cluster that begins with the first release and is upgraded to the second, under drawn faults.
fn cluster(form: Form, releases: [&'static str; 2], profile: Profile) -> impl Fn(&mut Sim) + Sync {
    move |sim| {
        for name in NODES {
            let peers = NODES.iter().filter(|peer| **peer != name).map(|peer| format!("{peer}:7000"));
            let arguments = releases.map(|release| once(release.to_owned()).chain(peers.clone()));
            match form {
                Form::Executable => {
                    let [old, new] = arguments.map(|arguments| command(OLD).args(arguments));
                    let node = sim.process(name, old.ready_on_output("starts"));
                    sim.new_release(node, new);
                }
                Form::Program => {
                    let [old, new] = arguments.map(|arguments| program(replica::main).args(arguments));
                    let node = sim.process(name, old.ready_on_output("starts"));
                    sim.new_release(node, new);
                }
            }
        }
        sim.client("client", set_and_check);
        sim.draw_faults(profile.clone(), 4 * SECOND);
        sim.run();
    }
}

fn search(name: &str) -> Search {
    Search::new(name).seeds(8).out(folder(name))
}

fn faults() -> Profile {
    let kinds = [FaultKind::Kill, FaultKind::PowerLoss, FaultKind::Pause, FaultKind::Partition];
    Profile::default().only(kinds).every(SECOND).lasting(SECOND / 10, SECOND).spare("client")
}

#[test]
fn changed_message_is_found_and_shrunk_to_one_upgrade() {
    // An old replica ends when it cannot parse a message. That fails the run only if the replica is a program.
    for (form, symptom) in [(Form::Executable, "client panicked: a replica "), (Form::Program, "ParseIntError")] {
        let test = cluster(form, ["old", "hex-messages"], faults().rolling_upgrade(NODES));
        assert_shrinks_to(&search("message"), test, &[FaultKind::Upgrade], &["upgrade n", symptom]);
    }
}

#[test]
fn changed_file_is_found_and_shrunk_to_one_upgrade() {
    for form in [Form::Executable, Form::Program] {
        let test = cluster(form, ["old", "hex-file"], faults().rolling_upgrade(NODES));
        assert_shrinks_to(&search("file"), test, &[FaultKind::Upgrade], &["upgrade n", "never set"]);
    }
}

#[test]
fn file_that_only_the_new_release_reads_is_found_by_a_rollback() {
    let releases = ["old", "tagged-file"];
    search("forward").run(cluster(Form::Program, releases, faults().rolling_upgrade(NODES))).assert_held();
    let test = cluster(Form::Program, releases, faults().rolling_upgrade_with_rollback(NODES));
    assert_shrinks_to(&search("back"), test, &[FaultKind::Upgrade, FaultKind::Rollback], &["ParseIntError"]);
}

#[test]
fn compatible_releases_pass() {
    let passes = |form, releases: [_; 2]| {
        search(releases[1]).run(cluster(form, releases, faults().rolling_upgrade_with_rollback(NODES))).assert_held();
    };
    passes(Form::Executable, ["old", "compatible"]);
    for release in ["hex-messages", "hex-file", "tagged-file"] {
        passes(Form::Program, [release; 2]);
    }
}

#[test]
fn upgrade_starts_another_executable_and_replaces_its_files_until_the_rollback() {
    let mut sim = recorded(1);
    let tool = sim.process("tool", command("cat").arg("/file").file_with("/file", "text\n"));
    sim.new_release(tool, command("wc").args(["-c", "/file"]).file_with("/file", "ab\n"));
    sim.fault(Fault::upgrade(tool).at(SECOND));
    sim.fault(Fault::rollback(tool).at(2 * SECOND));
    sim.run();
    assert_eq!(output_of(&mut sim), ["text", "3 /file", "text"]);
}
