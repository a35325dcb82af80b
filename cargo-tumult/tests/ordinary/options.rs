//! Doctests, stored settings, and the options that users know from cargo and nextest.

use std::fs;

use serde_json::Value;

use crate::{Ran, User};

/// Runs a line in a package of its own, whose manifest ends with `manifest`.
pub(crate) fn run_in(user: &User, manifest: &str, source: &str, line: &str) -> Ran {
    fs::create_dir_all(user.0.join("src")).unwrap();
    for (path, text) in
        [("Cargo.toml", &*format!("[workspace]\n[package]\nname = 'own'\n{manifest}")), ("src/lib.rs", source)]
    {
        if !fs::read_to_string(user.0.join(path)).is_ok_and(|old| old == text) {
            fs::write(user.0.join(path), text).unwrap();
        }
    }
    user.run(&format!(r#"cd "$OWN" && {line}"#))
}

#[test]
fn doctests_run_in_each_edition() {
    let user = User::new("doctests");
    let doctest = |kind: &str, code: &str| format!("//! ```{kind}\n//! {code}\n//! ```\n");
    let sound = doctest("", "assert!(true);") + &doctest("should_panic", "panic!();") + &doctest("no_run", "panic!();");
    let flaky = doctest("", "assert!(std::collections::HashSet::from([1, 2]).iter().is_sorted());");
    for (edition, passed) in [("edition = '2021'", ": 2 passed"), ("edition = '2024'", ": 1 passed")] {
        run_in(&user, edition, &sound, "cargo tumult test --seeds 1").has(0, &[passed]);
        let found = run_in(&user, edition, &flaky, "cargo tumult test --doc --seeds 12");
        run_in(&user, edition, &flaky, found.has(1, &["\nflaky lib.doc::"]).line("REPLAY "))
            .has(1, &["fails with seed"]);
        let named = "/// ```\n/// panic!();\n/// ```\npub fn bad() {}\n#[test] fn bad_name_only() {}";
        for (filter, code) in [("bad", 0), ("-- bad", 1), ("-- only", 0)] {
            run_in(&user, edition, named, &format!("cargo tumult test --seeds 1 {filter}")).has(code, &["1 passed"]);
        }
    }
    let test = "cargo tumult test --doc --seeds 1";
    let searches_no_build = r#"assert!(!std::env::var("LD_LIBRARY_PATH").unwrap_or_default().contains("/doctests/"));"#;
    run_in(&user, "", &doctest("", searches_no_build), test).has(0, &[": 1 passed"]);
    let hidden = doctest("", "std::process::exit(0);") + &doctest("", "panic!();");
    run_in(&user, "edition = '2024'", &hidden, test).has(1, &["1 always failing"]);
    run_in(&user, "", &doctest("should_panic", "let _ = 1;"), test).has(1, &["1 always failing"]);
    run_in(&user, "", &(sound + &doctest("", "missing();")), test)
        .has(1, &["failed to build the doctests", "`missing`"]);
}

#[test]
fn stored_settings_apply_below_the_options() {
    let user = User::new("stored");
    let source = r#"#[test] fn reads() { assert_eq!(std::env::var("MODE").unwrap(), "stored") }
        #[test] fn long() {} #[test] fn broken() { panic!() }"#;
    let manifest = "[workspace.metadata.tumult.test]\nseeds = 2\nenv = ['MODE=stored']\n[package.metadata.tumult.test]\n\
                    overrides = [{ filter = 'long', seeds = 5 }, { filter = 'own::broken', skip = true }]";
    run_in(&user, manifest, source, "cargo tumult test --lib").has(0, &["2 tests with 7 seeds: 2 passed"]);
    run_in(&user, manifest, source, "cargo tumult test --lib --seeds 1 --env MODE=x")
        .has(1, &["2 seeds: 1 always failing"]);
    for (key, why) in
        [("sedes = 2", "unknown field `sedes`"), ("seeds = 0", "nonzero"), ("timeout = '5'", "with its unit")]
    {
        run_in(&user, &manifest.replace("seeds = 2", key), source, "cargo tumult test --lib")
            .has(1, &["Cargo.toml: ", why]);
    }
}

#[test]
fn output_follows_the_options() {
    let user = User::new("output");
    let source = r#"#[test] fn talks() { println!("hello {}", std::env::var("WHO").unwrap_or_default()) }
        fn helper() { panic!("shared") } #[test] fn fails_a() { helper() } #[test] fn fails_b() { helper() }"#;
    let run = |options: &str| run_in(&user, "", source, &format!("cargo tumult test --lib --seeds 1 {options}"));
    run(r#"talks --config 'env.WHO="you"' --color always -- --nocapture"#).has(0, &["hello you", "\u{1b}[32mpassed"]);
    assert!(!run("talks -q").has(0, &["1 passed"]).text.contains("own::talks"));
    assert_eq!(run("").has(1, &["SAME as own::fails_"]).text.matches("WHAT ").count(), 1);
    assert_eq!(run("-v").text.matches("WHAT ").count(), 2);
    let parts = ["1/2", "2/2"].map(|part| run(&format!("--list --partition count:{part}")).stdout);
    assert_eq!(parts, ["own own::fails_a\nown own::talks\n", "own own::fails_b\n"]);
    run("--partition 3/2").has(2, &["expected `count:M/N`"]);

    let messages =
        |ran: Ran| -> Vec<Value> { ran.stdout.lines().map(|line| serde_json::from_str(line).unwrap()).collect() };
    let failed = messages(run("fails_a --message-format json"));
    assert!(failed[0]["result"] == "always failing" && failed[1]["success"] == false, "{failed:?}");
    let passed = messages(user.run("cargo tumult exec --seed 1 --message-format json echo hello"));
    assert!(passed[0]["result"] == "passed" && passed[1]["success"] == true, "{passed:?}");
}

#[test]
fn one_seed_shows_its_output_before_it_ends() {
    let line = r#"mkdir -p "$OWN"; cargo tumult exec --seed 1 -- sh -c 'echo early; while :; do n=$((n+1)); done' >"$OWN/log" &
        until grep -q early "$OWN/log" || ! kill -0 $!; do sleep 0.1; done; kill $! && cat "$OWN/log""#;
    assert_eq!(User::new("live").run(line).has(0, &[]).stdout, "early\n");
}

#[test]
fn tests_that_hang_only_together_fail() {
    let source = "static STEP: std::sync::OnceLock<u64> = std::sync::OnceLock::new(); #[test] fn a() { STEP.get_or_init(|| 0); }
        #[test] fn b() { std::thread::sleep(std::time::Duration::from_millis(9)); (0_u64..).any(|_| STEP.get().is_none()); }";
    let line = "TUMULT_WATCHDOG=1h,200ms RUST_TEST_THREADS=1 cargo tumult test --lib --seeds 1 --timeout 1s --no-vary all --vary tests";
    run_in(&User::new("hanging group"), "", source, line).has(1, &["1 failing together, 2 passed"]);
}

#[test]
fn run_at_the_limit_of_real_time_shows_its_loop_and_its_output() {
    let source = r#"fn step() { (0..99_999).for_each(drop); std::thread::yield_now() }
        #[test] fn polls() { println!("begun"); loop { step() } }"#;
    let line = "TUMULT_PATIENCE=1s cargo tumult test --lib --seeds 1 --no-native --no-vary all";
    let said = ["`polls` of test keeps computing", "own::step src/lib.rs:1", "test begun", "the run has reached "];
    run_in(&User::new("overdue"), "", source, line).has(1, &said);
}

#[test]
fn alignment_of_the_stack_does_not_depend_on_the_variables() {
    let (user, source) =
        (User::new("aligned"), r#"fn main() { let a = 0; println!("at {}", &raw const a as usize % 128) }"#);
    let [short, long] = [1, 50].map(|len: usize| {
        let line = format!("cargo tumult test --lib --seed 1 --env PAD={}", "a".repeat(len));
        run_in(&user, "[lib]\nharness = false", source, &line).line("at ").to_owned()
    });
    assert_eq!(short, long);
}

#[test]
fn failure_with_thousands_of_stalls_replays_from_a_short_token() {
    let source = "use std::{thread, time}; #[test] fn hopes() { let begun = time::Instant::now();
        let work = || (0..20).for_each(|_| thread::sleep(time::Duration::from_millis(1)));
        thread::scope(|scope| (0..300).for_each(|_| _ = scope.spawn(work))); assert!(begun.elapsed().as_millis() < 200) }";
    let run = |user: &User, line: &str| {
        run_in(user, "edition = '2021'", source, &format!("export TUMULT_EXPLAIN=off; {line}"))
    };
    let user = User::new("many stalls");
    let found = run(&user, "cargo tumult test --lib --seeds 8 --no-vary atomics --deny-slow-threads");
    let replay = found.has(1, &["1 failing with slow threads"]).line("REPLAY ");
    assert!(replay.len() < 1000, "{replay}");
    run(&user, replay).has(1, &["fails with seed", "SOUND replayed"]);
}

#[test]
fn suite_shows_the_progress_of_a_test_before_it_ends() {
    let line = r#"mkdir -p "$OWN"; TUMULT_PROGRESS=50ms cargo tumult test --lib --seeds 100000 -j 1 >"$OWN/log" 2>&1 &
        until grep -q 'seeds done' "$OWN/log" || ! kill -0 $!; do sleep 0.1; done; kill $! && cat "$OWN/log""#;
    run_in(&User::new("progress"), "", "#[test] fn passes() {}", line)
        .has(0, &["progress: own::passes: ", " of 100000 seeds done after "]);
}

#[test]
fn dependency_can_have_the_name_of_the_package() {
    let (user, manifest) = (User::new("same name"), "[dependencies]\nold = { package = 'own', path = '../older' }");
    run_in(&User(user.0.join("older")), "version = '0.0.1'", "", "true");
    run_in(&User(user.0.join("newer")), manifest, "#[test] fn fine() {}", "cargo tumult test --lib --seeds 1")
        .has(0, &["1 passed"]);
}

#[test]
fn test_that_differs_without_a_clock_is_replayed_and_not_instrumented() {
    let source = r#"#[test] fn differs() {
        std::fs::write(format!("new-{}", std::fs::read_dir(".").unwrap().count()), "").unwrap();
        assert!(std::fs::read_to_string("/proc/self/status").unwrap().contains("THP_enabled"));
    }"#;
    let ran = run_in(&User::new("native files"), "", source, "cargo tumult test --lib --seeds 1");
    assert!(!ran.has(1, &["1 failing only in the simulation", "replayed once"]).text.contains("building with"));
}
