//! No sabotaged test passes silently, and no intact one fails or warns.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

#[path = "../common/child.rs"]
mod child;
mod system;

use std::time::Duration;

use tumult_sim::search::Search;
use tumult_sim::{Fault, Key, Seed, Sim, time::sleep, verdict};

const TEST: &str = "system::test";
const EXPERIMENT: &str = "system::experiment";
const REPRO: &str = "system::fm_001::repro";
const PREVENT: &str = "system::fm_001::prevent";
const HEALTHY: &[&str] = &[TEST, EXPERIMENT, PREVENT];
const ALL: &[&str] = &[TEST, EXPERIMENT, REPRO, PREVENT];

/// Runs a test with a delay that is drawn for each case.
fn run(test: &str, sabotage: &str, variables: &[(&str, &str)]) -> (bool, String) {
    let delay = (50 + Key::root(Seed(1)).child(test).child(sabotage).stream().below(900)).to_string();
    let usual = [("SABOTAGE", sabotage), ("DELAY_MS", &delay), ("TUMULT_EXPLAIN", "off"), ("TUMULT_STRICT", "0")];
    child::run(test, &[&usual, variables].concat())
}

#[test]
fn intact_tests_pass_in_strict_mode_and_say_what_they_covered() {
    for (test, timing) in ALL.iter().flat_map(|test| ["a", "b", "c"].map(|timing| (test, timing))) {
        let (passes, text) = run(test, timing, &[("TUMULT_STRICT", "1")]);
        assert!(passes && text.contains("covered: 16 runs; faults that took effect: "), "{test}");
    }
}

#[test]
fn broken_systems_fail() {
    for (sabotage, tests, message) in [
        ("lost receipt", ALL, "still pending (for 100s"),
        ("endless deadline", ALL, "inconclusive: "),
        ("violation without the trigger", HEALTHY, "2 runs"),
        ("deadlock", HEALTHY, "worker has not finished"),
        ("down", &[EXPERIMENT, REPRO, PREVENT], "(before the faults) it is up"),
        ("outage", &[EXPERIMENT, PREVENT], "(during the faults) it is up"),
        ("unchecked", &[REPRO], "the scenario never checks it"),
        ("misspelled point", &[REPRO, PREVENT], "the reached points are `ran`"),
        ("no bug", &[PREVENT], "the guard has no effect"),
    ] {
        for test in tests {
            let (passes, text) = run(test, sabotage, &[]);
            assert!(!passes && text.contains(message), "{test}: {sabotage}");
        }
    }
}

#[test]
fn mistakes_warn_and_fail_a_strict_test_unless_they_are_allowed() {
    for (sabotage, tests, name, message) in [
        ("other state", HEALTHY, "idle-checks", "`INV_002` checked nothing"),
        ("misspelled point", &[TEST, EXPERIMENT], "unused-faults", "the reached points are `ran`"),
        ("unchecked guard", &[PREVENT], "idle-checks", "never checks INV_001"),
        ("unused recovery", &[PREVENT], "idle-checks", "add `recover` to the attribute"),
        ("empty probe", &[EXPERIMENT, PREVENT], "idle-checks", "`up` never had a value"),
        ("silent replicas", &[TEST], "idle-checks", "compared nothing"),
        ("slow recovery", &[EXPERIMENT, PREVENT], "slow-recoveries", "did not recover within POST"),
        ("unchecked", &[TEST], "idle-checks", "declared after the end of the run"),
        ("late restart", &[TEST], "unused-faults", "the restart was not tested"),
        ("rare faults", ALL, "rare-faults", "had no random fault"),
        ("no upgrade", ALL, "unused-upgrades", "the new release of server ran in no seed"),
        ("bad release", ALL, "crashes", "server ended by exit(1)"),
        ("panicking task", ALL, "panics", "server panicked at tests/tests/verdicts/system.rs:"),
        ("wrong address", ALL, "failed-operations", "`job` never succeeded"),
        ("early violation", &[REPRO], "early-violations", "only violated before the trigger"),
        ("livelock", &[PREVENT], "unfinished-clients", "worker finishes without the guard"),
    ] {
        for test in tests {
            let (passes, text) = run(test, sabotage, &[]);
            assert!(
                passes && text.contains(&format!("warning: {test}: ")) && text.contains(message),
                "{test}: {sabotage}"
            );
        }
        let strict = |allowed: &str| run(tests[0], sabotage, &[("TUMULT_STRICT", "1"), ("ALLOW", allowed)]).0;
        assert_eq!([strict("long-runs"), strict(name)], [false, true], "{sabotage}");
    }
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
