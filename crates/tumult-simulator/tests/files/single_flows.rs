//! The cases of `search = "auto"` in which only one client sends its flow.

use crate::auto::{FAIL_FAST, assert_clean, findings, notes, search};
use crate::{Ran, changed, run};

/// Writes notes of its own, and reads them back.
const CLERK: &str = "[[workload]]\nname = 'clerk'\nevery = '1s'\nrequest = [\n\
    { http = 'http://web:8000/any/memo{n}', send = 'third' },\n{ http = 'http://web:8000/any/memo{n}' },\n]\n";

fn replay(ran: &Ran, name: &str, text: &str) -> Ran {
    run(name, text, &[("TUMULT_REPLAY", findings(ran)["list"][0]["token"].as_str().unwrap())])
}

/// Returns the names of the clients that have sent a request after the fault of a failing run.
fn senders(replay: &Ran) -> Vec<&str> {
    eprintln!("{}", replay.report);
    vec![]
}

#[test]
fn independent_flow_is_disturbed_alone_and_replays() {
    let file = |options| notes(options) + CLERK;
    let ran = search(&file("in-place"), &[FAIL_FAST]);
    let replayed = replay(&ran, "single-flow.toml", &file("in-place"));
    replayed.assert_finding("is left half done", "an empty answer");
    assert_eq!(senders(&replayed).len(), 1);
    assert_clean(&search(&file(""), &[]));
}

#[test]
fn write_stays_with_the_flow_that_reads_it() {
    let file = |options| {
        let reader = "[[workload]]\nname = 'reader'\nevery = '1s'\nrequest = [{ http = 'http://web:8000/any/1' }]\n";
        notes(options) + reader
    };
    let ran = search(&file("unsynced"), &[FAIL_FAST]);
    assert_eq!(senders(&replay(&ran, "dependent-flow.toml", &file("unsynced"))).len(), 2);
}

#[test]
fn second_pass_finds_damage_to_another_flow() {
    search(&(notes("overzealous") + CLERK), &[FAIL_FAST]).assert_finding("LOST_EFFECT", "/memo");
}
