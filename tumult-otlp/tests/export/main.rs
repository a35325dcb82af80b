//! Sends runs of simulated systems to receivers in other processes by both protocols, and compares the received data
//! with the journals.

mod collector;
mod connections;
mod planted;
mod receiver;
mod specification;

use std::path::Path;
use std::process::{Command, Output};
use std::sync::LazyLock;

use serde_json::Value;

use receiver::{Closed, Receiver};

/// Runs of the planted experiments.
static RUNS: LazyLock<tempfile::TempDir> = LazyLock::new(planted_runs);

/// Runs the planted experiments in a new process and returns the folder with their artifacts.
fn planted_runs() -> tempfile::TempDir {
    let out = tempfile::tempdir().unwrap();
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["planted::", "--include-ignored", "--test-threads=1"]).env("TUMULT_OUT", out.path());
    // The journals do not depend on the explanation of the failure, which takes seconds.
    command.env("TUMULT_EXPLAIN", "off");
    for name in ["CI", "TUMULT_SEED", "TUMULT_SEEDS", "TUMULT_REPLAY", "TUMULT_SHARD", "TUMULT_CHECK"] {
        command.env_remove(name);
    }
    let output = command.output().unwrap();
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(said.contains("planted::crashes ... ok") && said.contains("planted::violates ... FAILED"), "{said}");
    out
}

fn export(endpoint: &str, protocol: &str, out: &Path, more: &[&str]) -> Output {
    export_with(&[], endpoint, protocol, out, more)
}

fn export_with(vars: &[(&str, &str)], endpoint: &str, protocol: &str, out: &Path, more: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_cargo-tumult-export"));
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("OTEL_")) {
        command.env_remove(name);
    }
    command.args(["--endpoint", endpoint, "--protocol", protocol, "--out"]).arg(out).args(more);
    command.envs(vars.iter().copied()).output().unwrap()
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Returns the spans of a request.
fn spans(request: &Value) -> &Vec<Value> {
    request["resourceSpans"][0]["scopeSpans"][0]["spans"].as_array().unwrap()
}

/// Returns an attribute of a span, event or point.
fn attribute<'a>(of: &'a Value, key: &str) -> Option<&'a Value> {
    let own = of["attributes"].as_array()?.iter().find(|a| a["key"] == key)?;
    own["value"].as_object()?.values().next()
}

/// Sends both runs and checks that the spans have the right parents and virtual times, and that each sample arrives
/// once.
fn arrives(protocol: &str) {
    let receiver = Receiver::start(protocol);
    let sent = export(&receiver.endpoint(), protocol_name(protocol), RUNS.path(), &[]);
    assert!(sent.status.success(), "{}", stderr(&sent));
    assert_eq!(String::from_utf8_lossy(&sent.stdout).split(" sent").next(), Some("2 runs"));
    let got = receiver.stop();
    let of = |path: &str| got.iter().filter(|(p, _)| p == path).map(|(_, r)| r).collect::<Vec<_>>();
    let (traces, metrics) = (of("/v1/traces"), of("/v1/metrics"));
    assert_eq!((traces.len(), metrics.len()), (2, 2), "{got:?}");
    for request in &traces {
        let journal = journal_of(request);
        checks(&journal, spans(request));
    }
    for request in &metrics {
        let points = request["resourceMetrics"][0]["scopeMetrics"][0]["metrics"][0]["gauge"]["dataPoints"].as_array();
        // One sample a second: 10 s of BASELINE, 30 s of DURING and 10 s of POST. Failed samples are not sent.
        let points = points.unwrap();
        assert!(points.len() > 20, "{points:?}");
        let at = |n: usize| points[n]["timeUnixNano"].as_str().unwrap().parse::<u64>().unwrap();
        assert_eq!(at(1) - at(0), 1_000_000_000, "virtual time");
        assert_eq!(attribute(&points[0], "resilience.phase").unwrap(), "baseline");
    }
}

fn protocol_name(protocol: &str) -> &str {
    if protocol == "http" { "http/protobuf" } else { "grpc" }
}

/// Returns the journal whose title is in the first span.
fn journal_of(request: &Value) -> tumult_sim::journal::Journal {
    let title = attribute(&spans(request)[0], "resilience.experiment.title").unwrap().as_str().unwrap();
    let runs = tumult_sim::journal::history(RUNS.path()).runs;
    runs.into_iter().map(|run| run.journal).find(|j| j.experiment_title == title).expect("it was sent from there")
}

fn checks(journal: &tumult_sim::journal::Journal, spans: &[Value]) {
    let named = |name: &str| spans.iter().filter(|s| s["name"] == name).collect::<Vec<_>>();
    let root = named("resilience.experiment")[0];
    assert_eq!(root["startTimeUnixNano"].as_str().unwrap(), journal.started_at_ns.to_string());
    assert_eq!(root["endTimeUnixNano"].as_str().unwrap(), journal.ended_at_ns.to_string());
    assert_eq!(attribute(root, "resilience.experiment.status").unwrap(), &journal.status.to_string());
    for span in &spans[1..] {
        assert_eq!(span["parentSpanId"], root["spanId"]);
        assert_eq!(span["traceId"], root["traceId"]);
    }
    for phase in &journal.phases {
        let span = named(&format!("resilience.phase.{}", phase.phase))[0];
        assert_eq!(span["startTimeUnixNano"].as_str().unwrap(), phase.started_at_ns.to_string());
    }
    let fault = named("resilience.fault")[0];
    assert_eq!(fault["startTimeUnixNano"].as_str().unwrap(), journal.faults[0].injected_epoch_ns.unwrap().to_string());
    assert!(attribute(fault, "resilience.fault.plan").unwrap().as_str().unwrap().contains("server"));
    // The server has two incarnations and the client has one.
    let lives: Vec<_> = named("resilience.process");
    let of_server = |s: &&&Value| attribute(s, "resilience.process.name").unwrap() == "server";
    let [first, second] = lives.iter().filter(of_server).collect::<Vec<_>>()[..] else { panic!("{lives:?}") };
    assert_eq!((lives.len(), attribute(first, "resilience.process.exit").unwrap().as_str()), (3, Some("killed")));
    assert_eq!(first["endTimeUnixNano"], fault["startTimeUnixNano"], "the fault ends the first incarnation");
    assert_eq!(second["startTimeUnixNano"], fault["endTimeUnixNano"], "the second one starts when the fault ends");
    assert_eq!(
        (&second["endTimeUnixNano"], attribute(second, "resilience.process.exit")),
        (&root["endTimeUnixNano"], None)
    );
    // Breaches are events of the span of DURING, and the journal has the same number.
    let during = named("resilience.phase.during")[0];
    let breaches = during["events"].as_array().unwrap().iter().filter(|e| e["name"] == "resilience.breach").count();
    assert_eq!(breaches as u64, journal.during.as_ref().unwrap().probes[0].threshold_breaches);
    let violations = root["events"].as_array().map_or(0, Vec::len);
    assert_eq!(violations, journal.verify.violated.len());
}

#[test]
fn runs_arrive_by_grpc() {
    arrives("grpc");
}

#[test]
fn runs_arrive_by_http() {
    arrives("http");
}

#[test]
fn run_is_sent_once_per_collector_unless_again_is_given() {
    let out = planted_runs();
    let receiver = Receiver::start("http");
    let count = |more: &[&str]| {
        let sent = export(&receiver.endpoint(), "http/protobuf", out.path(), more);
        assert!(sent.status.success(), "{}", stderr(&sent));
        String::from_utf8_lossy(&sent.stdout).split(' ').next().unwrap().to_owned()
    };
    assert_eq!([count(&[]), count(&[]), count(&["--again"])], ["2", "0", "2"]);
    let got = receiver.stop();
    let traces: Vec<_> = got.iter().filter(|(path, _)| path == "/v1/traces").map(|(_, r)| r).collect();
    assert_eq!(traces.len(), 4);
    assert_eq!(traces[0], traces[2], "a run that is sent again has the same trace");
}

#[test]
fn unreachable_collector_causes_a_warning_and_runs_stay_unsent() {
    let (out, closed) = (planted_runs(), Closed::new());
    for protocol in ["grpc", "http/protobuf"] {
        let sent = export(&closed.endpoint(), protocol, out.path(), &[]);
        assert!(sent.status.success(), "{}", stderr(&sent));
        let said = stderr(&sent);
        assert!(said.starts_with(&format!("warning: failed to send to {}", closed.endpoint())), "{said}");
        assert!(said.contains("2 runs remain unsent"), "{said}");
        let strict = export(&closed.endpoint(), protocol, out.path(), &["--strict"]);
        assert!(!strict.status.success());
    }
    let receiver = Receiver::start("grpc");
    let sent = export(&receiver.endpoint(), "grpc", out.path(), &[]);
    assert!(String::from_utf8_lossy(&sent.stdout).starts_with("2 runs sent"), "{}", stderr(&sent));
}

#[test]
fn rejected_spans_are_reported_and_not_sent_again() {
    for protocol in ["grpc", "http"] {
        let out = planted_runs();
        let receiver = Receiver::with(&[protocol, "refuses"]);
        let send = |more: &[&str]| export(&receiver.endpoint(), protocol_name(protocol), out.path(), more);
        let first = send(&[]);
        assert!(first.status.success());
        assert_eq!(stderr(&first).matches("warning: 1 spans rejected: too old").count(), 2, "{}", stderr(&first));
        assert!(String::from_utf8_lossy(&send(&["--strict"]).stdout).starts_with("0 runs sent"));
        assert!(!send(&["--strict", "--again"]).status.success());
    }
}

#[test]
fn rejected_run_does_not_block_the_others() {
    for protocol in ["grpc", "http"] {
        let out = planted_runs();
        let receiver = Receiver::with(&[protocol, "rejects-first"]);
        let send = || export(&receiver.endpoint(), protocol_name(protocol), out.path(), &[]);
        let first = send();
        assert!(String::from_utf8_lossy(&first.stdout).starts_with("1 runs sent"), "{}", stderr(&first));
        assert!(stderr(&first).contains("bad data") && stderr(&first).contains("not sent again"), "{}", stderr(&first));
        assert!(String::from_utf8_lossy(&send().stdout).starts_with("0 runs sent"));
    }
}

#[test]
fn headers_and_compression_are_those_of_the_variables() {
    for protocol in ["grpc", "http"] {
        let out = planted_runs();
        let receiver = Receiver::with(&[protocol, "wants-key"]);
        let send = |vars| export_with(vars, &receiver.endpoint(), protocol_name(protocol), out.path(), &[]);
        let without = send(&[]);
        assert!(stderr(&without).contains(" no key; 2 runs remain unsent"), "{}", stderr(&without));
        let sent = send(&[("OTEL_EXPORTER_OTLP_HEADERS", "api-key=s%20e"), ("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip")]);
        assert!(String::from_utf8_lossy(&sent.stdout).starts_with("2 runs sent"), "{}", stderr(&sent));
        assert_eq!(receiver.stop().iter().filter(|(path, _)| path == "/v1/traces").count(), 2);
    }
}

#[test]
fn damaged_journal_is_reported_and_other_runs_are_sent() {
    let out = planted_runs();
    let runs = tumult_sim::journal::history(out.path()).runs;
    std::fs::write(runs[0].journal_path(), "{ half").unwrap();
    let receiver = Receiver::start("http");
    let sent = export(&receiver.endpoint(), "http/protobuf", out.path(), &[]);
    assert!(sent.status.success());
    assert!(stderr(&sent).contains("warning: skipped") && stderr(&sent).contains("journal.json"), "{}", stderr(&sent));
    assert!(String::from_utf8_lossy(&sent.stdout).starts_with("1 runs sent"));
}

#[test]
fn closed_pipes_and_full_disks_cause_no_panic() {
    let receiver = Receiver::start("http");
    let run = |to: std::process::Stdio| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_cargo-tumult-export"));
        command.args(["--endpoint", &receiver.endpoint(), "--out"]).arg(RUNS.path()).stdout(to).output().unwrap()
    };
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let closed = run(writer.into());
    assert!(closed.status.success(), "{closed:?}");
    let full = run(std::fs::File::options().write(true).open("/dev/full").unwrap().into());
    assert!(full.status.code() == Some(1) && stderr(&full).contains("No space left on device"), "{full:?}");
}
