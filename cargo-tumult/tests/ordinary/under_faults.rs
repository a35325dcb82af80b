//! The failures and hangs that faults cause in a test itself, with real servers as in `retries`.

use crate::User;
use crate::requests::search;

/// Takes a lock, and waits for its release if it seems taken. After a lost reply, the holder waits for itself.
fn locking(seconds: u32) -> String {
    format!(r#"[ "$($CLI set lock me nx)" = OK ] || [ ! "$($CLI get lock)" ] || $CLI blpop released {seconds}"#)
}

#[test]
fn failures_are_listed_with_replays_and_count_on_request() {
    let user = User::new("faults listed");
    let script = r#"$CLI set n 1 || exit 1; [ "$($CLI get n)" = 1 ] || { echo wrong sum; exit 1; }"#;
    let listed = search(&user, "--server redis --strict", script);
    listed.has(0, &["1 passed", "do more than pass on the injected error:\nwrong sum\n2 faults, such as: on "]);
    let (own, passed_on) = listed.text.split_once("seem to pass on the injected error:\n").expect(&listed.text);
    assert!(own.contains("wrong sum") && passed_on.contains("--must-pass"), "{}", listed.text);
    let replay = own.lines().find(|line| line.contains("tumult replay ")).expect(own);
    user.run(replay).has(1, &["the test must pass: wrong sum"]);

    let found = search(&user, "--server redis --must-pass", script);
    found.has(1, &["1 fragile", "WHAT the test must pass: wrong sum"]);
    user.run(found.line("REPLAY ")).has(1, &["wrong sum"]);
    search(&user, "--server redis --must-pass", "until $CLI set n 1; do :; done").has(0, &["1 passed"]);
}

#[test]
fn permanent_hang_is_a_finding_unless_it_is_allowed() {
    let user = User::new("faults hang");
    let found = search(&user, "--server redis", &locking(0));
    found.has(1, &["1 hanging", r#"on reply "set lock me nx""#]);
    user.run(found.line("REPLAY ")).has(1, &["has not finished"]);
    search(&user, "--server redis --allow hangs", &locking(0)).has(0, &["1 passed"]);
    search(&user, "--server redis", &locking(200)).has(0, &["1 passed"]);
}

#[test]
fn stall_is_a_finding_if_it_causes_a_hang_and_a_note_if_it_trips_a_timeout() {
    let user = User::new("faults stalls");
    let test = |name: &str| user.run(&format!("cd cache && cargo tumult test --server redis --seeds 40 {name}"));
    let found = test("misses_its_wake_up");
    found.has(1, &["1 hanging"]);
    assert!(!found.text.contains("--timeout"), "{}", found.text);
    test("has_a_timeout").has(0, &["1 passed", "note: stalled threads have exceeded a timeout in 1 test"]);
    test("has_a_timeout --deny-slow-threads").has(1, &["1 failing with slow threads"]);
}

#[test]
fn pytest_runs_its_whole_suite_unless_hangs_are_allowed() {
    let user = User::new("faults pytest");
    let suite = "import os, redis, time
def ask(*words): return redis.from_url(os.environ['REDIS_URL'], retry=None).execute_command(*words)
def test_write():
    try: ask('SET', 'n', 1)
    except redis.ConnectionError: open('/tmp/disturbed', 'w'); assert 2 == 1
def test_next(): pass
def test_last():
    while os.path.exists('/tmp/disturbed') and os.getenv('HANGS'): time.sleep(1)
";
    std::fs::create_dir_all(&user.0).unwrap();
    std::fs::write(user.0.join("test_suite.py"), suite).unwrap();
    let python = "$(readlink $(command -v python-with-drivers))";
    let search = |options: &str| {
        user.run(&format!(
            r#"cd "$OWN" && cargo tumult exec --server redis --search requests {options} -- {python} -m pytest -q"#
        ))
    };
    search("--env HANGS=1").has(1, &["1 hanging"]);
    assert!(!search("--strict").has(0, &["1 passed", "test_suite.py:5: assert 2 == 1"]).text.contains("left out"));
    search("--env HANGS=1 --allow hangs").has(0, &["1 passed", "runs left out the rest of the suite"]);
}
