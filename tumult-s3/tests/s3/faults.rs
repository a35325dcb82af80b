//! The effect of each fault, and searches that draw and shrink faults.

use std::time::Duration;

use tumult_s3::{S3, S3Fault};
use tumult_sim::fault::{Condition, FaultKind, Profile};
use tumult_sim::net::TcpStream;
use tumult_sim::search::{Found, Search};
use tumult_sim::time::{Instant, sleep, timeout};
use tumult_sim::{Fault, Sim, process};

use super::{SECOND, element, send};

/// Sends one request under a fault, to a server whose object `a` contains `old`. Describes the answer, and the object.
fn outcome(kind: S3Fault, request: &'static str) -> String {
    let mut sim = Sim::new(1);
    let s3 = S3::new("s3").bucket("books").slow_delay(5 * SECOND).declare(&mut sim);
    s3.put("books", "a", "old");
    sim.fault(s3.fault(kind));
    let client = sim.client("client", async move || {
        let begun = Instant::now();
        let answer = send(request).await.map_or("no answer".to_owned(), |answer| {
            let text = element(&answer.body, "Code");
            format!("{} `{}`", answer.status, text.unwrap_or(&answer.body))
        });
        format!("{answer} after {} s", begun.elapsed().as_secs())
    });
    let answer = sim.run().output::<String>(client).unwrap().clone();
    format!("{answer}, {}", str::from_utf8(&s3.object("books", "a").unwrap()).unwrap())
}

#[test]
fn each_fault_affects_only_the_requests_that_it_names() {
    let (write, read, refused) = ("PUT /books/a | = new", "GET /books/a", "PUT /books/a | if-none-match: * | = new");
    for (kind, request, expected) in [
        (S3Fault::SlowDown, write, "503 `SlowDown` after 0 s, old"),
        (S3Fault::SlowDown, read, "503 `SlowDown` after 0 s, old"),
        (S3Fault::InternalError, write, "500 `InternalError` after 0 s, old"),
        (S3Fault::SlowRequest, write, "200 `` after 5 s, new"),
        (S3Fault::SlowAnswer, read, "200 `old` after 5 s, old"),
        (S3Fault::CutBody, read, "200 `o` after 0 s, old"),
        (S3Fault::CutBody, write, "200 `` after 0 s, new"),
        (S3Fault::CutBody, refused, "412 `PreconditionFailed` after 0 s, old"),
        (S3Fault::LostAnswer, write, "no answer after 0 s, new"),
        (S3Fault::LostAnswer, read, "200 `old` after 0 s, old"),
        (S3Fault::LostAnswer, refused, "412 `PreconditionFailed` after 0 s, old"),
        (S3Fault::ErrorAfterWrite, write, "500 `InternalError` after 0 s, new"),
        (S3Fault::ErrorAfterWrite, read, "200 `old` after 0 s, old"),
        (S3Fault::ErrorInBody, write, "200 `` after 0 s, new"),
        (S3Fault::ErrorInBody, read, "200 `old` after 0 s, old"),
        (S3Fault::ErrorInBody, "PUT /books/b | x-amz-copy-source: books/a", "200 `InternalError` after 0 s, old"),
    ] {
        assert_eq!(outcome(kind, request), expected, "{kind}: {request}");
    }
}

#[test]
fn profile_has_the_rules_and_the_weight_on_which_seeds_depend() {
    let mut sim = Sim::new(1);
    let s3 = S3::new("s3").declare(&mut sim);
    let mut expected = Profile::none().weight(FaultKind::Rule, 7);
    for kind in "slow-down internal-error slow-request slow-answer cut-body lost-answer error-after-write".split(' ') {
        expected = expected.rule(format!("s3.{kind}"));
    }
    assert_eq!(s3.with_faults(Profile::none()), expected);
    assert_eq!(S3Fault::ErrorInBody.to_string(), "error-in-body");
}

#[test]
fn slow_request_overwrites_a_later_write_but_slow_answer_does_not() {
    for (kind, last) in [(S3Fault::SlowRequest, "first"), (S3Fault::SlowAnswer, "second")] {
        let mut sim = Sim::new(1);
        let s3 = S3::new("s3").bucket("books").declare(&mut sim);
        sim.fault(s3.fault(kind).lasting(SECOND));
        sim.client("client", async || {
            assert!(timeout(2 * SECOND, send("PUT /books/a | = first")).await.is_err());
            assert_eq!(send("PUT /books/a | = second").await.unwrap().status, 200);
            sleep(60 * SECOND).await;
        });
        sim.run();
        assert_eq!(s3.object("books", "a").unwrap(), last, "{kind}");
    }
}

#[test]
fn fault_at_a_point_affects_one_request_of_one_server() {
    for (kind, status) in [(S3Fault::SlowDown, 503), (S3Fault::ErrorAfterWrite, 500)] {
        let mut sim = Sim::new(1);
        let s3 = S3::new("s3").bucket("books").declare(&mut sim);
        let other = S3::new("other").declare(&mut sim);
        sim.fault(other.fault(S3Fault::InternalError));
        sim.fault(s3.fault(kind).on(Condition::point("s3.put").nth(2)).lasting(Duration::from_nanos(1)));
        let client = sim.client("client", async || {
            let mut statuses = vec![];
            for request in ["PUT /books/a", "GET /books/a", "PUT /books/a", "PUT /books/a"] {
                statuses.push(send(request).await.unwrap().status);
            }
            statuses
        });
        assert_eq!(sim.run().output::<Vec<u16>>(client).unwrap(), &[200, 200, status, 200]);
    }
}

#[test]
fn acknowledged_object_survives_the_end_of_the_server() {
    for fault in [Fault::kill, Fault::power_loss] {
        let mut sim = Sim::new(1);
        let s3 = S3::new("s3").bucket("books").declare(&mut sim);
        sim.fault(fault(s3.process()).at(SECOND).lasting(2 * SECOND));
        sim.client("client", async || {
            assert_eq!(send("PUT /books/a | = kept").await.unwrap().status, 200);
            sleep(SECOND).await;
            assert!(timeout(SECOND, send("GET /books/a")).await.ok().flatten().is_none());
            sleep(3 * SECOND).await;
            assert_eq!(send("GET /books/a").await.unwrap().body, "kept");
        });
        sim.run();
    }
}

#[test]
fn incomplete_request_has_no_effect() {
    let mut sim = Sim::new(1);
    let s3 = S3::new("s3").bucket("books").declare(&mut sim);
    sim.client("client", async || {
        let mut stream = TcpStream::connect("s3:9000").await.unwrap();
        stream.write_all(b"PUT /books/a HTTP/1.1\r\ncontent-length: 10\r\n\r\nhalf").await.unwrap();
        drop(stream);
        sleep(SECOND).await;
    });
    sim.run();
    assert!(s3.keys("books").is_empty());
}

/// Repeats a request until it gets a complete answer that is no error of the server.
async fn send_with_retries(request: &str) -> (u16, String) {
    loop {
        if let Ok(Some(answer)) = timeout(SECOND, send(request)).await
            && answer.status < 500
            && answer.header("content-length") == Some(&answer.body.len().to_string())
        {
            return (answer.status, answer.body);
        }
        sleep(SECOND / 4).await;
    }
}

/// Appends records to a log in which a conditional write claims each slot. Unless the client `checks_owner`, it takes
/// the refusal of its own repeated write for the success of another client.
async fn append_records(checks_owner: bool) {
    let mut slot = 0;
    for number in 0..5 {
        let record = format!("{} {number}", process::name());
        loop {
            slot += 1;
            let (status, _) = send_with_retries(&format!("PUT /log/{slot} | if-none-match: * | = {record}")).await;
            if status == 200 || checks_owner && send_with_retries(&format!("GET /log/{slot}")).await.1 == record {
                break;
            }
        }
        sleep(SECOND).await;
    }
}

fn search(checks_owner: bool, profile: &Profile) -> Found {
    let out = format!("{}/s3-log-{checks_owner}", env!("CARGO_TARGET_TMPDIR"));
    Search::new("log").seeds(30).explain(600 * SECOND).out(out).run(|sim| {
        let s3 = S3::new("s3").bucket("log").declare(sim);
        for name in ["a", "b"] {
            sim.client(name, move || append_records(checks_owner));
        }
        // Shrinking also tries runs without the server, in which clients retry until this limit.
        sim.time_limit(100 * SECOND);
        sim.draw_faults(s3.with_faults(profile.clone()).every(SECOND).spare("a").spare("b"), 5 * SECOND);
        sim.run();
        let mut records: Vec<_> = s3.keys("log").iter().map(|slot| s3.object("log", slot)).collect();
        records.sort();
        assert!(records.is_sorted_by(|a, b| a < b), "a record was appended twice");
    })
}

#[test]
fn repeated_conditional_write_is_found_and_shrunk_to_one_fault() {
    let found = search(false, &Profile::none());
    let (report, plan) = (found.report().expect("a seed fails"), found.plan().unwrap().to_string());
    assert!(report.contains("a record was appended twice") && report.contains("rule s3."), "{report}");
    // After each of these faults, the client repeats a write that takes effect.
    let causes = ["s3.lost-answer", "s3.error-after-write", "s3.slow-answer", "s3.slow-request"];
    assert!(plan.lines().count() == 1 && causes.iter().any(|cause| plan.contains(cause)), "{plan}");
}

#[test]
fn client_that_checks_the_owner_tolerates_all_kinds_of_faults() {
    search(true, &Profile::none()).assert_held();
    search(true, &Profile::default()).assert_held();
}
