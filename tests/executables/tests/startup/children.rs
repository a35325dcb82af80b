//! Faults that hit one child process.

use std::collections::BTreeSet;

use tumult_scenario::sim::SimInternals as _;
use tumult_sim::fault::{FaultKind, Profile, Signal};
use tumult_sim::process::command;
use tumult_sim::search::Search;
use tumult_sim::{Fault, Process};

use super::*;

/// A shell with two children, which prints their statuses.
const PARENT: &str = "sleep 3 & a=$!; sleep 4 & b=$!; wait $a 2>/dev/null; a=$?; wait $b 2>/dev/null; echo $a $?";

/// Returns the statuses of the children, and the outcome of the fault.
fn statuses(seed: u64, fault: impl Fn(Process) -> Fault) -> (String, String) {
    let mut sim = recorded(seed);
    let parent = sim.client("parent", command("sh").args(["-c", PARENT]));
    sim.fault(fault(parent).at(SECOND));
    sim.run();
    (output_of(&mut sim).concat(), sim.fault_outcomes()[0].to_string())
}

#[test]
fn killed_child_is_chosen_by_name_and_its_parent_sees_the_signal() {
    assert_eq!(statuses(1, |parent| Fault::kill_child(parent, "sleep 3")).0, "137 0");
    assert_eq!(statuses(1, |parent| Fault::kill_child(parent, "sleep 4")).0, "0 137");
}

#[test]
fn signal_reaches_one_child_that_the_seed_chooses() {
    let of_seed = |seed| statuses(seed, |parent| Fault::signal_child(parent, "", Signal::Terminate)).0;
    assert_eq!((0..6).map(of_seed).collect::<BTreeSet<_>>(), ["0 143".to_owned(), "143 0".to_owned()].into());
}

#[test]
fn fault_without_a_matching_child_is_skipped_and_lists_the_children() {
    // Only the command line of the first process has this text.
    let (statuses, outcome) = statuses(1, |parent| Fault::signal_child(parent, "echo", Signal::Terminate));
    assert_eq!(statuses, "0 0");
    assert_contains(&outcome, &["skipped, no child of parent has this name, only `sleep 3`, `sleep 4`"]);
}

#[test]
fn title_that_a_child_has_given_itself_is_its_name() {
    let script = r#"if (!fork) { $0 = "db: checkpointer"; sleep 5; exit } wait; print $?"#;
    let mut sim = recorded(1);
    let db = sim.client("db", command("perl").arg("/db.pl").file_with("/db.pl", script));
    sim.fault(Fault::kill_child(db, "checkpointer").at(SECOND));
    sim.run();
    assert_eq!(output_of(&mut sim), ["9"]);
}

#[test]
fn lost_child_is_found_among_drawn_faults_and_named_in_the_report() {
    let search = |name: &str| Search::new(name).seeds(6).out(folder(name));
    let parent = |script| {
        move |sim: &mut Sim| {
            sim.client("parent", command("sh").args(["-c", script]));
            let profile = Profile::none().weight(FaultKind::KillChild, 1).weight(FaultKind::Pause, 1);
            sim.draw_faults(profile.every(SECOND).lasting(SECOND / 10, SECOND / 2), 3 * SECOND);
            sim.run();
        }
    };
    search("retries").run(parent("until sleep 3; do :; done")).assert_held();
    let parts = ["kill-child parent (child ", "`sleep 3`)"];
    shrinking::assert_shrinks_to(&search("gives-up"), parent("sleep 3 || exit 1"), &[FaultKind::KillChild], &parts);
}
