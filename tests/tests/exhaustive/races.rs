//! Races in a model of a service that keeps a counter in a store. The protocol of the store is unknown.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use tumult_sim::data::Row;
use tumult_sim::fault::{Condition, Rival};
use tumult_sim::net::{TcpConfig, TcpListener, TcpStream};
use tumult_sim::search::{Found, Search};
use tumult_sim::time::timeout;
use tumult_sim::{Fault, Observed, Sim, task};

#[derive(Clone, Copy, PartialEq)]
enum Variant {
    Racy,
    Atomic,
    /// Atomic, but it answers with 500 if the store is slow.
    Impatient,
}

pub(crate) async fn ask(address: &str, request: &str) -> io::Result<String> {
    let (mut stream, mut reply) = (TcpStream::connect(address).await?, vec![]);
    stream.write_all(request.as_bytes()).await?;
    stream.read_to_end(&mut reply).await?;
    Ok(String::from_utf8(reply).unwrap())
}

pub(crate) async fn serve(handle: impl AsyncFn(String) -> String + 'static) {
    let (listener, handle) = (TcpListener::bind("0.0.0.0:1").await.unwrap(), Rc::new(handle));
    while let Ok((mut stream, _)) = listener.accept().await {
        let handle = Rc::clone(&handle);
        task::spawn(async move {
            let mut request = [0; 128];
            let len = stream.read(&mut request).await?;
            stream.write_all(handle(String::from_utf8_lossy(&request[..len]).into()).await.as_bytes()).await
        });
    }
}

async fn store(counter: Observed<u32>) {
    serve(async move |request| {
        match request.split_once(' ') {
            Some(("set", value)) => counter.update(|counter| *counter = value.parse().unwrap()),
            Some(("add", _)) => counter.update(|counter| *counter += 1),
            _ => {}
        }
        counter.get().to_string()
    })
    .await;
}

async fn web(variant: Variant, accepted: Observed<u32>) {
    serve(async move |request| {
        let count: u32 = ask("store:1", "get").await.unwrap().parse().unwrap();
        if request.starts_with("GET") {
            return format!("HTTP/1.1 200 OK\r\n\r\n{count}");
        }
        let write = if variant == Variant::Racy { format!("set {}", count + 1) } else { "add 1".into() };
        let limit = Duration::from_millis(if variant == Variant::Impatient { 20 } else { 5_000 });
        let status = timeout(limit, ask("store:1", &write)).await.map_or(500, |_| 200);
        accepted.update(|accepted| *accepted += 1);
        format!("HTTP/1.1 {status} -\r\n\r\n")
    })
    .await;
}

/// Declares a client that sends one request with each method. Returns the counter, and the number of accepted writes.
fn declare(sim: &mut Sim, variant: Variant, methods: &'static [&str]) -> [Observed<u32>; 2] {
    // The servers read each request with one call.
    sim.tcp(TcpConfig::default().split(0.0));
    let all = ["counter", "accepted"].map(|name| sim.observe(name, 0));
    let [counter, accepted] = all.clone();
    sim.process("store", move || store(counter.clone()));
    sim.process("web", move || web(variant, accepted.clone()));
    sim.client("user", async move {
        for method in methods {
            ask("web:1", &format!("{method} /count HTTP/1.1\r\n\r\n")).await.unwrap();
        }
    });
    all
}

fn search(variant: Variant, methods: &'static [&str], check: fn([u32; 2])) -> Found {
    Search::new("counter").races().run(|sim: &mut Sim| {
        let all = declare(sim, variant, methods);
        sim.run();
        check(all.map(|it| it.get()));
    })
}

#[test]
fn later_read_shows_a_lost_update() {
    let found = search(Variant::Racy, &["POST", "GET"], drop);
    let report = found.report().unwrap();
    for part in ["LOST_EFFECT", "`GET /count` is `1` instead of `2`", "on request \"set\" by web #1 race web with copy"]
    {
        assert!(report.contains(part), "{part}\n{report}");
    }
    let twin = search(Variant::Atomic, &["POST", "GET"], drop);
    assert!(twin.runs() > 1 && twin.failure().is_none(), "{:?}", twin.report());
}

#[test]
fn own_check_counts_only_if_the_serial_orders_pass_it() {
    let is_balanced = |[counter, accepted]: [u32; 2]| assert_eq!(counter, accepted);
    assert!(search(Variant::Racy, &["POST"], is_balanced).failure().is_some());
    assert_eq!(search(Variant::Atomic, &["POST"], is_balanced).failure(), None);
    assert_eq!(search(Variant::Atomic, &["POST"], |[counter, _]| assert_eq!(counter, 1)).failure(), None);
}

#[test]
fn timeout_that_the_hold_alone_causes_is_no_race() {
    let found = search(Variant::Impatient, &["POST"], drop);
    assert!(found.runs() > 1 && found.failure().is_none(), "{:?}", found.report());
}

fn with_declared_race(sim: &mut Sim, rival: Rival) -> u32 {
    let [counter, _] = declare(sim, Variant::Racy, &["POST", "PUT", "GET"]);
    sim.fault(Fault::race(sim.process_named("web"), rival).on(Condition::request("set")));
    sim.run();
    counter.get()
}

#[test]
fn declared_race_sends_a_later_request_early() {
    let found =
        Search::new("counter").run(|sim: &mut Sim| _ = with_declared_race(sim, Rival::Request("PUT".into(), 1)));
    assert!(found.failure().unwrap().to_string().contains("if `POST /count` and `PUT /count` overlap"));
}

#[test]
fn race_without_its_rival_or_without_a_search_changes_nothing() {
    let test = |sim: &mut Sim| assert_eq!(with_declared_race(sim, Rival::Request("PUT".into(), 2)), 2);
    assert_eq!(Search::new("counter").seeds(2).run(test).failure(), None);
    assert_eq!(with_declared_race(&mut Sim::new(1), Rival::Copy), 2);
}

/// Two increments read the same value.
#[tumult_sim::failure_mode(id = "FM_950", symptom = "LOST_EFFECT", search = "races")]
fn lost_increment(x: &mut tumult_sim::Experiment<'_>) {
    let variant = if x.guarded() { Variant::Atomic } else { Variant::Racy };
    let ([counter, _], store) = (declare(x, variant, &["POST"]), x.process_named("store"));
    x.data_of(store, move |_| Ok([Row::new("counter", [format!("n={}", counter.get())])].into_iter().collect()));
    x.run();
}
