//! Background jobs, late requests and invariants over real data, each with a planted defect and without.

use crate::{Ran, run};

const REDIS: &str = "title = 'effects'\nseeds = 1\nphases = { warmup = '0s', baseline = '2s', during = '3s' }\n\
                     servers = [{ name = 'db', kind = 'redis', password = 'secret', options.hz = 1 }]";

/// Runs a strict file with Redis, these `keys`, and a worker whose script calls Redis as `r`.
fn with_worker(name: &str, keys: &str, script: &str) -> Ran {
    let path = std::env::var_os("PATH").unwrap();
    let tool = std::env::split_paths(&path).find_map(|it| it.join("redis-cli").canonicalize().ok()).unwrap();
    let script = format!("r() {{ {} -h db \"$@\"; }}; {script}; sleep 9999", tool.display());
    let worker = format!("name = 'worker'\ncommand = ['sh', '-c', '{script}']\nenv.REDISCLI_AUTH = 'secret'");
    let text = format!("{REDIS}\n{keys}\n[[machines]]\n{worker}\nread_only = ['{}']", tool.display());
    run(name, text, &[("TUMULT_STRICT", "1")])
}

/// Returns a worker that does this for the second job, and counts each other one once.
fn second_job(work: &str) -> String {
    format!(
        "while id=$(r blmove jobs taken left left 0); do if [ $id = 2 ]; then ({work}) & else r incr done$id; fi; done"
    )
}

#[test]
fn jobs_are_lost_duplicated_late_or_unreachable() {
    let twice = "r incr done2; sleep 25; r incr done2";
    for (claims, work, finding) in [
        ("exactly-once", "sleep 9; r incr done2", ""),
        ("at-least-once", twice, ""),
        ("exactly-once", twice, "DUPLICATED"),
        ("at-least-once", "true", "LOST_EFFECT"),
        ("at-least-once", "sleep 25; r incr done2", "NO_RECOVERY"),
        ("at-least-once", "r rpush done2 x", "the effects of each job can be counted"),
    ] {
        let keys = format!(
            "[[workload]]\nname = 'c'\nevery = '2s'\nrequest.redis = 'rpush jobs {{n}}'\neffects.redis = 'get done{{n}}'\n\
             claims = '{claims}'\nwithin = '10s'\nsettle = '30s'"
        );
        with_worker("jobs.toml", &keys, &second_job(work)).assert_finding(finding, "job 2 of `c`, sent at ");
    }
}

#[test]
fn verify_tells_late_from_lost_and_can_look_again() {
    for (work, finding, part) in [
        ("r incr done2", "", ""),
        ("true", "LOST_EFFECT", "it was repeated for"),
        ("sleep 20; r incr done2", "NO_RECOVERY", "raise `attempts`"),
        ("r incr done2; sleep 20; r incr done2", "LOST_EFFECT", "was verified, but fails `verify` 30s later"),
    ] {
        let keys = "[[workload]]\nname = 'c'\nevery = '2s'\nrequest.redis = 'rpush jobs {n}'\n\
                    verify = { redis = 'get done{n}', expect = '^1$' }\nsettle = '30s'";
        with_worker("late.toml", keys, &second_job(work)).assert_finding(finding, part);
    }
}

#[test]
fn later_requests_use_the_values_of_earlier_answers() {
    for (script, finding) in [("true", ""), ("sleep 4; r del a.b", "LOST_EFFECT")] {
        let keys = "[[workload]]\nname = 'c'\nsetup = [{ redis = 'echo a.b', expect = '(?<key>.+)' }]\n\
                    request = { redis = 'xadd {key} * n {n}', expect = '(?<id>.+)' }\n\
                    verify = { redis = 'xrange a.b {id} {id}', expect = '^{id}' }";
        with_worker("values.toml", keys, script).assert_finding(finding, "request 1 of");
    }
}

#[test]
fn invariants_judge_the_samples_of_their_time() {
    let until = |seconds: u32| format!("sleep 4; r set bad 1 ex {}", seconds - 4);
    for (holds, script, finding) in [
        ("always", "true".into(), ""),
        ("always", until(6), "INV_007"),
        ("at-end", until(6), ""),
        ("at-end", until(20), "INV_007"),
        ("eventually", until(20), ""),
        ("eventually", until(99), "INV_007"),
    ] {
        let keys = format!(
            "faults = ['at 0s kill db for 1500ms']\n\
             invariants = [{{ id = 'INV_007', title = 'good', query.redis = 'exists bad', max = 0, holds = '{holds}' }}]"
        );
        with_worker("samples.toml", &keys, &script).assert_finding(finding, "returned `1`, expected at most 0");
    }
}

#[test]
fn invariant_without_a_last_sample_does_not_pass() {
    let keys = "invariants = [{ id = 'INV_007', title = 'short', query.redis = 'llen list', max = 0 }]";
    with_worker("unsampled.toml", keys, "sleep 4; r set list text").assert_fails_with(&["inconclusive: ", "WRONGTYPE"]);
}

#[test]
fn consistency_combines_with_hypotheses_invariants_and_the_journal() {
    let file = |sync: &str, query: &str| {
        format!(
            "title = 'all'\nseeds = 1\nphases = {{ warmup = '0s', baseline = '2s', during = '2s' }}\n\
             servers = [{{ name = 'db', kind = 'postgres', options.fsync = '{sync}' }}]\n\
             faults = ['at 500ms power-loss db for 500ms']\nconsistency = [{{ workload = 'set', of = 'db', pause = '500ms' }}]\n\
             probes = [{{ name = 'p', request.sql = 'select 1' }}]\n\
             hypotheses = [{{ title = 'up', of = 'p', min = 1, when = ['before'] }}]\n\
             invariants = [{{ id = 'INV_001', title = 'none', query.sql = '{query}' }}]"
        )
    };
    let journal = run("all.toml", file("on", "select where false"), &[("TUMULT_STRICT", "1")]).journal(0);
    assert!(journal.faults[0].met && journal.post.unwrap().data_integrity_verified == Some(true));
    run("all.toml", file("on", "select null"), &[]).assert_finding("INV_001", "expected no rows");
    run("all.toml", file("off", "select where false"), &[]).assert_finding("set", "");
}

#[test]
fn answers_that_cannot_be_judged_warn() {
    let keys = "workload = [{ name = 'c', request = { redis = 'incr id', expect = '(?<id>.+)' }, \
                verify.command = 'test {id} -lt 99' }]";
    with_worker("unjudged.toml", keys, "sleep 2; r del id").assert_fails_with(&["got the same ID"]);
    let keys = "invariants = [{ id = 'INV_001', title = 'time', query = { command = 'date +%S', expect = '(0[^3])' }, min = 0 }]";
    with_worker("unjudged.toml", keys, "true").assert_fails_with(&["INV_001 did not judge an answer"]);
    let keys = keys.replace("'date +%S'", "['sh', '-c', 'date +%S | grep -v 3']");
    with_worker("unjudged.toml", &keys, "true").assert_fails_with(&["did not judge an answer: exit status: 1"]);
    let keys = "invariants = [{ id = 'INV_001', title = 'short', query.redis = 'llen list', max = 0 }]";
    with_worker("unjudged.toml", keys, "sleep 2; r set list text ex 2").assert_fails_with(&["an answer: WRONGTYPE"]);
}

#[test]
fn invariant_asks_each_of_its_machines() {
    for (machines, finding) in [("'db'", ""), ("'db', 'worker'", "INV_001")] {
        let query = format!("{{ command = 'echo {{machine}}', machines = [{machines}] }}");
        let keys = format!("invariants = [{{ id = 'INV_001', title = 'name', query = {query}, equals = 'db' }}]");
        with_worker("each.toml", &keys, "true").assert_finding(finding, "returned `worker`");
    }
}
