//! The marks of `tumult-marks`, and the assertions of the SDKs of Antithesis.

use std::time::Duration;

use tumult_sim::fault::Condition;
use tumult_sim::invariant::SiteCount;
use tumult_sim::search::Search;
use tumult_sim::trace::Kind;
use tumult_sim::{Cause, Fault, Sim, SimConfig};

use super::{MARKED, SECOND, assert_in_order, line_with, marked, search};

#[test]
fn marks_are_counted_and_those_that_no_run_reached_are_listed() {
    let found = Search::new("marks").seeds(3).jobs(1).run(|sim| {
        sim.client("shop", marked("marks"));
        assert_eq!(sim.run().sites().of("an order is even"), Some(SiteCount { reached: 10, hits: 5 }));
    });
    found.assert_held();
    let gaps: Vec<_> =
        found.coverage().gaps_of_executables().iter().map(|gap| (gap.site.name(), gap.reached)).collect();
    assert_eq!(gaps, [("an order is large", 30), ("an order is refunded", 0)]);
}

#[test]
fn buggify_fires_in_some_runs_that_enable_it() {
    let hits = |is_on| {
        let hits = |seed| {
            let mut sim = Sim::new(seed);
            sim.buggify(is_on);
            sim.client("shop", marked("marks"));
            sim.run().sites().of("the bank is slow").unwrap().hits
        };
        (0..12).map(hits).collect::<Vec<_>>()
    };
    let (on, off) = (hits(true), hits(false));
    assert!(on.contains(&10) && on.contains(&0) && off == [0; 12], "{on:?} {off:?}");
}

#[test]
fn unreachable_mark_fails_the_run_only_if_its_condition_holds() {
    let mut sim = Sim::new(1);
    sim.client("shop", marked("unreachable"));
    sim.run();
    drop(sim);
    // Only an explained failure lists the gaps.
    let found = search().explain(Duration::from_nanos(1)).run(|sim| {
        sim.client("shop", marked("unreachable").arg("lost"));
        sim.run();
    });
    let (what, gap) =
        ("unreachable!(\"an order is lost\") was reached by shop", "reachable!(\"an order is refunded\")");
    let line = line_with("src/bin/marked.rs", "the mark");
    assert_in_order(found.report().unwrap(), &[what, &line, " HOW ", &line, " GAPS ", gap]);
}

#[test]
fn fault_at_a_point_kills_the_executable_before_its_next_line() {
    let printed = |point: &str| {
        let mut sim = Sim::with_config(SimConfig { record: true, ..SimConfig::default() });
        let shop = sim.process("shop", marked("point"));
        sim.client("customer", || tumult_sim::time::sleep(SECOND));
        sim.fault(Fault::kill(shop).on(Condition::point(point)));
        sim.run();
        sim.recording().unwrap().iter().filter(|event| event.kind == Kind::Output).count()
    };
    assert_eq!((printed("paid"), printed("elsewhere")), (1, 2));
}

#[test]
fn marks_have_no_effect_outside_a_simulation() {
    for (arguments, expected) in
        [(&["marks"][..], "fired 0\n"), (&["unreachable", "lost"], ""), (&["point"], "before\nafter\n")]
    {
        let output = std::process::Command::new(MARKED).args(arguments).output().unwrap();
        assert!(output.status.success() && output.stdout == expected.as_bytes(), "{output:?}");
    }
}

/// Returns the line of an assertion, whose flags are `must_hit`, `hit` and `condition`.
fn assertion(kind: &str, message: &str, [must_hit, hit, condition]: [u8; 3]) -> String {
    let [must_hit, hit, condition] = [must_hit, hit, condition].map(|flag| flag == 1);
    let flags = format!(r#""must_hit":{must_hit},"hit":{hit},"condition":{condition}"#);
    let rest = r#""details":{"order":7},"location":{"file":"shop.go","begin_line":12}"#;
    format!(r#"{{"antithesis_assert":{{"assert_type":"{kind}","message":"{message}",{flags},{rest}}}}}"#)
}

#[test]
fn assertions_that_hold_or_are_only_listed_pass_and_count_as_sites() {
    let lines = [
        r#"{"antithesis_setup":{"status":"complete"}}"#.to_owned(),
        assertion("always", "holds", [1, 1, 1]),
        assertion("always", "is never evaluated", [1, 0, 0]),
        assertion("always", "may be unreachable", [0, 0, 0]),
        assertion("sometimes", "is true", [1, 1, 1]),
        assertion("sometimes", "is false", [1, 1, 0]),
        assertion("reachability", "is reached", [1, 1, 1]),
        assertion("reachability", "is not reached", [1, 0, 1]),
        assertion("reachability", "is unreachable", [0, 0, 0]),
    ];
    let found = search().run(|sim| {
        sim.client("shop", marked("assertions").args(&lines));
        sim.run();
    });
    found.assert_held();
    let gaps = found.coverage().gaps_of_executables();
    let gaps: Vec<_> = gaps.iter().filter(|gap| gap.site.file() == "shop.go").map(|gap| gap.site.name()).collect();
    assert_eq!(gaps, ["is false", "is never evaluated", "is not reached"]);
}

#[test]
fn failed_assertion_of_a_server_is_a_violation_and_an_invalid_line_is_an_error() {
    let failure = |line: &str| {
        let mut sim = Sim::new(1);
        sim.process("shop", marked("assertions").arg(line));
        sim.client("customer", || tumult_sim::time::sleep(SECOND));
        sim.try_run().unwrap_err()
    };
    for (kind, must_hit) in [("always", 1), ("always", 0), ("reachability", 0)] {
        let failure = failure(&assertion(kind, "orders are paid", [must_hit, 1, 0]));
        assert_eq!(failure.invariant(), Some("orders are paid"));
        assert_in_order(&failure.to_string(), &["shop.go:12", r#"{"order":7}"#]);
    }
    for line in ["no JSON", r#"{"antithesis_assert":{}}"#] {
        assert!(matches!(failure(line).cause, Cause::Error { message } if message.contains(line)));
    }
}
