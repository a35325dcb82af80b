//! If a private detail of std or glibc differs, tumult says so and does without one feature. Its verdicts stay right.

use std::ffi::c_int;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use tumult_sim::Sim;
use tumult_sim::process::program;

use crate::child;

const CORRECT: &str = "assumptions::correct_program_passes";
const DEADLOCK: &str = "assumptions::planted_deadlock";

/// Lets another thread take a lock, which the main thread has released or not.
fn hand_over_lock(sim: &mut Sim, releases: bool) {
    let main = move || {
        let lock = Arc::new(Mutex::new(()));
        let _guard = Some(lock.lock()).filter(|_| !releases);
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

#[test]
fn all_assumptions_hold_on_this_system() {
    let (_, notes, report) = without("", DEADLOCK);
    assert_eq!(notes, "");
    assert!(report.contains("held by main thread, which took it at tests/tests/hosted/assumptions.rs:"), "{report}");
}

#[test]
fn correct_program_passes_with_a_note_on_the_missing_feature() {
    for (assumption, loss) in [
        ("AtomicFunctions", "threads do not switch at them"),
        ("Parker", "never returns spuriously"),
        ("PanicLayout", "programs need `shares_statics`"),
        ("ThreadEnd", "runs need new threads"),
        ("MallocHeader", "threads do not switch at atomic operations"),
        ("SignalReturn", "runs need new processes"),
        ("CallTraps", "reach the real system"),
        ("SpawnActions", "only executables can redirect"),
        ("LibcLocks", "only executables can use"),
    ] {
        let (has_passed, notes, _) = without(assumption, CORRECT);
        assert!(has_passed && notes.matches(loss).count() == 1, "{assumption}: {notes}");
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
