//! Unmodified programs in several languages, under drawn faults. The folder `programs` has the same store of orders in each
//! language. Every seed must repeat its trace hash, also in a new process.
#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod built;
#[path = "../../../tests/common/container.rs"]
mod container;
mod customer;
mod shell;
mod snapshots;

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::process::{Command, command, program};
use tumult_sim::search::{Check, Search};
use tumult_sim::{Fault, Sim};

use built::{GO_STORE, JAVA_STORE, SHOP, source};
use customer::{place_and_check_orders, request};

const SECOND: Duration = Duration::from_secs(1);

/// Returns a search with a few `seeds`, unless `TUMULT_SEEDS` asks for others.
fn search(name: &str, seeds: u64) -> Search {
    let search = Search::new(name).check(Check::All).out(Path::new(env!("CARGO_TARGET_TMPDIR")).join("searches"));
    if std::env::var_os("TUMULT_SEEDS").is_some() { search } else { search.seeds(seeds) }
}

/// Two customers place orders at the process `entry`, under drawn faults.
fn run_orders(sim: &mut Sim, store: &Command, entry: &'static str) {
    sim.process("store", store.clone().current_dir("/var/lib/store"));
    for name in ["a", "b"] {
        sim.client(name, program(move || place_and_check_orders(entry)));
    }
    let kinds = [FaultKind::Partition, FaultKind::Pause, FaultKind::Kill, FaultKind::PowerLoss];
    let profile = Profile::default().only(kinds).every(SECOND / 2).lasting(SECOND / 10, SECOND);
    sim.draw_faults(profile.spare("a").spare("b"), 4 * SECOND);
    sim.run();
}

fn keeps_orders(name: &str, seeds: u64, store: &Command) {
    search(name, seeds).run(|sim| run_orders(sim, store, "store")).assert_held();
}

fn shop() -> Command {
    command(&*SHOP).arg("--listen=0.0.0.0:8080").env("MALLOC_CONF", "background_thread:true")
}

#[test]
fn rust_service_with_clap_and_jemalloc_keeps_orders() {
    keeps_orders("rust", 3, &shop());
}

#[test]
fn rust_service_that_does_not_sync_loses_an_order() {
    let store = shop().arg("--no-sync");
    let found = search("rust without sync", 20).explain(SECOND).run(|sim| run_orders(sim, &store, "store"));
    let report = found.report().expect("a seed fails");
    assert!(report.contains("an acknowledged order was lost") && report.contains("power-loss store"), "{report}");
}

#[test]
fn static_go_program_keeps_orders() {
    keeps_orders("go", 2, &command(&*GO_STORE));
}

#[test]
fn python_server_keeps_orders() {
    keeps_orders("python", 1, &command("python3").arg("/store.py").file("/store.py", source("store.py")));
}

#[test]
fn node_server_keeps_orders() {
    keeps_orders("node", 1, &command("node").arg("/store.js").file("/store.js", source("store.js")));
}

fn java_store() -> Command {
    command("java").args(["-cp", "/opt", "Store"]).file("/opt/Store.class", &*JAVA_STORE)
}

#[test]
fn java_server_keeps_orders() {
    keeps_orders("java", 1, &java_store());
}

fn nginx() -> Command {
    command("nginx").args(["-e", "stderr", "-p", "/tmp", "-c", "/nginx.conf"]).file("/nginx.conf", source("nginx.conf"))
}

#[test]
fn nginx_with_two_workers_passes_on_orders() {
    let store = shop();
    let test = |sim: &mut Sim| {
        sim.process("nginx", nginx());
        run_orders(sim, &store, "nginx");
    };
    search("nginx", 2).run(test).assert_held();
}

#[test]
fn both_workers_of_nginx_answer_before_and_after_a_power_loss() {
    let mut sim = Sim::new(1);
    let nginx = sim.process("nginx", nginx());
    sim.process("store", shop());
    let workers = || (0..30).map(|_| request("nginx", "GET", "worker", "").1).collect::<BTreeSet<_>>().len();
    let twice = move || [workers(), (std::thread::sleep(10 * SECOND), workers()).1];
    let client = sim.client("client", program(twice));
    sim.fault(Fault::power_loss(nginx).at(5 * SECOND).lasting(SECOND));
    assert_eq!(sim.run().output::<[usize; 2]>(client), Some(&[2, 2]));
}
