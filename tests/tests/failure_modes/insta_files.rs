//! The snapshot files of insta are real, wherever a simulation test asserts them.

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use tumult_sim::{Sim, process};

const PLANTED: [&str; 4] = ["planted_plain", "planted_program", "planted_model", "planted_after_the_run"];
const VALUE: &str = "paid\ntwice";

/// Hides the assertion from the attribute.
fn check(name: &str) {
    insta::assert_snapshot!(name, VALUE);
}

#[tumult_sim::test(seeds = 3)]
fn program_finds_the_snapshot_in_its_workspace(sim: &mut Sim) {
    let main = || {
        check("committed");
        assert!(fs::metadata(env!("CARGO_MANIFEST_DIR")).is_err(), "the next call is simulated again");
    };
    sim.client("app", process::program(main));
    sim.run();
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 3, checked)]
fn planted_plain() {
    let begun = Instant::now();
    insta::assert_snapshot!(VALUE);
    println!("the trace has this time: {:?}", begun.elapsed());
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 3, checked)]
fn planted_program(sim: &mut Sim) {
    sim.client("app", process::tokio(async || check("planted_program")));
    sim.run();
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 3, checked)]
fn planted_model(sim: &mut Sim) {
    sim.client("app", async { insta::assert_snapshot!(VALUE) });
    sim.run();
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 3, checked)]
fn planted_after_the_run(sim: &mut Sim) {
    let client = sim.client("app", process::program(|| VALUE.to_owned()));
    insta::assert_snapshot!(sim.run().output::<String>(client).unwrap());
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 3)]
fn planted_inline() {
    std::thread::sleep(Duration::from_secs(1));
    insta::assert_snapshot!("twice", @"once");
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 3)]
fn planted_inline_after_the_run(sim: &mut Sim) {
    sim.client("app", async {});
    sim.run();
    insta::assert_snapshot!("never", @"once");
}

/// An empty directory that insta takes for the workspace.
struct Workspace(tempfile::TempDir);

impl Workspace {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn variables<'a>(&'a self, update: &'a str) -> [(&'a str, &'a str); 4] {
        let root = ("INSTA_WORKSPACE_ROOT", self.0.path().to_str().unwrap());
        [root, ("INSTA_UPDATE", update), ("INSTA_FORCE_PASS", "0"), ("TUMULT_EXPLAIN", "1s")]
    }

    fn run(&self, test: &str, update: &str) -> (bool, String) {
        crate::child::run(&format!("insta_files::{test}"), &self.variables(update))
    }

    fn beside_this_file(&self, path: &str) -> PathBuf {
        self.0.path().join(file!()).with_file_name(path)
    }
}

#[test]
fn snapshot_is_written_found_and_shown_as_a_diff() {
    for test in PLANTED {
        let workspace = Workspace::new();
        let snapshot = workspace.beside_this_file(&format!("snapshots/failure_modes__insta_files__{test}.snap"));
        let new = snapshot.with_extension("snap.new");
        assert!(workspace.run(test, "always").0, "{test}");
        assert!(workspace.run(test, "no").0, "{test}");

        fs::write(&snapshot, fs::read_to_string(&snapshot).unwrap().replace("twice", "once")).unwrap();
        let (passed, text) = workspace.run(test, "new");
        assert!(!passed && text.matches("│-once").count() == 1 && text.contains("│+twice"), "{test}");

        fs::rename(new, snapshot).unwrap();
        assert!(workspace.run(test, "no").0, "{test}");
    }
}

#[test]
fn inline_snapshots_of_all_tests_are_pending_as_one_run() {
    let workspace = Workspace::new();
    let mut tests = std::process::Command::new(std::env::current_exe().unwrap());
    tests.args(["--ignored", "insta_files::planted_inline"]).envs(workspace.variables("new"));
    tests.env("TUMULT_OUT", workspace.0.path()).env_remove("NEXTEST_RUN_ID");
    assert!(!tests.output().unwrap().status.success());
    let pending = fs::read_to_string(workspace.beside_this_file(".insta_files.rs.pending-snap")).unwrap();
    let entries: Vec<serde_json::Value> = pending.lines().map(|line| line.parse().unwrap()).collect();
    assert!(entries.iter().all(|entry| entry["run_id"] == entries[0]["run_id"]), "{pending}");
    for value in ["twice", "never"] {
        assert!(entries.iter().any(|entry| entry["new"]["snapshot"] == value), "{pending}");
    }
}
