//! The states of failure modes, their symptoms and their pins. `planted` has the scenarios, and `habits` and `insta_files`
//! test the use with other crates.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

#[path = "../common/child.rs"]
mod child;
mod habits;
mod ids;
mod insta_files;
mod planted;

use std::process::Command;

use tumult_sim::search::Regressions;

type Variables<'a> = &'a [(&'a str, &'a str)];

const BUG: (&str, &str) = ("TUMULT_TEST_BUG", "1");

/// Runs a planted test strictly, checks its result and a part of its output, and returns the output.
#[track_caller]
fn expect(test: &str, variables: Variables<'_>, passes: bool, part: &str) -> String {
    let usual = [("TUMULT_STRICT", "1"), ("TUMULT_EXPLAIN", "off")];
    let (passed, text) = child::run(&format!("planted::{test}"), &[&usual, variables].concat());
    assert!(passed == passes && text.contains(part) && text.contains("running 1 test"), "{test} with {variables:?}");
    text
}

fn with(change: &str) -> (&str, &str) {
    ("TUMULT_TEST_CHANGE", change)
}

/// Pins the run of a report for the test `repro` of a failure mode.
fn pin(folder: &tempfile::TempDir, mode: &str, report: &str) {
    let test = format!("tumult-tests::failure_modes::planted::{mode}::repro");
    let token = report.lines().find(|line| line.starts_with(" REPLAY ")).unwrap();
    Regressions::read(&folder.path().join("tumult-tests"), &test).unwrap().pin(token, &[]).unwrap();
}

#[test]
fn open_failure_mode_passes_until_its_bug_is_gone() {
    expect("fm_4393::repro", &[BUG], true, "4 kill");
    expect("fm_4393::repro", &[BUG, ("TUMULT_SHOW", "1")], false, "WHAT    worker panicked: the job ran 2 times");
    expect("fm_4393::repro", &[], false, "if the bug is fixed, replace the key `open` by `fixed =");
    expect("fm_4393::repro", &[BUG, with("early symptom")], false, "before any fault has taken effect");
    expect("fm_4393::repro", &[BUG, with("other panic")], false, "add `symptom = \"panicked: out of paper\"`");
}

#[test]
fn fixed_failure_mode_needs_its_trigger_and_fails_with_its_bug() {
    expect("fm_002::prevent", &[], true, "4 kill");
    expect("fm_002::prevent", &[BUG], false, "has the bug of FM_002, which is marked as fixed (0.7.12)");
    expect("fm_002::prevent", &[BUG, with("misspelled point")], false, "the trigger took effect in 0 of 4");
    expect("fm_002::prevent", &[BUG, with("late plan")], false, "the trigger took effect in 0 of 4");
    expect("fm_002::prevent", &[with("second trigger")], false, "put all faults into one plan");
    expect("fm_002::prevent", &[with("fault beside plan")], false, "put all faults into one plan");
    expect("fm_002::prevent", &[with("late requirement")], false, "declare it before the end of the run");
    expect("fm_002::prevent", &[with("early return")], false, "declares no process");
    expect("fm_002::prevent", &[with("probe")], false, "a scenario that calls `run` has no phases");
    expect("fm_002::prevent", &[with("error")], false, "the test returned an error: \"no result\"");
}

#[test]
fn each_kind_of_failure_can_be_the_symptom() {
    for symptom in ["panic", "deadlock", "anomaly", "no recovery"] {
        expect("fm_003::repro", &[with(symptom)], true, "covered");
        expect("fm_003::prevent", &[with(symptom)], true, "covered");
        expect("fm_003::prevent", &[with(symptom), BUG], false, " WHAT ");
    }
    expect("fm_003::prevent", &[with("witness")], false, "without the guard declares `auditor`");
    expect("fm_003::repro", &[with("violation and panic")], false, "WHAT    INV_001");
}

#[test]
fn time_to_recover_begins_when_the_trigger_ends() {
    expect("fm_003::prevent", &[with("slow recovery"), BUG], false, "5s after the faults ended at 11.000s");
}

#[test]
fn exhaustive_search_can_reproduce_a_failure_mode() {
    expect("fm_005::repro", &[], true, "covered");
    expect("fm_005::prevent", &[], true, "covered");
}

#[test]
fn pinned_run_holds_a_rare_bug_for_both_tests() {
    let folder = tempfile::tempdir().unwrap();
    let pins = ("TUMULT_REGRESSIONS", folder.path().to_str().unwrap());
    expect("fm_004::repro", &[], false, "not reproduced");
    expect("fm_004::prevent", &[], false, "the guard has no effect");
    pin(
        &folder,
        "fm_004",
        &expect("fm_004::repro", &[("TUMULT_SHOW", "1"), ("TUMULT_SEEDS", "5000")], false, "INV_001"),
    );
    assert!(!expect("fm_004::repro", &[pins], true, "covered").contains("no longer"));
    expect("fm_004::prevent", &[pins], true, "stays pinned");
    expect("fm_004::prevent", &[pins, BUG], false, "pinned in");
}

#[test]
fn pin_says_whether_its_situation_was_reached_again() {
    let folder = tempfile::tempdir().unwrap();
    let pins = ("TUMULT_REGRESSIONS", folder.path().to_str().unwrap());
    pin(&folder, "fm_002", &expect("fm_002::prevent", &[BUG, ("TUMULT_EXPLAIN", "20s")], false, " WHY "));
    expect("fm_002::prevent", &[pins], true, "the pinned situation was reached again");
    expect(
        "fm_002::prevent",
        &[pins, with("renamed point")],
        false,
        "reached the pinned situation: find the bug again",
    );
}

#[test]
fn prevent_runs_the_seeds_of_repro() {
    let seeds = |test: &str| -> Vec<String> {
        let text = expect(test, &[("TUMULT_TRACE", "hash")], false, "passes with trace");
        text.lines()
            .filter_map(|line| Some(line.split_once(": seed ")?.1.split(' ').next()?.to_owned()))
            .take(2)
            .collect()
    };
    assert_eq!(seeds("fm_004::repro"), seeds("fm_004::prevent"));
}

#[test]
fn test_with_two_names_runs_and_fails_once() {
    for (arguments, result, runs) in [
        ("known_bug", "0 passed; 1 failed", 1),
        ("known_bug::repro", "0 passed; 1 failed", 1),
        ("fm_4393 --test-threads 1", "1 passed; 1 failed", 1),
        ("known_bug fm_4393::repro --test-threads 2", "1 passed; 1 failed", 1),
        ("fm_4393 --skip fm_4393::repro", " 0 failed", 0),
    ] {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(arguments.split(' ')).arg("--ignored").env_remove("NEXTEST_RUN_ID");
        command.env("TUMULT_OUT", concat!(env!("CARGO_TARGET_TMPDIR"), "/planted"));
        let output = command.output().unwrap();
        let [text, notes] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        assert!(text.contains(result) && text.matches("if the bug is fixed").count() == runs, "{arguments}: {text}");
        assert_eq!(notes.contains("fm_4393::repro is skipped"), runs == 0, "{arguments}: {notes}");
    }
}

#[test]
fn test_with_two_names_runs_and_fails_once_in_each_attempt_of_nextest() {
    let folder = tempfile::tempdir().unwrap();
    let out = ("TUMULT_OUT", folder.path().to_str().unwrap());
    let (first, second) = ("fm_4393::repro", "fm_4393::known_bug::repro");
    let [one, two] = ["1", "2"].map(|id| ("NEXTEST_RUN_ID", id));
    expect(second, &[out, one, BUG], true, "covered");
    assert!(!expect(first, &[out, one, BUG], true, "").contains("covered"));
    expect(first, &[out, two], false, "if the bug is fixed");
    expect(second, &[out, two], true, "has its result under its other name: see `fm_4393::repro`");
    expect(second, &[out, two, ("NEXTEST_ATTEMPT", "9"), BUG], true, "covered");
}
