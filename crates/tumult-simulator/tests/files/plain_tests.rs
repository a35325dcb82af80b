//! The table `test`, and the files of clients.

use std::fs;

use crate::{Ran, WEB_STORE, run, run_in};

const PHASES: &str = "phases = { warmup = '0s', baseline = '1s', during = '3s' }";
/// Adds an item, and expects it `$WAIT` seconds later.
const SCRIPT: &str = r#"ask() { exec 3<>/dev/tcp/localhost/80 && printf "$1 HTTP/1.1\r\n\r\n" >&3 && cat <&3; }
    ask "PUT /items/7" | grep -q OK || { echo connection lost; exit 1; }
    sleep $WAIT; ask "GET /items" | grep -qx 7 || { echo item is missing; exit 1; }"#;

/// Tests the web store with this `defect`. The file has further `keys`, and so has its `test`.
fn store(name: &str, defect: &str, keys: &str, test: &str) -> Ran {
    let text = format!(
        "title = 'store'\n{keys}\nmachines = [{{ name = 'app', command = ['{}', '{defect}'], ready.port = 80 }}]\n\
         [test]\ncommand = ['bash', '-c', {SCRIPT:?}]\n{test}",
        *WEB_STORE
    );
    run(name, text, &[])
}

#[test]
fn run_waits_for_its_test_whose_result_counts() {
    for phases in ["", PHASES] {
        let keys = format!("seeds = 4\nfaults = ['at 1s power-loss app for 1s']\n{phases}");
        let run = |defect: &str| store("test.toml", defect, &keys, "env.WAIT = '60'");
        run("none").assert_finding("", "");
        run("items").assert_finding("the test must pass: item is missing", "power-loss app");
    }
}

#[test]
fn test_that_exceeds_its_timeout_hangs() {
    let run = |wait: u32| store("timeout.toml", "none", "seeds = 1", &format!("env.WAIT = '{wait}'\ntimeout = '10s'"));
    run(9).assert_finding("", "");
    run(11).assert_finding("has not finished", "");
}

#[test]
fn search_lists_the_failures_of_a_test_unless_it_must_pass() {
    let run = |test: &str| store("listed.toml", "none", "search = 'requests'", &format!("env.WAIT = '1'\n{test}"));
    let listed = run("");
    listed.assert_finding("", "");
    let summary = fs::read_to_string(listed.folder.join("out/experiment-files/store/summary.json")).unwrap();
    assert!(summary.contains("test_failures") && summary.contains("connection lost"), "{summary}");
    let failed = run("must_pass = true");
    failed.assert_finding("the test must pass", "item is missing");
    assert!(!failed.report.contains("limits delays"), "{}", failed.report);
}

#[test]
fn client_runs_a_script_from_its_files() {
    let text = format!(
        "title = 'script'\nseeds = 1\n{PHASES}\nmachines = [{{ name = 'idle', command = 'sleep 999' }}]\n\
         [[workload]]\nname = 'c'\nfiles.'/flow.sh' = 'flow.sh'\n\
         request = {{ command = 'sh /flow.sh {{n}}', expect = '^got {{n}}', never_wrong = true }}"
    );
    let missing = run("files.toml", text, &[]);
    assert!(missing.code == 2 && missing.report.contains("`workload[0].files./flow.sh`"), "{}", missing.report);
    fs::write(missing.folder.join("flow.sh"), "echo got $1").unwrap();
    run_in(missing.folder, "files.toml", &[]).assert_finding("", "");
}
