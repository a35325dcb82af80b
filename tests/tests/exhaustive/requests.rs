//! Searches of requests, on a client that retries its payments.

use std::io;
use std::time::Duration;

use tumult_sim::net::{TcpListener, TcpStream};
use tumult_sim::search::{Found, Search};
use tumult_sim::time::{sleep, timeout};
use tumult_sim::{Observed, Sim};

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
    let paid = sim.observe("paid", vec![]);
    let of_bank = paid.clone();
    sim.process("bank", move || bank(of_bank.clone(), is_idempotent));
    sim.client("shop", move || async move {
        for request in (0..count).flat_map(|n| [format!("get {n:02}"), format!("pay {n:02}")]) {
            while !matches!(timeout(SECOND, ask(&request)).await, Ok(Ok(()))) {
                sleep(SECOND).await;
            }
        }
    });
    sim.run();
    assert_eq!(paid.get().len(), count);
}

fn search(count: usize, is_idempotent: bool) -> Found {
    Search::new("payments").requests().run(|sim: &mut Sim| payments(sim, count, is_idempotent))
}

#[test]
fn lost_and_late_replies_are_separate_causes_of_a_double_payment() {
    let found = search(3, false);
    let report = found.report().unwrap();
    for part in ["10 faults at 2 of 2 distinct requests (6 in all)", "cause 2 of 2", "breaks after", "is late for"] {
        assert!(report.contains(part), "{part}\n{report}");
    }
    let conditions: Vec<&str> = report.lines().filter(|line| line.contains("  if the ")).collect();
    assert!(conditions.len() == 3 && conditions.iter().all(|line| line.contains("pay 00")), "{report}");
}

#[test]
fn further_requests_of_the_same_kinds_need_no_further_runs() {
    for found in [search(3, true), search(30, true)] {
        assert_eq!((found.failure(), found.runs()), (None, 11));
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
