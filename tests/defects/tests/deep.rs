//! Checks that a guided search finds the deep defects, and only them.

use std::time::Duration;

use tumult_defects::deep::ALL;
use tumult_defects::{Defect, Draw};
use tumult_sim::Seed;
use tumult_sim::search::{Check, Found, Search};

/// A search ends at its first failure, so a high limit costs nothing.
const LIMIT: u64 = 200_000;
/// The defect whose steps have no features of their own.
const NOT_FOUND: &str = "forgotten_commit";

fn named(name: &str) -> &'static Defect {
    ALL.iter().find(|defect| defect.name == name).unwrap()
}

fn search(defect: &Defect) -> Search {
    Search::new(&format!("{}, search 0", defect.name)).seeds(LIMIT).guided()
}

fn run(search: &Search, defect: &Defect, fixed: bool) -> Found {
    search.run(|sim| {
        defect.install_drawing(sim, fixed, Draw::Swarm);
        sim.run();
    })
}

#[test]
fn defect_that_no_search_finds_exists() {
    let defect = named(NOT_FOUND);
    let failure = |fixed| defect.try_plan(Seed(1), fixed, &defect.cause.faults());
    assert_eq!((failure(false).unwrap().invariant(), failure(true)), (Some(defect.invariant), None));
}

#[test]
fn other_defects_are_found_and_their_tokens_replay_without_the_search() {
    for defect in ALL.iter().filter(|defect| defect.name != NOT_FOUND) {
        let found = run(&search(defect), defect, false);
        let token = found.token().unwrap_or_else(|| panic!("{} was not found", defect.name));
        assert_eq!(found.failure().unwrap().invariant(), Some(defect.invariant), "{}", found.report().unwrap());
        let replay = search(defect).replay(token).unwrap();
        let replayed = run(&replay, defect, false);
        assert_eq!((replayed.failure(), replayed.token()), (found.failure(), Some(token)), "{}", defect.name);
        run(&replay, defect, true).assert_held();
    }
}

#[test]
fn result_does_not_depend_on_the_number_of_jobs() {
    let [one, three] = [1, 3].map(|jobs| run(&search(&ALL[0]).jobs(jobs), &ALL[0], false));
    assert!(one.token().is_some());
    assert_eq!((one.case(), one.token()), (three.case(), three.token()));
}

#[test]
fn continuation_shrinks_to_the_three_steps_of_its_defect_and_replays() {
    for defect in ["interrupted_repair", "resumed_snapshot"].map(named) {
        let found = run(&search(defect).explain(Duration::from_secs(3600)), defect, false);
        let report = found.report().unwrap();
        assert!(found.plan().unwrap().len() <= 3 && !report.contains("3 faults of 3"), "{report}");
        let replayed = run(&search(defect).replay(found.token().unwrap()).unwrap(), defect, false);
        assert_eq!((replayed.failure(), replayed.token()), (found.failure(), found.token()));
    }
}

#[test]
fn fixed_versions_pass_and_their_continuations_are_deterministic() {
    for defect in ALL {
        run(&search(defect).seeds(300).check(Check::All), defect, true).assert_held();
    }
}
