//! `search = "auto"` against `ledger.py`, whose writes show only in its `SQLite` file.

use crate::{Ran, run};

/// Searches a service of this folder, to which a client sends these `steps`.
pub(crate) fn search(script: &str, options: &str, keys: &str, steps: &[&str]) -> Ran {
    let source = format!("{}/tests/files/{script}", env!("CARGO_MANIFEST_DIR"));
    let step = |method: &&str| format!("{{ http = 'http://web:8000/{{n}}', method = '{method}' }}");
    let text = format!(
        "title = 'stores'\nsearch = 'auto'\nseeds = 1\nphases = {{ warmup = '0s', baseline = '2s', during = '3s' }}\n{keys}\n\
         [[machines]]\nname = 'web'\ncommand = 'python3 -S {script} {options}'\nfiles.'/{script}' = '{source}'\n\
         ready.port = 8000\nrestart = 'always'\n\
         [[workload]]\nname = 'user'\nevery = '1s'\nrequest = [{}]",
        steps.iter().map(step).collect::<Vec<_>>().join(", ")
    );
    run(&format!("stores-{:x}.toml", tumult_base::stable_hash(text.as_bytes())), text, &[("TUMULT_FAIL_FAST", "1")])
}

#[track_caller]
pub(crate) fn assert_clean(ran: &Ran) {
    let is_clean = ran.report.contains("no new failure mode\n") && !ran.report.contains("warning");
    assert!(ran.code == 0 && is_clean, "{}", ran.report);
}

fn ledger(options: &str, keys: &str) -> Ran {
    search("ledger.py", options, keys, &["POST"])
}

#[test]
fn lost_doubled_and_partial_writes_are_found_in_the_file() {
    let started = "crash_first_start = false";
    ledger("wal unsynced", started).assert_finding("LOST_EFFECT", "shop.db:");
    ledger("redo", started).assert_finding("DUPLICATED", "shop.db:orders");
    ledger("autocommit", started).assert_finding("PARTIAL_EFFECT", "shop.db:");
}

#[test]
fn correct_service_passes_with_a_journal_and_with_a_log() {
    assert_clean(&ledger("", ""));
    assert_clean(&ledger("wal", ""));
}

#[test]
fn interrupted_migration_is_found_in_the_schema() {
    ledger("stepwise", "").assert_finding("PARTIAL_EFFECT", "the schema lacks");
}

#[test]
fn backups_and_records_of_starts_are_no_findings() {
    assert_clean(&ledger("wal backup", ""));
}
