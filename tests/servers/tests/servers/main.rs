//! Real servers as processes. `scripts/setup/servers.sh` installs them.
#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

#[path = "../../../tests/common/child.rs"]
mod child;
mod declarations;
mod determinism;
mod etcd;
mod nats;
mod postgres;
mod readme;
mod redis;
mod samples;
#[path = "../../../tests/common/shrinking.rs"]
mod shrinking;
mod workloads;

use std::path::{Path, PathBuf};

use tumult_server_tests::scenarios::{self, SECOND};
use tumult_server_tests::{TIMEOUT, retry};
use tumult_servers::clients::Error;
use tumult_sim::fault::FaultKind;
use tumult_sim::process::program;
use tumult_sim::search::Search;
use tumult_sim::{Fault, Sim};

/// Returns a new, empty real folder.
fn folder(name: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("servers").join(name);
    _ = std::fs::remove_dir_all(&path);
    std::fs::create_dir_all(&path).unwrap();
    path
}

/// Searches a scenario that loses data. Checks that the plan shrinks to one power loss, and that the report names
/// the `file`.
#[track_caller]
fn assert_loss_by_one_power_loss(name: &str, scenario: impl Fn(&mut Sim) + Sync, file: &str) {
    // Other seeds damage the files so much that the server does not start again.
    let loses_an_element = |seed: &u64| {
        let mut sim = Sim::new(*seed);
        scenario(&mut sim);
        sim.try_run().is_err_and(|failure| failure.to_string().contains("lost-element"))
    };
    let seed = (1..=100).find(loses_an_element).expect("a seed loses an element");
    let test = |sim: &mut Sim| {
        scenario(sim);
        sim.run();
    };
    let search = Search::new(name).seed(seed).out(folder(name));
    shrinking::assert_shrinks_to(&search, test, &[FaultKind::PowerLoss], &["lost-element", file]);
}

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| text.contains(part)), "expected {parts:?} in: {text}");
}
