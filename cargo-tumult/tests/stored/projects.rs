//! Searches the systems of 139c9009 again. Their stored known findings and pins must still apply.

use crate::{Sandbox, entries, json, stored};

/// Returns the names of the experiment files of the failure modes, and those of the original tests.
fn files() -> (Vec<String>, Vec<String>) {
    let paths = entries(&stored("139c9009/project"));
    let files = paths.iter().filter(|path| path.extension().is_some_and(|extension| extension == "toml"));
    files.map(|path| path.file_stem().unwrap().to_str().unwrap().to_owned()).partition(|name| name.starts_with("fm_"))
}

#[test]
fn accepted_findings_of_rust_tests_stay_known() {
    let sandbox = Sandbox::of("139c9009/accepted");
    let search = r#"TUMULT_OUT=out "$THIS_TEST" --ignored leases::"#;
    sandbox.run(&format!("TUMULT_REGRESSIONS=none {search}"), 101, &["0 passed; 3 failed"]);
    sandbox.run(&format!("TUMULT_REGRESSIONS=$PWD {search}"), 0, &["3 passed"]);
}

#[test]
#[ignore = "it needs Python, PostgreSQL and Redis, and takes minutes"]
fn accepted_findings_of_files_and_programs_stay_known() {
    let sandbox = Sandbox::of("139c9009");
    let prefix = "cd project; TUMULT_REGRESSIONS=$PWD/../accepted tumult";
    // Its accepted repetition of a call was harmless only while nothing compared the number in its read.
    sandbox.run(&format!("{prefix} run charge.toml"), 1, &["WRONG_EFFECT", "gets `2`"]);
    for name in files().1.into_iter().filter(|name| name != "charge") {
        let known = format!("139c9009/accepted/experiment-files/experiment__{}.findings.json", name.replace('-', "_"));
        let entries = json(&stored(&known))["findings"].take();
        let reasons: Vec<_> =
            entries.as_array().unwrap().iter().map(|entry| entry["accepted"].as_str().unwrap()).collect();
        let text = sandbox.run(&format!("{prefix} run {name}.toml"), 0, &reasons);
        assert!(!text.contains("for review"), "{text}");
    }
    let exec = "exec --search auto --focus INCR --server redis --env SERVER=redis -- python3 -SB client.py retry";
    sandbox.run(&format!("{prefix} {exec}"), 0, &["is harmless"]);
}

#[test]
#[ignore = "it needs Python, PostgreSQL and Redis, and takes a minute"]
fn kept_failure_modes_still_reproduce_their_findings() {
    let sandbox = Sandbox::of("139c9009/project");
    for name in files().0 {
        let text = sandbox.run(&format!("tumult run {name}.toml"), 0, &["open"]);
        assert!(!text.contains("stale-pins"), "{text}");
    }
    sandbox.run("tumult run unsynced.toml", 0, &["kept as FM_0"]);
}
