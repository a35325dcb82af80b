//! `cargo tumult test --instrument`, with the tests of `suite/counters.rs`.

use super::User;

#[test]
fn race_of_plain_accesses_is_found_only_with_instrumentation() {
    let user = User::new("instrumented race");
    user.run("cargo tumult test --test counters racy --seeds 30").has(0, &["1 passed"]);
    let found = user.run("cargo tumult test --test counters racy --seeds 200 --instrument");
    found.has(1, &["1 flaky", "left: 1"]);
    assert!(found.line("REPLAY ").ends_with(" --instrument"), "{}", found.text);
    user.run(found.line("REPLAY ")).has(1, &[found.line("SOUND ").split_once(", trace").unwrap().1]);
}

#[test]
fn correct_tests_pass_with_instrumentation() {
    let line = "TUMULT_CHECK=all cargo tumult test --test counters correct --seeds 10 --instrument";
    User::new("instrumented sound").run(line).has(0, &["2 passed"]);
}

#[test]
fn command_of_a_report_adds_the_suspect_lines() {
    let user = User::new("suspects");
    let plain = user.run("TUMULT_EXPLAIN=1s cargo tumult test --test counters sum_of --seeds 40");
    let command = plain.has(1, &["1 flaky"]).line("SUSPECT ").split('`').nth(1).unwrap();
    let found = user.run(&format!("TUMULT_EXPLAIN=10m {command} --test counters --seeds 40"));
    let suspects = found.has(1, &[" passing ones, first at "]).text.split_once("\nSUSPECT ").unwrap().1;
    assert!(suspects.contains("counters::sum_of_many tests/counters.rs:"), "{}", found.text);
    assert!(!suspects.contains("sum_of_few"), "{}", found.text);
}

#[test]
fn compiler_without_the_instrumentation_is_explained() {
    let user = User::new("compilers");
    for (replacement, reason) in [
        ("trace-gone", "this compiler rejects the instrumentation: "),
        ("trace-compares", "never calls `__sanitizer_cov_load8`"),
    ] {
        let script = format!(r#"#!/bin/sh\nexec rustc $(echo "$@" | sed s/trace-loads/{replacement}/)\n"#);
        let write = format!(r#"mkdir -p "$OWN" && printf '{script}' > "$OWN/rustc" && chmod +x "$OWN/rustc""#);
        let ran = user.run(&format!(r#"{write} && RUSTC="$OWN/rustc" cargo tumult test --instrument"#));
        ran.has(1, &[reason, "or remove `--instrument`"]);
    }
}
