//! `--search requests`, with real servers as in `servers`.

use crate::{Ran, User};

/// Searches a script, in which `$CLI` is the client of the server.
pub(crate) fn search(user: &User, options: &str, script: &str) -> Ran {
    let program = if options.contains("postgres") { "psql" } else { "redis-cli" };
    let client = format!("CLI=$(realpath $(command -v {program}))");
    user.run(&format!("{client}; TUMULT_WATCHDOG=1h,1s cargo tumult exec --search requests --env CLI=$CLI --folder ${{CLI%/bin/*}} {options} -- sh -c '{script}'"))
}

/// Searches a script whose `write` must change a column from 0 to 1, and is retried after an error.
fn search_write(user: &User, write: &str) -> Ran {
    let write = format!(r#"$CLI -c "{write}" >/dev/null"#);
    let script =
        format!(r#"$CLI -c "create table t as select 0 as n"; {write} || {write}; [ $($CLI -Atc "table t") = 1 ]"#);
    search(user, "--server postgres", &script)
}

#[test]
fn retry_is_a_finding_only_if_it_repeats_an_effect() {
    let user = User::new("requests retry");
    let retried = |command: &str| {
        search(&user, "--server redis", &format!("timeout 1 $CLI {command} || {{ sleep 3; $CLI {command}; }}"))
    };
    retried("set n 1").has(0, &["1 passed", "checked: 3 retried writes"]);
    let found = retried("incr n");
    found.has(1, &["1 fragile", "`incr n` took effect 2 times instead of 1", "trigger: on reply \"incr n\""]);
    found.has(1, &["incr n => 2 ** again **"]);
    user.run(found.line("REPLAY ")).has(1, &["DUPLICATED"]);
    user.run(found.pin()).has(0, &["pinned in "]);
    retried("incr n").has(1, &[", pinned in "]);
}

#[test]
fn former_id_of_a_duplicate_works_in_allowances_and_earlier_results() {
    let user = User::new("requests former ID");
    let retried = |options: &str| {
        search(&user, &format!("--server redis {options}"), "timeout 1 $CLI incr n || { sleep 3; $CLI incr n; }")
    };
    retried("--strict --allow 'violations: DUPLICATE a retry must not'").has(0, &["1 passed"]);
    let merge = r#"cargo tumult merge "$TUMULT_OUT" --output "$OWN/merged""#;
    retried("").has(1, &["DUPLICATED a retry must not"]);
    user.run(&format!(r#"{merge}; sed -i s/DUPLICATED/DUPLICATE/ "$OWN/merged/merged.json""#)).has(0, &[]);
    retried("").has(1, &[]);
    user.run(merge).has(1, &[]);
    let merged: serde_json::Value = serde_json::from_str(&user.read("merged/merged.json")).unwrap();
    let [failure] = &merged["failures"].as_array().unwrap()[..] else { panic!("{merged}") };
    assert!(failure["signature"].as_str().unwrap().ends_with("DUPLICATED") && failure["since"] == "known", "{failure}");
}

#[test]
fn injected_error_is_no_finding_and_a_missing_timeout_is_a_note() {
    let user = User::new("requests errors");
    search(&user, "--server redis --strict", "timeout 1 $CLI incr n").has(0, &["1 passed"]);
    search(&user, "--server redis --strict", "$CLI incr n")
        .has(0, &["note: timeouts are missing in 1 test", "no timeout ends a wait of 65s", "incr n"]);
    search(&user, "--server redis", "false").has(1, &["1 always failing"]);
    search(&user, "", "true").has(1, &["add `--server`"]);
}

#[test]
fn connection_that_is_reused_within_its_transaction_is_a_finding() {
    let user = User::new("requests transaction");
    // The script gives up its transaction if the reply takes a second.
    let giving_up = |clean_up: &str| {
        let wait = |file: &str| format!("for n in 1 2; do [ -e {file} ] || sleep 0.5; done; [ -e {file} ]");
        let (connect, begin) = (wait("/tmp/a"), wait("/tmp/b"));
        let script = format!(
            r#"{{ echo "\\! touch /tmp/a"; {connect}; echo "BEGIN; \\! touch /tmp/b"; {begin} && echo "COMMIT;" || echo "{clean_up}"; echo "SELECT now();"; }} | $CLI"#
        );
        search(&user, "--server postgres", &script)
    };
    giving_up("ROLLBACK;").has(0, &["1 passed"]);
    giving_up("").has(1, &["`Query SELECT now();` ran within a transaction"]);
}

#[test]
fn rejected_commit_is_rolled_back_and_its_session_continues() {
    let user = User::new("requests reject");
    for (level, rows) in [("serializable", "0\n"), ("read committed", "1\n")] {
        let ran = user.run(&format!(
            "cargo tumult exec --seed 1 --server postgres --server-fault 'on request \"commit\" reject program' -- psql -qAt \
             -c 'create table t ()' -c 'begin isolation level {level}' -c 'insert into t default values' -c commit \
             -c 'select count(*) from t'"
        ));
        assert_eq!(ran.has(0, if rows == "0\n" { &["could not serialize"] } else { &[] }).stdout, rows);
    }
}

#[test]
fn test_that_notices_the_second_effect_is_a_finding_unless_that_is_allowed() {
    let user = User::new("requests noticed");
    let script = "for n in 1 2 3; do [ $(timeout 1 $CLI incr n || timeout 0.5 $CLI incr n) = $n ] || exit 1; done";
    search(&user, "--server redis", script).has(1, &["`incr n` ran twice"]);
    search(&user, "--server redis --allow 'violations: incr n'", script).has(0, &["1 passed"]);
}

#[test]
fn error_path_that_the_simulation_cannot_finish_does_not_pass() {
    let user = User::new("requests limits");
    let on_error = |script: &str| search(&user, "--server redis", &format!("timeout 1 $CLI incr n || {script}"));
    on_error(r#"perl -e "syscall(39)""#).has(0, &["1 passed"]);
    on_error(r#"perl -e "syscall(216)""#).has(1, &["inconclusive", "could not be checked", "`remap_file_pages`"]);
    // The test itself has not failed after this retry.
    on_error(r#"[ $($CLI incr n) = 1 ] || perl -e "syscall(216)"; $CLI incr n; $CLI incr n"#)
        .has(1, &["1 inconclusive"]);
    // A loop that changes nothing counts as a wait, which a fast machine gets through before the watchdog fires.
    on_error("while :; do n=$((n + 1)); done").has(1, &["inconclusive", "could not be checked", "TUMULT_WATCHDOG"]);
}

#[test]
fn retried_update_is_judged_by_the_data_that_it_changes() {
    let user = User::new("requests update");
    let setting = |value: &str| search_write(&user, &format!("update t set n = {value}"));
    setting("greatest(n, 1)").has(0, &["1 passed"]);
    search_write(&user, "begin; update t set n = n + 1; commit").has(1, &["from (n=1) to (n=2)"]);
    setting("coalesce(n, 0) + 1").has(1, &["coalesce(n, 0) + 1` took effect", "from (n=1) to (n=2)"]);
}

#[test]
fn reply_in_pieces_is_lost_after_its_commit() {
    // The server sends the notice of the first statement at once, and would abort if it could not send the rows.
    let write = "drop table if exists u; select pg_sleep(0.1); select generate_series(1, 2000); update t set n = n + 1";
    search_write(&User::new("requests pieces"), write).has(1, &["took effect 2 times", "ReadyForQuery"]);
}

#[test]
fn each_repeated_write_is_a_cause_of_its_own() {
    let script = "for key in sent paid; do $CLI incr $key || $CLI incr $key; done";
    search(&User::new("requests causes"), "--server redis", script)
        .has(1, &["cause 2 of 2", "`incr sent` took effect", "`incr paid` took effect"]);
}

#[test]
fn effect_of_a_trigger_counts_although_the_test_cleans_up() {
    let user = User::new("requests trigger");
    let logging = |change: &str| {
        let body = format!(r"\$\$ begin update log set {change}; return null; end \$\$");
        let script = format!(
            r#"$CLI -c "create table t (n int); create table log as select 0 as n, now() as at;
            create function f() returns trigger language plpgsql as {body}; create trigger g after update on t execute function f()";
            $CLI -c "update t set n = 1" || $CLI -c "update t set n = 1"; $CLI -c "drop table log""#
        );
        search(&user, "--server postgres", &script)
    };
    logging("at = now()").has(0, &["checked: 1 retried write "]);
    logging("n = n + 1").has(1, &["the retry changed `log` from (n=1) to (n=2)"]);
}

#[test]
fn retry_that_cannot_be_checked_fails_a_strict_test() {
    let script = r#"$CLI -c "create table t as select generate_series(0, 50000) as n";
        $CLI -c "update t set n = n - 1 where n < 1" || $CLI -c "update t set n = n - 1 where n < 1""#;
    search(&User::new("requests unchecked"), "--server postgres --strict --allow missing-timeouts", script)
        .has(1, &["was sent again, but", "unchecked-retries"]);
}

#[test]
fn write_that_may_be_a_retry_is_a_warning() {
    let user = User::new("requests unclear");
    let strict = |script| search(&user, "--server redis --strict --allow missing-timeouts", script);
    strict("$CLI rpush ids abc || $CLI rpush ids xyz").has(1, &["unchecked-retries"]);
    strict(r#"$CLI rpush q a b; while [ "$($CLI lpop q || $CLI lpop q)" ]; do :; done"#).has(1, &["unchecked-retries"]);
    strict("$CLI rpush q a b; $CLI lpop q; $CLI lpop q").has(0, &["checked: 0 retried writes"]);
}

#[test]
fn write_that_catches_up_after_a_late_reply_is_no_retry() {
    let user = User::new("requests pool");
    // It counts once a minute, each time with another connection.
    let counting = |patience: u32| {
        let ask = |socket: u32, command: &str| format!("echo {command} >&{socket} && read -t {patience} <&{socket}");
        let (first, ping, second) = (ask(3, "incr n"), ask(3, "ping"), ask(4, "incr n"));
        let connect = "exec 3<>/dev/tcp/localhost/6379 4<>/dev/tcp/localhost/6379";
        let script = format!("{connect}; {first} && {ping}; [ $SECONDS -lt 60 ] || {{ {second}; }}");
        user.run(&format!("cargo tumult exec --search requests --server redis -- bash -c '{script}'"))
    };
    counting(99).has(0, &["1 passed"]);
    counting(61).has(1, &["`incr n` took effect 2 times"]);
}

#[test]
fn acknowledged_write_that_a_retry_repeats_is_a_warning_unless_it_is_idempotent() {
    let user = User::new("requests earlier");
    let starting_over = |write: &str| {
        let script = format!("for attempt in 1 2; do $CLI {write} || exit 0; $CLI del cache && break; done");
        search(&user, "--server redis --strict --allow missing-timeouts", &script)
    };
    starting_over("incr n").has(1, &["`incr n` was sent again, but only a later request had failed"]);
    starting_over("set n 1").has(0, &["1 passed"]);
}
