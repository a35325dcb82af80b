//! The verdict follows from all seeds, and each form of the result agrees with it.

use tumult_base::{Key, Seed};

use crate::{Ran, User};

const TEST: &str = "TUMULT_WATCHDOG=1h,100ms cargo tumult test --test outcomes --seeds 4";

/// The outcome of a seed of the test `chosen`.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Outcome {
    Pass,
    Gap,
    Panic,
    Exit86,
    Deadlock,
    Loop,
    Crash,
}
use Outcome::{Crash, Deadlock, Exit86, Gap, Loop, Panic, Pass};

/// Returns the result that the manual gives these seeds, if the native run passes.
fn expected(seeds: &[Outcome]) -> &'static str {
    let has = |any: &[Outcome]| seeds.iter().any(|seed| any.contains(seed));
    match () {
        () if has(&[Panic, Exit86, Deadlock, Loop]) && has(&[Pass, Gap]) => "flaky",
        () if has(&[Crash]) => "simulator failed",
        () if has(&[Panic, Exit86, Deadlock]) => "failing only in the simulation",
        () if has(&[Loop]) => "inconclusive",
        () if has(&[Gap]) => "not supported",
        () => "passed",
    }
}

/// Runs the test with these outcomes on one machine and on two. `variables` choose the outcome of each seed.
fn check(user: &User, variables: &[String], seeds: [Outcome; 4], denies: bool, is_alone: bool) {
    let choices: Vec<String> = variables.iter().zip(seeds).map(|(name, it)| format!("--env {name}={it:?}")).collect();
    let (others, deny) = (if is_alone { "" } else { "fine" }, if denies { "--deny-unsupported" } else { "" });
    let test = format!("{TEST} chosen {others} {deny} {}", choices.join(" "));
    let is_skipped = expected(&seeds) == "not supported" && !denies;
    let has_failed = expected(&seeds) != "passed" && !is_skipped;
    let agrees = |ran: Ran, junit: &str| {
        let (junit, context) = (user.read(junit), format!("{test}\n{}", ran.text));
        let row = ran.stdout.lines().find_map(|line| Some(line.split_once("   outcomes::chosen")?.0.trim()));
        // A loop beside a crash ends the search, so later seeds can be unknown.
        let is_cut_short = row == Some("simulator failed") && seeds.contains(&Crash) && seeds.contains(&Loop);
        assert!(row.unwrap_or("passed") == expected(&seeds) || is_cut_short, "{context}");
        assert_eq!(ran.code, i32::from(has_failed || is_skipped && is_alone), "{context}");
        let elements = ["<failure ", "<skipped ", "<error "].map(|element| junit.contains(element));
        assert_eq!(elements, [has_failed, is_skipped, is_skipped && is_alone], "{context}{junit}");
        assert!(row.is_none() || !ran.text.contains("all passed"), "{context}");
    };
    let merge = |folder: &str| user.run(&format!(r#"cargo tumult merge "$OWN/{folder}" --output "$OWN/merged""#));
    agrees(user.run(&format!(r#"rm -rf "$OWN"; {test}"#)), "out/junit.xml");
    agrees(merge("out"), "merged/junit.xml");
    user.run(&format!(r#"for n in 1 2; do TUMULT_SHARD=$n/2 TUMULT_OUT="$OWN/machines/$n" {test}; done"#));
    agrees(merge("machines"), "merged/junit.xml");
}

/// `TUMULT_TEST_CASES` sets the number of drawn cases.
#[test]
fn table_status_junit_and_merge_agree_on_drawn_outcomes() {
    let user = User::new("drawn");
    let variable = |case: u32| {
        let asked = user.run(&format!("TUMULT_SHARD={case}/4 {TEST} chosen --env ASK=1 --no-native"));
        asked.text.split_whitespace().find(|word| word.starts_with("SEED_")).expect(&asked.text).to_owned()
    };
    let variables = [1, 2, 3, 4].map(variable);
    check(&user, &variables, [Pass; 4], true, true);
    check(&user, &variables, [Gap, Pass, Pass, Pass], false, true);
    check(&user, &variables, [Gap, Gap, Gap, Exit86], false, false);
    check(&user, &variables, [Pass, Pass, Crash, Pass], false, false);
    // One machine gets only the loops.
    check(&user, &variables, [Loop, Pass, Loop, Pass], false, false);
    for case in 0..std::env::var("TUMULT_TEST_CASES").map_or(6, |cases| cases.parse().unwrap()) {
        let mut stream = Key::root(Seed(case)).stream();
        // With few kinds in a case, the results other than "flaky" are frequent too.
        let kinds =
            [(); 3].map(|()| *stream.choose(&[Pass, Pass, Gap, Gap, Panic, Exit86, Deadlock, Loop, Crash]).unwrap());
        let seeds = [(); 4].map(|()| *stream.choose(&kinds).unwrap());
        let [denies, is_alone] = [(); 2].map(|()| *stream.choose(&[false, true]).unwrap());
        check(&user, &variables, seeds, denies, is_alone);
    }
}

#[test]
fn sleeping_test_passes_and_one_that_only_wakes_hangs() {
    let ran = User::new("progress").run("cargo tumult test --test outcomes patient wakes --seeds 1 --no-native");
    ran.has(
        1,
        &["\nalways failing outcomes::wakes_without_end (not run outside the simulation) time limit", ", 2 passed"],
    );
}

#[test]
fn other_harness_runs_each_test_that_it_lists() {
    let ran = User::new("harness").run("cargo tumult test --test custom --seeds 1");
    ran.has(1, &["\nalways failing custom::_ui__bad", "lists this test, but has not run it", ", 1 passed"]);
}

#[test]
fn results_of_an_earlier_command_do_not_pass_for_those_of_an_unfinished_one() {
    let user = User::new("unfinished");
    let (test, merge) =
        ("cargo tumult test --test outcomes fine", r#"cargo tumult merge "$TUMULT_OUT" --output "$OWN/m""#);
    let started = r#""$TUMULT_OUT/shop/outcomes-fine/started-ordinary-test.json""#;
    let killed =
        format!("{test} --seeds 1000000 & until [ -f {started} ] || ! kill -0 $!; do sleep 0.1; done; kill $!; wait");
    for (line, note) in
        [("cargo tumult test --test missing", "the last command for"), (&killed, "outcomes::fine did not finish")]
    {
        user.run(&format!("{test} --seeds 1 && {merge}")).has(0, &["all passed"]);
        user.run(line);
        assert!(!user.0.join("out/junit.xml").exists());
        user.run(merge).has(1, &["did not finish"]);
        assert!(!user.run("cargo tumult report").has(0, &[note]).text.contains("no longer contains"));
        assert!(!user.read("out/report.html").contains("tests passed"));
    }
}
