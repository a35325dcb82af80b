//! The reports of files, as the maintainer of a server reads them.

use std::fs;

use crate::{Ran, STORE, run};

/// The number of lines that a reader sees without scrolling.
const SCREEN: usize = 25;

/// Returns an experiment whose server is started by a shell after `script`, and is killed once in DURING.
fn restarted(script: &str) -> String {
    let script = format!("{script}; touch /started; exec {} 1 keeps", *STORE);
    format!(
        r#"title = "the store restarts"
        seeds = 1
        faults = ["at 500ms kill db for 100ms"]
        phases = {{ warmup = "0s", baseline = "2s", during = "2s" }}
        hypotheses = [{{ title = "it answers", of = "load", min = 1, when = ["before", "after"] }}]
        [[machines]]
        name = "db"
        command = ["sh", "-ec", {script:?}]
        read_only = [{:?}]
        ready = {{ port = 7000, within = "1s" }}
        [[workload]]
        name = "load"
        request = {{ tcp = "db:7000", send = "SET {{n}}\n", expect = "678" }}"#,
        *STORE
    )
}

impl Ran {
    #[track_caller]
    pub(crate) fn assert_first_screen_has(&self, parts: &[&str]) {
        let lines = self.report.lines().skip_while(|line| !line.starts_with(" FOUND "));
        let screen: String = lines.take(SCREEN).flat_map(|line| [line, "\n"]).collect();
        assert!(self.code == 1 && parts.iter().all(|part| screen.contains(part)), "{parts:?}\n{}", self.report);
    }

    #[track_caller]
    pub(crate) fn assert_lacks(&self, parts: &[&str]) {
        assert!(!parts.iter().any(|part| self.report.contains(part)), "{parts:?}\n{}", self.report);
    }
}

#[test]
fn server_that_answers_no_client_shows_its_output_and_its_threads() {
    let waits = "if [ -e /started ]; then echo waiting for the lock; sleep 1000; else echo first start; fi";
    let found = run("stuck.toml", restarted(waits), &[]);
    found.assert_first_screen_has(&[
        " STUCK   db has answered no client since",
        "for the lock",
        "`sleep 1000`",
        "nanosleep",
    ]);
    found.assert_lacks(&["first start", "notes \"ready\"", "updates `"]);

    let page = fs::read_to_string(found.folder.join(found.line("OPEN"))).unwrap();
    assert!(
        page.contains("spawns `main`")
            && !["simulator/src", "scenario/src", "linux/src"].iter().any(|own| page.contains(own))
    );
}

#[test]
fn server_that_is_not_ready_shows_its_threads() {
    run("unready.toml", restarted("sleep 1000"), &[])
        .assert_first_screen_has(&[" STUCK   db is not ready", "`sleep 1000`"]);
}

#[test]
fn server_that_answers_wrongly_is_not_stuck_and_shows_its_output_since_the_fault() {
    let forgets = "if [ -e /started ]; then echo removing the keys; rm -r /keys; else echo first start; fi";
    let verify = "\nverify = { tcp = 'db:7000', send = \"GET {n}\\n\", expect = 'yes' }";
    let found = run("forgets.toml", restarted(forgets) + verify, &[]);
    found.assert_fails_with(&["`verify` fails", " OUTPUT ", "db  removing the keys"]);
    found.assert_lacks(&[" STUCK ", "db  first start"]);
}

#[test]
fn shell_shows_the_command_that_failed() {
    let found = run("script.toml", restarted("[ ! -e /started ] || sh -c 'grep -q ready /started; exit $?'"), &[]);
    found.assert_first_screen_has(&[" CRASH   db ended by exit(1)", "had failed: grep -q ready /started\n"]);
    found.assert_lacks(&["main thread", " STUCK "]);

    let tolerated = "grep -q ready /dev/null || sleep 0; [ ! -e /started ]";
    let found = run("builtin.toml", restarted(tolerated), &[]);
    found.assert_first_screen_has(&[" CRASH   db ended by exit(1)"]);
    found.assert_lacks(&["had failed"]);
}

#[test]
fn needed_fault_has_the_same_time_as_its_effect() {
    let found = run("origin.toml", restarted("[ ! -e /started ]"), &[("TUMULT_EXPLAIN", "10s")]);
    let line_with = |part: &str| found.report.lines().find(|line| line.contains(part)).expect(&found.report);
    let time = line_with("db is killed").split_whitespace().find(|word| word.ends_with('s')).unwrap();
    assert!(line_with("kill db").trim_start().starts_with(&format!("t1 at {time} kill db")), "{}", found.report);
}

#[test]
fn lost_element_shows_its_client_and_the_answer_that_promised_it() {
    let text = r#"title = "redis keeps its set"
        seeds = 1
        faults = ["at 300ms kill db for 100ms"]
        servers = [{ name = "db", kind = "redis" }]
        consistency = [{ workload = "set", of = "db", clients = 1, duration = "3s" }]"#;
    let found = run("promised.toml", text, &[]);
    found.assert_first_screen_has(&[
        "of set-1 did not read 1,",
        "set-1 -> db  SADD set 1 ",
        "set-1 notes \"add 1 done\"",
    ]);
    found.assert_lacks(&["of client", "updates `"]);
}

#[test]
fn run_that_is_too_slow_for_the_limit_gets_a_short_report_that_says_so() {
    for (bytes, is_slow) in [(1, false), (30_000, true)] {
        let script = format!("dd if=/dev/zero of=/dev/null bs=1 count={bytes}; false");
        let text = format!(
            "title = 'slow'\nseeds = 1\nmachines = [{{ name = 'idle', command = 'sleep 9' }}]\ntest.command = ['sh', '-c', '{script}']"
        );
        let found = run("slow.toml", text, &[("TUMULT_EXPLAIN", "1ms")]);
        found.assert_finding("the test must pass", "REPLAY");
        assert_eq!(found.report.contains("so an explanation needs TUMULT_EXPLAIN="), is_slow, "{}", found.report);
    }
}
