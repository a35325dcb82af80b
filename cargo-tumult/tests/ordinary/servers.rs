//! Tests and programs with real servers, which must be in `PATH`: `scripts/setup/servers.sh redis postgres`.

use crate::starts::hashes;
use crate::{Ran, User};

pub(crate) const MANIFEST: &str = "[package]\nname = 'cache'\nedition = '2024'\n[workspace]
    [[package.metadata.tumult.test.overrides]]
    filter = 'stored'
    clock-read = '1ms'
    servers = [{ kind = 'redis', port = 7000 }]
    machines = [
        { name = 'fill', command = 'redis-cli -p 7000 set n 7', one_off = true },
        { name = 'other', command = 'redis-server --port 7001', ready.port = 7001 },
    ]
    [[package.metadata.tumult.test.overrides]]
    filter = 'outlives'
    machines = [{ name = 'worker', command = 'timeout 1 sleep 9' }]";

/// Without `--no-native`, these tests could reach a real Redis.
fn test(user: &User, options: &str) -> Ran {
    user.run(&format!("cd cache && TUMULT_PATIENCE=5m cargo tumult test --no-native {options}"))
}

#[test]
fn each_seed_has_a_clean_server_which_tests_share_only_together() {
    test(&User::new("servers clean"), "--server redis --seeds 4 counts").has(1, &["2 passed", "together"]);
}

#[test]
fn tests_share_the_start_of_their_servers_which_changes_no_run() {
    let user = User::new("servers shared");
    let run = |budget: &str| {
        let test = "cargo tumult test --server redis --seeds 3 -j1 --no-vary tests --verbose counts skips";
        user.run(&format!("cd cache && TUMULT_TRACE=hash TUMULT_SNAPSHOTS={budget} {test}"))
    };
    let (shared, from_scratch) = (run("1GiB"), run("off"));
    shared.has(0, &["3 passed", "2 of 3 runs continued from a snapshot", "3 of 3 runs continued from a snapshot"]);
    assert!(hashes(&shared).len() >= 9);
    assert_eq!(hashes(&shared), hashes(&from_scratch));
}

#[test]
fn test_that_shares_a_server_may_have_a_secret_in_its_name() {
    test(&User::new("servers names"), "--server redis --env PASSWORD=itself --seeds 1 -j1 counts_too skips")
        .has(0, &["skips_itself: passed", "2 passed"]);
}

#[test]
fn race_through_a_server_is_replayed_and_pinned() {
    let user = User::new("servers race");
    let found = test(&user, "--server redis --seeds 60 races");
    found.has(1, &["1 flaky"]);
    user.run(&format!("cd cache && {}", found.line("REPLAY "))).has(1, &["fails with seed"]);
    user.run(&format!("cd cache && {}", found.pin())).has(0, &["pinned in "]);
    test(&user, "--server redis --seeds 1 races").has(1, &[", pinned in "]);
}

#[test]
fn absent_server_is_named() {
    let user = User::new("servers absent");
    test(&user, "--seeds 1 counts_first").has(1, &["MISSING a server at port 6379 of localhost: `--server redis`"]);
    test(&user, "--seeds 1 --strict skips").has(1, &["may skip its work; add `--server redis`"]);
    test(&user, "--seeds 1 --strict skips --server redis").has(0, &["1 passed"]);
    test(&user, "skips --server reddis").has(1, &["invalid `--server reddis`: expected one of postgres"]);
    user.run("t=$(command -v tumult); PATH= $t exec --server redis /bin/true").has(1, &["apt install redis-server"]);
}

#[test]
fn faults_reach_a_server_whose_timers_hide_no_hang() {
    let user = User::new("servers faults");
    test(&user, "--server redis --server-fault 'at 0s kill redis' --seeds 1 counts_first").has(1, &["refused"]);
    test(&user, "--server redis --seeds 1 waits_forever").has(1, &["has not finished at 300."]);
}

#[test]
fn manifest_stores_servers_and_commands() {
    test(&User::new("servers stored"), "--seeds 3 --strict stored").has(0, &["1 passed"]);
}

#[test]
fn url_chooses_the_login() {
    let user = User::new("servers login");
    let exec = |options: &str| {
        let query = "psql -Atc 'select user, current_database()'";
        user.run(&format!(
            "cargo tumult exec --seed 1 --server postgres://my-app:s%27t@localhost:5433/Shop {options} -- {query}"
        ))
    };
    assert_eq!(exec("").has(0, &[]).stdout, "my-app|Shop\n");
    exec("--env PGPASSWORD=wrong").has(1, &["password authentication failed"]);
}

#[test]
fn redis_accepts_the_login_of_its_url() {
    let user = User::new("servers redis login");
    let exec = |server: &str, client: &str| {
        user.run(&format!("cargo tumult exec --seed 1 --server {server} -- redis-cli -u {client} client info"))
    };
    for (url, parts) in [
        ("redis://default:pw@localhost", ["user=default", "db=0"]),
        ("redis://app:e%CC%81%22%20@localhost/20", ["user=app", "db=20"]),
    ] {
        exec(url, url).has(0, &parts);
    }
    assert!(exec("redis://app:pw@localhost", "redis://app:other@localhost").text.contains("WRONGPASS"));
}

#[test]
fn valkey_stands_in_for_a_missing_redis() {
    let link = r#"mkdir -p "$OWN/bin" && ln -s "$(command -v redis-server)" "$OWN/bin/valkey-server""#;
    let exec =
        r#"t=$(command -v tumult) c=$(command -v redis-cli); PATH="$OWN/bin" $t exec --seed 1 --server redis $c ping"#;
    User::new("servers valkey").run(&format!("{link}; {exec}")).has(0, &["PONG"]);
}

#[test]
fn unnoticed_crashes_servers_and_faults_warn() {
    let user = User::new("servers unnoticed");
    test(&user, "--seeds 1 --strict outlives").has(1, &["worker ended by exit(124)"]);
    let exec = |script: &str| {
        let fault = "--server-fault 'at 1s kill redis for 1s'";
        user.run(&format!("cargo tumult exec --seeds 1 --strict --server redis {fault} -- bash -c '{script}'"))
    };
    exec("sleep 3").has(1, &["never connected to a server"]);
    exec("sleep 3; : </dev/tcp/localhost/6379").has(1, &["was over before the first connection"]);
    exec(": </dev/tcp/localhost/6379; sleep 3").has(1, &["nothing connected again"]);
    exec(": </dev/tcp/localhost/6379; sleep 3; : </dev/tcp/localhost/6379").has(0, &["1 passed"]);
}

#[test]
fn unused_server_warns_also_in_merged_results() {
    let user = User::new("servers unused");
    let warning = ["no test connected to a server"];
    test(&user, "--seeds 1 --allow crashes --server redis outlives").has(0, &warning);
    user.run("cd \"$OWN\" && TUMULT_OUT=merged cargo tumult merge --strict out").has(1, &warning);
    test(&user, "--seeds 1 --strict --allow crashes --server redis outlives").has(1, &warning);
}

#[test]
#[cfg(not(feature = "s3"))]
fn s3_names_its_feature() {
    User::new("servers s3").run("cargo tumult exec --server s3 /bin/true").has(1, &["with `--features s3`"]);
}

#[test]
#[cfg(feature = "s3")]
fn s3_has_its_buckets_variables_and_faults() {
    let user = User::new("servers s3");
    let exec = |options: &str| {
        // The condition fails if an earlier seed has left its object.
        let put = r#"curl -fsS -X PUT -H "if-none-match: *" -d spice $AWS_ENDPOINT_URL/books/dune"#;
        let get = "curl -fsS localhost:9000/books/dune | grep spice";
        user.run(&format!("cargo tumult exec --strict --seeds 3 {options} -- sh -c '{put} && {get}'"))
    };
    exec("--server s3://localhost/books").has(0, &["1 passed"]);
    exec("--server s3://books").has(0, &["1 passed"]);
    exec("--server s3").has(1, &["returned error: 404"]);
    exec("--server s3://books --server-fault 'at 0s rule s3.slow-down'").has(1, &["returned error: 503"]);
    exec("--server s3://books --server-fault 'at 0s rule s3.slowdown'").has(1, &["`s3.slowdown`", "s3.slow-down"]);
}
