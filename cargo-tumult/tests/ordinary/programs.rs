//! `cargo tumult exec`.

use crate::{PACKAGE, User};

#[test]
fn program_shows_its_output_for_one_seed_and_changes_no_real_file() {
    let user = User::new("output");
    let run = |seed: u64| {
        let script = "head -1 Cargo.toml; touch touched; sleep 100; od -An -N8 -tx8 /dev/urandom";
        user.run(&format!("cargo tumult exec --seed {seed} -- sh -c '{script}'")).has(0, &[]).stdout.clone()
    };
    let first = run(1);
    assert!(first.starts_with("[package]\n") && first.lines().count() == 2, "{first}");
    assert!(first == run(1) && first != run(2));
    user.run("cargo tumult exec --seeds 2 -- sh -c 'touch touched; exit 3'").has(1, &["1 always failing", "exit(3)"]);
    assert!(!PACKAGE.join("touched").exists());
    user.run("cargo tumult exec --seeds 2 true").has(0, &["2 seeds: 1 passed"]);
}

#[test]
fn flaky_program_is_replayed_and_pinned() {
    let user = User::new("program");
    let search = r#"cargo tumult exec --seeds 12 -- sh -c 'test "$(od -An -N1 -tu1 /dev/urandom)" -lt 128'"#;
    let found = user.run(search);
    let replay = found.has(1, &["1 flaky"]).line("REPLAY ");
    user.run(replay).has(1, &["fails with seed"]);
    user.run(&replay.replace("128", "129")).has(1, &["belongs to a different command line"]);
    user.run(replay.split(" --exec").next().unwrap()).has(1, &["pass its command line with `--exec`"]);
    user.run(found.pin()).has(0, &["pinned in "]);
    user.run(search).has(1, &[", pinned in "]);
}

#[test]
fn printed_commands_of_tumult_work_without_cargo_and_outside_of_the_path() {
    let user = User::new("own name");
    user.run(r#"mkdir -p "$OWN/my tools" && ln -s "$(command -v tumult)" "$OWN/my tools""#).has(0, &[]);
    let run = |line: &str| {
        let ran = user.run(&format!("cd \"$OWN\"; unset CARGO TUMULT_OUT; PATH=/nowhere; {line}"));
        assert!(!ran.text.contains("cargo tumult"), "{}", ran.text);
        ran
    };
    run("'my tools/tumult' --help").has(0, &["Usage: 'my tools/tumult' <COMMAND>"]);
    run("'my tools/tumult' report").has(1, &["run `'my tools/tumult' run` first"]);
    let found = run("'my tools/tumult' exec --seeds 1 /bin/false");
    run(found.line("REPLAY ")).has(1, &["fails with seed"]);
    run(run("'my tools/tumult' merge target/tumult --output merged").line("REPLAY ")).has(1, &["fails with seed"]);
    run(found.pin()).has(0, &["pinned in "]);
}

#[test]
fn debug_stops_the_run_of_a_program() {
    let user = User::new("debug");
    let script = "echo last >/tmp/words; ln -s ../../../tmp/words /tmp/up; ln /tmp/up /up; exit 1";
    let found = user.run(&format!("cargo tumult exec --seeds 1 -- sh -c '{script}'"));
    let debug = found.line("REPLAY ").replace(" replay ", " debug ");
    user.run(&format!("{debug} --disk \"$OWN/disk\"")).has(0, &["wrote the disk of program"]);
    assert_eq!(["tmp/words", "tmp/up", "up"].map(|path| user.read(&format!("disk/{path}"))), ["last\n"; 3]);
}

#[test]
fn endless_writer_fills_its_disk() {
    let script = "fallocate -l 3G /all && dd if=/dev/zero of=/all bs=1M conv=notrunc 2>&1 | grep ^2147483648";
    User::new("writer").run(&format!("cargo tumult exec --seeds 1 -- sh -c '{script}'")).has(0, &["1 passed"]);
}

#[test]
fn failure_of_one_seed_is_explained_only_on_request() {
    let user = User::new("one seed");
    let run = |variables: &str| {
        user.run(&format!(
            "unset CI TUMULT_EXPLAIN; {variables} cargo tumult exec --seed 1 -- sh -c 'echo said; exit 3'"
        ))
    };
    let plain = run("");
    assert_eq!(plain.has(1, &["exit(3)", "SOUND replayed once"]).stdout, "said\n");
    assert!(!plain.text.contains("\nWHY "), "{}", plain.text);
    assert_eq!(run("TUMULT_EXPLAIN=10m").has(1, &["\nWHY ", "SOUND replayed 3 times"]).stdout, "said\n");
}

#[test]
fn slow_reader_of_the_output_does_not_fail_a_run() {
    let writer = "TUMULT_PATIENCE=2s cargo tumult exec --seed 1 -- seq -f %0999g 400";
    let line = format!("({writer}; echo status $? >&2) | (read first; sleep 5; cat >/dev/null)");
    User::new("pager").run(&line).has(0, &["status 0"]);
}

#[test]
fn reading_the_clock_takes_the_chosen_time() {
    let line = |option: &str| {
        format!("cargo tumult exec --seed 1 {option} -- perl -e '$t = time for 1..4000; exit($t % 60 > 1)'")
    };
    User::new("clock read").run(&line("")).has(0, &[]);
    User::new("clock read").run(&line("--clock-read 1ms")).has(1, &[]);
}
