//! If a private detail of std or glibc differs, tumult does without one feature. It warns if that weakens a
//! search, and otherwise prints a note.

use std::ffi::c_int;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use tumult_sim::Sim;
use tumult_sim::process::program;

use crate::child;

const CORRECT: &str = "assumptions::correct_program_passes";
const OWN_STATICS: &str = "assumptions::threads_with_own_statics_pass";
const ISOLATED: &str = "assumptions::threads_in_a_worker_pass";
const GAPS: &str = "allow `simulation-gaps`";
const DEADLOCK: &str = "assumptions::planted_deadlock";

/// Lets another thread take a lock, which the main thread has released or not.
fn hand_over_lock(sim: &mut Sim, releases: bool) {
    let main = move || {
        let lock = Arc::new(Mutex::new(()));
        let _guard = lock.lock().ok().filter(|_| !releases);
        let other = Arc::clone(&lock);
        thread::park_timeout(Duration::from_millis(1));
        thread::spawn(move || drop(other.lock())).join().unwrap();
    };
    sim.client("main", program(main).shares_statics());
    sim.run();
}

#[tumult_sim::test(seeds = 4, checked)]
fn correct_program_passes(sim: &mut Sim) {
    hand_over_lock(sim, true);
}

fn join_thread() {
    thread::spawn(|| ()).join().unwrap();
}

#[tumult_sim::test(seeds = 2)]
fn threads_with_own_statics_pass(sim: &mut Sim) {
    sim.client("main", program(join_thread));
    sim.run();
}

#[tumult_sim::test(seeds = 2, isolated)]
fn threads_in_a_worker_pass(sim: &mut Sim) {
    sim.client("main", program(join_thread).shares_statics());
    sim.run();
}

#[tumult_sim::test(seeds = 2, isolated)]
fn program_allows_gaps(sim: &mut Sim) {
    tumult_sim::verdict::allow("simulation-gaps");
    hand_over_lock(sim, true);
}

#[tumult_sim::test(seeds = 2, isolated)]
fn single_thread_sleeps(sim: &mut Sim) {
    sim.client("main", program(|| thread::sleep(Duration::from_secs(1))).shares_statics());
    sim.run();
}

/// Its worker has examined all assumptions, and has run a program itself.
#[tumult_sim::test(seeds = 2, isolated)]
fn model_sleeps(sim: &mut Sim) {
    sim.client("main", || tumult_sim::time::sleep(Duration::from_secs(1)));
    sim.run();
}

#[tumult_sim::test(seeds = 1)]
#[ignore = "a planted failure, which other tests run"]
fn planted_deadlock(sim: &mut Sim) {
    hand_over_lock(sim, false);
}

#[tumult_sim::test(seeds = 1)]
fn action_for_a_child_is_added(sim: &mut Sim) {
    // SAFETY: zeros are an empty list.
    let add = || unsafe {
        let mut list = std::mem::zeroed();
        libc::posix_spawn_file_actions_adddup2(&raw mut list, 1, 2)
    };
    let main = sim.client("main", program(add));
    assert_eq!(sim.run().output::<c_int>(main), Some(&0));
}

#[tumult_sim::test(seeds = 1)]
fn programs_with_shared_statics_exit(sim: &mut Sim) {
    // SAFETY: the function has no precondition.
    sim.client("c", program(|| -> u8 { unsafe { libc::exit(0) } }).shares_statics());
    for name in ["first", "second"] {
        let main = || -> u8 {
            thread::sleep(Duration::from_secs(1));
            std::process::exit(0)
        };
        sim.client(name, program(main).shares_statics());
    }
    sim.run();
}

/// Runs a test as if an assumption did not hold. Returns whether it has passed, its notes, and all its output.
fn without(assumption: &str, test: &str) -> (bool, String, String) {
    let (has_passed, output) = child::run(test, &[("TUMULT_TEST_BROKEN", assumption)]);
    let notes = output.lines().filter(|line| line.contains("tumult: ") && line.contains(", so ")).collect();
    (has_passed, notes, output)
}

fn passes_strictly(assumption: &str, test: &str) -> bool {
    child::run(test, &[("TUMULT_TEST_BROKEN", assumption), ("TUMULT_STRICT", "1")]).0
}

#[test]
fn all_assumptions_hold_on_this_system() {
    let (_, notes, report) = without("", DEADLOCK);
    assert_eq!(notes, "");
    assert!(report.contains("held by main thread, which took it at tests/tests/hosted/assumptions.rs:"), "{report}");
}

#[test]
fn correct_program_passes_with_a_note_on_the_missing_feature() {
    for (assumption, loss) in [
        ("PanicLayout", "programs need `shares_statics`"),
        ("ThreadEnd", "runs need new threads"),
        ("SignalReturn", "runs need new processes"),
        ("SpawnActions", "only executables can redirect"),
        ("LibcLocks", "only executables can use"),
    ] {
        let (has_passed, notes, output) = without(assumption, CORRECT);
        assert!(has_passed && notes.matches(loss).count() == 1, "{assumption}: {notes}");
        assert!(!output.contains(GAPS), "{assumption}");
    }
}

#[test]
fn weakened_search_warns_and_fails_only_if_it_is_strict() {
    for (assumption, test, loss) in [
        ("AtomicFunctions", OWN_STATICS, "threads do not switch at them"),
        ("AtomicFunctions", ISOLATED, "threads do not switch at them"),
        ("PatchedCode", ISOLATED, "threads do not switch at atomic operations"),
        ("Parker", CORRECT, "never returns spuriously"),
        ("MallocHeader", CORRECT, "threads do not switch at atomic operations and mutexes"),
        ("CallTraps", CORRECT, "reach the real system"),
        ("CallTraps", ISOLATED, "reach the real system"),
    ] {
        let (has_passed, notes, output) = without(assumption, test);
        let warnings: Vec<&str> = output.lines().filter(|line| line.contains("warning: ")).collect();
        assert!(has_passed && notes.is_empty(), "{assumption}: {notes}");
        assert!(matches!(warnings[..], [line] if line.contains(loss) && line.contains(GAPS)), "{assumption}");
        assert!(!passes_strictly(assumption, test) && passes_strictly("", test), "{assumption}");
    }
}

#[test]
fn gap_does_not_concern_a_test_that_lacks_nothing_or_allows_it() {
    for assumption in ["AtomicFunctions", "PatchedCode", "Parker", "MallocHeader", "CallTraps"] {
        assert!(passes_strictly(assumption, "assumptions::model_sleeps"), "{assumption}");
        assert!(passes_strictly(assumption, "assumptions::program_allows_gaps"), "{assumption}");
        assert_eq!(passes_strictly(assumption, "assumptions::single_thread_sleeps"), assumption != "CallTraps");
    }
}

#[test]
fn deadlock_is_found_with_a_note_on_the_missing_lines() {
    for (assumption, loss, names_holder) in [
        ("BacktraceText", "reports lack source lines", false),
        ("StdLocks", "cannot say which thread holds a lock", false),
        ("WakerFunctions", "reports list no async tasks", true),
    ] {
        let (has_passed, notes, report) = without(assumption, DEADLOCK);
        assert!(!has_passed && report.contains("WHAT    deadlock") && notes.contains(loss), "{assumption}: {notes}");
        assert_eq!(report.contains("held by"), names_holder, "{assumption}");
    }
}

#[test]
fn program_that_needs_the_missing_feature_is_refused() {
    for (assumption, test, reason) in [
        ("LibcLocks", "locks::barrier_marks_one_thread_as_serial", "of an unknown version of glibc"),
        ("SpawnActions", "assumptions::action_for_a_child_is_added", "`posix_spawn` of an unknown version of glibc"),
        ("ExitMark", "assumptions::programs_with_shared_statics_exit", "an unknown version of Rust"),
        ("PanicLayout", "assumptions::action_for_a_child_is_added", "does not know the layout of panics"),
    ] {
        let (has_passed, _, output) = without(assumption, test);
        assert!(!has_passed && output.contains(reason), "{assumption}");
    }
}
