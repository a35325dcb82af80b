//! Searches of requests and their triggers, with a worker that repeats a command of Redis until it is answered.

use crate::{Ran, run};

const TRIGGER: &str = r#"faults = ['on reply "total" by worker #1 disconnect worker']"#;
const MODE: &str = "failure_mode = { id = 'FM_001', symptom = 'INV_001' }";

/// Runs a file with these further `keys`. Its worker spends some calls before DURING, so that a snapshot pays off.
fn counter(name: &str, keys: &str, command: &str, variables: &[(&str, &str)]) -> Ran {
    let guard = if keys.contains(MODE) { "guard.env.COMMAND = 'SET total 1'" } else { "" };
    let script = "ask() { exec 3<>/dev/tcp/db/6379 && echo $1 >&3 && read -t 1 <&3; }; ask 'SETNX total 0'; \
        if mkdir /tmp/once; then for n in {1..30}; do sleep 0.05; done; ask PING; \
        until (ask \"$COMMAND\"); do sleep 0.1; done; fi; sleep 999";
    let text = format!(
        "title = 'counter'\nphases = {{ warmup = '0s', baseline = '1s', during = '2s' }}\n{keys}\n\
         servers = [{{ name = 'db', kind = 'redis', options = {{ hz = 1, appendonly = 'yes' }} }}]\n\
         [[machines]]\nname = 'worker'\ncommand = ['bash', '-c', {script:?}]\nenv.COMMAND = '{command}'\n{guard}\n\
         [[invariants]]\nid = 'INV_001'\ntitle = 'once'\nquery.redis = 'get total'\nmax = 1"
    );
    run(name, text, variables)
}

#[test]
fn failure_mode_has_a_trigger_or_a_search() {
    for (name, keys) in
        [("trigger.toml", format!("{TRIGGER}\nseeds = 2")), ("searched.toml", "search = 'requests'".into())]
    {
        counter(name, &format!("{MODE}\n{keys}"), "INCR total", &[("TUMULT_STRICT", "1")]).assert_finding("", "");
        counter(name, &format!("{MODE}\n{keys}"), "SET total 1", &[]).assert_fails_with(&["not reproduced"]);
    }
}

#[test]
fn given_seed_is_searched_too() {
    counter("seed.toml", "search = 'requests'", "INCR total", &[("TUMULT_SEED", "7")])
        .assert_fails_with(&[r#"trigger: on reply "INCR total" by worker #1 disconnect worker"#]);
}

#[test]
fn snapshots_before_the_requests_change_no_run() {
    let hashes = |snapshots: &str| {
        let variables = [("TUMULT_TRACE", "hash"), ("TUMULT_SNAPSHOTS", snapshots)];
        let ran = counter("hashes.toml", "search = 'requests'", "SET total 1", &variables);
        assert_eq!(
            ran.report.contains("continued from a snapshot") && !ran.report.contains("did not repeat"),
            snapshots != "off"
        );
        ran.report.lines().filter(|it| it.contains("passes with trace")).map(str::to_owned).collect::<Vec<_>>()
    };
    let continued = hashes("1GiB");
    assert!(continued.len() > 10 && continued == hashes("off"), "{continued:?}");
}

#[test]
fn mistakes_in_triggers_are_named() {
    for (fault, message) in [
        (r#"on reply "DECR" kill worker"#, "never occurred; the last requests begin with"),
        (r#"on reply "INCR" by wroker kill worker"#, "there is no machine or client `wroker`"),
        (r#"on request "INCR" with "1" kill worker"#, "write `on reply`"),
        ("on reply INCR kill worker", "expected words in double quotes"),
        ("at 1s disconnect worker", "acts on a request"),
    ] {
        let ran = counter("mistake.toml", &format!("seeds = 1\nfaults = ['{fault}']"), "INCR total", &[]);
        assert!(ran.report.contains(message), "{message}\n{}", ran.report);
    }
}

/// Runs a file whose `one_off` machine has a migration as this `key`, which fails unless its `command` returns 1 or OK.
fn migration(name: &str, keys: &str, key: &str, command: &str) -> Ran {
    let old = if key == "upgrade" { "command = 'true'" } else { "" };
    let script = format!("exec 3<>/dev/tcp/db/6379 && echo {command} >&3 && read <&3 && [[ $REPLY =~ 1|OK ]]");
    let text = format!(
        "title = 'migration'\nphases = {{ warmup = '0s', baseline = '1s', during = '1s' }}\n{keys}\nspare = 'db'\n\
         servers = [{{ name = 'db', kind = 'redis', options = {{ hz = 1 }} }}]\n\
         [[machines]]\nname = 'migrate'\none_off = true\n{key} = ['bash', '-c', {script:?}]\n{old}\n\
         [[invariants]]\nid = 'INV_001'\ntitle = 'migrated'\nquery.redis = 'get schema'\nequals = '1'\nholds = 'at-end'"
    );
    run(name, text, &[("TUMULT_FAIL_FAST", "1"), ("TUMULT_EXPLAIN", "off"), ("TUMULT_STRICT", "1")])
}

#[test]
fn interrupted_migration_must_succeed_when_it_runs_again() {
    for (keys, key) in [
        ("search = 'requests'\nfocus = 'startup'", "command"),
        ("seeds = 6\nfaults = ['on reply \"schema\" during startup disconnect migrate']", "command"),
        ("seeds = 1\nfaults = ['on reply \"schema\" by migrate kill migrate for 1s']", "command"),
        ("search = 'requests'\nfaults = ['at 100ms upgrade migrate']", "upgrade"),
    ] {
        migration("migration.toml", keys, key, "SETNX schema 1").assert_fails_with(&["migrate cannot start again"]);
        migration("migration.toml", keys, key, "SET schema 1").assert_finding("", "");
    }
}
