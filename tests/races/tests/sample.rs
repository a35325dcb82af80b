//! A sample of the benchmark: each race is found, and no twin fails.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::time::Duration;

use tumult_races::with_std::handlers::{Version, cases, development};
use tumult_races::with_std::programs::ALL;
use tumult_races::{search, service, shows_racing_lines};

#[test]
#[cfg_attr(not(debug_assertions), ignore = "optimised code has no switches at atomic loads")]
fn each_race_is_found() {
    let missed: Vec<_> = ALL.iter().filter(|program| search(**program, false, 0, 5_000).failure().is_none()).collect();
    assert!(missed.is_empty(), "{missed:?}");
}

#[test]
fn no_twin_fails() {
    for program in ALL {
        search(program, true, 0, 30).assert_held();
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "optimised code has no switches at atomic loads")]
fn each_race_of_handlers_is_found() {
    let missed =
        cases().filter(|case| service::search(case, Version::Buggy, 0, 1000, Duration::ZERO).failure().is_none());
    assert_eq!(missed.map(|case| case.name).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn no_twin_of_handlers_fails() {
    for case in cases() {
        service::search(case, Version::Fixed, 0, 20, Duration::ZERO).assert_held();
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "optimised code has no switches at atomic loads")]
fn report_shows_the_lines_of_both_handlers_and_none_of_their_lock() {
    let found = service::search(&development::CASES[0], Version::Buggy, 0, 100, Duration::from_secs(600));
    let report = found.report().unwrap();
    assert!(shows_racing_lines(report) && !report.contains("/src/sync/"), "{report}");
    assert!(!shows_racing_lines(&report.replace(".rs:", ".rs:1")), "other lines do not count");
}
