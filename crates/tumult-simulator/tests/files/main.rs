//! Runs experiment files against real servers, which must be in `PATH`: `scripts/setup/servers.sh redis nginx postgres mariadb etcd nats`.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod auto;
mod captures;
mod deployments;
mod disks;
mod drawn;
mod drawn_services;
mod dumps;
mod effects;
mod explanations;
mod failed_starts;
mod failure_modes;
mod first_pass;
mod flows;
mod http;
mod learning;
mod local_races;
mod logins;
mod obligations;
mod operations;
mod plain_tests;
mod races;
mod reports;
mod requests;
mod scripts;
mod searches;
mod single_flows;
mod sqlite;
mod starts;
mod stories;
mod timing;
mod verdicts;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use tumult_sim::journal::{self, Journal, Outcome, ProbeMode, Status};

const REDIS: &str = include_str!("redis.toml");

/// The path of the server in `store/`.
static STORE: LazyLock<String> = LazyLock::new(|| build("store"));
/// The path of the server in `web_store/`.
static WEB_STORE: LazyLock<String> = LazyLock::new(|| build("web_store"));

/// Compiles the server in this folder, and returns its path.
fn build(folder: &str) -> String {
    let path = format!("{}/{folder}", env!("CARGO_TARGET_TMPDIR"));
    let source = format!("{}/tests/files/{folder}/main.rs", env!("CARGO_MANIFEST_DIR"));
    let built = Command::new("rustc").args(["--edition=2024", "-Cstrip=debuginfo", &source, "-o", &path]).status();
    assert!(built.unwrap().success());
    path
}

/// The result of one start of the command.
#[derive(Debug)]
struct Ran {
    code: i32,
    report: String,
    folder: PathBuf,
}

/// Runs `text` as the file `name`, in a folder of its own. Shrinking is off unless `variables` turn it on.
fn run(name: &str, text: impl AsRef<[u8]>, variables: &[(&str, &str)]) -> Ran {
    run_in(folder_with(name, text), name, variables)
}

/// Returns a new folder that has only this file.
fn folder_with(name: &str, text: impl AsRef<[u8]>) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("experiment-files").join(name);
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join(name), text).unwrap();
    folder
}

fn run_in(folder: PathBuf, name: &str, variables: &[(&str, &str)]) -> Ran {
    let output = command(&folder, name, variables).output().unwrap();
    Ran { code: output.status.code().unwrap(), report: String::from_utf8(output.stderr).unwrap(), folder }
}

fn command(folder: &Path, name: &str, variables: &[(&str, &str)]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_cargo-tumult-simulator"));
    command.args(["run", name]).current_dir(folder).env("TUMULT_OUT", "out").env("TUMULT_EXPLAIN", "off");
    // In CI, each line REPLAY has a whole token.
    command.env("CI", "true").env_remove("TUMULT_SEEDS").envs(variables.iter().copied());
    command
}

impl Ran {
    #[track_caller]
    fn journal(&self, code: i32) -> Journal {
        assert_eq!(self.code, code, "{}", self.report);
        journal::history(&self.folder.join("out")).runs.pop().expect(&self.report).journal
    }

    #[track_caller]
    fn assert_fails_with(&self, parts: &[&str]) {
        assert!(self.code == 1 && parts.iter().all(|part| self.report.contains(part)), "{}", self.report);
    }

    /// Asserts that the line WHAT has this `finding` and the report this `part`, or that the file passes if there is no finding.
    #[track_caller]
    fn assert_finding(&self, finding: &str, part: &str) {
        assert_eq!(self.code, i32::from(!finding.is_empty()), "{}", self.report);
        assert!(
            finding.is_empty() || self.line("WHAT ").contains(finding) && self.report.contains(part),
            "{}",
            self.report
        );
    }

    /// Returns the rest of the report's line with this label.
    fn line(&self, label: &str) -> &str {
        self.report.lines().find_map(|line| line.trim_start().strip_prefix(label)).expect(&self.report).trim()
    }
}

#[track_caller]
fn changed(text: &str, from: &str, to: &str) -> String {
    assert!(text.contains(from), "{from}");
    text.replace(from, to)
}

/// Returns the experiment with a probe, and with a hypothesis about it before and after the faults.
fn with_probe(probe: &str, claim: &str) -> String {
    format!(
        "{REDIS}[[probes]]\nname = 'probe'\n{probe}\n\
         [[hypotheses]]\ntitle = 'claim'\nof = 'probe'\nwhen = ['before', 'after']\n{claim}\n"
    )
}

#[test]
fn experiment_that_holds_has_a_complete_journal_in_each_form() {
    let journal = run("holds.toml", REDIS, &[]).journal(0);
    assert_eq!((journal.status, journal.target.as_deref()), (Status::Completed, Some("redis")));
    assert_eq!((&*journal.tags["team"], &*journal.regulatory[0].framework), ("storage", "DORA"));
    assert_eq!(journal.during.as_ref().unwrap().outcome, Some(Outcome::PartialOutage));
    assert!(journal.faults.len() == 3 && journal.faults[1].met);
    assert_eq!(journal.post.as_ref().unwrap().data_integrity_verified, Some(true));
    assert_eq!(journal.hypotheses[0].held(ProbeMode::After), Some(true));
    assert!(journal.analysis.as_ref().unwrap().resilience_score.is_some());

    let toon = serde_toon::to_string(&REDIS.parse::<toml::Table>().unwrap()).unwrap();
    let windows = format!("\u{feff}{}", toon.replace('\n', "\r\n"));
    let windows: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(run("other name.TOON", windows, &[]).journal(0), journal);
}

#[test]
fn violated_hypothesis_is_shrunk_to_its_fault_and_replays() {
    let text = changed(REDIS, r#"when = ["before", "after"]"#, "");
    let text = changed(&text, "seeds = 2", "seeds = 1");
    // The faults are dropped in the first few replays, long before this time limit.
    let found = run("violated.toml", &text, &[("TUMULT_EXPLAIN", "15s")]);
    found
        .assert_fails_with(&["(during the faults) writes succeed: the availability of `writes` is 0", "power-loss db"]);
    assert!(found.line("WHY").starts_with("1 fault of 3"), "{}", found.report);
    assert!(found.report.contains("db loses power"), "{}", found.report);
    assert_eq!(found.journal(1).status, Status::Deviated);

    let token = found.line("REPLAY").strip_prefix("cargo tumult replay ").unwrap();
    let token = token.strip_suffix(" --file violated.toml").unwrap();
    let replayed = run("violated.toml", &text, &[("TUMULT_REPLAY", token)]);
    assert_eq!(replayed.line("WHAT"), found.line("WHAT"));
    let [again, first] = [&replayed, &found].map(|ran| ran.line("SOUND").split_once(", trace ").unwrap().1);
    assert_eq!(again, first);
    assert_eq!(replayed.journal(1).faults.len(), 1);
}

#[test]
fn lost_write_fails_the_experiment_and_is_in_the_journal() {
    let ran = run("lost.toml", changed(REDIS, "--appendonly yes", "--appendonly no"), &[]);
    ran.assert_fails_with(&["request 1 of `writes` has succeeded, but `verify` fails for it", "`$-1`"]);
    assert_eq!(ran.journal(1).post.unwrap().data_loss_detected, Some(true));
}

#[test]
fn verify_without_a_successful_request_fails() {
    let text = changed(REDIS.split("[[hypotheses]]").next().unwrap(), "SET key", "SIT key");
    run("nothing.toml", text, &[]).assert_fails_with(&["nothing was verified", "unknown command"]);
}

#[test]
fn server_that_does_not_answer_aborts_the_experiment() {
    let ran = run("aborted.toml", changed(REDIS, "redis-server", "redis-server --port 1"), &[]);
    ran.assert_fails_with(&["(before the faults)", "Connection refused"]);
    assert_eq!(ran.journal(1).status, Status::Aborted);
}

#[test]
fn values_and_latencies_are_judged() {
    let keys = r#"unit = "gauge"
        request = { tcp = "db:6379", send = "DBSIZE\r\n", expect = ':(\d+)\r' }"#;
    let one = [("TUMULT_SEEDS", "1")];
    let journal = run("value.toml", with_probe(keys, "measure = 'value'\nmin = 10"), &one).journal(0);
    assert!(journal.baseline.unwrap().probes.iter().any(|it| it.probe == "probe value" && it.max >= Some(10.0)));
    run("value.toml", with_probe(keys, "measure = 'value'\nmax = 5"), &one).assert_fails_with(&["expected at most 5"]);
    run("value.toml", with_probe(keys, "measure = 'latency_ms'\nmax = 100"), &one).journal(0);
    let slow = run("value.toml", with_probe(keys, "measure = 'latency_ms'\nmax = 0.001"), &one);
    slow.assert_fails_with(&["the latency in ms of `probe`"]);
}

#[test]
fn http_requests_are_judged_by_status_and_body() {
    let nginx = format!("{}/tests/files", env!("CARGO_MANIFEST_DIR"));
    let text = changed(include_str!("nginx.toml"), "\"nginx.conf", &format!("\"{nginx}/nginx.conf"));
    let journal = run("http.toml", &text, &[]).journal(0);
    assert!(journal.faults[0].met && journal.during.unwrap().availability == Some(1.0));
    run("http.toml", changed(&text, "attempts = 2", "attempts = 1"), &[]).assert_fails_with(&["web1: timeout"]);
    run("http.toml", changed(&text, "/echo", "/other"), &[]).assert_fails_with(&["status 503 with `closed`"]);
    run("http.toml", changed(&text, "\"put\"", "\"POST\""), &[]).assert_fails_with(&["no `^PUT ", "in `POST "]);
}

#[test]
fn machine_is_prepared_and_must_become_ready() {
    let keys = "prepare = [\"sh -c 'echo port 7000 > {machine}.conf'\"]\nready.output = 'Ready to accept'\ndirectory";
    let text = changed(REDIS, "directory", &format!("ready.command = 'redis-cli -p 7000 ping'\n{keys}"));
    let text = changed(&changed(&text, "redis-server", "redis-server db.conf"), ":6379", ":7000");
    run("prepared.toml", &text, &[("TUMULT_SEEDS", "1")]).journal(0);
    run("prepared.toml", changed(&text, "db.conf", "other.conf"), &[]).assert_fails_with(&["before it was ready"]);
}

#[test]
fn commands_are_judged_by_status_output_and_time() {
    let run = |command: &str| {
        let probe = format!("every = '1s'\nrequest.command = \"{command}\"");
        run("command.toml", with_probe(&probe, "measure = 'value'\nequals = 'value1'"), &[("TUMULT_SEEDS", "1")])
    };
    run("redis-cli -h db get key1").journal(0);
    run("echo other {n}").assert_fails_with(&["the value of `probe` is \"other 4\", expected \"value1\""]);
    run("sh -c 'echo value1; echo sorry >&2; exit 3'").assert_fails_with(&["exit status: 3 with `value1\\nsorry`"]);
    run("sleep 60").assert_fails_with(&["timed out"]);
}

#[test]
fn invalid_file_runs_nothing() {
    let ran = run("invalid.toml", changed(REDIS, "power-loss db", "power-loss bd"), &[]);
    assert!(ran.code == 2 && ran.report.starts_with("error: invalid.toml:6: `faults[1]`: "), "{}", ran.report);
    assert!(!ran.folder.join("out").exists());
}

#[test]
#[ignore = "takes minutes; the long step `experiment-examples` runs it"]
fn examples_hold() {
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/experiments");
    for name in ["broker-loss.toon", "chaos-campaign.toml"] {
        let variables = [("TUMULT_SEEDS", "1"), ("TUMULT_CHECK", "off")];
        let journal = run(name, fs::read(examples.join(name)).unwrap(), &variables).journal(0);
        assert!(journal.faults.iter().all(|fault| fault.met), "{:?}", journal.faults);
        assert_eq!(journal.post.unwrap().data_integrity_verified, Some(true));
    }
}
