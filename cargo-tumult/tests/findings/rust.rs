//! The known findings of a Rust test, without the command. `tutorial-variants.txt` keeps one with `new`.

use std::time::Duration;

use serde_json::{Value, json};
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::{Experiment, Sim, time};

use crate::{Project, line};

const KNOWN: &str = "pins/cargo-tumult/findings__rust__planted.findings.json";
const TEST: &str = "TUMULT_OUT=out TUMULT_REGRESSIONS=pins \"$THIS_TEST\" --ignored --exact rust::planted";

fn lease(sim: &mut Sim) {
    sim.client("holder", || async {
        for _ in 0..30 {
            let renewed = time::Instant::now();
            time::sleep(Duration::from_secs(1)).await;
            assert!(renewed.elapsed() < Duration::from_secs(2), "the lease ran out");
        }
    });
    sim.draw_faults(Profile::default().only([FaultKind::Pause]), Duration::from_secs(30));
    sim.run();
}

#[tumult_sim::test(search = "auto", seeds = 20)]
#[ignore = "it fails on purpose"]
fn planted(sim: &mut Sim) {
    lease(sim);
}

/// The lease runs out.
#[tumult_sim::failure_mode(id = "FM_001", open, symptom = "the lease ran out", search = "auto")]
fn still_open(x: &mut Experiment<'_>) {
    lease(x);
}

/// An earlier version has lost the lease in another way.
#[tumult_sim::failure_mode(id = "FM_002", fixed = "1.1", symptom = "the lease was stolen", search = "auto")]
#[ignore = "other tests run it"]
fn marked_as_fixed(x: &mut Experiment<'_>) {
    lease(x);
}

#[test]
fn kept_finding_is_hidden_only_while_its_failure_mode_is_open() {
    let project = Project::new();
    project.run(TEST, 101, &["1 new failure mode", "cargo tumult new FM_003 "]);
    let summary: Value = serde_json::from_str(&project.read("out/cargo-tumult/rust-planted/summary.json")).unwrap();
    let mut entry = summary["findings"]["list"][0]["key"].clone();
    for (mode, status, text) in [("FM_001", 0, "1 known"), ("FM_002", 101, "no longer"), ("FM_003", 101, "no longer")] {
        entry["open"] = mode.into();
        project.write(KNOWN, &json!({ "version": 1, "findings": [entry] }).to_string());
        assert!(project.read(line(&project.run(TEST, status, &[text]), " OPEN")).contains(text));
    }
}

#[test]
fn failure_mode_does_not_warn_of_a_finding_that_its_origin_knows() {
    let project = Project::new();
    project.run(TEST, 101, &[]);
    let summary: Value = serde_json::from_str(&project.read("out/cargo-tumult/rust-planted/summary.json")).unwrap();
    let prevent = TEST.replace("planted", "fm_002::prevent");
    for (kept, (key, value), warns) in [
        ("FM_002", ("accepted", "it is short"), false),
        ("FM_002", ("open", "FM_001"), false),
        ("FM_002", ("open", "FM_003"), true),
        ("FM_003", ("accepted", "it is short"), true),
    ] {
        let mut other = summary["findings"]["list"][0]["key"].clone();
        other[key] = value.into();
        let own = json!({ "symptom": "the lease was stolen", "stop": "none", "open": kept });
        project.write(KNOWN, &json!({ "version": 1, "findings": [own, other] }).to_string());
        assert_eq!(project.run(&prevent, 0, &["1 passed"]).contains("they fail in another way"), warns);
    }
}

#[test]
fn mistake_in_the_known_findings_is_named_with_its_fix() {
    let project = Project::new();
    let with =
        |keys: &str| format!(r#"{{ "version": 1, "findings": [{{ "symptom": "a", "stop": "none", {keys} }}] }}"#);
    for (text, fix) in [
        (r#"{ "version": 2 }"#.to_owned(), "update tumult"),
        ("<<<<<<< HEAD".to_owned(), "line 1 column 1; correct the file"),
        (with(r#""reason": "b""#), "unknown field `reason`"),
        (with(r#""accepted": " ""#), "`accepted` with a reason"),
        (with(r#""open": "FM_001", "accepted": "b""#), "give it either"),
    ] {
        project.write(KNOWN, &text);
        project.run(TEST, 101, &[KNOWN, fix]);
    }
}
