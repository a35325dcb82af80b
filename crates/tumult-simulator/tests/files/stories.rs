//! The reports about an application, `shop.py`: the story of a job, that of wrong data, and tracebacks.

use crate::{Ran, run, run_in};

/// Runs the shop with these faults. Order 7 arrives 250 ms after the start of DURING, and takes 100 ms.
fn shop(name: &str, worker: &str, faults: &[&str]) -> Ran {
    shop_with(
        name,
        worker,
        faults,
        "effects.redis = 'get shipped:{n}'\nclaims = 'at-least-once'\nwithin = '1s'\nsettle = '1s'",
    )
}

fn shop_with(name: &str, worker: &str, faults: &[&str], check: &str) -> Ran {
    let files = format!("files = {{ '/shop.py' = '{}/tests/files/shop.py' }}", env!("CARGO_MANIFEST_DIR"));
    let text = format!(
        "title = 'shop'\nseeds = 1\nphases = {{ warmup = '0s', baseline = '3s', during = '3s' }}\nfaults = {faults:?}\n\
         servers = [{{ name = 'db', kind = 'redis', options = {{ hz = 1, appendonly = 'yes' }} }}]\n\
         [[machines]]\nname = 'worker'\ncommand = 'python3 -S shop.py {worker}'\n{files}\n\
         [[machines]]\nname = 'web'\ncommand = 'python3 -S shop.py web'\n{files}\nready.port = 8000\n\
         [[workload]]\nname = 'orders'\nrequest = {{ http = 'http://web:8000/orders/{{n}}', method = 'POST' }}\n\
         {check}"
    );
    run(name, text, &[])
}

#[test]
fn story_follows_a_job_by_its_own_id_up_to_the_lost_message() {
    let found = shop("story.toml", "worker", &["at 200ms power-loss worker for 100ms"]);
    found.assert_first_screen_has(&[
        "POST /orders/7   => 202",
        "RPUSH jobs 9 ",
        "worker loses power",
        "BLMOVE jobs taken LEFT LEFT 0   => \"9\"   ** its reply is lost **",
        "-         worker -> db   INCR shipped:7",
    ]);
    found.assert_lacks(&["shipped:9", "shipped:6", "get shipped", "POST /orders/8"]);
}

#[test]
fn closest_fault_is_named_and_tried_first() {
    let faults = ["at 0s pause web for 1ms", "at 1300ms kill worker for 10ms", "at 2s kill worker for 10ms"];
    let found = shop("nearest.toml", "worker", &faults);
    found.assert_first_screen_has(&["GET job:11", "! 4.303s  fault"]);
    found.assert_lacks(&["3.003s  fault", "5.003s  fault", " lost **"]);
    let shrunk = run_in(found.folder, "nearest.toml", &[("TUMULT_EXPLAIN", "1ms")]);
    shrunk.assert_first_screen_has(&["1 fault of 3", "(2 replays"]);
}

#[test]
fn machine_that_has_stopped_shows_its_missing_steps_and_its_error() {
    let found = shop("idle.toml", "idler", &["at 0s kill db for 10ms"]);
    found.assert_first_screen_has(&[
        "** no reply **",
        "IndexError",
        "shop.py:20)",
        "-         worker -> db   INCR shipped:7",
    ]);
}

#[test]
fn crash_is_the_headline_and_has_the_frames_of_the_script() {
    let found = shop("traceback.toml", "worker", &["at 0s kill db for 10ms"]);
    found.assert_finding("worker ended by exit(1)", "then job 7");
    found.assert_first_screen_has(&["IndexError", "at ask (", "at worker ("]);
    found.assert_lacks(&["main thread", "^^^"]);
}

#[test]
fn connection_that_is_reused_after_a_timeout_is_shown() {
    let reused = "** on a connection that still owes a reply **";
    shop("reuse.toml", "impatient", &["at 0s pause db for 1s"]).assert_first_screen_has(&[
        "MULTI",
        "INCR rounds",
        reused,
    ]);
    shop("patient.toml", "impatient", &["at 450ms pause db for 150ms"]).assert_lacks(&[reused]);
}

#[test]
fn slow_disk_is_not_blamed_for_a_short_write() {
    let found = shop("slow.toml", "worker", &["at 0s disk-slow db 1ms for 1s", "at 200ms power-loss worker for 100ms"]);
    found.assert_first_screen_has(&["worker loses power", "** its reply is lost **"]);
    found.assert_lacks(&[" CAUSE "]);
}

#[test]
fn violated_query_shows_the_request_that_has_changed_its_data() {
    let check = "[[invariants]]\nid = 'INV_001'\ntitle = 'a'\nquery.redis = 'exists shipped:7'\nmax = 0";
    let found = shop_with("writer.toml", "worker", &["at 200ms pause worker for 100ms"], check);
    found.assert_first_screen_has(&["POST /orders/7 ", "RPUSH jobs 9", "GET job:9", "INCR shipped:7"]);
    found.assert_lacks(&["POST /orders/9 ", "INCR shipped:2"]);
}

#[test]
fn lost_update_is_shown_under_its_requests_although_they_share_a_pool() {
    let bank = |amounts: &[u32]| {
        let client = |n: &u32| {
            format!("{{ name = 'c{n}', every = '1s', request = {{ http = 'http://web:8000/{n}', method = 'POST' }} }}")
        };
        let text = format!(
            "title = 'bank'\nseeds = 1\nphases = {{ warmup = '0s', baseline = '1s', during = '1s' }}\n\
             servers = [{{ name = 'db', kind = 'redis' }}]\nworkload = [{}]\n\
             invariants = [{{ id = 'SUM', title = 'a', query.redis = 'strlen balance', equals = '0', holds = 'at-end' }}]\n\
             [[machines]]\nname = 'web'\ncommand = 'python3 -S shop.py bank'\nready.port = 8000\n\
             files = {{ '/shop.py' = '{}/tests/files/shop.py' }}",
            amounts.iter().map(client).collect::<Vec<_>>().join(", "),
            env!("CARGO_MANIFEST_DIR")
        );
        run("bank.toml", text, &[])
    };
    let found = bank(&[70, 30]);
    let letters = |part: &str| -> String {
        found
            .report
            .lines()
            .filter(|line| line.contains(part))
            .filter_map(|line| line.split_whitespace().nth(1))
            .collect()
    };
    found.assert_first_screen_has(&["reads `balance`", "GET balance   => "]);
    let read: u32 = found.report.split("=> \"").nth(1).unwrap().split('"').next().unwrap().parse().unwrap();
    found.assert_lacks(&["visits", "strlen", "? marks"]);
    assert_eq!(
        [format!("SET balance {}", read + 30), format!("SET balance {}", read + 70)].map(|it| letters(&it)),
        ["POST /30", "POST /70"].map(letters)
    );
    assert!(["AB", "BA"].contains(&&*letters("SET balance")), "{}", found.report);
    bank(&[70]).assert_first_screen_has(&["the write to `balance`", "POST /70"]);
}

#[test]
fn duplicate_row_is_explained_by_both_inserts() {
    let insert = "request.sql = \"INSERT INTO seats SELECT 'ann' FROM pg_sleep(0.1) WHERE NOT EXISTS (TABLE seats)\"";
    let text = format!(
        "title = 'seats'\nseeds = 1\nphases = {{ warmup = '0s', baseline = '1s', during = '1s' }}\n\
         servers = [{{ name = 'db', kind = 'postgres', sql = 'CREATE TABLE seats (guest text)' }}]\n\
         workload = [{{ name = 'one', {insert} }}, {{ name = 'two', {insert} }}]\n\
         invariants = [{{ id = 'ONCE', title = 'a', query.sql = 'SELECT count(*) FROM seats', max = 1 }}]"
    );
    let found = run("seats.toml", text, &[]);
    found.assert_first_screen_has(&["A and B overlap", "one -> db  INSERT", "two -> db  INSERT"]);
    found.assert_lacks(&["/dev/shm", "count(*)", "no rows"]);
}

#[test]
fn traceback_for_the_unsent_request_is_no_warning() {
    let check = "verify = { http = 'http://worker:8000/{n}' }\n";
    let passed = shop_with("unsent.toml", "lookup", &[], check);
    passed.journal(0);
    passed.assert_lacks(&["warning:"]);
}

#[test]
fn search_of_requests_finds_the_lost_job_without_a_fault_in_the_file() {
    let passed = shop("requests.toml", "worker", &[]);
    passed.journal(0);
    run_in(passed.folder, "requests.toml", &[("TUMULT_SEARCH", "requests")]).assert_fails_with(&[
        "at 8 distinct requests",
        "the end of DURING limits delays to 3.",
        "if the sender is killed after  worker -> db BLMOVE jobs",
    ]);
}

#[test]
fn check_that_cannot_count_a_duplicate_is_refused() {
    let check = "effects.redis = 'exists shipped:{n}'\nclaims = 'exactly-once'";
    let refused = shop_with("exists.toml", "worker", &[], check);
    assert!(refused.line("error:").contains("cannot show a second effect"));
}
