//! Runs `cargo tumult evidence` and `estimates` on the experiments in this file.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use tumult_sim::Experiment;
use tumult_sim::experiments::{Estimate, Unit};
use tumult_sim::fault::Fault;
use tumult_sim::net::rpc;
use tumult_sim::time::sleep;

const S: fn(u64) -> Duration = Duration::from_secs;

/// Adds a server that counts the answers of its peer, and a probe of its progress. The caller adds the fault.
fn counts(x: &mut Experiment<'_>) -> tumult_sim::Process {
    let beats = x.observe("beats", 0_u64);
    let read = beats.clone();
    x.process("peer", || async { rpc::Server::<u64, u64>::bind(80).await?.serve(|n, _from| async move { n }).await });
    let server = x.process("server", move || {
        let beats = beats.clone();
        async move {
            let peer = rpc::Client::<u64, u64>::connect("peer:80").await.unwrap();
            loop {
                sleep(Duration::from_millis(50)).await;
                if peer.call(&7, Duration::from_millis(20)).await.is_ok() {
                    beats.update(|n| *n += 1);
                }
            }
        }
    });
    let last = std::cell::Cell::new(0);
    let alive = move || Some(if last.replace(read.get()) < read.get() { 1.0 } else { 0.0 });
    x.probe("alive", Unit::Ratio, Duration::from_millis(100), alive).availability().tolerance(0.0);
    x.target("counter").tag("team", "core").baseline(S(5)).during(S(5));
    server
}

#[tumult_sim::experiment(seeds = 1)]
fn a_pause(x: &mut Experiment<'_>) {
    let server = counts(x);
    x.estimate(Estimate::no_impact().confidence(0.9));
    x.regulatory("DORA", "Art. 12(7)");
    x.trigger(Fault::pause(server).at(S(1)));
}

#[tumult_sim::experiment(seeds = 1)]
fn an_isolation(x: &mut Experiment<'_>) {
    let server = counts(x);
    x.estimate(Estimate::full_outage().confidence(0.9));
    x.trigger(Fault::isolate(server).at(S(1)));
}

/// A temporary folder with the artifacts of the experiments, deleted when this value is dropped.
struct Folder(PathBuf);

impl Folder {
    fn new(name: &str) -> Self {
        let folder = Self(Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-{}", std::process::id())));
        for test in ["a_pause", "an_isolation"] {
            let mut command = Command::new(std::env::current_exe().unwrap());
            let ran = command.args(["--exact", test]).env("TUMULT_OUT", &folder.0).output().unwrap();
            assert!(ran.status.success(), "{ran:?}");
        }
        folder
    }

    fn tumult(&self, arguments: &[&str]) -> (bool, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_cargo-tumult"));
        let Output { status, stdout, stderr } =
            command.arg("tumult").args(arguments).env("TUMULT_OUT", &self.0).output().unwrap();
        (status.success(), String::from_utf8_lossy(&stdout).into_owned() + &String::from_utf8_lossy(&stderr))
    }

    fn journal(&self, test: &str) -> PathBuf {
        self.0.join("cargo-tumult").join(test).join("runs/000001/journal.json")
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

#[test]
fn evidence_is_listed_by_requirement_with_missing_evidence_first() {
    let folder = Folder::new("evidence-listed");
    let (done, dora) = folder.tumult(&["evidence", "--framework", "DORA"]);
    assert!(done, "{dora}");
    assert!(dora.contains("Every requirement has evidence") && dora.contains("come from simulations"), "{dora}");
    let section = |text: &str, id: &str| {
        let from = text.split(&format!("## {id}\n")).nth(1).unwrap_or_else(|| panic!("{id} is not in {text}"));
        from.split("\n## ").next().unwrap().to_owned()
    };
    // No invariant checks data, but the author of one experiment names the article.
    let data = section(&dora, "Art. 12(7)");
    assert!(data.contains("a pause") && !data.contains("an isolation"), "{data}");
    assert!(section(&dora, "Art. 25").contains("a pause") && section(&dora, "Art. 25").contains("an isolation"));
    assert!(section(&dora, "Art. 25").contains("completed"), "{dora}");

    let (_, pci) = folder.tumult(&["evidence", "--framework", "pci-dss"]);
    assert!(section(&pci, "12.10.2").contains("an isolation") && !pci.contains("## 11.4") && !pci.contains("## 10.7"));
}

#[test]
fn runs_that_reproduce_a_failure_are_left_out() {
    let folder = Folder::new("evidence-repro");
    let summary = folder.0.join("cargo-tumult/a_pause/summary.json");
    let text = fs::read_to_string(&summary).unwrap();
    assert!(text.contains("\"kind\": \"experiment\""), "{text}");
    fs::write(&summary, text.replace("\"kind\": \"experiment\"", "\"kind\": \"repro\"")).unwrap();
    let (done, dora) = folder.tumult(&["evidence", "--framework", "DORA"]);
    assert!(done && dora.contains("an isolation") && !dora.contains("a pause"), "{dora}");
    assert!(dora.contains("Without evidence: Art. 12(7)"), "{dora}");
}

/// Each command whose output people pipe into another program, or write to a disk that may be full.
#[test]
fn closed_pipes_and_full_disks_cause_no_panic() {
    let folder = Folder::new("evidence-pipe");
    for arguments in [
        &["evidence", "--framework", "DORA"][..],
        &["evidence", "--framework", "DORA", "--format", "json"],
        &["report"],
        &["estimates"],
        &["merge", folder.0.to_str().unwrap(), "--output", folder.0.join("merged").to_str().unwrap()],
    ] {
        let run = |out: std::process::Stdio| {
            let mut command = Command::new(env!("CARGO_BIN_EXE_cargo-tumult"));
            command.arg("tumult").args(arguments).env("TUMULT_OUT", &folder.0).stdout(out);
            let output = command.stderr(std::process::Stdio::piped()).spawn().unwrap().wait_with_output().unwrap();
            (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
        };
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        let (code, said) = run(writer.into());
        assert!(code == Some(0) && !said.contains("panicked"), "{arguments:?}: {code:?} {said}");
        let full = fs::OpenOptions::new().write(true).open("/dev/full").unwrap();
        let (code, said) = run(full.into());
        let expected = "error: failed to write to standard output: No space left on device";
        assert!(code == Some(1) && said.contains(expected), "{arguments:?}: {code:?} {said}");
    }
}

#[test]
fn verification_reports_changed_and_missing_journals() {
    let folder = Folder::new("evidence-verified");
    let (pause, isolation) = (folder.journal("a_pause"), folder.journal("an_isolation"));
    for format in ["md", "html", "json"] {
        let file = folder.0.join(format!("report.{format}"));
        let file = file.to_str().unwrap();
        let (done, said) = folder.tumult(&["evidence", "--framework", "NIS2", "--format", format, "--output", file]);
        assert!(done && said.contains(file), "{said}");
        let (whole, said) = folder.tumult(&["evidence", "--verify", file]);
        assert!(whole && said.contains("2 of 2 journals"), "{said}");

        let good = fs::read_to_string(&pause).unwrap();
        fs::write(&pause, good.replacen("\"met\": true", "\"met\": null", 1)).unwrap();
        let (whole, said) = folder.tumult(&["evidence", "--verify", file]);
        assert!(!whole && said.contains("a_pause/runs/000001/journal.json: changed"), "{said}");
        assert!(said.contains("1 of 2 journals") && !said.contains("an_isolation"), "{said}");
        fs::write(&pause, good).unwrap();

        let away = isolation.with_extension("away");
        fs::rename(&isolation, &away).unwrap();
        let (whole, said) = folder.tumult(&["evidence", "--verify", file]);
        assert!(!whole && said.contains("an_isolation/runs/000001/journal.json: unreadable"), "{said}");
        fs::rename(&away, &isolation).unwrap();
    }
    let (done, said) = folder.tumult(&["evidence", "--verify", pause.to_str().unwrap()]);
    assert!(!done && said.contains("lists no journal with its digest"), "{said}");
}

#[test]
fn damaged_journal_is_reported_and_the_others_are_listed() {
    let folder = Folder::new("evidence-damaged");
    fs::write(folder.journal("a_pause"), "{").unwrap();
    let (done, said) = folder.tumult(&["evidence", "--framework", "DORA"]);
    assert!(done && said.contains("note: skipped: failed to read the journal") && said.contains("a_pause"), "{said}");
    assert!(said.contains("an isolation") && said.contains("## Unreadable files"), "{said}");
    let (done, said) = Folder(folder.0.join("nowhere")).tumult(&["evidence", "--framework", "DORA"]);
    assert!(!done && said.contains("find journals in"), "{said}");
}

#[test]
fn estimates_are_compared_with_observed_outcomes() {
    let folder = Folder::new("estimates");
    let (done, said) = folder.tumult(&["estimates"]);
    assert!(done, "{said}");
    for line in ["team", "core", "target", "counter", "failure mode", "a pause", "80 to 100 %"] {
        assert!(said.contains(line), "`{line}` is not in:\n{said}");
    }
    // One of the two estimates is right; the outcome of the pause was worse than estimated.
    let core = said.lines().find(|l| l.starts_with("core")).unwrap();
    assert!(core.contains(" 50 %") && core.contains("over-estimates resilience"), "{core}");
    let (done, said) = Folder(folder.0.join("nowhere")).tumult(&["estimates"]);
    assert!(!done && said.contains("find estimates in"), "{said}");
}

#[test]
fn estimates_asks_only_for_what_is_missing() {
    let folder = Folder::new("estimates-missing");
    for (missing, advice) in [("analysis", "add a probe with `x.probe"), ("estimate", "declare it with `x.estimate")] {
        for path in ["a_pause", "an_isolation"].map(|test| folder.journal(test)) {
            let mut journal: serde_json::Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
            let nothing = if missing == "estimate" { "none".into() } else { serde_json::Value::Null };
            assert!(std::mem::replace(&mut journal[missing], nothing).is_object());
            fs::write(path, journal.to_string()).unwrap();
        }
        let (done, said) = folder.tumult(&["estimates"]);
        assert!(!done && said.contains(advice), "{said}");
    }
}
