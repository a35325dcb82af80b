//! Files that search: ready servers and workloads, random faults, crash points, upgrades, and settings of disks and links.

use tumult_sim::journal::Phase;

use crate::{REDIS, WEB_STORE, changed, run};

const SET: &str = r#"title = "redis keeps its set"
seeds = 4
random_faults = { kinds = "power-loss", every = "500ms", lasting = ["100ms", "200ms"] }
consistency = [{ workload = "set", of = "db", duration = "2s" }]

[[servers]]
name = "db"
kind = "redis"
repair_at_start = true
options = { appendonly = "yes", appendfsync = "always" }
"#;

#[test]
fn random_faults_find_the_losses_of_a_ready_server() {
    let passed = run("set.toml", SET, &[]);
    assert_eq!(passed.code, 0, "{}", passed.report);
    let lossy = changed(SET, "\"always\"", "\"no\"");
    let found = run("lossy-set.toml", &lossy, &[]);
    found.assert_fails_with(&["lost-element   lossy-set.toml", "power-loss db"]);
    assert!(!found.report.contains("`sim.") && !found.report.contains("tumult-servers"), "{}", found.report);
    let token = found.line("REPLAY").split(' ').find(|word| word.starts_with("tm1:")).unwrap();
    run("lossy-set.toml", &lossy, &[("TUMULT_REPLAY", token)]).assert_fails_with(&["lost-element"]);
}

#[test]
fn strategy_as_a_key_gives_the_runs_of_the_option() {
    let covered = |key: &str, option: &str| {
        let ran = run("strategy.toml", format!("{key}\n{SET}"), &[("TUMULT_SEARCH", option)]);
        ran.assert_finding("", "");
        let summary = std::fs::read_dir(ran.folder.join("out/experiment-files")).unwrap().next().unwrap().unwrap();
        let summary = std::fs::read(summary.path().join("summary.json")).unwrap();
        serde_json::from_slice::<serde_json::Value>(&summary).unwrap()["obligations"].take()
    };
    let guided = covered("search = 'guided'", "");
    assert_eq!(guided, covered("search = 'seeds'", "guided"));
    assert_ne!(guided, covered("search = 'seeds'", ""));

    let refused = |text: &str, reason: &str| {
        let ran = run("strategy.toml", format!("search = 'guided'\n{text}"), &[]);
        assert!(ran.code == 2 && ran.report.contains(reason), "{}", ran.report);
    };
    refused(&changed(SET, "consistency", "# consistency"), "the experiment checks nothing");
    refused(&changed(SET, "seeds = 4\nrandom_faults", "crash_states = 2\n#"), "select different searches");
}

#[test]
fn crash_points_of_a_ready_server_name_the_missing_sync() {
    let text = changed(SET, "seeds = 4\nrandom_faults", "crash_states = 2\n# random_faults");
    let text = changed(&text, "duration = \"2s\"", "duration = \"100ms\", clients = 1, min_writes = 2");
    let passed = run("points.toml", &text, &[]);
    assert!(passed.code == 0 && passed.report.contains("no counterexample in"), "{}", passed.report);
    let found = run("lossy-points.toml", changed(&text, "\"always\"", "\"no\""), &[]);
    found.assert_fails_with(&["lost-element", "missing a sync of /data/"]);
}

#[test]
fn commands_of_any_service_give_the_same_verdicts() {
    let commands = "of = 'db', pause = '200ms', clients = 1, min_writes = 3, \
                    commands = { add = 'redis-cli -e -h {host} sadd s {element}', read = 'redis-cli -e -h {host} smembers s' }";
    let text = changed(SET, "of = \"db\"", commands);
    let text = changed(&text, "seeds = 4\nrandom_faults", "seeds = 1\nfaults = ['at 1.5s power-loss db for 100ms']\n#");
    let passed = run("commands.toml", &text, &[]);
    assert_eq!(passed.code, 0, "{}", passed.report);
    run("lossy-commands.toml", changed(&text, "\"yes\"", "\"no\""), &[]).assert_fails_with(&["lost-element"]);
}

/// Returns a file with these keys for the server in `web_store/`, which has this `defect`.
fn web_store(defect: &str, keys: &str) -> String {
    let machine = format!(
        "{{ name = 'store', command = ['{}', '{defect}'], ready = {{ port = 80, command = 'true' }} }}",
        *WEB_STORE
    );
    format!("title = 'the store keeps its items'\nmachines = [{machine}]\n{keys}\n")
}

const HTTP_SET: &str = "[[consistency]]\nworkload = 'set'\nof = 'store:80'\nclients = 1\nmin_writes = 2\n\
                        duration = '10ms'\nhttp = { add = 'PUT /items/{element}', read = 'GET /items' }";

#[test]
fn http_requests_of_any_service_give_the_same_verdicts() {
    let keys = format!("seeds = 2\nfaults = ['at 900ms power-cycle store losing {{1-99}}']\n{HTTP_SET}");
    let keys = changed(&keys, "10ms", "1s");
    let passed = run("web.toml", web_store("none", &keys), &[]);
    assert_eq!(passed.code, 0, "{}", passed.report);
    run("lossy-web.toml", web_store("items", &keys), &[]).assert_fails_with(&["lost-element   lossy-web.toml"]);
}

#[test]
fn crash_points_of_the_first_start_are_searched_unless_the_file_excludes_them() {
    let keys = format!("crash_states = 2\n{HTTP_SET}");
    for text in [web_store("none", &keys), web_store("format", &format!("crash_first_start = false\n{keys}"))] {
        let passed = run("first-start.toml", text, &[]);
        assert!(passed.code == 0 && passed.report.contains("no counterexample in"), "{}", passed.report);
    }
    let (text, parts) = (web_store("format", &keys), ["store exited with 1 before it was ready", "unknown format"]);
    let found = run("first-start.toml", &text, &[]);
    found.assert_fails_with(&parts);
    found.assert_fails_with(&["missing a sync of /format.new", "it occurs during startup"]);
    let token = found.line("REPLAY").split(' ').find(|word| word.starts_with("tm1:")).unwrap();
    run("first-start.toml", &text, &[("TUMULT_REPLAY", token)]).assert_fails_with(&parts);
}

#[test]
fn crash_points_of_a_file_with_phases_lie_in_the_start_up_and_in_during() {
    let keys = r"crash_states = 2
        phases = { warmup = '0s', baseline = '1s', during = '500ms' }
        hypotheses = [{ title = 'it answers', of = 'items', min = 1, when = ['before', 'after'] }]
        [[workload]]
        name = 'items'
        request = { http = 'http://store/items/{n}', method = 'PUT' }
        verify = { http = 'http://store/items', expect = '\b{n}\b' }";
    let passed = run("phases.toml", web_store("none", keys), &[]);
    // The start-up makes seven changes, and the only item of DURING two. A further point follows each group.
    assert!(passed.code == 0 && passed.report.contains(" at 11 crash points"), "{}", passed.report);
    let found = run("phases.toml", web_store("items", keys), &[]);
    found.assert_fails_with(&["has succeeded, but `verify` fails", "missing a sync of the directory /items"]);
    let journal = found.journal(1);
    assert_eq!((journal.faults.len(), journal.post.unwrap().data_loss_detected), (1, Some(true)));
    run("phases.toml", web_store("format", keys), &[]).assert_fails_with(&["unknown format", "occurs during startup"]);
}

#[test]
fn declaration_that_a_server_refuses_names_its_entry() {
    run("option.toml", changed(SET, "appendonly", "port"), &[])
        .assert_fails_with(&["option.toml: `servers[0]`: cannot set the option `port`"]);
}

/// Returns the experiment with Redis, with these keys instead of its faults.
fn with_keys(keys: &str) -> String {
    let mut table: toml::Table = REDIS.parse().unwrap();
    table.remove("faults");
    table.insert("seeds".into(), 1.into());
    table.extend(keys.parse::<toml::Table>().unwrap());
    table.to_string()
}

#[test]
fn random_faults_of_an_experiment_lie_within_during() {
    let text = with_keys("random_faults = { kinds = 'pause', every = '300ms', lasting = ['10ms', '20ms'] }");
    let journal = run("random.toml", text, &[]).journal(0);
    let during = journal.phases.iter().find(|it| it.phase == Phase::During).unwrap();
    assert!(journal.faults.len() > 2, "{:?}", journal.faults);
    for fault in &journal.faults {
        assert!((during.started_at_ns..=during.ended_at_ns).contains(&fault.planned_epoch_ns.unwrap()), "{fault:?}");
        assert_eq!(fault.targets, ["db"]);
    }
}

#[test]
fn upgrade_starts_the_new_release() {
    let text = |command: &str| {
        let text = with_keys("faults = ['at 1s upgrade db']");
        changed(&text, "[[machines]]\n", &format!("[[machines]]\nupgrade = '{command}'\n"))
    };
    run("upgrade.toml", text("redis-server --protected-mode no --appendonly yes"), &[]).journal(0);
    run("forgetful-upgrade.toml", text("redis-server --protected-mode no"), &[])
        .assert_fails_with(&["LOST_EFFECT", "upgrade db"]);
}

#[test]
fn settings_of_links_and_disks_delay_the_answers() {
    let quick = "[[hypotheses]]\ntitle = 'quick'\nof = 'writes'\nmeasure = 'latency_ms'\nmax = 40\n";
    for (name, keys, is_quick) in [
        ("near.toml", "links = [{ latency = '30ms' }, { between = ['db', 'writes'], latency = '1ms' }]", true),
        ("far.toml", "links = [{ latency = '30ms' }]", false),
        ("slow-disk.toml", "disks = { sync = '100ms' }", false),
    ] {
        let ran = run(name, with_keys(keys) + quick, &[]);
        assert_eq!((ran.code == 0, ran.report.contains("quick")), (is_quick, !is_quick), "{name}: {}", ran.report);
    }
}

#[test]
#[ignore = "needs PostgreSQL and etcd, and takes minutes"]
fn examples_find_their_anomalies_and_their_controls_pass() {
    let postgres = include_str!("../../../../examples/experiments/postgres-write-skew.toml");
    let etcd = include_str!("../../../../examples/experiments/etcd-stale-reads.toml");
    let redis = include_str!("../../../../examples/experiments/redis-sentinel-losses.toml");
    run("postgres.toml", postgres, &[]).assert_fails_with(&["G2-item"]);
    run("etcd.toml", etcd, &[]).assert_fails_with(&["linearizable"]);
    run("sentinel.toml", redis, &[]).assert_fails_with(&["lost-element"]);
    let first_start = include_str!("../../../../examples/experiments/etcd-first-start.toml");
    run("first.toml", first_start, &[]).assert_fails_with(&["db is not ready after 60s", "nothing is lost"]);
    // Only the crash points of a second write put an acknowledged one at risk.
    let two_writes = changed(first_start, "min_writes = 1", "min_writes = 2");
    let later = run("later.toml", changed(&two_writes, "servers = ", "crash_first_start = false\nservers = "), &[]);
    assert_eq!(later.code, 0, "{}", later.report);
    let mariadb = changed(postgres, "\"postgres\"", "\"mariadb\"");
    run("mariadb.toml", mariadb, &[]).assert_fails_with(&["must be serializable"]);
    for control in [
        changed(postgres, "\"repeatable-read\"", "\"serializable\""),
        changed(etcd, "= true", "= false"),
        changed(redis, "of = ", "wait_for_replicas = 2, of = "),
    ] {
        let ran = run("control.toml", control, &[("TUMULT_SEEDS", "200")]);
        assert_eq!(ran.code, 0, "{}", ran.report);
    }
}
