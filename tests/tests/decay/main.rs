//! Rare planted bugs, each with five edits that keep it and one that fixes it, to measure how pinned runs decay.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

#[path = "../common/child.rs"]
mod child;
mod coordination;
mod crashes;
mod network;
mod workloads;

use tumult_sim::search::Regressions;

/// Returns whether the variable `TUMULT_TEST_EDIT` selects `edit`. Call it in a test function, not in a process.
fn has(edit: &str) -> bool {
    std::env::var("TUMULT_TEST_EDIT").is_ok_and(|selected| selected == edit)
}

#[test]
fn pins_catch_nine_of_ten_edits_that_keep_the_bug_and_pass_after_the_fix() {
    let folder = tempfile::tempdir().unwrap();
    let mut missed = vec![];
    for (test, edits) in [coordination::BUGS, crashes::BUGS, network::BUGS, workloads::BUGS].concat() {
        // Shrinking must end by itself, so that each machine pins the same run.
        let (_, report) = child::run(test, &[("TUMULT_SEEDS", "5000"), ("TUMULT_EXPLAIN", "10m")]);
        let token = report.lines().find(|line| line.starts_with(" REPLAY ")).unwrap();
        let pins = Regressions::read(&folder.path().join("tumult-tests"), &format!("tumult-tests::decay::{test}"));
        pins.unwrap().pin(token, &[]).unwrap();
        let run = |edit: &str| {
            let pins = ("TUMULT_REGRESSIONS", folder.path().to_str().unwrap());
            child::run(test, &[("TUMULT_TEST_EDIT", edit), ("TUMULT_EXPLAIN", "off"), ("TUMULT_STRICT", "0"), pins])
        };
        for edit in edits {
            let text = run(edit).1;
            let signs = [("this nearby run fails", "nearby"), (", pinned in ", "pinned run"), ("stale-pins", "stale")];
            let result = signs.iter().find(|(sign, _)| text.contains(sign)).map_or("missed", |(_, result)| result);
            println!("result: {test}, {edit}: {result}");
            missed.extend((!text.contains(", pinned in ")).then_some((test, edit)));
        }
        assert!(run("fix").0, "{test} fails after its fix");
    }
    assert!(missed.len() <= 5, "{missed:#?}");
}

/// One run in four draws the bad number, and each edit selects another one.
#[tumult_sim::test(seeds = 100)]
#[ignore = "planted: another test runs it"]
fn planted_draw(sim: &mut tumult_sim::Sim) {
    let bad = ["0", "1", "2", "3"].into_iter().position(has).unwrap() as u64;
    sim.client("client", async move || assert!(tumult_sim::process::random_u64() % 4 != bad, "it is planted"));
    sim.run();
}

#[test]
fn nearby_runs_of_a_test_without_a_start_up_draw_other_numbers() {
    let folder = tempfile::tempdir().unwrap();
    let (_, report) = child::run("planted_draw", &[("TUMULT_TEST_EDIT", "0")]);
    let token = report.lines().find(|line| line.starts_with(" REPLAY ")).unwrap();
    let pins = Regressions::read(&folder.path().join("tumult-tests"), "tumult-tests::decay::planted_draw");
    pins.unwrap().pin(token, &[]).unwrap();
    for edit in ["1", "2", "3"] {
        let pins = ("TUMULT_REGRESSIONS", folder.path().to_str().unwrap());
        assert!(child::run("planted_draw", &[("TUMULT_TEST_EDIT", edit), pins]).1.contains("this nearby run fails"));
    }
}

/// Version 0.1.4 wrote these pins. They are never written again.
#[test]
fn pins_of_an_earlier_release_still_catch_their_bugs() {
    let pins = ("TUMULT_REGRESSIONS", concat!(env!("CARGO_MANIFEST_DIR"), "/golden/stored/pins-0.1.4"));
    for (test, _) in [coordination::BUGS, crashes::BUGS, network::BUGS, workloads::BUGS].concat() {
        let (passed, text) = child::run(test, &[("TUMULT_EXPLAIN", "off"), pins]);
        assert!(!passed && text.contains(", pinned in "), "{test}");
    }
}
