//! `search = "auto"` against a model of a shop that sends a mail for each order. Its test declares no check.

use std::cell::Cell;
use std::io::{Read as _, Write as _};
use std::rc::Rc;
use std::time::Duration;

use tumult_sim::data::{Data, Row};
use tumult_sim::fault::{Budget, FaultKind, Profile, load_factor};
use tumult_sim::net::{TcpConfig, TcpListener, TcpStream};
use tumult_sim::search::{Found, Search};
use tumult_sim::time::{now, sleep, timeout};
use tumult_sim::{Fault, Sim, disk, task};

use crate::races::{ask, serve};

const SECOND: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq)]
enum Shop {
    /// It fails the order if the mail fails.
    Honest,
    /// It ignores that failure.
    Careless,
    /// It ignores only a broken connection.
    Deaf,
    /// It never sends another mail after that failure.
    Wedged,
    /// It repeats the mail from its memory, after a long backoff.
    Persistent,
    /// It refuses to start if its lock file exists.
    Locked,
}

async fn post(machine: &str, path: &str) -> bool {
    let (address, request) =
        (format!("{machine}:1"), format!("POST {path} HTTP/1.1\r\nIdempotency-Key: {path}\r\n\r\n"));
    matches!(timeout(SECOND, ask(&address, &request)).await, Ok(Ok(reply)) if reply.contains(" 200 "))
}

fn reply(has_succeeded: bool) -> String {
    format!("HTTP/1.1 {} -\r\nContent-Length: 0\r\n\r\n", if has_succeeded { 200 } else { 500 })
}

async fn web(shop: Shop) {
    if shop == Shop::Locked && (disk::read("/lock").await.is_ok() || disk::write("/lock", "1").await.is_err()) {
        return;
    }
    let is_wedged = Rc::new(Cell::new(false));
    serve(async move |request| {
        let path = request.split(' ').nth(1).unwrap_or_default().replace("orders", "mails");
        if shop == Shop::Persistent {
            task::spawn(async move {
                while !post("mailer", &path).await {
                    sleep(40 * SECOND).await;
                }
            });
            return reply(true);
        }
        if shop == Shop::Deaf {
            let answer = ask("mailer:1", &format!("POST {path} HTTP/1.1\r\n\r\n")).await;
            return reply(!answer.is_ok_and(|it| it.contains(" 503 ")));
        }
        let is_sent = !is_wedged.get() && post("mailer", &path).await;
        is_wedged.set(!is_sent && shop == Shop::Wedged);
        reply(is_sent || shop == Shop::Careless)
    })
    .await;
}

fn run(sim: &mut Sim, shop: Shop) {
    sim.tcp(TcpConfig::default().split(0.0));
    sim.process("mailer", || serve(async |_| reply(true)));
    sim.process("web", move || web(shop));
    let pause = if shop == Shop::Wedged { 20 * SECOND } else { SECOND };
    sim.client("user", async move {
        for number in 1..=8 {
            sleep(pause / load_factor()).await;
            post("web", &format!("/orders/{number}")).await;
        }
    });
    sim.run();
}

fn search(shop: Shop, limits: fn(&mut Sim)) -> Found {
    Search::new("shop").seeds(8).auto().run(|sim: &mut Sim| {
        limits(sim);
        run(sim, shop);
    })
}

#[track_caller]
fn assert_finds(found: &Found, parts: &[&str]) {
    let report = found.report().unwrap_or_else(|| panic!("{:?}", found.notes()));
    assert!(parts.iter().all(|part| report.contains(part)), "{report}");
}

#[tumult_sim::test(search = "auto", seeds = 8)]
fn honest_shop_passes(sim: &mut Sim) {
    run(sim, Shop::Honest);
}

#[test]
fn pass_says_what_was_tried() {
    let found = search(Shop::Honest, |_| ());
    let (note, parts) =
        (&found.notes()[0], ["no new failure mode\n", "request faults: ", "races: ", "operational faults: "]);
    assert!(parts.iter().all(|part| note.contains(part)) && !note.contains("remaining"), "{note}");
}

#[test]
fn result_does_not_depend_on_the_number_of_jobs() {
    let result = |jobs| {
        let found = Search::new("shop").seeds(8).auto().jobs(jobs).run(|sim: &mut Sim| run(sim, Shop::Wedged));
        (found.runs(), found.token().unwrap().to_owned(), found.report().unwrap().to_owned())
    };
    assert_eq!(result(4), result(1));
}

#[test]
fn lost_call_is_one_finding_that_replays() {
    let found = search(Shop::Careless, |_| ());
    assert_finds(
        &found,
        &["1 new failure mode", "LOST_EFFECT an acknowledged request lacks its `POST /mails/*`", "trigger: on "],
    );
    let replay =
        |shop| Search::new("shop").replay(found.token().unwrap()).unwrap().run(move |sim: &mut Sim| run(sim, shop));
    assert_eq!([replay(Shop::Careless).failure(), replay(Shop::Honest).failure()], [found.failure(), None]);
}

#[test]
fn call_that_never_arrives_is_lost() {
    let found = Search::new("shop").auto().run(|sim: &mut Sim| {
        sim.focus("POST /mails/8");
        sim.budget(Budget::new().max_dead(0));
        run(sim, Shop::Deaf);
    });
    assert_finds(&found, &["LOST_EFFECT", "IF      the connection breaks before"]);
}

/// The shop adds each order to a table, and may ignore an error.
fn with_table(sim: &mut Sim, reports_errors: bool) {
    sim.tcp(TcpConfig::default().split(0.0));
    let rows = sim.observe("orders", Vec::<String>::new());
    let (written, read) = (rows.clone(), rows);
    let store = sim.process("store", move || {
        let rows = written.clone();
        serve(async move |order| {
            rows.update(|rows| rows.push(order));
            "ok".into()
        })
    });
    sim.data_of(store, move |_| {
        Ok(read.get().into_iter().map(|order| Row::new("orders", [format!("name={order}")])).collect())
    });
    sim.process("web", move || {
        serve(async move |request| {
            let stored = timeout(SECOND / 2, ask("store:1", request.split(' ').nth(1).unwrap_or_default())).await;
            reply(!reports_errors || stored.is_ok_and(|answer| answer.is_ok_and(|text| text == "ok")))
        })
    });
    sim.client("user", async {
        for number in 1..=4 {
            post("web", &format!("/orders/{number}")).await;
            sleep(SECOND).await;
        }
    });
    sim.run();
}

#[test]
fn rows_of_a_store_are_compared_whatever_its_protocol() {
    let search = |reports_errors| {
        Search::new("table").seeds(2).auto().fail_fast().run(move |sim: &mut Sim| with_table(sim, reports_errors))
    };
    assert_finds(&search(false), &["LOST_EFFECT", "`orders` lacks (name=/orders/"]);
    assert_eq!(search(true).report(), None);
}

#[test]
fn requests_that_read_the_data_get_no_faults() {
    let found = Search::new("reader").seeds(2).auto().run(|sim: &mut Sim| {
        let store = sim.process("store", || serve(async |_| reply(true)));
        sim.data_of(store, |_| {
            let mut stream = std::net::TcpStream::connect("store:1").map_err(|error| error.to_string())?;
            stream.write_all(b"DUMP all").and_then(|()| stream.read(&mut [0])).map_err(|error| error.to_string())?;
            Ok(Data::default())
        });
        sim.client("user", async { _ = post("store", "/orders/1").await });
        sim.run();
    });
    let note = &found.notes()[0];
    assert!(note.contains("request faults: ") && !note.contains("tumult-inspector"), "{note}");
}

#[test]
fn flow_must_work_again() {
    assert_finds(&search(Shop::Wedged, |_| ()), &["NO_RECOVERY `POST /orders/*` keeps failing"]);
}

#[test]
fn machine_must_start_again() {
    assert_finds(&search(Shop::Locked, |_| ()), &["NO_RECOVERY web stays down"]);
}

#[test]
fn late_call_is_lost_only_if_its_machine_may_stop() {
    assert_finds(&search(Shop::Persistent, |_| ()), &["LOST_EFFECT"]);
    let limits: [fn(&mut Sim); 3] = [
        |sim| sim.budget(Budget::new().max_dead(0)),
        |sim| sim.draw_faults(Profile::none().weight(FaultKind::Partition, 1), SECOND),
        |sim| sim.draw_faults(Profile::none().weight(FaultKind::PowerLoss, 1).spare("web").spare("user"), SECOND),
    ];
    for limit in limits {
        assert_eq!(search(Shop::Persistent, limit).report(), None);
    }
}

#[test]
fn overload_must_end_with_its_surge() {
    // The server has time for the usual load, but not for a backlog of requests whose clients have given up.
    let search = |backlog_max: u32| {
        Search::new("overload").auto().fail_fast().run(move |sim: &mut Sim| {
            sim.tcp(TcpConfig::default().split(0.0));
            sim.focus("user");
            let web = sim.process("web", move || {
                let idle_at = Cell::new(now());
                serve(async move |_| {
                    let wait = idle_at.get().saturating_since(now());
                    if wait > SECOND / 4 * backlog_max {
                        return reply(false);
                    }
                    idle_at.set(now() + wait + SECOND / 2);
                    sleep(wait + SECOND / 2).await;
                    reply(true)
                })
            });
            sim.spare(web);
            sim.client("user", async {
                for _ in 0..300 {
                    sleep(SECOND / 2 / load_factor()).await;
                    task::spawn(post("web", "/orders"));
                }
            });
            sim.run();
        })
    };
    assert_finds(&search(u32::MAX), &["NO_RECOVERY", "surge user 10 for 2s"]);
    assert_eq!(search(1).report(), None);
}

#[test]
fn surge_changes_the_load_of_one_client_while_it_lasts() {
    let mut sim = Sim::new(1);
    let factors = async || {
        sleep(SECOND).await;
        let during = load_factor();
        sleep(2 * SECOND).await;
        [during, load_factor()]
    };
    let clients = ["hit", "other"].map(|name| sim.client(name, factors));
    sim.fault(Fault::surge(clients[0], 7).lasting(2 * SECOND));
    let report = sim.run();
    assert_eq!(clients.map(|client| *report.output::<[u32; 2]>(client).unwrap()), [[7, 1], [1, 1]]);
}

#[test]
fn power_loss_without_files_is_blamed_on_the_half_open_connection() {
    let found = Search::new("tunnel").seeds(2).auto().run(|sim: &mut Sim| {
        sim.process("relay", async || -> std::io::Result<()> {
            let listener = TcpListener::bind("0.0.0.0:1").await?;
            loop {
                let (mut stream, _) = listener.accept().await?;
                task::spawn(async move {
                    stream.read(&mut [0]).await?;
                    stream.write_all(b"w").await?;
                    sleep(SECOND).await;
                    stream.write_all(b"d").await
                });
            }
        });
        // It reconnects after an error, but waits without a timeout.
        sim.client("agent", async || {
            let attempt = async || {
                let mut stream = TcpStream::connect("relay:1").await?;
                stream.write_all(b"h").await?;
                stream.read_exact(&mut [0; 2]).await
            };
            while attempt().await.is_err() {
                sleep(SECOND).await;
            }
        });
        sim.run();
    });
    assert_finds(&found, &["relay loses power", "missing recovery: no file has changed"]);
}
