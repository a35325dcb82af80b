//! `--deployment`: existing tests against the machines of an experiment file.

use crate::{Ran, User};

pub(crate) const MANIFEST: &str = "[package]\nname = 'api'\nedition = '2024'\n[workspace]
    [package.metadata.tumult.test]
    deployment = 'stack.toml'
    overrides = [{ filter = 'keeps', must-pass = true }]";

pub(crate) const STACK: &str = "title = 'stack'
    machines = [{ name = 'app', command = 'redis-server --port 7000 --protected-mode no', ready.port = 7000 }]
    [[invariants]]
    id = 'STOCK'
    title = 'nothing is oversold'
    query.command = ['redis-cli', '-h', 'app', '-p', '7000', 'incrby', 'stock', '0']
    min = 0
    holds = 'at-end'";

fn test(user: &User, options: &str) -> Ran {
    user.run(&format!("cd api && cargo tumult test {options}"))
}

#[test]
fn test_is_judged_by_its_assertions_and_by_the_invariants_of_the_file() {
    let user = User::new("deployment checks");
    test(&user, "--seeds 2 --strict keeps").has(0, &["1 passed"]);
    test(&user, "--seeds 1 overdraws").has(1, &["STOCK nothing is oversold"]);
    let found = test(&user, "--seeds 1 --server-fault 'at 1s kill app for 1s' keeps");
    found.has(1, &["the value is gone"]);
    user.run(&format!("cd api && {}", found.line("REPLAY "))).has(1, &["the value is gone"]);
}

#[test]
fn search_reaches_the_machines_of_the_file_and_a_stored_setting_makes_failures_count() {
    let user = User::new("deployment search");
    test(&user, "--search requests keeps").has(1, &["1 fragile", "the value is gone", "kill app"]);
}

#[test]
fn test_without_requests_has_not_passed_a_search() {
    let user = User::new("deployment idle");
    test(&user, "--search requests needs_no").has(1, &["1 without requests", "no test has sent one"]);
    assert!(user.read("out/junit.xml").contains(r#"<skipped message="the test sends no request"/>"#));
}

#[test]
fn program_gets_the_same_deployment() {
    let user = User::new("deployment exec");
    let exec = |command: &str| {
        user.run(&format!("cargo tumult exec --seeds 1 --deployment api/stack.toml -- redis-cli -p 7000 {command}"))
    };
    exec("incr stock").has(0, &["1 passed"]);
    exec("decr stock").has(1, &["STOCK"]);
    exec("-e nonsense").has(1, &["the test must pass"]);
}

#[test]
fn crash_before_any_fault_ends_the_run_unless_the_command_allows_it() {
    let user = User::new("deployment crash");
    let file = "title = 'crash'\nmachines = [{ name = 'app', command = ['sh', '-c', 'sleep 1; exit 3'] }]";
    std::fs::create_dir_all(&user.0).unwrap();
    std::fs::write(user.0.join("crash.toml"), file).unwrap();
    let exec = |options: &str| {
        user.run(&format!("cargo tumult exec --seeds 1 --deployment \"$OWN/crash.toml\" {options} sleep 5"))
    };
    exec("").has(1, &["app ended by exit(3) before any fault"]);
    exec("--allow crashes").has(0, &["1 passed"]);
}

#[test]
fn invalid_deployment_is_refused_with_a_fix() {
    let user = User::new("deployment invalid");
    for (line, fix) in [
        ("exec --deployment nowhere.toml true", "pass the path of an experiment file"),
        ("exec --deployment api/stack.toml --server redis true", "remove `--server`"),
        ("exec --deployment api/stack.toml --server-fault 'at 1s kill ap' true", "`at 1s kill ap`: there is no"),
    ] {
        user.run(&format!("cargo tumult {line}")).has(1, &[fix]);
    }
    user.run("cargo tumult crash --deployment api/stack.toml --check true true").has(2, &["`crash` has one machine"]);
}

#[test]
fn program_must_pass_after_an_interrupted_startup() {
    let user = User::new("deployment startup");
    let exec = |command: &str| {
        let file = format!(
            r#"title = "start"
            servers = [{{ name = "db", kind = "redis" }}]
            machines = [{{ name = "fill", command = "redis-cli -e -h db {command}", one_off = true }}]"#
        );
        user.run(&format!("echo '{file}' > start.toml"));
        crate::requests::search(&user, "--deployment start.toml --focus startup", "test $($CLI -h db get n) = 1")
    };
    exec("set n 1").has(0, &["1 passed"]);
    exec("incr n").has(1, &["the test must pass", "during startup"]);
    exec("eval \\\"redis.call([[xadd]], [[log]], 1, 1, 1) redis.call([[set]], [[n]], 1)\\\" 0")
        .has(1, &["fill cannot start again"]);
}
