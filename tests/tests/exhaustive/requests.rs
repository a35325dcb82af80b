//! Searches of requests, on a client that retries its payments.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tumult_sim::net::{TcpListener, TcpStream};
use tumult_sim::search::{Check, Found, Search};
use tumult_sim::time::{sleep, timeout};
use tumult_sim::{Fault, Observed, Sim};

const SECOND: Duration = Duration::from_secs(1);

/// Each request has six bytes, and a connection of its own.
async fn bank(paid: Observed<Vec<[u8; 6]>>, is_idempotent: bool) {
    let listener = TcpListener::bind("0.0.0.0:1").await.unwrap();
    while let Ok((mut stream, _)) = listener.accept().await {
        let mut request = [0; 6];
        if stream.read_exact(&mut request).await.is_ok() {
            if request.starts_with(b"pay") && !(is_idempotent && paid.get().contains(&request)) {
                paid.update(|paid| paid.push(request));
            }
            _ = stream.write_all(b"k").await;
        }
    }
}

async fn ask(request: &str) -> io::Result<()> {
    let mut stream = TcpStream::connect("bank:1").await?;
    stream.write_all(request.as_bytes()).await?;
    stream.read_exact(&mut [0]).await.map(drop)
}

fn payments(sim: &mut Sim, count: usize, is_idempotent: bool) {
    let requests = (0..count).flat_map(|n| [format!("get {n:02}"), format!("pay {n:02}")]);
    let paid = declare(sim, requests.collect(), is_idempotent, usize::MAX);
    sim.run();
    assert_eq!(paid.get().len(), count);
}

/// Declares a shop that gives each request this number of `attempts`, and returns the payments.
fn declare(sim: &mut Sim, requests: Vec<String>, is_idempotent: bool, attempts: usize) -> Observed<Vec<[u8; 6]>> {
    let paid = sim.observe("paid", vec![]);
    let of_bank = paid.clone();
    sim.process("bank", move || bank(of_bank.clone(), is_idempotent));
    sim.client("shop", move || shop(requests.clone(), attempts));
    paid
}

async fn shop(requests: Vec<String>, attempts: usize) {
    for request in requests {
        for _ in 0..attempts {
            if matches!(timeout(SECOND, ask(&request)).await, Ok(Ok(()))) {
                break;
            }
            sleep(SECOND).await;
        }
    }
}

fn search(count: usize, is_idempotent: bool) -> Found {
    Search::new("payments").requests().run(|sim: &mut Sim| payments(sim, count, is_idempotent))
}

#[test]
fn lost_and_late_replies_are_one_cause_of_a_double_payment() {
    let found = search(3, false);
    let report = found.report().unwrap();
    for part in
        ["17 faults at 2 distinct requests (6 in all)", "cause 1 of 1", "breaks after", "is late for", "** again **"]
    {
        assert!(report.contains(part), "{part}\n{report}");
    }
    let conditions: Vec<&str> = report.lines().filter(|line| line.contains("  if the ")).collect();
    assert!(conditions.len() == 4 && conditions.iter().all(|line| line.contains("pay 00")), "{report}");
}

#[test]
fn fail_fast_reports_the_same_failure_and_skips_the_rest() {
    let fast = |is_idempotent: bool| {
        Search::new("payments").requests().fail_fast().run(|sim: &mut Sim| payments(sim, 3, is_idempotent))
    };
    let (first, all) = (fast(false), search(3, false));
    assert_eq!(first.plan().unwrap(), all.plan().unwrap());
    assert!(first.report().unwrap().contains("the rest was skipped after the first failure"));
    assert!(first.runs() < all.runs());
    assert_eq!(fast(true).runs(), 18);
}

#[test]
fn further_requests_of_the_same_kinds_need_no_further_runs() {
    for found in [search(3, true), search(30, true)] {
        assert_eq!((found.failure(), found.runs()), (None, 18));
    }
}

#[tumult_sim::test(search = "requests")]
fn idempotent_payments_pass(sim: &mut Sim) {
    payments(sim, 2, true);
}

#[tumult_sim::test(search = "requests")]
#[should_panic(expected = "assertion")]
fn attribute_selects_the_search(sim: &mut Sim) {
    payments(sim, 2, false);
}

#[test]
#[should_panic(expected = "the search has no requests")]
fn search_without_a_request_does_not_pass() {
    search(0, true).assert_held();
}

#[test]
fn trigger_of_a_finding_survives_other_latencies_and_added_requests() {
    let trigger = r#"on reply "pay" by shop #1 disconnect shop"#;
    assert!(search(3, false).report().unwrap().contains(&format!("trigger: {trigger}\n")));
    for (seed, is_idempotent) in (0..10).zip([false, true].repeat(5)) {
        let mut sim = Sim::new(seed);
        let paid =
            declare(&mut sim, ["log in", "get 00", "get 01", "pay 07"].map(String::from).into(), is_idempotent, 9);
        for line in [trigger, "at 0s delay shop <-> bank 70ms"] {
            sim.fault(Fault::from_planned(&format!("f {line}").parse().unwrap(), |name| sim.process_named(name)));
        }
        sim.run();
        assert_eq!(paid.get().len(), if is_idempotent { 1 } else { 2 });
    }
}

#[test]
fn second_fault_hits_the_retry() {
    let search = |max_faults: u32, attempts: usize| {
        Search::new("attempts").requests().max_faults(max_faults).run(|sim: &mut Sim| {
            let paid = declare(sim, vec!["pay 00".into()], true, attempts);
            // A later fault of the test must not hide that of the search.
            tumult_sim::verdict::allow("unused-faults");
            sim.run_for(Duration::from_nanos(1));
            sim.fault(Fault::pause(sim.process_named("bank")).lasting(Duration::from_nanos(1)));
            sim.run();
            assert_eq!(paid.get().len(), 1);
        })
    };
    search(1, 2).assert_held();
    search(2, 3).assert_held();
    let found = search(2, 2);
    assert_eq!(found.plan().unwrap().len(), 3);
    assert!(found.report().unwrap().contains("and then the connection breaks before  shop -> bank pay 00"));
}

#[tumult_sim::test(search = "requests", max_faults = 2)]
#[should_panic(expected = "pairs of faults")]
fn attribute_allows_a_second_fault(sim: &mut Sim) {
    let paid = declare(sim, vec!["pay 00".into()], true, 2);
    sim.run();
    assert_eq!(paid.get().len(), 1);
}

#[test]
fn interrupted_search_continues_with_its_next_request() {
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("interrupted requests");
    _ = std::fs::remove_dir_all(&folder);
    let search = Search::new("interrupted").requests().time(Duration::from_nanos(1)).out(folder);
    let run = || search.run(|sim: &mut Sim| payments(sim, 1, false));
    assert!(run().failure().is_none() && run().failure().is_some());
}

#[test]
fn other_failure_is_another_cause_with_a_replay_of_its_own() {
    let test = |sim: &mut Sim| {
        let paid = declare(sim, vec!["pay 00".into()], false, 9);
        sim.run();
        assert!(paid.get().len() == 1, "paid twice");
        assert!(sim.now().since_start() < SECOND, "too slow");
    };
    let found = Search::new("causes").requests().run(test);
    let (first, second) = found.report().unwrap().split_once("cause 2 of 2: panicked: too slow").unwrap();
    assert!(first.contains("cause 1 of 2: panicked: paid twice"));
    let token = second.split('"').find(|it| it.starts_with("tm1:")).unwrap();
    assert!(Search::new("causes").replay(token).unwrap().run(test).report().unwrap().contains("too slow"));
}

#[test]
fn withheld_reply_does_not_block_the_retry() {
    for (fault, payments) in [("withhold shop", 2), ("hold shop <-> bank", 1)] {
        let mut sim = Sim::new(1);
        let paid = declare(&mut sim, vec!["pay 00".into()], false, 2);
        let fault = format!(r#"f on reply "pay" {fault}"#).parse().unwrap();
        sim.fault(Fault::from_planned(&fault, |name| sim.process_named(name)));
        sim.run();
        assert_eq!(paid.get().len(), payments);
    }
}

#[test]
fn reply_counts_even_if_its_request_was_sent_during_the_startup() {
    let found = Search::new("long poll").requests().run(|sim: &mut Sim| {
        let is_polled = sim.observe("is polled", false);
        let of_bank = is_polled.clone();
        let bank = sim.process("bank", move || {
            let is_polled = of_bank.clone();
            async move {
                let (mut stream, _) = TcpListener::bind("0.0.0.0:1").await?.accept().await?;
                stream.read_exact(&mut [0; 4]).await?;
                is_polled.update(|it| *it = true);
                sleep(SECOND).await;
                stream.write_all(b"k").await
            }
        });
        let shop = sim.client("shop", || ask("poll"));
        sim.start_after(shop, [bank]);
        sim.ready_when(shop, move || is_polled.get());
        sim.run();
    });
    assert_eq!(found.plan().unwrap().to_string(), "e1 on reply \"poll\" by shop #1 disconnect shop\n");
}

#[test]
fn words_of_an_unknown_protocol_exclude_no_fault() {
    let runs = |request: &str| {
        let found = Search::new("words").requests().run(|sim: &mut Sim| {
            declare(sim, vec![request.into()], true, 2);
            sim.run();
        });
        found.runs()
    };
    assert_eq!(runs("sync 1"), runs("pay 00"));
}

#[test]
fn story_says_what_the_fault_has_done_to_the_request() {
    for minds_delay in [true, false] {
        let found = Search::new("binary").requests().run(|sim: &mut Sim| {
            let paid = sim.observe("paid", vec![]);
            sim.process("bank", move || bank(paid.clone(), true));
            sim.client("shop", async move || {
                let result = timeout(Duration::from_secs(1), ask("\0\0\0\0\0\0")).await;
                assert!(if minds_delay { result.is_ok() } else { !matches!(result, Ok(Err(_))) });
            });
            sim.run();
        });
        let report = found.report().unwrap();
        let effect = if minds_delay { "the reply is held back for 2 s" } else { "the connection breaks" };
        let line = |part: &str| report.lines().find(|line| line.contains(part) && line.contains("s  ")).expect(report);
        assert!(line("  fault  ").ends_with(effect) && line("shop -> bank  6 bytes").contains(" ** "), "{report}");
    }
}

#[test]
fn story_costs_at_most_two_runs() {
    let starts = AtomicU64::new(0);
    let found = Search::new("payments").requests().fail_fast().jobs(1).check(Check::Off).run(|sim: &mut Sim| {
        starts.fetch_add(1, Ordering::Relaxed);
        payments(sim, 3, false);
    });
    let report = found.report().unwrap();
    assert!(report.contains("** again **") && report.contains("replayed 3 times"), "{report}");
    assert!(starts.into_inner() <= found.runs() + 3 + 2, "{report}");
}
