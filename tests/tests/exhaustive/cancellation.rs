//! Futures that are dropped: by the search at each suspension point, or by a server whose client has gone.

use std::cell::Cell;
use std::convert::Infallible;
use std::task::Poll;
use std::time::Duration;

use hyper_util::rt::TokioIo;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tumult_sim::fault::{Condition, cancellable};
use tumult_sim::search::{Found, Search};
use tumult_sim::{Fault, Observed, Sim, process};

const MS: Duration = Duration::from_millis(1);

/// Moves a coin from one account to another, this number of times.
async fn transfers<F: Future<Output = ()>>(count: u32, is_safe: bool, sleep: fn(Duration) -> F) {
    let (from, to) = (Cell::new(count), Cell::new(0));
    let transfer = async || {
        sleep(MS).await;
        from.set(from.get() - 1);
        if !is_safe {
            sleep(2 * MS).await;
        }
        to.set(to.get() + 1);
    };
    for _ in 0..count {
        cancellable("transfer", transfer()).await;
    }
    assert_eq!(from.get() + to.get(), count);
}

fn search(count: u32, is_safe: bool, has_tokio: bool) -> Found {
    Search::new("transfers").requests().run(|sim: &mut Sim| {
        if has_tokio {
            sim.client("bank", process::tokio(move || transfers(count, is_safe, tokio::time::sleep)));
        } else {
            sim.client("bank", move || transfers(count, is_safe, tumult_sim::time::sleep));
        }
        sim.run();
    })
}

#[test]
fn report_names_the_await_at_which_a_drop_does_harm() {
    for has_tokio in [false, true] {
        let found = search(3, false, has_tokio);
        let report = found.report().unwrap();
        for part in [
            "dropped a future of bank at the point `transfer waits`",
            "at      `sleep(2 * MS).await;`",
            "4 suspension points",
        ] {
            assert!(report.contains(part), "{part}\n{report}");
        }
        assert!(!report.contains("sleep(MS)"), "{report}");
    }
}

#[test]
fn safe_future_passes_and_further_calls_need_no_further_runs() {
    for (count, has_tokio) in [(3, false), (30, false), (30, true)] {
        let found = search(count, true, has_tokio);
        assert_eq!((found.report(), found.runs()), (None, 3));
    }
}

#[test]
fn future_is_dropped_only_at_its_points_and_only_by_cancel() {
    let mut sim = Sim::new(1);
    let bank = sim.client("bank", || transfers(2, false, tumult_sim::time::sleep));
    sim.fault(Fault::pause(bank).on(Condition::point("transfer waits").nth(2)).lasting(9 * MS));
    sim.fault(Fault::cancel(bank).at(12 * MS));
    assert!(sim.try_run().is_ok());
}

#[test]
fn future_that_no_fault_cancels_warns() {
    let warnings = |has_fault| {
        let found = Search::new("naps").seeds(3).run(|sim: &mut Sim| {
            let bank = sim.client("bank", || transfers(2, true, tumult_sim::time::sleep));
            sim.client("idle", || cancellable("never waits", async {}));
            if has_fault {
                sim.fault(Fault::cancel(bank).on(Condition::point("transfer wakes")));
            }
            sim.run();
        });
        found.warnings().join("\n")
    };
    assert!(warnings(false).contains("no fault cancelled the `cancellable` future `transfer`"), "{}", warnings(false));
    assert_eq!(warnings(true), "");
    assert_eq!(search(2, true, true).warnings().join("\n"), "");
}

async fn database() -> std::io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:1").await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        _ = stream.read(&mut [0; 9]).await;
        _ = stream.write_all(b"ok").await;
    }
}

async fn ask(server: &str, request: &[u8]) -> std::io::Result<u8> {
    let mut stream = TcpStream::connect(server).await?;
    stream.write_all(request).await?;
    stream.read_u8().await
}

/// Counts its running handlers. hyper drops a handler whose client has gone, unless that has a task of its own.
async fn web(running: Observed<u32>, spawns: bool) -> std::io::Result<()> {
    running.update(|count| *count = 0);
    let work = |running: Observed<u32>| async move {
        running.update(|count| *count += 1);
        _ = ask("db:1", b"query").await;
        running.update(|count| *count -= 1);
    };
    let handler = |_| async {
        if spawns {
            tokio::spawn(work(running.clone())).await.unwrap();
        } else {
            work(running.clone()).await;
        }
        Ok::<_, Infallible>(hyper::Response::new(String::new()))
    };
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let stream = TokioIo::new(listener.accept().await?.0);
        _ = hyper::server::conn::http1::Builder::new()
            .serve_connection(stream, hyper::service::service_fn(handler))
            .await;
    }
}

#[test]
fn client_disconnects_while_the_handler_waits() {
    for spawns in [false, true] {
        let found = Search::new("handler").requests().run(|sim: &mut Sim| {
            let running = sim.observe("running", 0);
            let of_web = running.clone();
            sim.process("db", process::tokio(database));
            sim.process("web", process::tokio(move || web(of_web.clone(), spawns)));
            let user = || async {
                _ = ask("web:80", b"GET / HTTP/1.1\r\n\r\n").await;
                tokio::time::sleep(99_000 * MS).await;
            };
            sim.client("user", process::tokio(user));
            sim.run();
            assert_eq!(running.get(), 0);
        });
        let is_named = found.report().map(|it| it.contains("if the client disconnects during  web -> db query"));
        assert_eq!(is_named, (!spawns).then_some(true), "{:?}", found.report());
    }
}

#[test]
fn combinator_that_polls_twice_does_not_hide_the_cancellation() {
    let mut sim = Sim::new(1);
    let app = sim.client("app", || async {
        let mut nap = std::pin::pin!(cancellable("nap", tumult_sim::time::sleep(MS)));
        std::future::poll_fn(|cx| match nap.as_mut().poll(cx) {
            Poll::Pending => nap.as_mut().poll(cx),
            ready @ Poll::Ready(_) => ready,
        })
        .await
    });
    sim.fault(Fault::cancel(app).on(Condition::point("nap waits")));
    assert_eq!(sim.run().output::<Option<()>>(app), Some(&None));
}

/// Uses its waker, and then finds that it need not wait.
async fn is_ready_after_all() {
    let ready = std::future::poll_fn(|cx| Poll::Ready(std::hint::black_box(cx.waker().clone())));
    ready.await;
}

async fn work() {
    is_ready_after_all().await;
    tokio::time::sleep(3 * MS).await;
}

#[test]
fn report_names_the_await_within_a_timeout_and_none_that_has_ended() {
    let found = Search::new("timeout").requests().run(|sim: &mut Sim| {
        let main = async || cancellable("work", tokio::time::timeout(9 * MS, work())).await.unwrap();
        sim.client("app", process::tokio(main));
        sim.run();
    });
    let report = found.report().unwrap();
    assert!(report.contains("at      `tokio::time::sleep(3 * MS).await;`"), "{report}");
    assert!(!report.contains("ready.await"), "{report}");
}
