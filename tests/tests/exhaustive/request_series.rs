//! Bugs that need more than one short fault at the first request of a kind, and the focus and the order of a search.

use std::io;
use std::sync::Mutex;
use std::time::Duration;

use tumult_sim::net::{TcpListener, TcpStream};
use tumult_sim::search::{Found, Search};
use tumult_sim::time::{now, sleep, timeout};
use tumult_sim::{Sim, disk};

const SECOND: Duration = Duration::from_secs(1);

/// Answers each request of five bytes, unless its `handler` fails.
async fn serve(mut handler: impl AsyncFnMut(&str) -> bool) {
    let listener = TcpListener::bind("0.0.0.0:1").await.unwrap();
    while let Ok((mut stream, _)) = listener.accept().await {
        let mut request = [0; 5];
        if stream.read_exact(&mut request).await.is_ok() && handler(str::from_utf8(&request).unwrap()).await {
            _ = stream.write_all(b"k").await;
        }
    }
}

async fn ask(host: &str, request: &str) -> io::Result<()> {
    let mut stream = TcpStream::connect((host, 1)).await?;
    stream.write_all(request.as_bytes()).await?;
    stream.read_exact(&mut [0]).await.map(drop)
}

async fn succeeds(host: &str, request: &str) -> bool {
    matches!(timeout(SECOND, ask(host, request)).await, Ok(Ok(())))
}

async fn insist(host: &str, request: &str) {
    while !succeeds(host, request).await {
        sleep(SECOND).await;
    }
}

/// Checks that only this `trigger` shows the bug of a test, and that its twin passes.
#[track_caller]
fn assert_needs(trigger: &str, test: fn(&mut Sim, bool)) {
    let search = |has_bug: bool| Search::new("series").requests().run(|sim: &mut Sim| test(sim, has_bug));
    let found = search(true);
    let report = found.report().unwrap();
    assert!(report.contains(&format!("trigger: {trigger}")) && report.matches("  if the ").count() == 1, "{report}");
    assert_eq!(search(false).report(), None);
}

#[test]
fn last_item_of_a_batch_is_disturbed() {
    assert_needs(r#"on request "put" by app #5 disconnect app"#, |sim, has_bug| {
        sim.process("db", || serve(async |_| true));
        sim.client("app", async move || {
            for n in 0..15 {
                if !succeeds("db", "put 1").await && now().since_start() < SECOND {
                    assert!(!has_bug || n != 4, "the batch counts as finished");
                    return;
                }
                sleep(if n % 5 == 4 { SECOND } else { Duration::ZERO }).await;
            }
        });
        sim.run();
    });
}

#[test]
fn repeated_fault_drains_a_leaking_pool() {
    assert_needs(r#"on request "put" by web #1 disconnect web for "#, |sim, has_bug| {
        sim.process("db", || serve(async |_| true));
        sim.process("web", move || {
            let mut free = 5;
            serve(async move |_| {
                let result = ask("db", "put 1").await;
                free -=
                    u32::from(has_bug && result.as_ref().is_err_and(|it| it.kind() == io::ErrorKind::ConnectionReset));
                assert!(free > 0, "the pool is empty");
                result.is_ok()
            })
        });
        sim.client("user", async || {
            for _ in 0..3 {
                insist("web", "order").await;
            }
        });
        sim.run();
    });
}

#[test]
fn long_poll_needs_a_timeout() {
    assert_needs(r#"on request "fetch" plus 250ms by app #1 power-loss db for 1s"#, |sim, has_bug| {
        sim.process("db", || {
            serve(async |_| {
                sleep(SECOND / 2).await;
                true
            })
        });
        sim.client(
            "app",
            async move || if has_bug { ask("db", "fetch").await.is_ok() } else { succeeds("db", "fetch").await },
        );
        sim.run();
    });
}

#[test]
fn power_loss_follows_an_acknowledged_write() {
    assert_needs(r#"on reply "store" by app #1 power-loss db for 1s"#, |sim, has_bug| {
        let is_stored = sim.observe("is stored", false);
        sim.process("db", async move || {
            assert!(!is_stored.get() || disk::read("/data").await.is_ok_and(|it| it == vec![7; 65_536]));
            serve(async |_| {
                disk::write("/data", vec![7; 65_536]).await.unwrap();
                if !has_bug {
                    disk::File::open("/data").await.unwrap().sync_all().await.unwrap();
                    disk::sync_dir("/").await.unwrap();
                }
                is_stored.update(|it| *it = true);
                true
            })
            .await;
        });
        sim.client("app", async || {
            insist("db", "store").await;
            sleep(2 * SECOND).await;
        });
        sim.run();
    });
}

#[test]
fn outage_builds_a_backlog() {
    assert_needs(r#"on reply "fetch" by worker #1 kill worker for 65s"#, |sim, has_bug| {
        sim.process("db", || serve(async |_| true));
        sim.process("worker", async move || {
            let backlog = now().since_start().as_secs();
            assert!(!has_bug || backlog < 30, "the jobs do not fit into memory");
            insist("db", "fetch").await;
        });
        sim.client("user", || sleep(100 * SECOND));
        sim.run();
    });
}

#[test]
fn delay_stays_below_the_timeout_of_the_caller() {
    assert_needs(r#"on reply "lease" by web #1 withhold web for 9"#, |sim, has_bug| {
        let has_expired = sim.observe("has expired", false);
        let of_web = has_expired.clone();
        sim.process("db", || serve(async |_| true));
        sim.process("web", async move || {
            serve(async |_| {
                let (begun, is_leased) = (now(), ask("db", "lease").await.is_ok());
                of_web.update(|it| *it = now() - begun > SECOND / 2);
                is_leased && (has_bug || !of_web.get())
            })
            .await;
        });
        sim.client("user", async move || assert!(!(succeeds("web", "order").await && has_expired.get())));
        sim.run();
    });
}

/// Searches a server with two endpoints, and returns the conditions of the faults in their order.
fn endpoints(focus: &[&str]) -> (Found, Vec<String>) {
    let tried = Mutex::new(vec![]);
    let found = Search::new("endpoints").requests().jobs(1).run(|sim: &mut Sim| {
        sim.process("db", || serve(async |_| true));
        sim.process("web", || {
            serve(async |path| succeeds("db", if path == "order" { "stock" } else { "users" }).await)
        });
        sim.client("user", async || [succeeds("web", "login").await, succeeds("web", "order").await]);
        for part in focus {
            sim.focus(*part);
        }
        sim.run();
        tried.lock().unwrap().extend(sim.plan().to_string().split('"').nth(1).map(str::to_owned));
    });
    (found, tried.into_inner().unwrap())
}

#[test]
fn each_request_gets_one_fault_before_any_gets_a_second() {
    assert_eq!(endpoints(&[]).1[..5], ["login", "users", "order", "stock", "login"]);
}

#[test]
fn focus_selects_a_machine_or_an_endpoint_with_its_calls() {
    for (focus, expected) in
        [(&["order"][..], "order stock"), (&["db"], "stock users"), (&["users", "order"], "order stock users")]
    {
        let (found, mut tried) = endpoints(focus);
        tried.sort();
        tried.dedup();
        assert_eq!((tried.join(" "), found.warnings()), (expected.into(), vec![]));
    }
    assert!(endpoints(&["db", "ordre"]).0.warnings()[0].contains("the focus `ordre` selects no request"));
}
