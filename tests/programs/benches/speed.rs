//! Measures the speed of unmodified programs: `cargo bench -p tumult-programs --bench speed [workload]` prints one line
//! for each workload, in the same format as the other benchmarks. Compare results only within one run.
//!
//! The simulation has the same features enabled as in the other benchmarks: random schedule, random loss and latency,
//! the trace hash, and one invariant that each message or request updates. The programs only have an additional counter
//! for their messages.
//!
//! All runs share this process. A search can use a separate process for each run, which costs time
//! once a run, not for each message.

use std::sync::{Arc, Condvar, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use axum::Router;
use axum::routing::get;
use bytes::Bytes;
use http_body_util::{BodyExt as _, Empty};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tumult_sim::invariant::{Invariant, InvariantInfo, Observed, Verdict};
use tumult_sim::net::Latency;
use tumult_sim::process::{program, tokio};
use tumult_sim::{Sim, SimConfig, violated};

type Failed = Box<dyn std::error::Error + Send + Sync>;

/// The same number as in the `http` workload of the benchmarks for other simulators.
const REQUESTS: u64 = 20_000;
/// Wait before a client connects again.
const AGAIN: Duration = Duration::from_millis(1);
/// Number of client and server pairs, and the number of messages of each client.
const PAIRS: u64 = 8;
const MESSAGES: u64 = 20_000;
const TURNS: u64 = 200_000;

static INFO: InvariantInfo = InvariantInfo {
    id: "INV_000",
    title: "no answer without a request",
    tags: &[],
    name: "answered",
    module: "bench",
    file: file!(),
    line: line!(),
};
/// The state of the invariant: there are never more answers than requests.
#[derive(Default)]
struct Counts {
    requests: u64,
    answers: u64,
}
const ANSWERED: Invariant<Counts> = Invariant {
    info: &INFO,
    check: |c| {
        if c.answers <= c.requests {
            Verdict::Holds
        } else {
            violated!("{} answers to {} requests", c.answers, c.requests)
        }
    },
};

/// Returns a simulation with the links and the invariant that all benchmarks use.
fn sim() -> (Sim, Observed<Counts>) {
    let mut sim = Sim::new(1);
    sim.links().latency(Latency::uniform_ms(0.9, 1.1)).loss(0.01);
    let counts = sim.observe("counts", Counts::default());
    sim.always(ANSWERED, &counts);
    (sim, counts)
}

/// Returns the divisor for all workloads from the variable `PART`, for a quick test of the benchmark.
fn part() -> u64 {
    std::env::var("PART").map_or(1, |n| n.parse().expect("PART is a number"))
}

fn wanted(workload: &str) -> bool {
    std::env::args().skip(1).find(|a| !a.starts_with('-')).is_none_or(|w| w == workload)
}

fn timed(workload: &str, run: impl Fn() -> u64) {
    if !wanted(workload) {
        return;
    }
    let rates: Vec<(f64, u64, f64)> = (0..std::env::var("RUNS").map_or(5, |r| r.parse().expect("RUNS is a number")))
        .map(|_| {
            let start = Instant::now();
            let items = run();
            let s = start.elapsed().as_secs_f64();
            (items as f64 / s, items, s)
        })
        .collect();
    let best = rates.iter().copied().fold((0.0, 0, 0.0), |a, b| if b.0 > a.0 { b } else { a });
    println!("{:<12}{workload:<12}{:>12}{:>12.4} s{:>14.0} /s", "tumult", best.1, best.2, best.0);
}

/// Two threads take turns with a mutex and a condition variable. Each turn is a wait and a wake-up, and the schedule
/// may switch threads at some of these calls.
fn handed(turns: u64) -> u64 {
    // The workload takes no virtual time, so the limit on steps at one instant must be off.
    let mut sim = Sim::with_config(SimConfig { seed: 1.into(), microstep_limit: u64::MAX, ..SimConfig::default() });
    let main = program(move || {
        let turn = Arc::new((Mutex::new(0_u64), Condvar::new()));
        let player = |me: u64| {
            let turn = Arc::clone(&turn);
            thread::spawn(move || {
                let mut at = turn.0.lock().expect("nobody panics");
                while *at < turns {
                    if *at % 2 == me {
                        *at += 1;
                        turn.1.notify_one();
                    } else {
                        at = turn.1.wait(at).expect("nobody panics");
                    }
                }
                turn.1.notify_one();
            })
        };
        let players = [player(0), player(1)];
        for p in players {
            p.join().expect("it does not panic");
        }
    });
    sim.client("players", main);
    sim.run();
    turns
}

/// Two threads only yield to each other. Each turn is a decision of the schedule, with up to two thread switches.
fn turns(turns: u64) -> u64 {
    // With the default limit, these yields would count as an endless busy wait.
    let mut sim = Sim::with_config(SimConfig { microstep_limit: u64::MAX, ..SimConfig::default() });
    let main = program(move || {
        let polite = || thread::spawn(move || (0..turns / 2).for_each(|_| thread::yield_now()));
        let both = [polite(), polite()];
        for p in both {
            p.join().expect("it does not panic");
        }
    });
    sim.client("polite", main);
    sim.run();
    turns
}

async fn echo(counts: Observed<Counts>) -> std::io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:7").await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        stream.set_nodelay(true)?;
        let counts = counts.clone();
        ::tokio::spawn(async move {
            let mut bytes = [0; 8];
            while stream.read_exact(&mut bytes).await.is_ok() {
                counts.update(|c| c.requests += 1);
                if stream.write_all(&bytes).await.is_err() {
                    break;
                }
            }
        });
    }
}

async fn send(to: String, messages: u64, counts: Observed<Counts>) -> Result<(), Failed> {
    let mut stream = connected(&to).await;
    stream.set_nodelay(true)?;
    let mut bytes = [0; 8];
    for n in 0..messages {
        stream.write_all(&n.to_le_bytes()).await?;
        stream.read_exact(&mut bytes).await?;
        assert_eq!(u64::from_le_bytes(bytes), n);
        counts.update(|c| c.answers += 1);
    }
    Ok(())
}

/// Connects to a server, which may start a moment later than the client.
async fn connected(to: &str) -> TcpStream {
    loop {
        match TcpStream::connect(to).await {
            Ok(stream) => return stream,
            Err(_) => ::tokio::time::sleep(AGAIN).await,
        }
    }
}

/// Eight pairs exchange messages of eight bytes in both directions.
fn tcp(messages: u64) -> u64 {
    let (mut sim, counts) = sim();
    for pair in 0..PAIRS {
        let of_server = counts.clone();
        sim.process(&format!("server-{pair}"), tokio(move || echo(of_server.clone())));
        let counts = counts.clone();
        sim.client(
            &format!("client-{pair}"),
            tokio(move || send(format!("server-{pair}:7"), messages, counts.clone())),
        );
    }
    sim.run();
    2 * PAIRS * messages
}

async fn serve(counts: Observed<Counts>) -> std::io::Result<()> {
    let hi = move || {
        counts.update(|c| c.requests += 1);
        async {
            ::tokio::time::sleep(Duration::from_millis(5)).await;
            "hello"
        }
    };
    axum::serve(TcpListener::bind("0.0.0.0:80").await?, Router::new().route("/hi", get(hi))).await
}

async fn request(requests: u64, counts: Observed<Counts>) -> Result<(), Failed> {
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(connected("server:80").await)).await?;
    ::tokio::spawn(connection);
    for _ in 0..requests {
        let get = hyper::Request::get("/hi").header("host", "server").body(Empty::<Bytes>::new())?;
        let body = sender.send_request(get).await?.into_body().collect().await?.to_bytes();
        assert_eq!(&body[..], b"hello");
        counts.update(|c| c.answers += 1);
    }
    Ok(())
}

/// An axum server with 5 ms of work for each request, and a hyper client on one keep-alive connection.
fn http(requests: u64) -> u64 {
    let (mut sim, counts) = sim();
    let of_server = counts.clone();
    sim.process("server", tokio(move || serve(of_server.clone())));
    sim.client("client", tokio(move || request(requests, counts.clone())));
    sim.run();
    requests
}

fn main() {
    let part = part();
    timed("turns", || turns(TURNS / part));
    timed("handed", || handed(TURNS / part));
    timed("tcp", || tcp(MESSAGES / part));
    timed("http", || http(REQUESTS / part));
}
