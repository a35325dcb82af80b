//! The cases of `search = "auto"`, and its end when the time runs out.

use std::io::{BufRead, BufReader};
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};

use crate::auto::{FAIL_FAST, assert_clean, cases, findings, notes, search};
use crate::{Ran, changed, command, folder_with, operations, races, run, run_in};

/// The search ends after one case, however slow the machine is.
const BRIEFLY: [(&str, &str); 4] =
    [("TUMULT_TIME", "1ms"), ("TUMULT_PATIENCE", "10m"), ("TUMULT_JOBS", "1"), ("TUMULT_SEARCH", "auto")];

/// Returns the sum of some `columns` of the coverage, for one part and for the work whose name has a prefix.
fn count(ran: &Ran, (part, work): (&str, &str), columns: &[&str]) -> u64 {
    let findings = findings(ran);
    let rows = findings["coverage"].as_array().expect(&ran.report).iter();
    let rows = rows.filter(|row| row["part"] == part && row["work"].as_str().unwrap().starts_with(work));
    rows.flat_map(|row| columns.iter().map(|column| row[column].as_u64().unwrap())).sum()
}

/// Returns the number of cases in the first pass of a search that has not got beyond it.
fn first_pass(ran: &Ran, part: &str, work: &str) -> u64 {
    count(ran, (part, work), &["tried", "first_pass_left"])
}

#[test]
fn each_write_gets_each_basic_fault_once() {
    let ran = search(&notes(""), &BRIEFLY);
    let of = |work| ["requests", "crash-points", "operations"].map(|part| first_pass(&ran, part, work));
    assert_eq!([of("POST "), of("PUT "), of("GET ")], [[3, 4, 1], [3, 4, 1], [0, 0, 1]], "{}", findings(&ran));

    let share = |shard| search(&notes(""), &[&BRIEFLY[..], &[("TUMULT_SHARD", shard)]].concat());
    let shares = ["1/2", "2/2"].map(|shard| cases(&share(shard), "planned"));
    assert!(shares[0].abs_diff(shares[1]) <= 1 && shares[0] + shares[1] == cases(&ran, "planned"), "{shares:?}");
}

#[test]
fn each_write_of_concurrent_flows_races_with_its_copy() {
    let text = changed(&races::file("order/{n}", ""), "search = 'races'", "");
    let text = changed(&text, "title = 'races'", "title = 'notes'");
    let other = "{ name = 'visitor', request = [{ http = 'http://web:8000/register/{n}', method = 'POST' }] }";
    let ran = search(&changed(&text, "workload = [", &format!("workload = [{other}, ")), &BRIEFLY);
    let copies = ["POST /order/", "POST /register/"].map(|work| first_pass(&ran, "races", work));
    // Both are held at their write and at their commit, and the second also at its read. Each also arrives with its copy.
    assert_eq!(copies, [2 + 1, 3 + 1], "{}", findings(&ran));
}

/// Asserts that a search stops at a finding with these `parts`, before it has completed its first pass.
#[track_caller]
fn assert_first_pass_finds(text: &str, parts: (&str, &str)) {
    let ran = search(text, &[FAIL_FAST]);
    ran.assert_finding(parts.0, parts.1);
    assert!(cases(&ran, "first_pass_left") > 0, "{}", findings(&ran));
}

#[test]
fn kill_comes_between_the_commits_of_one_request() {
    assert_first_pass_finds(
        &(String::from("random_faults.kinds = ['kill']\n") + &notes("clears counts")),
        ("is left half done", "PUT /"),
    );
    assert_clean(&search(&notes("counts"), &[]));
}

#[test]
fn write_fails_before_it_arrives() {
    assert_first_pass_finds(&operations::file("swallows", ""), ("LOST_EFFECT", "the connection breaks before"));
}

#[test]
fn synced_append_is_torn() {
    assert_first_pass_finds(&notes("history"), ("NO_RECOVERY", "a record is torn"));
    assert_clean(&search(&notes("history lenient"), &[]));
}

#[test]
fn insertion_races_although_an_update_of_its_table_follows() {
    let text = changed(&races::file("sign_up/{n}", ""), "search = 'races'", "spare = ['db', 'web']");
    let text = changed(&text, "title = 'races'", "title = 'notes'");
    // The insertion, the update, the last commit, the read, and the arrival.
    assert_eq!(first_pass(&search(&text, &BRIEFLY), "races", "POST /sign_up/"), 5);
}

#[test]
fn client_disconnects_before_and_during_the_commit_of_its_request() {
    let text = changed(&races::file("order/{n}", ""), "search = 'races'", "spare = ['db', 'web']");
    let ran = search(&changed(&text, "title = 'races'", "title = 'notes'"), &BRIEFLY);
    // The others lose the commit, its reply, and the reply to the request.
    assert_eq!(first_pass(&ran, "requests", "POST /order/"), 2 + 3, "{}", findings(&ran));
}

#[test]
fn write_races_with_the_one_that_it_makes_fail() {
    let text = changed(&races::file("redeem/{n}", ""), "search = 'races'", "spare = ['db', 'web']");
    let text = changed(&text, "title = 'races'", "title = 'notes'");
    let refused = "{ http = 'http://web:8000/redeem/{n}', method = 'POST', headers.Device = 'other', status = 409 }";
    let races = [text.clone(), changed(&text, "'POST' }]", &format!("'POST' }}, {refused}]"))]
        .map(|text| first_pass(&search(&text, &BRIEFLY), "races", "POST /redeem/"));
    // It is held at its update, its commit and its read. Only a copy also arrives with it.
    assert_eq!(races, [3 + 1, 2 * 3 + 1]);
}

/// Returns the number of request faults in the first pass of a worker that keeps sending a `statement`.
fn faults_of_worker(statement: &str) -> u64 {
    faults_among("'worker'", statement)
}

fn faults_among(workers: &str, statement: &str) -> u64 {
    let text = format!(
        r#"title = 'notes'
        phases = {{ warmup = '0s', baseline = '2s', during = '3s' }}
        servers = [{{ name = 'db', kind = 'postgres', sql = 'CREATE TABLE jobs (n int, done bool); {FUNCTION}' }}]
        workload = [{{ name = 'user', every = '1s', request.sql = 'INSERT INTO jobs VALUES ({{n}}, false)' }}]
        [[machines]]
        name = {workers}
        restart = 'always'
        command = ['sh', '-c', 'echo "$0" | psql -h db -U postgres', '{statement} \watch 0.3']"#
    );
    first_pass(&search(&text, &BRIEFLY), "requests", "the work of worker")
}

const FUNCTION: &str = "CREATE TABLE beats (n int); CREATE FUNCTION beat() RETURNS void AS $$ INSERT INTO beats VALUES (1) $$ LANGUAGE sql";

#[test]
fn poll_that_takes_a_job_counts_beside_one_that_finds_none() {
    assert_eq!(faults_of_worker("UPDATE jobs SET done = true WHERE NOT done"), 1 + 2 * 3);
}

#[test]
fn worker_stalls_if_it_has_a_peer() {
    assert_eq!(faults_among("['worker', 'peer']", "SELECT beat()"), 4 + 1);
}

#[test]
fn query_counts_as_a_write_if_its_server_syncs() {
    assert_eq!(["SELECT beat()", "SELECT now()"].map(faults_of_worker), [4, 0]);
}

#[test]
fn running_out_of_time_passes_only_after_the_first_pass() {
    let variables = [&BRIEFLY[..], &[("TUMULT_SHARD", "1/5")]].concat();
    let (mut ran, mut tried) = (run("auto-resumed.toml", notes(""), &variables), 1);
    while cases(&ran, "first_pass_left") > 0 {
        ran.assert_fails_with(&["inconclusive: ", "of the first pass, and the rest needs about ", "run it again"]);
        assert_eq!(cases(&ran, "tried"), tried);
        (ran, tried) = (run_in(ran.folder, "auto-resumed.toml", &variables), tried + 1);
    }
    assert_clean(&ran);
    assert!(tried > 1 && ran.report.contains("continue with the remaining"), "{}", ran.report);
}

/// The search keeps the settings of a thousand runs, and its check of determinism must repeat one of those.
#[test]
fn long_search_passes() {
    let text = "title = 'notes'\n[[machines]]\nname = 'web'\ncommand = 'sleep 999'\n";
    let ran = search(text, &[("TUMULT_SEEDS", "1100")]);
    assert!(ran.code == 0 && cases(&ran, "tried") > 1000, "{}", ran.report);
}

#[test]
fn time_limit_ends_a_run_and_gives_no_pass() {
    let ran = search(&notes("busy"), &[("TUMULT_TIME", "1ms")]);
    ran.assert_fails_with(&["inconclusive: ", "before the search had finished a case; allow more time"]);
}

/// It sends no `SIGINT`, which the background jobs of a shell ignore.
#[test]
fn signal_prints_the_findings_so_far() {
    let (name, variables) = ("auto-signal.toml", [("TUMULT_SEARCH", "auto"), ("TUMULT_TIME", "1h")]);
    let mut command = command(&folder_with(name, notes("unsynced")), name, &variables);
    let mut search = command.stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(search.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.any(|line| line.contains("REPLAY: ")));
    assert!(Command::new("sh").args(["-c", &format!("kill {}", search.id())]).status().unwrap().success());
    let rest = lines.collect::<Vec<_>>().join("\n");
    assert!(rest.contains("interrupted after ") && rest.contains("STORY"), "{rest}");
    assert_eq!(search.wait().unwrap().signal(), Some(15));
}

#[test]
fn attributes_of_a_removed_file_are_no_crash_points() {
    let points = |options| count(&search(&notes(options), &BRIEFLY), ("crash-points", ""), &["planned"]);
    let usual = points("");
    assert!(points("heartbeat removed") == usual && points("heartbeat") > usual);
}

#[test]
fn faults_begin_after_two_passes_unless_the_file_needs_a_baseline() {
    let file = |options, phases| changed(&notes(options), "warmup = '0s', baseline = '3s', ", phases);
    let seconds = |text: &str| {
        let journal = search(text, &BRIEFLY).journal(1);
        let post = &journal.phases[2];
        [journal.phases[0].ended_at_ns - journal.started_at_ns, post.ended_at_ns - post.started_at_ns]
            .map(|ns| ns / 1_000_000_000)
    };
    assert_eq!(seconds(&file("", "")), [2, 10]);
    assert_eq!(seconds(&file("", "warmup = '5s', ")), [15, 10]);
    let checked = file("", "") + "[[hypotheses]]\ntitle = 'it works'\nof = 'user'\nwhen = ['before']\nmin = 1\n";
    assert_eq!(seconds(&checked), [15, 10]);

    search(&file("unsynced", ""), &[("TUMULT_FAIL_FAST", "1")]).assert_finding("LOST_EFFECT", "power-");
    assert_clean(&search(&file("", ""), &[]));
}
