//! The race search against `races.py`, which has one sequential client and no invariant.

use crate::{Ran, changed, run, run_in};

const SCHEMA: &str = "CREATE TABLE accounts AS SELECT 0 AS balance, now() AS changed, text 'a' AS code; \
    CREATE TABLE doctors AS SELECT unnest(ARRAY['ann', 'bob']) AS name, true AS on_call; \
    CREATE TABLE users (name text, id serial); CREATE TABLE jobs (name text)";
const LOST_UPDATE: &str = "LOST_EFFECT a race must not lose an update";
const DOUBLE_SUCCESS: &str = "DUPLICATED only one of two conflicting requests";
const EXTRA_ROW: &str = "DUPLICATED a race must not add a row";
const NEW_ERROR: &str = "WRONG_EFFECT a race must not cause a server error";
const STALE_CACHE: &str = "WRONG_EFFECT a race must not leave a cache stale";
const SKEW: &str = "duty leave/ann leave/bob";

pub(crate) fn machine(name: &str, options: &str) -> String {
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/files/races.py");
    format!(
        "[[machines]]\nname = {name}\ncommand = \"python3 -S races.py {options}\"\nfiles.'/races.py' = '{source}'\n"
    )
}

/// Returns a file whose client requests these `paths` in turn.
pub(crate) fn file(paths: &str, options: &str) -> String {
    let method = |path| if path == "show" { "GET" } else { "POST" };
    let steps =
        paths.split(' ').map(|path| format!("{{ http = 'http://web:8000/{path}', method = '{}' }}", method(path)));
    let schema = if options.contains("unique") { SCHEMA.replace("text, id", "text UNIQUE, id") } else { SCHEMA.into() };
    let cache = if paths.contains("show") { "{ name = 'cache', kind = 'redis' }" } else { "" };
    format!(
        "title = 'races'\nsearch = 'races'\nphases = {{ warmup = '0s', baseline = '3s', during = '1s' }}\n\
         servers = [{{ name = 'db', kind = 'postgres', sql = \"{schema}\" }}, {cache}]\n\
         workload = [{{ name = 'user', request = [{}] }}]\n{}ready.port = 8000\n",
        steps.collect::<Vec<_>>().join(", "),
        machine("'web'", options),
    )
}

fn search(text: &str) -> Ran {
    let name = format!("races-{:x}.toml", tumult_base::stable_hash(text.as_bytes()));
    run(&name, text, &[("TUMULT_FAIL_FAST", "1"), ("TUMULT_CHECK", "off")])
}

/// Asserts the finding, or a pass without warnings if it is empty.
#[track_caller]
fn assert_search(paths: &str, options: &str, finding: &str) {
    let ran = search(&file(paths, options));
    ran.assert_finding(finding, "race web with");
    assert!(!finding.is_empty() || !ran.report.contains("warning"), "{options}: {}", ran.report);
}

#[test]
fn lost_update_needs_read_committed() {
    assert_search("deposit", "", LOST_UPDATE);
    for twin in ["'repeatable read'", "serializable", "lock", "'repeatable read' retry"] {
        assert_search("deposit", twin, "");
    }
}

#[test]
fn address_of_a_copy_is_no_difference() {
    assert_search("claim/{n}", "unique", "");
}

#[test]
fn write_that_redirects_and_sets_a_cookie_is_raced() {
    assert_search("deposit", "redirect", LOST_UPDATE);
    assert_search("deposit", "redirect lock", "");
}

#[test]
fn write_skew_needs_less_than_serializable() {
    for (options, finding) in
        [("", DOUBLE_SUCCESS), ("'repeatable read'", DOUBLE_SUCCESS), ("serializable", ""), ("lock", "")]
    {
        assert_search(SKEW, options, finding);
    }
}

#[test]
fn check_then_insert_needs_less_than_serializable() {
    for options in ["", "'repeatable read'"] {
        assert_search("register/{n}", options, DOUBLE_SUCCESS);
    }
    for twin in ["serializable", "unique", "serializable retry"] {
        assert_search("register/{n}", twin, "");
    }
    assert_search("register/{n}", "unique careless", NEW_ERROR);
}

#[test]
fn single_statements_overlap_at_their_commit() {
    search(&file("ensure/{n}", "autocommit")).assert_finding(EXTRA_ROW, "race web with copy at-commit");
    assert_search("ensure/{n}", "autocommit unique", "");
}

#[test]
fn generated_values_and_repeatable_effects_are_no_findings() {
    search(&file("comment", "autocommit")).assert_finding("", "");
    assert_search("revise", "autocommit", "");
}

#[test]
fn request_for_the_last_seat_is_raced() {
    for (options, finding) in [("", DOUBLE_SUCCESS), ("serializable", "")] {
        let text = file(&["book/{n}"; 4].join(" "), options);
        search(&changed(&text, "'POST' }]", "'POST', status = 409 }]")).assert_finding(finding, "with copy");
    }
}

#[test]
fn refusal_can_have_the_status_200() {
    assert_search("redeem/{n}", "polite", DOUBLE_SUCCESS);
    assert_search("redeem/{n}", "polite lock", "");
    assert_search("deposit", "polite serializable", "");
}

#[test]
fn log_of_a_conflict_is_only_listed() {
    for options in ["serializable audit", "serializable audit retry"] {
        let ran = search(&file("deposit", options));
        assert!(ran.code == 0 && ran.report.contains("`jobs` has an additional row: `name="), "{}", ran.report);
    }
}

#[test]
fn allowed_finding_hides_no_other_one_of_its_race() {
    let allowing = |list: &str| search(&format!("allow = [{list}]\n{}", file("welcome/{n}", "")));
    allowing("'violations: users'").assert_finding(LOST_UPDATE, "accounts.balance");
    allowing("'violations: users', 'violations: balance'").assert_finding("", "");
}

#[test]
fn cache_that_is_cleared_before_the_commit_goes_stale() {
    assert_search("rename/{n} show", "", STALE_CACHE);
    let after_commit = search(&file("rename/{n} show", "autocommit"));
    after_commit.assert_finding("", "");
    assert!(after_commit.report.contains("unusual-outcomes"), "a slow reader is listed: {}", after_commit.report);
}

#[test]
fn two_workers_take_one_job_unless_they_lock_it() {
    let with = |options| search(&(file("order/{n}", "") + &machine("['one', 'two']", options)));
    with("worker").assert_finding(EXTRA_ROW, "with background");
    with("worker lock").assert_finding("", "");
}

#[test]
fn client_that_waits_for_its_turn_does_not_block_a_server_with_one_thread() {
    let text = file("push/{n} show", "sequential") + &machine("'worker'", "eager");
    search(&changed(&text, "search = 'races'", "search = 'races'\nfocus = 'worker'")).assert_finding("", "");
}

#[test]
fn job_that_arrives_during_a_sweep_is_lost_unless_the_worker_is_careful() {
    let with = |options| search(&(file("order/{n}", "") + &machine("'worker'", options)));
    with("worker sweep").assert_finding(LOST_UPDATE, "`users` lacks a row: `name=");
    with("worker sweep careful").assert_finding("", "");
}

#[test]
fn two_instances_start_together() {
    for options in ["seed", "seed picky"] {
        search(&file("duty", options)).assert_finding(EXTRA_ROW, "race web with instance");
    }
    assert_search("duty", "seed lock", "");
    let behind = search(&file("duty", "seed postpone"));
    assert!(behind.code == 0 && behind.report.contains("`jobs` has an additional row: `name="), "{}", behind.report);
}

#[test]
fn service_with_one_thread_gets_a_warning() {
    let ran = search(&file("deposit", "sequential"));
    assert!(ran.code == 0 && ran.report.contains("web never worked on two requests at once"), "{}", ran.report);
}

#[test]
fn finding_replays_and_its_trigger_makes_a_failure_mode() {
    let found = run("skew.toml", file(SKEW, ""), &[("TUMULT_FAIL_FAST", "1")]);
    let token = found.report.split([' ', '\n', '=', '\'']).find(|word| word.starts_with("tm1:")).unwrap();
    assert_eq!(
        run_in(found.folder.clone(), "skew.toml", &[("TUMULT_REPLAY", token)]).line("WHAT "),
        found.line("WHAT ")
    );

    let trigger = found.line("trigger:");
    let keys = format!("seeds = 2\nfaults = ['{trigger}']\nfailure_mode = {{ id = 'FM_001', symptom = 'DUPLICATED' }}");
    for (guard, code) in [("serializable", 0), ("retry", 1)] {
        let text = changed(&file(SKEW, ""), "search = 'races'", &keys);
        let ran = search(&format!("{text}guard.command = 'python3 -S races.py {guard}'"));
        assert_eq!(ran.code, code, "{}", ran.report);
    }
}
