//! Tests that end in other ways than by passing all their seeds: killed, by their time budget, or with an expected failure.

use std::fs;
use std::path::Path;

use tumult_sim::{Experiment, Sim};

use super::{DEFECT, Folder, clean, said};

#[ignore = "planted: other tests run it in separate processes"]
#[tumult_sim::test(seeds = 4)]
fn dies(sim: &mut Sim) {
    if std::env::var_os(DEFECT).is_some() {
        // No destructor runs, as if the process were killed.
        std::process::exit(9);
    }
    sim.run();
}

fn fail_with_the_defect(sim: &mut Sim) {
    let message = std::env::var(DEFECT).ok();
    sim.client("client", move || {
        let message = message.clone();
        async move { assert!(message.is_none(), "{message:?}") }
    });
}

#[ignore = "planted: other tests run it in separate processes"]
#[tumult_sim::test(seeds = 4)]
#[should_panic(expected = "as intended")]
fn expects_in_a_test(sim: &mut Sim) {
    fail_with_the_defect(sim);
    sim.run();
}

#[ignore = "planted: other tests run it in separate processes"]
#[should_panic = "as intended"]
#[tumult_sim::experiment(seeds = 4)]
fn expects_in_an_experiment(x: &mut Experiment<'_>) {
    fail_with_the_defect(x);
}

/// Runs `cargo tumult report` on the results of a machine. Returns its output and the page.
fn report(folder: &Folder, machine: &str) -> (String, String) {
    let out = folder.0.join(machine);
    let mut command = clean(Path::new(env!("CARGO_BIN_EXE_cargo-tumult")));
    let (passed, text) = said(command.args(["tumult", "report"]).env("TUMULT_OUT", &out));
    assert!(passed, "{text}");
    (text, fs::read_to_string(out.join("report.html")).unwrap())
}

#[test]
fn test_that_is_killed_on_every_machine_is_named() {
    let folder = Folder::new("killed");
    let night = |is_killed: bool| {
        for index in 1..=2 {
            let vars = [("TUMULT_SHARD", &*format!("{index}/2")), (DEFECT, "1")];
            let name = format!("m{index}");
            assert!(folder.machine(&name, &["planted"], &vars[..1]).0);
            assert_eq!(folder.machine(&name, &["endings::dies"], &vars[..=usize::from(is_killed)]).0, !is_killed);
        }
        folder.merge(&["m1", "m2"], "merged")
    };
    // The second time, the folders contain a passing summary of the test.
    for _ in 0..2 {
        let (passed, text) = night(true);
        assert!(!passed && text.contains("2 tests with 23 seeds on 2 machines: 1 did not finish"), "{text}");
        assert!(text.contains("FAILED  endings::dies (cargo-tumult) did not finish"), "{text}");
        let junit = fs::read_to_string(folder.0.join("merged/junit.xml")).unwrap();
        assert!(junit.contains(">cargo-tumult endings::dies: did not finish</failure>"), "{junit}");
        let (text, page) = report(&folder, "m1");
        assert!(text.contains("cargo-tumult endings::dies did not finish"), "{text}");
        assert!(page.contains("1 of 2 tests failed or did not finish"), "{page}");

        let (passed, text) = night(false);
        assert!(passed && text.contains("GONE    cargo-tumult endings::dies: did not finish"), "{text}");
        assert!(report(&folder, "m1").1.contains("All 2 tests passed"));
    }
}

#[test]
fn expected_failure_passes_and_any_other_result_fails() {
    let folder = Folder::new("expected");
    for (vars, passes, reason) in [
        (&[(DEFECT, "as intended")][..], true, "all passed"),
        (&[(DEFECT, "another defect")], false, "another defect"),
        (&[], false, "no seed failed, but the test has `#[should_panic]`"),
    ] {
        assert_eq!(folder.machine("m", &["expects_in"], vars).0, passes, "the verdict of the harness");
        let (passed, text) = folder.merge(&["m"], "merged");
        assert!(passed == passes && text.contains(reason), "{text}");
        let page = report(&folder, "m").1;
        assert!(page.contains(if passes { "All 2 tests passed" } else { "2 of 2 tests failed" }), "{page}");
        assert_eq!(page.contains("Failures, by signature"), !passes);
    }
}

#[test]
fn expected_failure_passes_with_more_shares_than_seeds() {
    let folder = Folder::new("expected-shares");
    for index in 1..=5 {
        let vars = [("TUMULT_SHARD", &*format!("{index}/5")), (DEFECT, "as intended")];
        assert!(folder.machine(&format!("m{index}"), &["expects_in"], &vars).0);
    }
    let (passed, text) = folder.merge(&["m1", "m2", "m3", "m4", "m5"], "merged");
    assert!(passed && text.contains("2 tests with 2 seeds on 5 machines: all passed"), "{text}");
}

#[test]
fn search_that_the_budget_ends_says_how_many_seeds_ran() {
    let folder = Folder::new("budget");
    let vars = [("TUMULT_TIME", "1ms"), ("TUMULT_SEEDS", "1000000000")];
    let (passed, text) = folder.machine("m", &["planted"], &vars);
    let ran = format!("after {} of 1000000000 seeds", folder.seeds(&["m".to_owned()]).len());
    assert!(passed && text.contains(&format!("note: the time budget ended planted {ran}")), "{text}");
    let (passed, text) = folder.merge(&["m"], "merged");
    assert!(passed && text.contains(&format!("note: the time budget ended cargo-tumult planted {ran}")), "{text}");
    let (passed, text) = folder.machine("m", &["planted"], &[("TUMULT_TIME", "1h")]);
    assert!(passed && !text.contains("budget") && !folder.merge(&["m"], "merged").1.contains("time budget"), "{text}");
}
