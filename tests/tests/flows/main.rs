//! Flows in Rust. Each of the `scenarios` must find the planted defect of `notes`, and accept the correct service.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

#[path = "../common/child.rs"]
mod child;
mod notes;
mod operations;
mod scenarios;

#[linkme::distributed_slice(tumult_scenario::requests::DECODERS)]
static DECODER: fn() -> tumult_protocols::Decode = tumult_protocols::decoder;

/// Runs a scenario against the service with a `bug`, and returns its output.
#[track_caller]
fn run(scenario: &str, bug: &str, passes: bool, texts: &[&str]) -> String {
    let folder = tempfile::tempdir().unwrap();
    let out = ("TUMULT_OUT", folder.path().to_str().unwrap());
    let variables = [("BUG", bug), ("TUMULT_STRICT", "0"), ("TUMULT_FAIL_FAST", "1"), out];
    let (has_passed, text) = child::run(scenario, &variables);
    assert_eq!(has_passed, passes, "{scenario} with `{bug}`");
    for expected in texts {
        assert!(text.contains(expected), "{scenario} with `{bug}` does not print: {expected}");
    }
    text
}

#[test]
fn correct_service_passes_with_evidence_for_each_write() {
    let text =
        run("scenarios::edits", "", true, &["`POST /notes` by `GET /notes/*`", "`PUT /notes/*` by `GET /notes/*`"]);
    assert!(!text.contains("warning"));
}

#[test]
fn lost_write_is_found_without_an_assertion() {
    run(
        "scenarios::edits",
        "unsynced",
        false,
        &["LOST_EFFECT", "for n = 101, `PUT /notes/*` succeeded", "loses power"],
    );
}

#[test]
fn get_whose_value_is_read_back_is_a_write() {
    run("scenarios::writes_with_get", "unsynced", false, &["LOST_EFFECT", "`GET /notes/{n}/set/text{n}` succeeded"]);
    run("scenarios::writes_with_get", "", true, &["`GET /notes/{n}/set/text{n}` by `GET /notes/{n}`"]);
}

#[test]
fn half_done_write_is_found_by_a_read_that_its_pass_has_not_sent() {
    run("scenarios::edits", "in place", false, &["PARTIAL_EFFECT `PUT /notes/*`", "`PUT /notes/*` failed"]);
}

#[test]
fn story_omits_the_request_at_which_a_failed_pass_is_ended() {
    let text = run("scenarios::edits", "erases", false, &["PARTIAL_EFFECT", "the note is erased"]);
    assert!(!text.lines().any(|line| line.contains("GET /notes") && line.contains("** lost")));
}

#[test]
fn write_whose_reply_the_flow_rejects_is_not_lost() {
    run("scenarios::edits", "busy", true, &[]);
}

#[test]
fn flow_must_work_again_in_each_kind_of_test() {
    run("scenarios::edits", "stuck", false, &["NO_RECOVERY", "status 503 with `the index is stale`"]);
    for scenario in ["scenarios::late_restart", "scenarios::with_phases", "scenarios::edits_two_at_once"] {
        run(scenario, "stuck", false, &["its flow still fails two minutes after the faults"]);
        run(scenario, "", true, &[]);
    }
    run(
        "scenarios::late_restart",
        "stuck",
        false,
        &["`POST /notes` gets status 503 with", "(in the trial passes: status 200)"],
    );
}

#[test]
fn retries_and_polls_belong_to_their_step() {
    run("scenarios::retries", "", true, &["`PUT /notes/{n}` by `GET /notes/{n}`"]);
    run("scenarios::retries", "unsynced", false, &["LOST_EFFECT"]);
}

#[test]
fn assertion_fails_the_run() {
    run("scenarios::asserts", "busy", false, &["author panicked: the note was not saved"]);
}

#[test]
fn pass_says_what_it_could_not_compare() {
    run("scenarios::asserts", "", true, &["nothing shows whether `PUT /notes/{n}` takes effect"]);
    run("scenarios::has_a_typo", "", true, &["`POST /note` is refused with 404 in each pass"]);
    run(
        "scenarios::edits_two_at_once",
        "",
        true,
        &["the reads and retries of `author`, since it sends several requests at once"],
    );
}

#[test]
fn login_needs_no_evidence_but_its_token() {
    let text = run("scenarios::logs_in", "", true, &["nothing shows whether `PUT /notes/{n}` takes effect"]);
    assert!(!text.contains("whether `POST /login`"));
}

#[test]
fn flow_that_never_works_says_why() {
    run("scenarios::never_works", "", false, &["its flow does not work: Connection refused"]);
}
