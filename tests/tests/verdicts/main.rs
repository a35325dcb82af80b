//! The verdicts of all kinds of tests. `sabotage` has the main property, whose subjects are in `system`, `counter`
//! and `commands`.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

#[path = "../common/child.rs"]
mod child;
mod commands;
mod counter;
mod sabotage;
mod system;

use std::time::Duration;

use tumult_sim::search::Search;
use tumult_sim::{Fault, Sim, time::sleep, verdict};

const TEST: &str = "system::test";
const EXPERIMENT: &str = "system::experiment";
const REPRO: &str = "system::fm_001::repro";
const PREVENT: &str = "system::fm_001::prevent";

/// Runs a test of this executable.
fn run(test: &str, sabotage: &str, variables: &[(&str, &str)]) -> (bool, String) {
    let usual = [("SABOTAGE", sabotage), ("TUMULT_EXPLAIN", "off"), ("TUMULT_STRICT", "0")];
    child::run(test, &[&usual, variables].concat())
}

#[test]
fn pass_says_what_it_has_covered() {
    for test in [TEST, EXPERIMENT, REPRO, PREVENT] {
        let text = run(test, "", &[]).1;
        assert!(text.contains("covered: 16 runs; faults that took effect: "), "{test}");
        assert!(text.contains("`sometimes!(\"many runs\")`"));
        assert_eq!(text.contains("not explored: `buggify!`"), test != TEST);
    }
}

#[test]
fn notes_of_a_search_name_skipped_faults() {
    let notes = |kills: u32| {
        let found = Search::new("notes").seeds(1).run(|sim: &mut Sim| {
            let db = sim.process("db", std::future::pending::<()>);
            (1..=kills).for_each(|n| sim.fault(Fault::kill(db).at(n * Duration::from_secs(1))));
            sim.run();
        });
        found.notes().concat()
    };
    assert!(notes(1).is_empty() && notes(2).starts_with("the fault `kill db` was skipped"));
}

#[test]
fn expected_failures_can_be_allowed() {
    for (sabotage, allowed) in [
        ("lost receipt", "violations: INV_002"),
        ("endless deadline", "open-deadlines"),
        ("deadlock", "stuck-clients: worker"),
        ("outage", "hypotheses"),
    ] {
        assert!(run(EXPERIMENT, sabotage, &[("ALLOW", allowed)]).0, "{sabotage}");
    }
    assert!(!run(EXPERIMENT, "outage", &[("ALLOW", "hypotheses: during")]).0, "it also fails afterwards");
}

#[test]
fn guard_is_also_compared_with_another_number_of_seeds() {
    let (passes, text) = run(PREVENT, "no bug", &[("TUMULT_SEEDS", "20")]);
    assert!(passes && text.contains("none of the same 16 seeds violates"));
}

#[test]
fn one_shard_does_not_judge_all_seeds() {
    assert!(run(TEST, "late fault", &[]).1.contains("but the run ended at 80"));
    assert!(run(TEST, "late fault", &[("TUMULT_STRICT", "1"), ("TUMULT_SHARD", "1/2")]).0);
}

#[test]
fn search_warns_if_writes_succeed_only_before_or_only_after_the_faults() {
    let warnings = |kill_at: u64, successes: u32| {
        let found = Search::new("writes").seeds(2).run(|sim: &mut Sim| {
            let db = sim.process("db", std::future::pending::<()>);
            sim.fault(Fault::kill(db).at(Duration::from_secs(kill_at)).lasting(Duration::from_secs(1)));
            sim.client("writer", async move {
                for n in 0..2 {
                    sleep(Duration::from_secs(5)).await;
                    verdict::record_write("put", if n < successes { Ok(()) } else { Err(&503) });
                }
            });
            sim.run();
        });
        found.warnings().concat()
    };
    assert!(warnings(1, 2).starts_with("the faults put no data at risk"));
    assert!(warnings(7, 1).starts_with("no write succeeded after the faults"));
    assert_eq!(warnings(7, 2), "");
}

#[test]
fn failure_mode_cannot_allow_its_own_violation() {
    let (passes, text) = run(PREVENT, "violation without the trigger", &[("ALLOW", "violations")]);
    assert!(!passes && text.contains("`INV_001` still occurs"));
}
