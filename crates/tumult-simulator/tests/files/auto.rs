//! `search = "auto"` against `notes.py` and `races.py`, with files that declare no fault and no check.

use std::fs;

use serde_json::Value;

use crate::{Ran, changed, races, run};

pub(crate) const FAIL_FAST: (&str, &str) = ("TUMULT_FAIL_FAST", "1");
const ONE_CASE: (&str, &str) = ("TUMULT_SHARD", "1/1000");

pub(crate) fn notes(options: &str) -> String {
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/files/notes.py");
    format!(
        "title = 'notes'\nseeds = 2\nphases = {{ warmup = '0s', baseline = '3s', during = '4s' }}\n\
         [[machines]]\nname = 'web'\ncommand = 'python3 -S notes.py {options}'\nfiles.'/notes.py' = '{source}'\n\
         ready.port = 8000\nrestart = 'always'\n\
         [[workload]]\nname = 'user'\nevery = '1s'\n\
         setup = [{{ http = 'http://web:8000/login/', expect = '(?<session>.+)' }}]\n\
         request = [\n\
         {{ http = 'http://web:8000/{{session}}/{{n}}', send = 'first' }},\n\
         {{ http = 'http://web:8000/{{session}}/{{n}}', send = 'second', method = 'PUT' }},\n\
         {{ http = 'http://web:8000/{{session}}/{{n}}' }},\n]\n"
    )
}

fn name(text: &str, variables: &[(&str, &str)]) -> String {
    format!("auto-{:x}.toml", tumult_base::stable_hash(format!("{text}{variables:?}").as_bytes()))
}

pub(crate) fn search(text: &str, variables: &[(&str, &str)]) -> Ran {
    run(&name(text, variables), text, &[variables, &[("TUMULT_SEARCH", "auto")]].concat())
}

pub(crate) fn findings(ran: &Ran) -> Value {
    let summary = fs::read(ran.folder.join("out/experiment-files/notes/summary.json")).unwrap();
    serde_json::from_slice::<Value>(&summary).unwrap()["findings"].take()
}

/// Returns the sum of a column of the coverage.
pub(crate) fn cases(ran: &Ran, column: &str) -> u64 {
    findings(ran)["coverage"].as_array().expect(&ran.report).iter().map(|row| row[column].as_u64().unwrap()).sum()
}

#[track_caller]
pub(crate) fn assert_clean(ran: &Ran) {
    assert!(
        ran.code == 0 && ran.report.contains("no new failure mode\n") && !ran.report.contains("warning"),
        "{}",
        ran.report
    );
}

#[test]
fn correct_service_passes_even_if_it_forgets_its_sessions() {
    assert_clean(&search(&notes(""), &[]));
    assert_clean(&search(&notes("sessions"), &[("TUMULT_FOCUS", "GET")]));
}

#[test]
fn denial_that_may_hide_a_loss_is_no_pass() {
    let login_as_step = changed(&changed(&notes("sessions"), "setup = [", "request = ["), "]\nrequest = [\n", ",\n");
    let ran = search(&login_as_step, &[("TUMULT_FOCUS", "PUT")]);
    let is_locked_out = |line: &str| line.starts_with("inconclusive: ") && line.contains("is denied after a fault");
    assert!(ran.code == 1 && ran.report.lines().any(is_locked_out), "{}", ran.report);
}

#[test]
fn unsynced_write_is_lost_unless_the_file_rules_out_a_power_loss() {
    let ran = search(&notes("unsynced"), &[FAIL_FAST]);
    ran.assert_finding("LOST_EFFECT", "power-");
    let token = findings(&ran)["list"][0]["token"].take();
    let replay = |options| run("auto-replay.toml", notes(options), &[("TUMULT_REPLAY", token.as_str().unwrap())]);
    replay("unsynced").assert_finding("LOST_EFFECT", "does not reflect an acknowledged write");
    assert_clean(&search(&format!("random_faults.kinds = ['kill']\n{}", notes("unsynced")), &[]));
}

#[test]
fn failed_write_must_have_all_of_its_effect_or_none() {
    search(&notes("in-place"), &[FAIL_FAST]).assert_finding("is left half done", "an empty answer");
    search(&notes("reserves"), &[FAIL_FAST]).assert_finding("is left half done", "its retry gets status 409");
}

#[test]
fn machine_must_start_again_but_may_wait_for_a_lease() {
    let restarted = |options| search(&notes(options), &[FAIL_FAST, ("TUMULT_FOCUS", "GET")]);
    restarted("pid-file").assert_finding("NO_RECOVERY web stays down", "FileExistsError");
    let slow = restarted("lease");
    assert!(
        slow.code == 0 && ["1 for review", "recovers slowly"].iter().all(|it| slow.report.contains(it)),
        "{}",
        slow.report
    );
}

#[test]
fn crashed_first_start_may_wait_for_its_lock_to_expire() {
    search(&notes("migration"), &[FAIL_FAST]).assert_finding("NO_RECOVERY web cannot start again", "locked");
    let patient = search(&notes("migration expiry"), &[]);
    assert_clean(&patient);
    assert!(patient.report.contains("interrupted starts: "), "{}", patient.report);
}

#[test]
fn rows_are_compared_without_a_read() {
    let shop = |options: &str| {
        let text = changed(&races::file("ship/{n}", options), "search = 'races'", "spare = ['db', 'web']");
        search(&text, &[FAIL_FAST])
    };
    shop("autocommit").assert_finding("PARTIAL_EFFECT", "`jobs` lacks (name=");
    shop("optimistic").assert_finding("LOST_EFFECT", "lacks its `INSERT INTO ");
    shop("optimistic log").assert_finding("LOST_EFFECT", "lacks its `INSERT INTO ");
    shop("resend").assert_finding("DUPLICATED", "on reply \"COMMIT\"");
    let correct = shop("");
    assert_clean(&correct);
    let summary = fs::read_to_string(correct.folder.join("out/experiment-files/races/summary.json")).unwrap();
    assert!(summary.contains("`POST /ship/{n}` by `jobs` and `users`"), "{summary}");
}

#[test]
fn write_is_seen_whatever_its_statement_says() {
    for path in ["indirect/{n}", "deposit"] {
        let shop = |options: &str| {
            let text = changed(&races::file(path, options), "search = 'races'", "spare = ['db', 'web']");
            search(&text, &[FAIL_FAST, ("TUMULT_FOCUS", "COMMIT")])
        };
        shop("lock optimistic").assert_finding("LOST_EFFECT", "an acknowledged request lacks its ");
        shop("lock resend").assert_finding("DUPLICATED", "one request repeats its ");
        assert_clean(&shop("lock"));
    }
}

#[test]
fn whole_reply_is_compared() {
    let stock = |options: &str| {
        let text = changed(&notes(options), "'first'", r#"'{"n": 1}'"#);
        search(&changed(&text, "'second'", r#"'{"n": 250}'"#), &[FAIL_FAST])
    };
    stock("lazy padded").assert_finding("_EFFECT", "250");
    stock("lazy").assert_finding("WRONG_EFFECT", r#"gets `{"n": 1}`"#);
    assert_clean(&stock("stamped"));
}

#[test]
fn metrics_of_a_probe_are_no_data() {
    let probe = "[[probes]]\nname = 'monitor'\nrequest.http = 'http://web:8000/metrics/'\n";
    assert_clean(&search(&(notes("") + probe), &[("TUMULT_FOCUS", "PUT")]));
}

#[test]
fn each_loss_in_a_run_is_a_finding() {
    let second = "{ http = 'http://web:8000/{session}/other-{n}', send = 'third' },\n\
                  { http = 'http://web:8000/{session}/other-{n}' },\n]\n";
    let text = notes("unsynced").strip_suffix("]\n").unwrap().to_owned() + second;
    let found = findings(&search(&text, &[("TUMULT_FOCUS", "GET")]));
    let symptoms = found["list"].as_array().unwrap().iter().map(|finding| finding["key"]["symptom"].as_str().unwrap());
    let losses: Vec<&str> = symptoms.filter(|symptom| symptom.starts_with("LOST_EFFECT")).collect();
    assert!(["/{n}`", "/other-{n}`"].iter().all(|read| losses.iter().any(|loss| loss.contains(read))), "{losses:?}");
}

#[test]
fn loss_that_a_client_verifies_is_one_finding() {
    let verify = "verify = { http = 'http://web:8000/{session}/{n}', expect = 'second' }\n";
    let ran = search(&(notes("unsynced") + verify), &[FAIL_FAST]);
    ran.assert_finding("acknowledged requests can be read back", "power-");
    assert_eq!(findings(&ran)["list"].as_array().unwrap().len(), 1, "{}", ran.report);
}

#[test]
fn violation_of_a_declared_check_hides_no_other_loss() {
    let verified = "[[workload]]\nname = 'other'\nevery = '1s'\n\
                    setup = [{ http = 'http://web:8000/login/', expect = '(?<session>.+)' }]\n\
                    request = { http = 'http://web:8000/{session}/other-{n}', send = 'third' }\n\
                    verify = { http = 'http://web:8000/{session}/other-{n}', expect = 'third' }\n";
    let ran = search(&(notes("unsynced") + verified), &[("TUMULT_FOCUS", "GET")]);
    let found = findings(&ran);
    let symptoms = found["list"].as_array().unwrap().iter().map(|finding| finding["key"]["symptom"].as_str().unwrap());
    let mut losses: Vec<&str> = symptoms.filter(|symptom| symptom.starts_with("LOST_EFFECT")).collect();
    losses.sort_unstable();
    losses.dedup();
    let unverified = "LOST_EFFECT `GET /{session}/{n}` does not reflect an acknowledged write";
    assert_eq!(losses, [unverified, "LOST_EFFECT acknowledged requests can be read back"], "{}", ran.report);
    assert!(ran.report.contains(&format!("this run also has {unverified}")), "{}", ran.report);
}

#[test]
fn each_violated_invariant_is_a_finding() {
    let invariant = |key: &str| {
        format!("{{ id = 'HAS_{key}', title = 'kept', query.redis = 'exists {key}', min = 1, holds = 'at-end' }}")
    };
    let text = format!(
        "title = 'notes'\nphases = {{ warmup = '0s', baseline = '2s', during = '3s' }}\ninvariants = [{}, {}]\n\
         [[machines]]\nname = 'db'\ncommand = 'redis-server --protected-mode no --hz 1'\nserver = 'redis://db'\nrestart = 'always'\n\
         [[workload]]\nname = 'user'\nevery = '1s'\nsetup = [{{ redis = 'mset A 1 B 1', server = 'db' }}]\n\
         request = {{ redis = 'ping' }}",
        invariant("A"),
        invariant("B"),
    );
    let ran = search(&text, &[FAIL_FAST]);
    let found = findings(&ran);
    let checks: Vec<&Value> =
        found["list"].as_array().expect(&ran.report).iter().map(|finding| &finding["check"]).collect();
    assert!(["HAS_A", "HAS_B"].iter().all(|id| checks.iter().any(|check| check == id)), "{}", ran.report);
}

#[test]
fn row_of_the_page_after_a_redirect_is_no_part_of_the_write() {
    let text = changed(&races::file("order/{n}", "redirect"), "search = 'races'", "spare = ['db', 'web']");
    assert_clean(&search(&text, &[FAIL_FAST]));
}

#[test]
fn write_that_must_be_refused_needs_no_effect() {
    let text = changed(&races::file("register/{n} register/{n}", "unique"), "search = 'races'", "");
    assert_clean(&search(&changed(&text, "'POST' }]", "'POST', status = 409 }]"), &[ONE_CASE]));
}

#[test]
fn backfill_is_not_expected_of_each_run() {
    let text = changed(&races::file("order/{n}", "backfill"), "search = 'races'", "spare = ['db', 'web']");
    assert_clean(&search(&text, &[("TUMULT_FOCUS", "COMMIT")]));
}

#[test]
fn call_that_fails_after_its_work_leaves_nothing_half_done() {
    let text = changed(&races::file("order/{n}", "deadline"), "search = 'races'", "spare = ['db', 'web', 'front']");
    let text = changed(&text, "http://web", "http://front") + &races::machine("'front'", "relay") + "ready.port = 8000";
    assert_clean(&search(&text, &[("TUMULT_FOCUS", "COMMIT")]));
}

/// Searches a shop that calls a bank. Its flow can have a `read`.
fn shop_with_bank(options: &str, read: &str, limit: (&str, &str)) -> Ran {
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/files/charges.py");
    let text = format!(
        "title = 'charges'\nspare = ['bank', 'shop']\nphases = {{ warmup = '0s', baseline = '3s', during = '4s' }}\n\
         [[machines]]\nname = ['bank', 'shop']\ncommand = 'python3 -S charges.py {{machine}} {options}'\n\
         files.'/charges.py' = '{source}'\nready.port = 8000\n\
         [[workload]]\nname = 'user'\nevery = '1s'\n\
         request = [{{ http = 'http://shop:8000/{{n}}', method = 'POST' }}, {read}]"
    );
    search(&text, &[FAIL_FAST, limit])
}

#[test]
fn call_in_another_protocol_needs_a_read_from_its_receiver() {
    let shop = |read: &str| shop_with_bank("private same-key", read, ONE_CASE);
    let (unseen, seen) = (shop(""), shop("{ http = 'http://bank:8000/{n}' }"));
    let message = "inconclusive: charges: the calls of `POST /{n}` to bank cannot be compared";
    assert!(unseen.code == 1 && unseen.report.contains(message), "{}", unseen.report);
    assert!(seen.code == 0, "{}", seen.report);
}

#[test]
fn repeated_call_fails_unless_it_has_the_same_key_or_its_receiver_shows_that_it_was_ignored() {
    let shop = |options: &str, read: &str| shop_with_bank(options, read, ("TUMULT_FOCUS", "POST"));
    for options in ["", "new-key"] {
        shop(options, "").assert_finding("DUPLICATED", "one request repeats its `POST /*`");
    }
    shop("same-key deaf", "").assert_finding("LOST_EFFECT", "lacks its `POST /*`");
    let with_key = shop("same-key", "");
    assert!(with_key.code == 0 && with_key.report.contains("no new failure mode\n"), "{}", with_key.report);
    let read = "{ http = 'http://shop:8000/{n}' }";
    shop("", read).assert_finding("WRONG_EFFECT", "gets `2`");
    let ignored = shop("once", read);
    assert!(ignored.code == 0 && ignored.report.contains("no new failure mode\n"), "{}", ignored.report);
}

#[test]
fn flow_that_shows_nothing_does_not_pass_silently() {
    let briefly = |from, to| search(&changed(&notes(""), from, to), &[ONE_CASE]);
    let broken = search(&changed(&notes(""), "{n}' }", "{n}', expect = 'third' }"), &[]);
    broken.assert_fails_with(&["fails without any fault of the search: no `third`"]);
    assert!(!broken.report.contains("no new failure mode"), "{}", broken.report);
    briefly("<session>.+", "<session>none").assert_fails_with(&["because its setup fails"]);
    briefly("{n}' }", "{n}', only_reads = false }").assert_fails_with(&["nothing shows whether `POST "]);
    let half = briefly("'second'", "'first'");
    let is_named = |method: &str| half.report.contains(&format!("nothing shows whether `{method} "));
    assert!(half.code == 1 && is_named("PUT") && !is_named("POST"), "{}", half.report);
}
