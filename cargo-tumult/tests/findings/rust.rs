//! The known findings of a Rust test, without the command. `tutorial-variants.txt` keeps one with `new`.

use std::time::Duration;

use serde_json::{Value, json};
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::net::{TcpListener, TcpStream};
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

#[tumult_sim::test(seeds = 20)]
#[should_panic = ""]
#[ignore = "another test runs it"]
fn expected_to_fail(sim: &mut Sim) {
    lease(sim);
}

#[test]
fn merge_conflict_fails_the_test_even_if_it_should_panic() {
    let project = Project::new();
    let pins = "pins/cargo-tumult/findings__rust__expected_to_fail.txt";
    for (file, test) in [(KNOWN, TEST.to_owned()), (pins, TEST.replace("planted", "expected_to_fail"))] {
        project.write(file, "<<<<<<< HEAD\n");
        let text = project.run(&test, 101, &[file, "unresolved merge conflict"]);
        assert!(!text.contains("panicked at"));
    }
}

#[test]
fn kept_finding_is_hidden_only_while_its_failure_mode_is_open() {
    let project = Project::new();
    project.run(TEST, 101, &["1 new failure mode", "cargo tumult new FM_005 "]);
    let summary: Value = serde_json::from_str(&project.read("out/cargo-tumult/rust-planted/summary.json")).unwrap();
    let mut entry = summary["findings"]["list"][0]["key"].clone();
    for (mode, status, text) in [("FM_001", 0, "1 known"), ("FM_002", 101, "no longer"), ("FM_005", 101, "no longer")] {
        entry["open"] = mode.into();
        project.write(KNOWN, &json!({ "version": 1, "findings": [entry] }).to_string());
        assert!(project.read(line(&project.run(TEST, status, &[text]), " OPEN")).contains(text));
    }
}

#[test]
fn fixed_failure_mode_tolerates_only_the_findings_that_its_origin_knows() {
    let project = Project::new();
    project.run(TEST, 101, &[]);
    let summary: Value = serde_json::from_str(&project.read("out/cargo-tumult/rust-planted/summary.json")).unwrap();
    let prevent = TEST.replace("planted", "fm_002::prevent");
    for (kept, (key, value), is_unknown) in [
        ("FM_002", ("accepted", "it is short"), false),
        ("FM_002", ("open", "FM_001"), false),
        ("FM_002", ("open", "FM_005"), true),
        ("FM_005", ("accepted", "it is short"), true),
    ] {
        let mut other = summary["findings"]["list"][0]["key"].clone();
        other[key] = value.into();
        let own = json!({ "symptom": "the lease was stolen", "stop": "none", "open": kept });
        project.write(KNOWN, &json!({ "version": 1, "findings": [own, other] }).to_string());
        let output = project.run(&prevent, if is_unknown { 101 } else { 0 }, &[]);
        assert_eq!(output.contains("they fail in another way"), is_unknown, "{output}");
    }
}

/// A client that gives up at the first error, unless it `is_fixed`.
fn caller(sim: &mut Sim, request: &'static [u8], is_fixed: bool) {
    sim.process("server", || async {
        let listener = TcpListener::bind("0.0.0.0:1").await.unwrap();
        while let Ok((mut stream, _)) = listener.accept().await {
            if stream.read(&mut [0]).await.is_ok() {
                stream.write_all(b"a").await.ok();
            }
        }
    });
    let call = async move || {
        let mut stream = TcpStream::connect("server:1").await?;
        stream.write_all(request).await?;
        stream.read_exact(&mut [0]).await
    };
    sim.client("shop", move || async move {
        let answer = time::timeout(Duration::from_secs(1), call()).await;
        assert!(is_fixed || matches!(answer, Ok(Ok(_))), "the call failed");
    });
    sim.run();
}

#[tumult_sim::test(search = "auto", seeds = 2)]
#[ignore = "it fails on purpose"]
fn gives_up(sim: &mut Sim) {
    caller(sim, b"q", false);
}

/// The call may fail.
#[tumult_sim::failure_mode(id = "FM_003", fixed = "1.1", symptom = "the call failed", search = "auto", seeds = 2)]
#[ignore = "other tests run it"]
fn same_work(x: &mut Experiment<'_>) {
    caller(x, b"q", true);
}

/// The same, but the client sends another request.
#[tumult_sim::failure_mode(id = "FM_004", fixed = "1.1", symptom = "the call failed", search = "auto", seeds = 2)]
#[ignore = "other tests run it"]
fn other_work(x: &mut Experiment<'_>) {
    caller(x, b"z", true);
}

#[test]
fn pin_is_stale_if_its_work_is_gone() {
    let project = Project::new();
    project.run(&TEST.replace("planted", "gives_up"), 101, &["the call failed"]);
    let summary: Value = serde_json::from_str(&project.read("out/cargo-tumult/rust-gives_up/summary.json")).unwrap();
    let token = summary["findings"]["list"][0]["token"].as_str().unwrap();
    for (mode, status) in [("fm_003", 0), ("fm_004", 101)] {
        project.write(&format!("pins/cargo-tumult/findings__rust__{mode}__repro.txt"), token);
        let output = project.run(&TEST.replace("planted", &format!("{mode}::prevent")), status, &[]);
        assert_eq!(output.contains("which no case of the search does any more"), status != 0, "{output}");
    }
}

#[test]
fn mistake_in_the_known_findings_is_named_with_its_fix() {
    let project = Project::new();
    let with =
        |keys: &str| format!(r#"{{ "version": 1, "findings": [{{ "symptom": "a", "stop": "none", {keys} }}] }}"#);
    for (text, fix) in [
        (r#"{ "version": 3 }"#.to_owned(), "update tumult"),
        ("<<<<<<< HEAD".to_owned(), "unresolved merge conflict"),
        ("findings".to_owned(), "line 1 column 2; correct the file"),
        (with(r#""reason": "b""#), "unknown field `reason`"),
        (with(r#""accepted": " ""#), "`accepted` with a reason"),
        (with(r#""open": "FM_001", "accepted": "b""#), "give it either"),
    ] {
        project.write(KNOWN, &text);
        project.run(TEST, 101, &[KNOWN, fix]);
    }
}
