//! Tests that parse the exports for other programs.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::causes::recorded;
use crate::report::RunView;
use tumult_kernel::trace::Kind;

fn names() -> Vec<String> {
    ["server", "streams", "client 0", "client 1", "client 2"].map(str::to_owned).to_vec()
}

#[test]
fn shiviz_log_has_consistent_vector_clocks() {
    let (recording, names) = (recorded(1), names());
    let log = RunView { recording: &recording, names: &names }.shiviz();
    let mut lines = log.lines().skip(2);
    let mut last: BTreeMap<String, BTreeMap<String, u64>> = BTreeMap::new();
    let mut events = 0;
    while let (Some(_), Some(line)) = (lines.next(), lines.next()) {
        let (host, clock) = line.split_once(' ').unwrap();
        let clock: BTreeMap<String, u64> = serde_json::from_str(clock).unwrap();
        let before = last.get(host).cloned().unwrap_or_default();
        assert_eq!(clock[host], before.get(host).copied().unwrap_or(0) + 1, "each event increments its own clock");
        assert!(before.iter().all(|(process, n)| clock[process] >= *n), "clocks never go back");
        for (process, n) in clock.iter().filter(|(process, _)| *process != host) {
            assert!(last[process][process] >= *n, "no clock is ahead of the process itself");
        }
        last.insert(host.to_owned(), clock);
        events += 1;
    }
    assert!(events > 300);
    let said = |what: &str| log.lines().filter(|line| line.contains(what)).count();
    assert_eq!((said("round{round=3} begins"), said("round{round=3} ends")), (3, 3), "one span for each client");
    assert_eq!(said("has asked both took="), 60);
    assert!(last["client_0"].len() > 2, "messages from the servers update the client's clock: {last:?}");
}

#[test]
fn perfetto_trace_has_complete_arrows_and_spans() {
    let (recording, names) = (recorded(1), names());
    let text = RunView { recording: &recording, names: &names }.perfetto();
    let trace: Value = serde_json::from_str(&text).unwrap();
    let events = trace["traceEvents"].as_array().unwrap();
    let of = |phase: &'static str| events.iter().filter(move |e| e["ph"] == phase);
    let starts: BTreeSet<u64> = of("s").map(|e| e["id"].as_u64().unwrap()).collect();
    let arrivals = of("f").filter(|e| starts.contains(&e["id"].as_u64().unwrap())).count();
    assert_eq!(arrivals, of("f").count() - refusals(&recording));
    assert!(arrivals > 100);
    assert_eq!(of("B").count(), of("E").count(), "spans close");
    let spans = |phase, cat: &'static str| of(phase).filter(move |e| e["cat"] == cat);
    assert_eq!((spans("b", "tumult").count(), spans("e", "tumult").count()), (4, 4), "four faults, all healed");
    let names =
        |phase| spans(phase, "span").map(|e| (e["id"].as_u64(), e["name"].to_string())).collect::<BTreeSet<_>>();
    assert!(names("b").len() == 60 && names("b") == names("e"), "{:?}", names("b"));
    let logs = of("i").filter(|e| e["name"].as_str().is_some_and(|name| name.contains("has asked both"))).count();
    assert_eq!(logs, 60, "every log event is exported");
    assert!(events.iter().all(|e| e["ph"] == "M" || e["ts"].as_f64().is_some()));
}

/// Counts the responses to packets without a receiver: their cause is a drop and not a send.
fn refusals(recording: &tumult_kernel::trace::Recording) -> usize {
    let of = |n: &usize| {
        let cause = recording.cause(*n).and_then(|c| recording.get(c));
        recording.get(*n).is_some_and(|r| r.kind == Kind::Deliver) && cause.is_some_and(|c| c.kind == Kind::Drop)
    };
    (0..recording.len()).filter(of).count()
}
