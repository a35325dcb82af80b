//! A pass for which the program has skipped its work is a warning, in each form of the result.

use crate::User;
use crate::options::run_in;

#[test]
fn test_that_skips_itself_without_a_variable_warns() {
    let source = r#"#[test] fn skips() { assert!(std::env::var("DATABASE").is_err()) }"#;
    let user = User::new("withheld");
    let run = |manifest: &str, line: &str| {
        run_in(&user, manifest, source, &line.replace("TEST", "cargo tumult test --lib --seeds 2"))
    };
    let warning = "it passes only because the variable DATABASE of your shell is withheld";
    run("", "TEST --strict").has(0, &["1 passed"]);
    run("", "DATABASE=x TEST").has(0, &["\nwarning: ", warning]);
    assert!(user.read("out/junit.xml").contains(warning));
    let merge = r#"cargo tumult merge "$OWN/out" --output "$OWN/merged""#;
    user.run(merge).has(0, &[warning]);
    user.run(&format!("{merge} --strict")).has(1, &[warning]);
    assert!(user.read("merged/junit.xml").contains("<failure "));
    run("", "DATABASE=x TEST --strict --message-format json").has(1, &[warning, r#""result":"failing by a warning""#]);
    run("", "DATABASE=x TEST --strict --allow 'withheld-variables: DATABASE'").has(0, &["1 passed"]);
    run("metadata.tumult.test.allow = ['withheld-variables']", "DATABASE=x TEST --strict").has(0, &["1 passed"]);
    run("", "TEST --allow variables").has(2, &["expected one of ", "withheld-variables"]);
}

#[test]
fn variable_that_only_changes_the_luck_of_a_flaky_test_is_not_blamed() {
    // A quarter of the seeds fail only with the variable.
    let source = r#"use std::hash::{BuildHasher, RandomState};
        fn toss() { assert_eq!(RandomState::new().hash_one(std::env::var("COIN").is_ok()) % 2, 0) }"#;
    let tests: Vec<String> = (0..8).map(|n| format!("#[test] fn toss_{n}() {{ toss() }}")).collect();
    let line = "COIN=x cargo tumult test --lib --seeds 1 --no-native --no-vary all";
    let ran = run_in(&User::new("flaky variable"), "", &format!("{source}{}", tests.concat()), line);
    assert!(ran.text.contains(" passed") && !ran.text.contains("is withheld"), "{}", ran.text);
}

#[test]
fn panic_of_a_thread_warns_whatever_the_name_of_the_test() {
    let source = "#[test] fn survives_a_panic() { _ = std::thread::spawn(|| panic!()).join() }";
    let (user, line) = (User::new("named panic"), "cargo tumult test --lib --seeds 1 --strict");
    run_in(&user, "", source, line).has(1, &["allow `panics`"]);
    run_in(&user, "", source, &format!("{line} --allow panics")).has(0, &["1 passed"]);
}

#[test]
fn one_filter_of_several_that_matches_no_test_warns() {
    for (filters, code) in [("one two", 0), ("one tow", 1), ("one two tow --partition count:2/2", 1)] {
        let line = format!("cargo tumult test --seeds 1 --strict --message-format json {filters}");
        let ran = run_in(
            &User::new("unused filter"),
            "",
            "#[test] fn one() {} #[test] fn two() {} #[test] #[ignore] fn tow() {}",
            &line,
        );
        assert_eq!(ran.has(code, &[]).stdout.contains("the filter `tow` matches no test"), code == 1);
    }
}

#[test]
fn check_sees_changes_through_links_listings_and_removed_names() {
    for (program, check, code) in [
        ("ln -s d link", "test ! -d link/f", 0),
        ("touch d/new", "echo d/*", 0),
        ("rm d/f", "test ! -d d/f", 0),
        ("touch d/new", "test -e d/f", 1),
    ] {
        let line = format!("cargo tumult crash --strict --setup 'mkdir d; touch d/f' --check '{check}' -- {program}");
        User::new("relevant checks").run(&line).has(code, &["no counterexample"]);
    }
}

#[test]
fn time_budget_ends_a_run_that_hangs() {
    let line = "cargo tumult exec --time 1s --timeout 999h -- perl -e 'mkdir q(d) and rmdir q(d) while 1'";
    User::new("budget").run(line).has(1, &["20 s of real time", "the time budget also limits each run"]);
}

#[test]
fn search_of_crash_points_warns_about_work_that_it_has_not_seen() {
    let user = User::new("crash warnings");
    let search = |options: &str, check: &str, script: &str| {
        user.run(&format!("cargo tumult crash {options} --check 'test ! -d f; {check}' -- sh -c 'echo 1 >f; {script}'"))
    };
    let insertion = "fallocate -i -l 4096 f || true";
    for (check, script, name, text) in [
        ("true", "(sleep 1; echo 2 >f) &", "running-children", "was still running"),
        ("! fsckk f | grep -q corrupt", "", "script-errors", "fsckk: command not found"),
        ("! ./fsckk", "", "script-errors", "./fsckk: No such file"),
        ("! [ $UNSET = 1 ]", "", "script-errors", "operator expected"),
        ("test x$EXIT_STATUS != x1", "", "script-errors", "$EXIT_STATUS, which nothing sets"),
        ("true", "[ null -ne 3 ] || true", "script-errors", "null"),
        ("true", insertion, "fallbacks", "refused fallocate"),
    ] {
        search("", check, script).has(0, &["warning: ", text, "passed: "]);
        search("--strict", check, script).has(1, &[text, "failed by a warning"]);
        search(&format!("--strict --allow {name}"), check, script).has(0, &["passed: "]);
    }
    search("--strict", "sleep 9 & STATE=$STATUS; echo ${STATE}", "(sleep 1; echo 2 >f) & wait").has(0, &["passed: "]);
    user.run(&format!("cargo tumult exec --strict --seeds 1 -- sh -c ': >f; {insertion}'"))
        .has(0, &["preemption of CPU-bound threads"]);
    search("", "sleep infinity", "").has(2, &["without any power loss"]);
}

/// With a time in the future, the files of one command look as if it had written them during the other.
#[test]
fn commands_in_one_folder_list_only_their_own_results() {
    let user = User::new("two commands");
    std::fs::create_dir_all(&user.0).unwrap();
    for (name, command) in [("first", "true"), ("second", "false")] {
        let text = format!(
            "title = '{name}'\nseeds = 1\nmachines = [{{ name = 's', command = 'sleep 999' }}]\n\
             workload = [{{ name = 'c', every = '2s', request.command = '{command}' }}]\n\
             hypotheses = [{{ title = 'up', of = 'c', min = 1 }}]"
        );
        std::fs::write(user.0.join(format!("{name}.toml")), text).unwrap();
    }
    user.run(r#"cargo tumult run "$OWN/second.toml""#).has(1, &["FAILED second"]);
    let ran = user.run(r#"touch -d tomorrow "$TUMULT_OUT"/*/second/*.json; cargo tumult run "$OWN/first.toml""#);
    assert!(!ran.has(0, &["1 experiment: all passed", "covered: first: 1 run; "]).text.contains("second"));
}

#[test]
fn test_that_looks_for_docker_is_told_about_images_and_not_run_natively() {
    let source = r#"
        fn find(socket: &str) -> bool {
            std::fs::write("ran", "").unwrap();
            std::path::Path::new(socket).exists()
        }
        #[test] fn needs() { assert!(find("engine/docker.sock")) }
        #[test] fn skips() { find("engine/docker.sock"); }
        #[test] fn mentions() { assert!(find("engine/other.sock"), "no Docker") }"#;
    let user = User::new("docker");
    let run = |name: &str| {
        let test = format!("cargo tumult test --lib --seeds 1 {name}");
        run_in(&user, "edition = '2024'", source, &format!("rm -f ran; {test}; test -e ran"))
    };
    run("needs").has(1, &["MISSING Docker", "Compose file", "--deployment", "1 always failing"]);
    run("skips").has(1, &["note: work may have been left out", "has not found Docker", "1 passed"]);
    run_in(&user, "edition = '2024'", source, "cargo tumult test --lib --seeds 1 skips --strict").has(0, &[]);
    run("mentions").has(0, &["NATIVE"]);
}
