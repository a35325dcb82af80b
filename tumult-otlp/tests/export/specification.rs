//! The rules of the OTLP specification for retries, single signals and the resource, by both protocols.

use std::process::Output;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::receiver::Receiver;
use crate::{RUNS, attribute, export, export_with, planted_runs, protocol_name, stderr};

/// Exports both runs to a receiver with these arguments. Returns the output, and the paths and requests that arrived.
fn exported(arguments: &[&str], more: &[&str]) -> (Output, Vec<(String, Value)>) {
    let receiver = Receiver::with(arguments);
    let more = [more, &["--again", "--strict"]].concat();
    let output = export(&receiver.endpoint(), protocol_name(arguments[0]), RUNS.path(), &more);
    (output, receiver.stop())
}

fn count(got: &[(String, Value)], path: &str) -> usize {
    got.iter().filter(|(own, _)| own == path).count()
}

#[test]
fn retryable_answers_are_retried_until_each_run_has_arrived_once() {
    for (protocol, codes) in [("http", "429,502,503,504"), ("grpc", "1,4,10"), ("grpc", "11,14,15")] {
        let (output, got) = exported(&[protocol, "fails", codes], &["--timeout", "0"]);
        assert!(output.status.success() && stderr(&output).is_empty(), "{codes}: {output:?}");
        assert_eq!((count(&got, "failed"), count(&got, "/v1/traces")), (codes.split(',').count(), 2), "{codes}");
    }
}

#[test]
fn other_answers_are_not_retried() {
    for (protocol, codes) in [("http", ["302", "400", "408", "500", "501"]), ("grpc", ["2", "3", "8", "9", "13"])] {
        for code in codes {
            let (output, got) = exported(&[protocol, "fails", code], &[]);
            assert!(!output.status.success() && !stderr(&output).contains('\u{1b}'), "{code}: {output:?}");
            assert!(got[0].0 == "failed" && got[1..].iter().all(|(_, request)| *request != got[0].1), "{code}");
        }
    }
}

#[test]
fn retries_end_after_five_attempts() {
    let (output, got) = exported(&["http", "fails", "503,503,503,503,503,503"], &["--timeout", "0"]);
    assert!(stderr(&output).contains("503 Service Unavailable; 2 runs remain unsent"), "{output:?}");
    assert_eq!((count(&got, "failed"), got.len()), (5, 5));
}

#[test]
fn retry_comes_no_sooner_than_the_collector_asks() {
    let _ = RUNS.path();
    for (protocol, code) in [("http", "429"), ("grpc", "8")] {
        let begun = Instant::now();
        let (output, got) = exported(&[protocol, "fails", code, "2"], &["--timeout", "0"]);
        assert!(output.status.success() && count(&got, "/v1/traces") == 2, "{output:?}");
        // A slow machine only makes this longer.
        assert!(begun.elapsed() >= Duration::from_secs(2));
        let (output, got) = exported(&[protocol, "fails", code, "3600"], &[]);
        assert!(stderr(&output).contains("asks to wait 3600s: allow it with `--timeout`"), "{output:?}");
        assert_eq!(got.len(), 1);
    }
}

#[test]
fn collector_without_metrics_gets_each_span_once() {
    for protocol in ["grpc", "http"] {
        let (out, receiver) = (planted_runs(), Receiver::with(&[protocol, "traces-only"]));
        let send = |vars, more| export_with(vars, &receiver.endpoint(), protocol_name(protocol), out.path(), more);
        for expected in ["2 runs sent", "0 runs sent"] {
            let output = send(&[], &[]);
            assert!(output.status.success() && output.stdout.starts_with(expected.as_bytes()), "{output:?}");
            let fix = "the metrics of 2 runs remain unsent; check the endpoint, or set OTEL_METRICS_EXPORTER=none";
            assert!(stderr(&output).contains(fix), "{output:?}");
        }
        assert!(!send(&[], &["--strict"]).status.success());
        let silent = send(&[("OTEL_METRICS_EXPORTER", "none")], &["--strict"]);
        assert!(silent.status.success() && silent.stderr.is_empty(), "{silent:?}");
        assert_eq!(count(&receiver.stop(), "/v1/traces"), 2);
    }
}

#[test]
fn signal_that_was_left_out_follows_with_the_next_export() {
    let (out, receiver) = (planted_runs(), Receiver::start("http"));
    let send = |vars| export_with(vars, &receiver.endpoint(), "http/protobuf", out.path(), &["--strict"]);
    assert!(send(&[("OTEL_METRICS_EXPORTER", "none")]).status.success());
    let second = send(&[]);
    assert!(String::from_utf8_lossy(&second.stdout).contains("the metrics of 2 runs sent"), "{second:?}");
    let got = receiver.stop();
    assert_eq!((count(&got, "/v1/traces"), count(&got, "/v1/metrics")), (2, 2));
}

#[test]
fn large_run_continues_after_the_last_part_that_arrived() {
    let (out, receiver) = (planted_runs(), Receiver::with(&["grpc", "fails", "ok,13"]));
    let runs = tumult_sim::journal::history(out.path()).runs;
    let mut journal = runs[0].journal.clone();
    // Two spans of this size need two requests.
    journal.faults[0].fault = "x".repeat(2 << 20);
    journal.faults.push(journal.faults[0].clone());
    std::fs::write(runs[0].journal_path(), serde_json::to_string(&journal).unwrap()).unwrap();
    let send = || export(&receiver.endpoint(), "grpc", out.path(), &["--strict", "--timeout", "0"]).status.success();
    assert_eq!([send(), send(), send()], [false, true, true]);
    let paths: Vec<String> =
        receiver.stop().into_iter().map(|(path, _)| path).filter(|path| path != "/v1/metrics").collect();
    // The first part, the second one, the other run, and the second part again.
    assert_eq!(paths, ["/v1/traces", "failed", "/v1/traces", "/v1/traces"]);
}

#[test]
fn mark_of_an_earlier_version_stands_for_both_signals() {
    let (out, receiver) = (planted_runs(), Receiver::start("http"));
    let runs = tumult_sim::journal::history(out.path()).runs;
    std::fs::write(runs[0].folder.join("sent-by-otlp"), receiver.endpoint() + "\n").unwrap();
    assert!(export(&receiver.endpoint(), "http/protobuf", out.path(), &["--strict"]).status.success());
    let got = receiver.stop();
    assert_eq!((count(&got, "/v1/traces"), count(&got, "/v1/metrics")), (1, 1));
}

#[test]
fn variables_set_the_attributes_of_the_resource() {
    let list = ("OTEL_RESOURCE_ATTRIBUTES", "service.name=listed, Team=a%2Cb,host.name=ci");
    for (vars, service) in [(&[list][..], "listed"), (&[list, ("OTEL_SERVICE_NAME", "named")], "named")] {
        let receiver = Receiver::start("http");
        assert!(export_with(vars, &receiver.endpoint(), "http/protobuf", RUNS.path(), &["--again"]).status.success());
        let got = receiver.stop();
        assert_eq!(got.len(), 4);
        for (path, request) in &got {
            let resource =
                &request[if path == "/v1/traces" { "resourceSpans" } else { "resourceMetrics" }][0]["resource"];
            let values = ["service.name", "Team", "host.name"].map(|key| attribute(resource, key).unwrap().as_str());
            assert_eq!(values, [service, "a,b", "ci"].map(Some));
            assert_eq!(resource["attributes"].as_array().unwrap().len(), 3, "each key occurs once");
        }
    }
    let receiver = Receiver::start("http");
    let wrong = export_with(&[(list.0, "team")], &receiver.endpoint(), "http/protobuf", RUNS.path(), &[]);
    assert!(!wrong.status.success() && stderr(&wrong).contains("ATTRIBUTES=`team`: expected pairs"), "{wrong:?}");
}
