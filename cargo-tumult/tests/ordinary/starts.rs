//! The seeds of a program share its start, and still vary everything that it can see.

use crate::{Ran, User};

pub(crate) fn hashes(ran: &Ran) -> Vec<&str> {
    ran.text.lines().filter(|line| line.contains(" passes with trace ")).collect()
}

#[test]
fn seeds_have_the_same_traces_with_and_without_the_snapshot() {
    let user = User::new("same traces");
    let script = "sh -c 'date; ls . | head -3; od -N8 /dev/urandom'";
    for (command, continued) in [
        ("test --lib --exact sound::sleeps --seeds 12 -j1 --nocapture", 10),
        (&format!("exec --seeds 12 -j1 --vary all -- {script}"), 11),
    ] {
        let run =
            |budget: &str| user.run(&format!("TUMULT_TRACE=hash TUMULT_SNAPSHOTS={budget} cargo tumult {command}"));
        let (shared, from_zero, refused) = (run("1GiB"), run("off"), run("1KiB"));
        shared.has(0, &[&format!("{continued} of 12 runs continued from a snapshot")]);
        refused.has(0, &["runs started from scratch, which takes longer: a snapshot needs"]);
        assert!(!from_zero.text.contains("snapshot"), "{}", from_zero.text);
        assert!(hashes(&shared).len() >= 12);
        assert_eq!((hashes(&shared), hashes(&refused)), (hashes(&from_zero), hashes(&from_zero)));
    }
}

#[test]
fn run_whose_output_is_shown_is_that_of_the_first_seed() {
    let user = User::new("shown run");
    let run = |options: &str| {
        let command = "test --lib --exact sound::sleeps --seeds 4 -j1 --no-vary slow-threads";
        user.run(&format!("TUMULT_TRACE=hash cargo tumult {command} {options}"))
    };
    // That run takes no snapshot, so the second seed does.
    let (shown, hidden) = (run("--nocapture"), run("--verbose"));
    shown.has(0, &["2 of 4 runs continued from a snapshot"]);
    assert_eq!(hashes(&shown), hashes(&hidden));
}

#[test]
fn first_instructions_of_a_program_see_its_seed() {
    let user = User::new("first instructions");
    user.run(r#"mkdir -p "$OWN" && cc -o "$OWN/early" early/early.c && cc -o "$OWN/bare" -DBARE -static -nostdlib early/early.c"#)
        .has(0, &[]);
    let exec = |program: &str| user.run(&format!(r#"cargo tumult exec --seeds 16 --vary clock -- "$OWN"/{program}"#));
    for program in ["early auxiliary", "early random", "early clock", "bare"] {
        exec(program).has(1, &["1 flaky"]);
    }
    let boot_id = "grep -q '^[0-7]' /proc/sys/kernel/random/boot_id";
    user.run(&format!("cargo tumult exec --seeds 16 -- {boot_id}")).has(1, &["1 flaky"]);
    exec("early nothing").has(0, &["1 passed"]);
}

#[test]
fn token_and_seed_repeat_a_run_that_has_continued() {
    let user = User::new("continued");
    let program = r#"-- sh -c 'test "$(od -An -N1 -tu1 /dev/urandom)" -gt 40'"#;
    let found = user.run(&format!("cargo tumult exec --seeds 40 -j1 {program}"));
    let seed = found.line("FOUND seed ").split(',').next().unwrap();
    for again in [found.line("REPLAY "), &format!("cargo tumult exec --seed {seed} {program}")] {
        user.run(again).has(1, &[&format!("FOUND seed {seed},"), "exit(1)", "SOUND replayed"]);
    }
}

#[test]
fn constructor_of_a_test_sees_its_seed() {
    let user = User::new("constructor");
    let test = |source: &str| user.run(&format!("cd early && cargo tumult test --seeds 16 --env SOURCE={source}"));
    for source in ["map", "call", "device", "clock", "directory"] {
        test(source).has(1, &["1 flaky"]);
    }
    test("nothing").has(0, &["1 passed"]);
}

#[test]
fn program_that_ends_while_it_is_loaded_fails_with_the_message_of_the_linker() {
    let user = User::new("missing library");
    let build =
        "cc -shared -o libgone.so -xc /dev/null && echo 'int main() {}' | cc -xc - -Wl,--no-as-needed -L. -lgone";
    user.run(&format!(
        r#"mkdir -p "$OWN" && cd "$OWN" && {build} && rm libgone.so && cargo tumult exec --seeds 3 ./a.out"#
    ))
    .has(1, &["1 always failing", "exit(127)", "libgone.so"]);
}
