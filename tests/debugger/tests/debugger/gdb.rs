//! Sessions of gdb, and the states that the command writes without it.

use std::fs;
use std::process::Command;

use super::{Failing, assert_in_order, output};

/// Lets gdb execute commands at the failure of a planted test, and returns its output.
fn session(test: &str, commands: &[&str]) -> String {
    let run = Failing::of(test);
    let commands = commands.iter().flat_map(|command| ["--ex", command]);
    let (_, text) = run.tumult("debug", &["--gdb", "gdb -batch -nx"].into_iter().chain(commands).collect::<Vec<_>>());
    assert!(!text.contains("this run differs"), "{text}");
    let left: Vec<_> = fs::read_dir(run.path("out")).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(left, ["tumult-debugger-tests"], "the temporary folder is removed");
    text
}

#[test]
fn gdb_shows_variables_at_the_first_panic_and_at_earlier_events() {
    let deposits = "print *(&debugger::planted::DEPOSITS as *const u32)";
    let commands = [
        ["print balance", deposits],
        ["tumult events", "tumult goto 100000"],
        ["tumult back 4", "print balance"],
        ["tumult goto 5ms other", "print amounts[0]"],
    ];
    let expected = [
        ["a scoped thread panicked: the balance is too high", "assert!(balance < 50", "$1 = 60", "$2 = 3"],
        ["bank   prints \"balance 30\"", "stopped at event", "bank   prints \"balance 30\"", "$3 = 30"],
        ["stopped at event", "other", "$4 = 1", "failed to stop at event 100000: the last one is"],
    ];
    assert_in_order(&session("planted::thread_panics", commands.as_flattened()), expected.as_flattened());
}

#[test]
fn run_continues_to_a_breakpoint() {
    let line = include_str!("planted.rs").lines().position(|line| line.contains("DEPOSITS.fetch_add")).unwrap() + 1;
    let commands = ["tumult goto 15ms bank", &format!("break planted.rs:{line}"), "continue", "print balance"];
    assert_in_order(&session("planted::thread_panics", &commands), &["stopped at event", "Breakpoint", "$1 = 60"]);
}

#[test]
fn gdb_shows_the_panic_of_a_native_task() {
    assert_in_order(&session("planted::task_panics", &["print attempt"]), &["assert!(attempt < 3)", "$1 = 3"]);
}

#[test]
fn gdb_shows_the_waiting_thread_of_the_client_that_hangs() {
    assert_in_order(&session("planted::program_hangs", &["print ticket"]), &["deadlock", "answers.recv()", "$1 = 77"]);
}

#[test]
fn gdb_follows_a_run_to_its_segmentation_fault() {
    assert_in_order(&session("planted::program_crashes", &["print address"]), &["SIGSEGV", "$1 = 16"]);
}

#[test]
fn gdb_shows_an_executable_as_core_files() {
    let commands = ["print balance", "thread apply all backtrace", "tumult goto 15ms", "print balance"];
    let expected = ["the crash of ledger", "$1 = 60", "ledger::idle", "prints \"balance 30\"", "$2 = 30"];
    assert_in_order(&session("planted::executable_panics", &commands), &expected);
}

#[test]
fn core_file_is_written_only_of_an_executable() {
    let run = Failing::of("planted::executable_panics");
    assert!(run.tumult("debug", &["--at", "5ms", "--core", &run.path("core")]).0);
    let mut gdb = Command::new("gdb");
    gdb.args(["-batch", "-nx", env!("CARGO_BIN_EXE_ledger"), &run.path("core")]);
    assert_in_order(&output(gdb.args(["-ex", "frame function ledger::main", "-ex", "print balance"])).1, &["$1 = 10"]);

    let run = Failing::of("planted::task_panics");
    let (is_written, text) = run.tumult("debug", &["--core", &run.path("core")]);
    assert!(!is_written && text.contains("only an executable has a core file"), "{text}");
}

#[test]
fn disk_is_written_as_it_was_at_the_moment() {
    let run = Failing::of("planted::thread_panics");
    let balance = |name: &str, options: &[&str]| {
        assert!(run.tumult("debug", &[&["--disk", &run.path(name)], options].concat()).0);
        fs::read_to_string(run.path(&format!("{name}/data/latest"))).unwrap()
    };
    assert_eq!(balance("at-failure", &[]), "60");
    assert_eq!(balance("earlier", &["--at", "25ms", "--process", "bank"]), "30");
    assert_eq!(balance("other", &["--process", "other"]), "1");
    let error = |options: &[&str]| run.tumult("debug", options).1;
    assert_in_order(&error(&["--disk", &run.path("other")]), &["it exists; name a new or empty directory"]);
    assert_in_order(&error(&["--disk", &run.path("new"), "--process", "db"]), &["`db`: the run has other, bank"]);
}
