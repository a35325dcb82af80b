//! Requests with several steps, wrong replies, and spared machines. Redis keeps nothing on its disk here.

use std::fs;

use crate::{Ran, run};

const KILL: &str = "seeds = 1\nfaults = ['at 1s kill db for 1s']";

/// Runs a file with these `keys`, whose only client has the keys `client`.
fn with_client(name: &str, keys: &str, client: &str) -> Ran {
    let text = format!(
        "title = 'flow'\nphases = {{ warmup = '0s', baseline = '1s', during = '3s' }}\n{keys}\n\
         servers = [{{ name = 'db', kind = 'redis', options = {{ hz = 1, appendonly = 'no' }} }}]\n\
         hypotheses = [{{ title = 'up', of = 'c', min = 1, when = ['before'] }}]\n[[workload]]\nname = 'c'\n{client}"
    );
    run(name, text, &[])
}

/// Creates, reads, updates and deletes a key. The read has these further keys.
fn life_of_a_key(read: &str) -> String {
    format!(
        r"request = [
            {{ redis = 'incr ids', expect = '(?<id>\d+)' }},
            {{ redis = 'set k{{id}} v{{n}}' }},
            {{ redis = 'getset k{{id}} other', {read} }},
            {{ redis = 'del k{{id}}' }},
        ]
        verify = {{ redis = 'exists k{{id}}', expect = '0' }}"
    )
}

#[test]
fn steps_run_in_order_with_their_captures() {
    let run = |read: &str| with_client("steps.toml", "seeds = 1", &life_of_a_key(read));
    run("expect = '^v{n}$', never_wrong = true").assert_finding("", "");
    run("expect = '^w{n}$'").assert_fails_with(&["step 3: no `^w"]);
}

#[test]
fn wrong_reply_fails_the_run_but_an_outage_does_not() {
    let run = |client: &str| with_client("wrong.toml", KILL, client);
    run("request = { redis = 'echo v{n}', expect = 'v{n}', never_wrong = true }").assert_finding("", "");
    let reader = "setup = [{ redis = 'set owner alice' }]\nrequest = { redis = 'get owner', expect = 'alice'";
    run(&format!("{reader}, never_wrong = true }}")).assert_finding("WRONG_EFFECT", "no `alice` in");

    let counted = run(&format!("{reader} }}"));
    counted.assert_finding("", "");
    let summary = fs::read_to_string(counted.folder.join("out/experiment-files/flow/summary.json")).unwrap();
    assert!(summary.contains("unexpected replies: ") && summary.contains(" to `c` (no `alice` in"), "{summary}");
}

#[test]
fn search_does_not_stop_a_spared_machine() {
    let client = "every = '1s'\nrequest.redis = 'set k{n} v'\nverify = { redis = 'get k{n}', expect = 'v' }";
    with_client("spare.toml", "search = 'requests'", client).assert_finding("LOST_EFFECT", "kill db");
    with_client("spare.toml", "search = 'requests'\nspare = 'db'", client).assert_finding("", "");
}

#[test]
fn mistakes_in_flows_are_named() {
    for (keys, client, message) in [
        ("", "request = []", "the list is empty; add a step"),
        ("", "request = [{ redis = 'ping' }, { redis = 'get {machien}' }]", "`workload[0].request[1].redis`"),
        ("", "request = { redis = 'ping', never_wrong = true }", "no reply would be wrong; add `expect`"),
        ("", "request.redis = 'ping'\nsetup = [{ redis = 'ping', never_wrong = true }]", "only to the `request`"),
        ("spare = 'bd'", "request.redis = 'ping'", "there is no machine `bd`"),
    ] {
        let ran = with_client("flow-mistake.toml", keys, client);
        assert!(ran.code == 2 && ran.report.contains(message), "{message}\n{}", ran.report);
    }
}
