//! The findings of `auto` name their item, their mildest fault and their cause, and recommend only what their stories support.

use crate::auto::{FAIL_FAST, findings, notes, search};
use crate::{Ran, changed, races, sqlite};

/// Returns the first finding of a search, from its line WHAT to its line REPLAY, with single spaces.
fn first(ran: &Ran) -> String {
    let text =
        ran.report.split_once(" WHAT ").and_then(|(_, rest)| rest.split_once("\n REPLAY ")).expect(&ran.report).0;
    text.split(' ').filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn assert_tells(ran: &Ran, in_order: &[&str], absent: &[&str]) {
    let text = first(ran);
    let rest = in_order.iter().try_fold(&*text, |rest, part| Some(rest.split_once(part)?.1));
    assert!(
        rest.is_some() && !absent.iter().any(|part| text.contains(part)),
        "{in_order:?} {absent:?}\n{}",
        ran.report
    );
}

fn shop(options: &str) -> Ran {
    search(&changed(&races::file("ship/{n}", options), "search = 'races'", "spare = ['db', 'web']"), &[FAIL_FAST])
}

#[test]
fn half_done_request_shows_its_last_write_and_the_missing_one() {
    let steps = [
        "`jobs` lacks (name=",
        "POST /ship/",
        "INSERT INTO users",
        "connection breaks",
        "- web -> db INSERT INTO jobs",
    ];
    assert_tells(&shop("autocommit"), &steps, &["GUARD", "tumult-inspector"]);
}

#[test]
fn repeated_write_shows_both_commits_and_gets_its_guard() {
    let steps = ["COMMIT ** its reply is lost **", "INSERT INTO", "** again **", "COMMIT", "GUARD Idempotent commit"];
    assert_tells(&shop("resend"), &steps, &[]);
}

#[test]
fn shutdown_is_reported_if_it_suffices() {
    let steps = ["IF web shuts down during", "web is asked to exit", "- web write "];
    assert_tells(&search(&notes("in-place"), &[FAIL_FAST]), &steps, &["GUARD", "power"]);
}

#[test]
fn loss_that_only_a_power_loss_causes_names_the_unsynced_change() {
    let steps = ["web loses power", "acknowledged, but ", "not synced **", "GUARD Sync before the acknowledgement"];
    assert_tells(&search(&notes("unsynced"), &[FAIL_FAST]), &steps, &["SQLite"]);
}

#[test]
fn story_has_the_truncation_of_a_file() {
    let found = search(&notes("in-place"), &[FAIL_FAST, ("TUMULT_FOCUS", "PUT")]);
    assert_tells(&found, &["web truncate /", "web is asked to exit", "- web write "], &[]);
}

#[test]
fn lost_commit_of_sqlite_names_its_setting() {
    let ledger = |options| sqlite::search("ledger.py", options, "", &["POST"]);
    assert_tells(
        &ledger("unsynced"),
        &["remove file /shop.db-journal", "GUARD SQLite needs `PRAGMA synchronous = EXTRA`"],
        &[],
    );
    assert_tells(
        &ledger("unsynced wal"),
        &["write /shop.db-wal", "GUARD SQLite needs `PRAGMA synchronous = FULL`"],
        &[],
    );
    assert_tells(&ledger("autocommit"), &["is left half done"], &["GUARD", "power"]);
}

#[test]
fn start_that_fails_on_the_files_of_a_kill_blames_no_sync() {
    let found = search(&notes("hot-journal"), &[FAIL_FAST]);
    assert_tells(
        &found,
        &["web stays down", "- web remove file /journal", "journal is hot", "exits with 1"],
        &["GUARD", "power", "synced"],
    );
}

#[test]
fn lost_write_of_redis_names_its_setting() {
    let text = "title = 'notes'\nphases = { warmup = '0s', baseline = '2s', during = '3s' }\n\
                servers = [{ name = 'db', kind = 'redis', options = { hz = 1, appendonly = 'yes', appendfsync = 'no' } }]\n\
                [[workload]]\nname = 'user'\nevery = '1s'\nrequest.redis = 'set key:{n} kept'\n\
                verify = { redis = 'get key:{n}', expect = 'kept' }";
    let steps = [
        "acknowledged, but not synced",
        "db loses power",
        "GUARD Redis needs `appendonly yes` and `appendfsync always`",
    ];
    assert_tells(&search(text, &[FAIL_FAST]), &steps, &[]);
}

#[test]
fn service_that_dies_of_a_broken_connection_is_listed_with_its_story() {
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/files/shop.py");
    let ran = |worker: &str| {
        let ready = if worker == "quiet_poller" { "ready.port = 8000" } else { "" };
        let text = format!(
            "title = 'notes'\nseeds = 1\nphases = {{ warmup = '0s', baseline = '2s', during = '2s' }}\n\
             servers = [{{ name = 'db', kind = 'redis', options = {{ hz = 1 }} }}]\nspare = ['db', 'worker']\n\
             [[machines]]\nname = 'worker'\ncommand = 'python3 -S shop.py {worker}'\nfiles.'/shop.py' = '{source}'\nrestart = 'always'\n\
             {ready}\n\
             [[workload]]\nname = 'user'\nevery = '1s'\nrequest.redis = 'set key:{{n}} kept'"
        );
        search(&text, &[("TUMULT_FOCUS", "GET setting")])
    };
    let fragile = ran("poller");
    let steps = ["worker ended by exit(1) after `disconnect`", "GET setting", "ConnectionResetError", "exits with 1"];
    assert_tells(&fragile, &steps, &[]);
    assert!(fragile.code == 0 && findings(&fragile)["list"][0]["standing"] == "review", "{}", fragile.report);
    assert_tells(&ran("quiet_poller"), &["worker ended by exit(0) after `disconnect`", "exits with 0"], &[]);
    ran("reconnecting_poller").assert_lacks(&["for review"]);
}

#[test]
fn length_of_a_list_is_not_taken_for_the_number_of_a_job() {
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/files/shop.py");
    let text = format!(
        "title = 'notes'\nseeds = 1\nphases = {{ warmup = '0s', baseline = '2s', during = '3s' }}\n\
         servers = [{{ name = 'db', kind = 'redis', options = {{ hz = 1 }} }}]\nspare = ['db', 'web']\n\
         [[machines]]\nname = ['web', 'popper']\ncommand = 'python3 -S shop.py {{machine}}'\n\
         files.'/shop.py' = '{source}'\nrestart = 'always'\n\
         [[workload]]\nname = 'user'\nevery = '1s'\nrequest = {{ http = 'http://web:8000/orders/{{n}}', method = 'POST' }}"
    );
    let found = search(&text, &[FAIL_FAST, ("TUMULT_FOCUS", "RPOP")]);
    assert_tells(&found, &["RPOP jobs", "its reply is lost", "- popper -> db RPUSH done"], &["again"]);
}

#[test]
fn page_and_json_have_the_steps_of_both_runs() {
    let ran = search(&notes("reserves"), &[FAIL_FAST, ("CI", "false")]);
    let finding = findings(&ran)["list"][0].take();
    assert!(ran.line("REPLAY ").ends_with(&format!(" replay {}", finding["id"].as_str().unwrap())), "{}", ran.report);
    let page = std::fs::read_to_string(ran.folder.join("out/experiment-files/notes/findings/report.html")).unwrap();
    let steps = finding["comparison"]["steps"].as_array().unwrap();
    assert!(
        ["same", "fault", "missing"].iter().all(|mark| steps.iter().any(|step| step["mark"] == *mark)),
        "{finding}"
    );
    for text in steps.iter().map(|step| step["text"].as_str().unwrap()) {
        assert!(ran.report.contains(text) && page.contains(&text.replace('>', "&gt;")), "{text}");
    }
    assert!(page.contains("<h3>the failing run</h3>") && page.contains("<h3>without the fault</h3>"), "{page}");
}
