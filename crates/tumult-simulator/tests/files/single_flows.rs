//! The cases of `search = "auto"` in which only one client sends its flow.

use std::fs;

use crate::auto::{FAIL_FAST, assert_clean, findings, notes, search};
use crate::{changed, races, run};

/// Writes notes of its own, and reads them back.
const CLERK: &str = "[[workload]]\nname = 'clerk'\nevery = '1s'\nrequest = [\n\
    { http = 'http://web:8000/any/memo{n}', send = 'third' },\n{ http = 'http://web:8000/any/memo{n}' },\n]\n";

#[test]
fn independent_flow_is_disturbed_alone_and_replays() {
    let file = |options| notes(options) + CLERK;
    let token = findings(&search(&file("in-place"), &[FAIL_FAST]))["list"][0]["token"].take();
    let replay = run("single-flow.toml", file("in-place"), &[("TUMULT_REPLAY", token.as_str().unwrap())]);
    replay.assert_finding("`POST /any/memo{n}` is left half done", "an empty answer");
    let events = fs::read_to_string(replay.folder.join(replay.line("OPEN")).with_file_name("run.shiviz.txt")).unwrap();
    assert_eq!(["GET /login/", "POST /any/memo", "PUT /"].map(|request| events.contains(request)), [true, true, false]);
    assert_clean(&search(&file(""), &[]));
}

#[test]
fn write_stays_with_the_flow_that_reads_it() {
    let file = |options| {
        let notes = notes(options);
        let (machine, _) = notes.split_once("[[workload]]").unwrap();
        format!(
            "{machine}[[workload]]\nname = 'writer'\nevery = '1s'\n\
             request = {{ http = 'http://web:8000/any/memo{{n}}', send = 'news' }}\n\
             [[workload]]\nname = 'reader'\nevery = '1s'\nrequest = {{ http = 'http://web:8000/list/memo' }}\n"
        )
    };
    search(&file("unsynced"), &[FAIL_FAST]).assert_finding("LOST_EFFECT", "`GET /list/memo`");
    assert_clean(&search(&file("drains"), &[]));
}

#[test]
fn second_pass_finds_damage_to_another_flow() {
    search(&(notes("overzealous") + CLERK), &[FAIL_FAST]).assert_finding("LOST_EFFECT", "/memo");
}

#[test]
fn second_pass_finds_a_refused_commit_that_blocks_another_flow() {
    let text = changed(&races::file("order/{n}", "serializable leak"), "search = 'races'", "spare = ['db', 'web']");
    let other = "{ name = 'visitor', request = [{ http = 'http://web:8000/register/{n}', method = 'POST' }] }";
    let text = changed(&text, "workload = [", &format!("workload = [{other}, "));
    search(&text, &[FAIL_FAST]).assert_finding("NO_RECOVERY `POST /register/{n}`", "reject");
}

#[test]
fn flow_may_need_another_one_to_recover() {
    let beat = "[{ http = 'http://web:8000/beat/one' }]";
    let agent = format!("[[workload]]\nname = 'agent'\nevery = '1s'\nsetup = {beat}\nrequest = {beat}\n");
    assert_clean(&search(&(notes("agents drains") + &agent), &[]));
}
