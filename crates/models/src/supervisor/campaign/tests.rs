//! Tests of the scenarios: the figures of the real run, the repairs, and each guard that the checkers need.

use std::time::Duration;

use super::super::{Isolation, Mode, Policy};
use super::trial::run_with;
use super::*;

/// Number of runs of each scenario.
const SEEDS: u64 = if cfg!(feature = "slow") { 100 } else { 1 };

/// Returns the settings of the repaired system. Its disk is under load for one interval of the timeline, or not at all.
fn settings(loads_disk: bool) -> Settings {
    let disk_load = if loads_disk { Duration::from_secs(5) } else { Duration::ZERO };
    Settings { disk_load, ..Settings::new(Mode::Fixed) }
}

#[test]
fn legacy_system_restarts_its_kernels_as_often_as_the_source() {
    // The number follows from the policy, not from the waits of the runner.
    assert_eq!(measure(1, Policy::LEGACY.check_every).restarts, 51);
}

/// The waits are inputs that are inferred from these figures, so this test checks the runner and reproduces nothing.
#[test]
fn runner_follows_the_timeline_of_the_source() {
    let measured = measure(1, Policy::LEGACY.check_every);
    let rounded = |time: Duration| (time.as_secs_f64() * 10.0).round() / 10.0;
    let lengths: Vec<_> = measured.lengths.iter().map(|(scenario, _, length)| (*scenario, rounded(*length))).collect();
    assert_eq!(lengths, [(Scenario::Dirt01, 180.2), (Scenario::Dirt02, 0.2), (Scenario::Dirt03, 40.2)]);
    assert_eq!(measured.collected.dumps.len(), 46);
    let scenarios: Duration = measured.lengths.iter().map(|(_, _, length)| *length).sum();
    assert_eq!(
        measured.total,
        scenarios + Duration::from_secs(3 * 2),
        "the total has only the scenarios and their pauses"
    );
    let passed: Vec<bool> = Outcome::measured(&measured).iter().map(Outcome::is_passed).collect();
    assert_eq!(passed, [false, true, true]);
}

/// Runs a scenario of the fixed system with many seeds.
fn passes(scenario: Scenario) {
    for seed in 0..SEEDS {
        let trial = run(scenario, seed, settings(seed == 0));
        let outcome = Outcome::of(&trial, Mode::Fixed);
        assert_eq!(outcome.failure_reason(), None, "seed {seed}");
    }
}

macro_rules! passes {
    ($($name:ident $scenario:ident)*) => {$(
        #[test]
        fn $name() {
            passes(Scenario::$scenario);
        }
    )*};
}

passes! {
    fixed_system_passes_dirt01 Dirt01
    fixed_system_passes_dirt02 Dirt02
    fixed_system_passes_dirt03 Dirt03
    fixed_system_passes_fit01 Fit01
    fixed_system_passes_fit02 Fit02
    fixed_system_passes_fit03 Fit03
    fixed_system_passes_jepsen01 Jepsen01
    fixed_system_passes_jepsen02 Jepsen02
    fixed_system_passes_jepsen03 Jepsen03
    fixed_system_passes_jepsen04 Jepsen04
    fixed_system_passes_the_wave Wave
}

/// Runs a scenario with a changed policy and returns its flaws.
fn flaws(scenario: Scenario, policy: Policy) -> String {
    run_with(scenario, 1, Settings::new(Mode::Fixed), policy).flaws.join("\n")
}

#[test]
fn log_without_deduplication_is_not_linearizable() {
    let flaws = flaws(Scenario::Jepsen01, Policy { deduplicates: false, ..Policy::FIXED });
    assert!(flaws.contains("log: ") && flaws.contains("contradict"), "{flaws}");
}

#[test]
fn log_without_vector_clocks_loses_the_causal_order() {
    let flaws = flaws(Scenario::Jepsen02, Policy { vector_clocks: false, ..Policy::FIXED });
    assert!(flaws.contains("chains: "), "{flaws}");
}

#[test]
fn rollback_in_parts_leaves_an_inconsistent_state() {
    let policy = Policy { atomic_rollback: false, ..Policy::FIXED };
    let flaws = flaws(Scenario::Jepsen03, policy);
    assert!(flaws.contains("the state is inconsistent"), "{flaws}");
}

#[test]
fn each_missing_check_of_transactions_has_its_anomaly() {
    let without = [
        ("lost update", Isolation { updates: false, ..Isolation::FULL }),
        ("write skew", Isolation { reads: false, ..Isolation::FULL }),
        ("phantom", Isolation { ranges: false, ..Isolation::FULL }),
        ("dirty write", Isolation { atomic: false, ..Isolation::FULL }),
    ];
    for (anomaly, isolation) in without {
        let policy = Policy { isolation, ..Policy::FIXED };
        let trial = run_with(Scenario::Jepsen04, 1, Settings::new(Mode::Fixed), policy);
        assert!(trial.anomalies.contains(anomaly), "{anomaly}: {:?}", trial.anomalies);
    }
}

#[test]
fn siege_reaches_its_targets() {
    let trial = run(Scenario::Dirt03, 1, settings(true));
    assert!(trial.collected.peak(|m| m.cpu_percent) >= 95.0);
    assert!(trial.collected.peak(|m| m.memory_percent) >= 90.0);
    assert!(trial.collected.peak(|m| m.disk_operations_per_second) >= 10_000.0);
    let charts = charts(&trial);
    assert!(charts.contains("\"CPU usage\"") && charts.contains("\"disk operations of the siege\""), "{charts}");
}
