//! Races within one machine, against `local_races.py`: on `SQLite`, on files and in memory.

use crate::{Ran, changed, run};

const LOST_UPDATE: &str = "LOST_EFFECT a race must not lose an update";
const NEW_ERROR: &str = "WRONG_EFFECT a race must not cause a server error";

/// Returns a file whose client requests these `actions` for one account.
fn file(actions: &str, options: &str) -> String {
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/files/local_races.py");
    let step = |action| {
        let method = if action == "show" { "GET" } else { "POST" };
        format!("{{ http = 'http://web:8000/{action}/a{{n}}', method = '{method}' }}")
    };
    format!(
        "title = 'local races'\nsearch = 'races'\nphases = {{ warmup = '0s', baseline = '2s', during = '2s' }}\n\
         workload = [{{ name = 'user', every = '1s', request = [{}] }}]\n\
         [[machines]]\nname = 'web'\ncommand = 'python3 -S web.py {options}'\nfiles.'/web.py' = '{source}'\nready.port = 8000\n",
        actions.split(' ').map(step).collect::<Vec<_>>().join(", "),
    )
}

fn search(text: &str) -> Ran {
    let name = format!("local-races-{:x}.toml", tumult_base::stable_hash(text.as_bytes()));
    run(&name, text, &[("TUMULT_FAIL_FAST", "1"), ("TUMULT_CHECK", "off")])
}

/// Asserts that a `bug` has a finding whose report has this `part`, and that its `twin` passes without any remark.
#[track_caller]
fn assert_twins(actions: &str, [bug, twin]: [&str; 2], finding: &str, part: &str) {
    search(&file(actions, bug)).assert_finding(finding, part);
    let ran = search(&file(actions, twin));
    assert!(ran.code == 0 && !ran.report.contains("warning") && !ran.report.contains("review"), "{}", ran.report);
}

#[test]
fn deferred_transaction_fails_where_an_immediate_one_waits() {
    for setting in ["sqlite wal", "sqlite", "sqlite wal processes", "sqlite processes"] {
        let [bug, twin] = ["deferred", "immediate"].map(|mode| format!("{setting} {mode}"));
        assert_twins("deposit show", [&bug, &twin], NEW_ERROR, "database is locked");
    }
}

#[test]
fn update_without_a_transaction_is_lost() {
    for bug in ["sqlite wal", "sqlite processes"] {
        search(&file("deposit", bug)).assert_finding(LOST_UPDATE, "before it writes to `bank.db`");
    }
}

#[test]
fn replaced_file_needs_a_lock() {
    assert_twins("deposit show", ["files", "files flock"], LOST_UPDATE, "on request \"file replace");
}

#[test]
fn file_can_vanish_before_its_removal() {
    assert_twins("deposit close", ["files flock", "files flock tolerant"], NEW_ERROR, "before it removes `a");
}

#[test]
fn shared_memory_needs_a_mutex() {
    assert_twins("deposit show", ["", "mutex"], LOST_UPDATE, "A and B arrive at the same instant");
}

#[test]
fn two_workers_of_one_machine_take_the_same_job() {
    let options = ["sqlite wal workers", "sqlite wal workers checked"];
    assert_twins("enqueue", options, "DUPLICATED a race must not add a row", "race web with background");
}

#[test]
fn worker_that_is_a_child_process_must_not_crash() {
    for setting in ["sqlite wal workers", "sqlite workers"] {
        let [bug, twin] = ["deferred", "immediate"].map(|mode| format!("{setting} {mode}"));
        assert_twins("enqueue", [&bug, &twin], NEW_ERROR, "exits with 1");
    }
}

#[test]
fn trigger_of_a_file_or_of_a_request_repeats_its_race() {
    for (options, finding) in [("sqlite wal deferred", NEW_ERROR), ("", LOST_UPDATE)] {
        let text = file("deposit show", options);
        let trigger = search(&text).report.split_once("trigger: ").unwrap().1.lines().next().unwrap().to_owned();
        search(&changed(&text, "search = 'races'", &format!("faults = ['{trigger}']"))).assert_finding(finding, "");
    }
}
