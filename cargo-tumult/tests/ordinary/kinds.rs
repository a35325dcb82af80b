//! The plain command finds each kind of flaky test of `suite/kinds.rs`, and names its cause.

use crate::{Ran, User};

pub(crate) const SOURCE: &str = include_str!("suite/kinds.rs");
const TEST: &str = "cd kinds && TUMULT_EXPLAIN=10m cargo tumult test";

/// Checks that the first ten lines of a report have this WHY, with the line that has the `mark`.
#[track_caller]
fn explains(ran: &Ran, why: &str, mark: &str) {
    let number = 1 + SOURCE.lines().position(|line| line.ends_with(&format!("// {mark}"))).unwrap();
    let start = ran.text.lines().skip_while(|line| !line.starts_with("WHAT ")).take(9);
    let said: Vec<&str> =
        start.skip_while(|line| !line.starts_with("WHY ")).take_while(|line| !line.starts_with("CRASH ")).collect();
    let said = said.join("\n");
    assert!(
        said.starts_with(&format!("WHY {why}")) && said.contains(&format!("tests/kinds.rs:{number}")),
        "{}",
        ran.text
    );
}

#[test]
fn each_source_of_variation_is_named_with_its_line() {
    let user = User::new("sources");
    for (test, why) in [
        ("order", "the order of two threads"),
        ("clock", "the clock"),
        ("directory", "the order of a directory"),
        ("hash", "the order of a hash map"),
        ("random", "random bytes"),
        ("race", "a race between two operations"),
    ] {
        // The points of a race depend on the code that the compiler has generated.
        let found = user.run(&format!("{TEST} flawed::{test} --seeds {}", if test == "race" { 200 } else { 20 }));
        explains(found.has(1, &["1 flaky"]), why, test);
        assert!(!found.text.contains("running 1 test") && !found.text.contains("\nand "), "{}", found.text);
        user.run(&format!("cd kinds && {}", found.line("REPLAY "))).has(1, &["fails with seed"]);
    }
}

#[test]
fn stall_fails_the_command_only_on_request() {
    let user = User::new("stall");
    explains(user.run(&format!("{TEST} flawed::stall")).has(0, &["1 failing with slow threads"]), "a stall", "stall");
    assert!(!user.read("out/junit.xml").contains("<failure"));
    user.run(&format!("{TEST} flawed::stall --deny-slow-threads")).has(1, &["1 failing with slow threads"]);
    user.run(r#"cargo tumult merge "$TUMULT_OUT" --output "$OWN/merged""#).has(1, &["failing with slow threads"]);
}

#[test]
fn tests_that_fail_together_are_shrunk_replayed_and_pinned() {
    let user = User::new("together");
    let test = format!("{TEST} mode_ repaired::hash --seeds 6");
    let found = user.run(&test);
    let why = "another test: `flawed::mode_one`, `flawed::mode_two` pass alone";
    explains(found.has(1, &["1 failing together, 5 passed"]), why, "together");
    user.run(&format!("cd kinds && {}", found.line("REPLAY "))).has(1, &["fails with seed"]);
    user.run(&format!("export RUST_TEST_THREADS=1; {test}")).has(0, &["\nnot varied: tests in one process"]);
    user.run(&format!("cd kinds && {}", found.pin())).has(0, &["pinned in "]);
    user.run(&test).has(1, &["1 failing in a repeated run"]);
}

#[test]
fn shared_file_is_named_with_the_whole_names_of_its_tests() {
    let found = User::new("file").run(&format!("{TEST} sharing --seeds 1 --no-vary atomics"));
    let said = ["and both use the file /tmp/shared-by-two-tests", "1 `writer_one` calls", "2 `writer_two` calls"];
    explains(found.has(1, &said), "another test", "file");
}

#[test]
fn test_that_needs_an_earlier_one_names_it() {
    let found = User::new("relying").run(&format!("{TEST} relying --seeds 1"));
    found.has(1, &["2 always failing", "third_needs_the_first (passes after `relying::first_prepares`) "]);
    assert_eq!(found.text.matches("MISSING another test").count(), 1, "{}", found.text);
}

#[test]
fn repaired_twins_pass_and_repeat_their_traces() {
    let user = User::new("twins");
    user.run(&format!("export TUMULT_CHECK=all; {TEST} repaired --seeds 8 --deny-slow-threads"))
        .has(0, &[": 9 passed", "\nvaried: "]);
    user.run(&format!("{TEST} flawed::clock flawed::directory --no-vary clock,directories,slow-threads"))
        .has(0, &[": 2 passed"]);
}

#[test]
fn computing_tests_get_an_instrumented_build() {
    let line = format!("export TUMULT_CHECK=all; {TEST} computing --seeds 3 --no-vary slow-threads");
    let user = User::new("computing");
    user.run(&line).has(0, &["building with `--instrument`", "CPU-bound code in 4 tests", ": 4 passed"]);
    let endless = user.run(&format!("export TUMULT_WATCHDOG=1h,200ms; {TEST} endless --no-native --no-vary all"));
    explains(endless.has(1, &["SOUND replayed"]), "a loop", "endless");
}

#[test]
fn machine_has_the_toolchain_but_no_credentials_and_names_what_it_lacks() {
    let home = r#"export CARGO_HOME="$OWN/home" && mkdir -p "$CARGO_HOME" && PATH="$PATH:$CARGO_HOME" &&
        echo 'registry.token = "secret"' | tee "$CARGO_HOME/credentials.toml" >"$CARGO_HOME/config.toml""#;
    let user = User::new("tools");
    let ran = user.run(&format!("{home} && {TEST} machine --seeds 1"));
    ran.has(1, &["MISSING /var/lib, which only the real machine has: `--folder /var/lib`", ", 4 passed"]);
    user.run(&format!("{TEST} lacks --seeds 1 --folder /var/lib")).has(0, &["1 passed"]);
    user.run("cargo tumult test --lib needs_the_shell --seeds 1").has(1, &["the test passes with `--env FROM_SHELL`"]);
}
