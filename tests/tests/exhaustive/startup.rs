//! Faults at the requests of a start, on a server that creates two tables before it listens.

use std::io;
use std::time::Duration;

use tumult_sim::fault::Condition;
use tumult_sim::net::{TcpListener, TcpStream};
use tumult_sim::search::{Found, Search};
use tumult_sim::time::sleep;
use tumult_sim::{Fault, Process, Sim};

const SECOND: Duration = Duration::from_secs(1);
const CANNOT_START: &str = "web cannot start again after the fault";

/// Answers whether a request is new.
async fn db() -> io::Result<()> {
    let (listener, mut known) = (TcpListener::bind("0.0.0.0:1").await?, vec![]);
    loop {
        let (mut stream, mut request) = (listener.accept().await?.0, [0; 8]);
        if stream.read_exact(&mut request).await.is_ok() {
            _ = stream.write_all(if known.contains(&request) { b"n" } else { b"y" }).await;
            known.push(request);
        }
    }
}

async fn create(table: char) -> io::Result<bool> {
    let (mut stream, mut reply) = (TcpStream::connect("db:1").await?, [0]);
    stream.write_all(format!("create {table}").as_bytes()).await?;
    stream.read_exact(&mut reply).await.map(|_| reply == *b"y")
}

/// A broken connection ends it with an error, and an existing table with a panic.
async fn web(tables: &str, is_repeatable: bool) -> io::Result<()> {
    for table in tables.chars() {
        assert!(create(table).await? || is_repeatable, "table {table} exists");
    }
    let _listener = TcpListener::bind("0.0.0.0:80").await?;
    std::future::pending().await
}

fn declare(sim: &mut Sim, tables: &'static str, is_repeatable: bool) -> Process {
    let db = sim.process("db", db);
    let web = sim.process("web", move || web(tables, is_repeatable));
    sim.ready_on_port(db, 1);
    sim.ready_on_port(web, 80);
    sim.spare(db);
    sim.client("user", async || {
        TcpStream::connect("web:80").await.unwrap();
        sleep(2 * SECOND).await;
    });
    web
}

fn run(search: &Search, faults: &[&str], is_repeatable: bool) -> Found {
    search.run(|sim: &mut Sim| {
        declare(sim, "xy", is_repeatable);
        for line in faults {
            sim.fault(Fault::from_planned(&format!("f {line}").parse().unwrap(), |name| sim.process_named(name)));
        }
        sim.run();
    })
}

#[track_caller]
fn assert_cannot_start(found: &Found) {
    let failure = found.failure().unwrap().to_string();
    assert!(failure.starts_with(CANNOT_START) && failure.contains("table x exists"), "{failure}");
}

#[track_caller]
fn assert_passes(found: &Found) {
    assert_eq!((found.report(), found.warnings()), (None, vec![]));
}

#[test]
fn search_finds_a_start_that_cannot_be_repeated() {
    let search = Search::new("start").requests();
    let found = run(&search, &[], false);
    assert_cannot_start(&found);
    assert!(found.plan().unwrap().get("se1").is_some());
    let report = found.report().unwrap();
    assert!(report.contains("6 faults at 2 requests of the startup") && report.contains("cause 1 of 1"), "{report}");
    assert_cannot_start(&run(&Search::new("start").replay(found.token().unwrap()).unwrap(), &[], false));
    assert_passes(&run(&search, &[], true));
}

#[test]
fn trigger_interrupts_the_startup() {
    let printed = r#"on reply "create x" during startup by web #1 kill web for 1s"#;
    assert!(run(&Search::new("start").requests(), &[], false).report().unwrap().contains(printed));
    let others = ["disconnect web", "restart web", "kill web"].map(|fault| format!(r#"on reply "create" #2 {fault}"#));
    for trigger in others.iter().map(String::as_str).chain([printed]) {
        let search = Search::new("start").seeds(3);
        let found = run(&search, &[trigger], false);
        assert_cannot_start(&found);
        assert_cannot_start(&run(&Search::new("start").replay(found.token().unwrap()).unwrap(), &[trigger], false));
        assert_passes(&run(&search, &[trigger], true));
    }
}

#[test]
fn startup_waits_for_a_ready_server_that_the_fault_has_stopped() {
    assert_passes(&run(&Search::new("db").seeds(3), &[r#"on request "create y" kill db for 100s"#], false));
}

#[test]
fn trigger_counts_either_the_startup_or_the_later_requests() {
    let condition = Condition::reply("create");
    for (condition, expected) in
        [(condition.clone().nth(2), [true, false]), (condition.nth(3).during_startup(), [true; 2])]
    {
        let found = Search::new("later").seeds(1).run(|sim: &mut Sim| {
            declare(sim, "xy", false);
            let admin = sim.client("admin", async || [create('v').await.is_ok(), create('w').await.is_ok()]);
            sim.fault(Fault::disconnect(admin).on(condition.clone()));
            assert_eq!(sim.run().output(admin), Some(&expected));
        });
        assert_eq!(found.report(), None);
    }
}

#[test]
fn timed_fault_keeps_its_distance_from_an_interrupted_startup() {
    assert_passes(&run(&Search::new("timed").requests(), &["at 500ms kill web"], true));
}

#[test]
fn spared_startup_gets_no_faults() {
    let found = Search::new("spared").requests().run(|sim: &mut Sim| {
        let web = declare(sim, "xy", false);
        sim.spare_startup(web);
        sim.run();
    });
    assert_eq!((found.failure(), found.runs()), (None, 1));
}

#[test]
fn new_release_must_start_again_too() {
    let search = |is_repeatable: bool| {
        Search::new("upgrade").requests().run(|sim: &mut Sim| {
            let process = declare(sim, "", false);
            sim.new_release(process, move || web("xy", is_repeatable));
            sim.fault(Fault::upgrade(process).at(SECOND));
            sim.run();
        })
    };
    assert_cannot_start(&search(false));
    assert_passes(&search(true));
}

#[test]
fn program_that_panics_at_the_injected_error_starts_again() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    let search = |is_repeatable: bool| {
        Search::new("program").requests().run(move |sim: &mut Sim| {
            sim.process("db", db);
            let main = move || async move {
                let mut stream = tokio::net::TcpStream::connect("db:1").await.unwrap();
                stream.write_all(b"create x").await.unwrap();
                assert!(stream.read_u8().await.unwrap() == b'y' || is_repeatable, "table x exists");
                let _listener = tokio::net::TcpListener::bind("0.0.0.0:80").await.unwrap();
                std::future::pending::<()>().await;
            };
            let web = sim.process("web", tumult_sim::process::tokio(main));
            sim.ready_on_port(web, 80);
            sim.client("user", || sleep(SECOND));
            sim.run();
        })
    };
    assert_cannot_start(&search(false));
    assert_passes(&search(true));
}
