//! Checks that the shrunk cause of each failing run of the job queue contains only the trigger that `spec.md`
//! describes.

use std::collections::BTreeMap;

use tumult_sim::failure_modes::failure_modes;
use tumult_sim::fault::Plan;
use tumult_sim::search::Replay;

use crate::runs::{name, run};
use crate::systems::JOB_QUEUE;

/// The kinds of faults in each shrunk cause. A poison job is not a fault, and one of the two clock faults is
/// sufficient.
const CAUSES: [(&str, &[&str]); 11] = [
    ("FM_001", &["pause"]),
    ("FM_002", &["power-loss"]),
    ("FM_003", &[]),
    ("FM_004", &["partition"]),
    ("FM_005", &["cpu-theft"]),
    ("FM_006", &["reorder"]),
    ("FM_007", &["hold"]),
    ("FM_008", &["kill"]),
    ("FM_009", &["pause", "pause"]),
    ("FM_010", &["drift"]),
    ("FM_011", &["pause"]),
];

/// Returns the kinds of faults that the failing run needs. The run is given by the seed in `token`.
fn cause(test: &str, token: &str) -> Vec<&'static str> {
    // Use the seed instead of the token, because a run from a token counts as already shrunk.
    let seed = token.parse::<Replay>().expect("the token is valid").seed.to_string();
    let (passed, summaries) = run([test.to_owned()], &[("TUMULT_SEED", &seed), ("TUMULT_EXPLAIN", "12s")]);
    assert!(passed.is_err(), "{test} passes with {token}");
    let left = summaries.first().and_then(|summary| summary.token.as_ref()).expect("a failing run has a token");
    let plan = left.parse::<Replay>().expect("the token is valid").plan.unwrap_or_default();
    let plan: Plan = plan.parse().expect("the plan in a token is valid");
    plan.iter().map(|fault| fault.what.kind().verb()).collect()
}

#[test]
#[cfg_attr(not(feature = "slow"), ignore = "takes a minute")]
fn shrunk_causes_are_as_small_as_the_trigger() {
    let mut modes = failure_modes().expect("the catalog has no errors");
    modes.retain(|mode| JOB_QUEUE.has(mode.id));
    let tests: Vec<String> = modes.iter().map(|mode| name(mode, "repro")).collect();
    let (passed, summaries) = run(tests, &[("TUMULT_SEEDS", "16")]);
    passed.unwrap_or_else(|said| panic!("{said}"));
    let token = |test: &str| summaries.iter().find(|s| s.test == test).and_then(|s| s.token.clone());
    let found: BTreeMap<&str, Vec<&str>> = modes
        .iter()
        .map(|mode| {
            let test = name(mode, "repro");
            let token = token(&test).unwrap_or_else(|| panic!("no seed of {test} fails"));
            (mode.id, cause(&test, &token))
        })
        .collect();
    assert_eq!(found, CAUSES.into_iter().map(|(id, kinds)| (id, kinds.to_vec())).collect());
}
