//! Exports runs through a third-party collector, and checks that it forwards the same data that a direct receiver gets.

use std::collections::BTreeSet;
use std::net::{TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::receiver::{Closed, Receiver};
use super::{RUNS, export, protocol_name, stderr};

/// The variable with the path of the collector, which is Rotel's.
const COLLECTOR: &str = "TUMULT_TEST_COLLECTOR";
/// Maximum time for the collector to start listening, and to exit.
const PATIENCE: Duration = Duration::from_secs(30);

/// A collector process that forwards to a receiver.
struct Collector {
    child: Child,
    grpc: u16,
    http: u16,
}

impl Collector {
    fn start(to: &Receiver, more: &[&str]) -> Self {
        let program = std::env::var_os(COLLECTOR).expect("scripts/checks/collector.sh names the collector");
        let (grpc, http) = (free_port(), free_port());
        let at = |port: u16| format!("127.0.0.1:{port}");
        let child = Command::new(program)
            .args(["start", "--otlp-grpc-endpoint", &at(grpc), "--otlp-http-endpoint", &at(http)])
            .args(["--exporter", "otlp", "--otlp-exporter-protocol", "http"])
            .args(["--otlp-exporter-endpoint", &to.endpoint()])
            .args(more)
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        let begun = Instant::now();
        while [grpc, http].iter().any(|port| TcpStream::connect(at(*port)).is_err()) {
            assert!(begun.elapsed() < PATIENCE, "the collector does not listen");
            sleep(Duration::from_millis(20));
        }
        Self { child, grpc, http }
    }

    fn endpoint(&self, protocol: &str) -> String {
        format!("http://127.0.0.1:{}", if protocol == "grpc" { self.grpc } else { self.http })
    }

    /// Sends SIGTERM. The collector exits after it has forwarded everything.
    fn end(mut self) {
        let asked = Command::new("sh").args(["-c", &format!("kill -TERM {}", self.child.id())]).status().unwrap();
        assert!(asked.success());
        let begun = Instant::now();
        while self.child.try_wait().unwrap().is_none() {
            assert!(begun.elapsed() < PATIENCE, "the collector does not end");
            sleep(Duration::from_millis(20));
        }
    }
}

impl Drop for Collector {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn free_port() -> u16 {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port()
}

/// Returns each span and each point with its resource and scope, independent of how they were grouped into requests.
fn said(requests: &[(String, Value)]) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    let list = |value: &Value, name: &str| value[name].as_array().cloned().unwrap_or_default();
    for (_, request) in requests {
        for from in [list(request, "resourceSpans"), list(request, "resourceMetrics")].concat() {
            let whose = &from["resource"]["attributes"];
            for scope in [list(&from, "scopeSpans"), list(&from, "scopeMetrics")].concat() {
                let by = &scope["scope"]["name"];
                all.extend(list(&scope, "spans").iter().map(|span| json!([whose, by, span]).to_string()));
                for metric in list(&scope, "metrics") {
                    let named = json!([whose, by, metric["name"], metric["unit"]]);
                    let points = list(&metric["gauge"], "dataPoints");
                    all.extend(points.iter().map(|point| json!([named, point]).to_string()));
                }
            }
        }
    }
    all
}

/// Returns the data that arrives through the collector, and the data that arrives directly.
fn both_ways(protocol: &str, more: &[&str]) -> [BTreeSet<String>; 2] {
    let (behind, direct) = (Receiver::start("http"), Receiver::start(protocol));
    let collector = Collector::start(&behind, more);
    for endpoint in [collector.endpoint(protocol), direct.endpoint()] {
        let sent = export(&endpoint, protocol_name(protocol), RUNS.path(), &["--strict"]);
        assert!(sent.status.success() && stderr(&sent).is_empty(), "{}", stderr(&sent));
    }
    collector.end();
    [said(&behind.stop()), said(&direct.stop())]
}

#[test]
#[ignore = "requires a collector: scripts/checks/collector.sh installs one and runs this test"]
fn collector_forwards_all_spans_and_points() {
    for protocol in ["grpc", "http"] {
        let [passed_on, sent] = both_ways(protocol, &[]);
        assert!(sent.iter().any(|s| s.contains("resilience.process")) && sent.len() > 50, "{sent:?}");
        let missing: Vec<_> = sent.difference(&passed_on).collect();
        assert!(missing.is_empty(), "by {protocol} {} of {} are missing: {missing:#?}", missing.len(), sent.len());
        println!("by {protocol} {} spans and points arrive", passed_on.len());
    }
}

/// Proves that the test above can fail: the collector cannot forward metrics to a closed port, so less data arrives.
#[test]
#[ignore = "requires a collector: scripts/checks/collector.sh installs one and runs this test"]
fn metrics_lost_in_a_collector_are_detected() {
    let closed = Closed::new();
    let nowhere = ["--otlp-exporter-metrics-endpoint", &closed.endpoint()];
    let [passed_on, sent] =
        both_ways("grpc", &[&nowhere[..], &["--otlp-exporter-retry-max-elapsed-time", "1s"]].concat());
    assert!(!passed_on.is_empty() && passed_on.is_subset(&sent) && passed_on.len() < sent.len());
}
