//! Causes that a program does not report itself: lost messages, closed connections, caught panics, returned errors.

use std::time::Duration;

use tumult_sim::net::{TcpListener, TcpStream, UdpSocket, rpc};
use tumult_sim::search::{Found, Search};
use tumult_sim::time::sleep;
use tumult_sim::{Fault, Sim, disk};

use super::{BUDGET, explained, part};

const MS: Duration = Duration::from_millis(1);

/// Fails unless one line of HOW contains all `words`.
#[track_caller]
fn assert_line(report: &str, words: &[&str]) {
    assert!(part(report, "HOW").iter().any(|line| words.iter().all(|word| line.contains(word))), "{words:?}: {report}");
}

#[test]
fn lost_reply_is_shown_as_text() {
    let found = explained("lost reply", |sim| {
        let server = sim.process("server", async || {
            rpc::Server::<String, usize>::bind(80).await?.serve(|word, _| async move { word.len() }).await
        });
        let client = sim.client("client", async || {
            let server = rpc::Client::<String, usize>::connect("server:80").await.unwrap();
            server.call(&"seven".to_owned(), 100 * MS).await
        });
        sim.link(server, client).loss(0.3);
        sim.run();
    });
    let report = found.report().unwrap();
    let is_request = part(report, "HOW").iter().any(|line| line.contains("client -> server") && line.contains("lost"));
    assert_line(report, &[if is_request { "request \"seven\"" } else { "reply 5" }, "lost by its link"]);
}

/// A client waits for a byte from a server that closes the connection after 50 ms.
fn waits_for_a_byte(sim: &mut Sim, expects: fn(std::io::Result<usize>) -> bool) -> tumult_sim::Process {
    sim.client("client", async move || {
        let mut stream = TcpStream::connect("server:80").await.unwrap();
        assert!(expects(stream.read(&mut [0]).await));
    });
    sim.process("server", async || {
        let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
        loop {
            let _stream = listener.accept().await.unwrap();
            sleep(50 * MS).await;
        }
    })
}

#[test]
fn closed_and_reset_connections_are_shown() {
    let closed = explained("closed", |sim| {
        waits_for_a_byte(sim, |read| !matches!(read, Ok(0)));
        sim.run();
    });
    assert_line(closed.report().unwrap(), &["server -> client  closes the connection"]);
    let reset = explained("reset", |sim| {
        let server = waits_for_a_byte(sim, |read| read.is_ok());
        sim.fault(Fault::reset(server).at(20 * MS));
        sim.run();
    });
    assert_line(reset.report().unwrap(), &["0.020s  reset server", "by f1"]);
}

#[test]
fn missing_files_are_shown_only_if_the_program_has_not_dealt_with_them() {
    let found = explained("missing files", |sim| {
        sim.client("store", async || {
            for n in 0..20 {
                disk::read(format!("/probed-{n}")).await.unwrap_err();
            }
            disk::read("/created").await.unwrap_err();
            disk::write("/created", b"new").await?;
            disk::read("/needed").await
        });
        sim.run();
    });
    let report = found.report().unwrap();
    assert_line(report, &["open of /needed fails"]);
    assert_line(report, &["store returns", "** error **"]);
    assert!(!report.contains("of /created fails") && report.matches("/probed").count() <= 1, "{report}");
}

#[test]
fn step_that_a_kill_interrupts_is_shown_after_many_retries() {
    let found = explained("interrupted", |sim| {
        let store = sim.client("store", async || {
            if disk::read("/journal").await.is_err() {
                disk::write("/journal", b"first").await.unwrap();
                sleep(8 * MS).await;
                disk::write("/version", b"1").await.unwrap();
            }
            for _ in 0..40 {
                disk::write("/lock", b"mine").await.unwrap();
                sleep(MS).await;
            }
            disk::read("/version").await
        });
        sim.fault(Fault::kill(store).at(5 * MS).lasting(MS));
        sim.run();
    });
    assert_line(found.report().unwrap(), &["write /journal", "the last change before the kill"]);
}

/// Returns the number of requests in HOW, if a client checks after `count` of them that none was lost in a partition.
fn requests_before_a_check(count: u32) -> usize {
    // Shrinking would move the partition to the end.
    let found = Search::new("late check").seeds(1).run(|sim| {
        let server = sim.process("server", async || {
            rpc::Server::<u32, u32>::bind(80).await?.serve(|number, _| async move { number }).await
        });
        let client = sim.client("client", async move || {
            let server = rpc::Client::<u32, u32>::connect("server:80").await.unwrap();
            let mut lost = 0;
            for number in 0..count {
                lost += u32::from(server.call(&number, 100 * MS).await.is_err());
            }
            assert_eq!(lost, 0);
        });
        sim.fault(Fault::partition(&[&[server], &[client]]).lasting(50 * MS));
        sim.run();
    });
    let report = found.report().unwrap();
    assert_line(report, &["client", "dropped by f1"]);
    part(report, "HOW").iter().filter(|line| line.contains("client -> server") && line.contains("arrives")).count()
}

#[test]
fn ordinary_work_before_a_late_check_is_omitted() {
    assert_eq!([5, 200].map(requests_before_a_check), [4, 1]);
}

#[test]
fn token_of_another_signature_is_shrunk_by_its_replay() {
    let test = |sim: &mut Sim| {
        let is_odd = sim.seed().0 % 2 == 1;
        let client = sim.client("client", async move || {
            sleep(10 * MS).await;
            assert!(is_odd, "even");
            panic!("odd");
        });
        sim.fault(Fault::pause(client).at(MS).lasting(MS));
        sim.run();
    };
    let found = explained("two signatures", test);
    let scope = part(found.report().unwrap(), "SCOPE").concat();
    let replay = |token: &str| Search::new("two signatures").explain(BUDGET).replay(token).unwrap().run(test);
    let other = replay(&scope[scope.find("tm1:").expect(&scope)..].replace("\")", " "));
    assert!(part(other.report().unwrap(), "WHY")[0].starts_with("no fault needed"), "{}", other.report().unwrap());
    assert!(part(replay(other.token().unwrap()).report().unwrap(), "WHY").is_empty(), "a run is explained once");
}

#[test]
fn only_a_panic_before_the_run_is_blamed_on_the_set_up() {
    let is_blamed = |found: Found| part(found.report().unwrap(), "HINT").concat().contains("during setup");
    assert!(is_blamed(explained("early panic", |_| panic!("no server"))));
    assert!(!is_blamed(explained("late panic", |sim| {
        sim.client::<(), _>("client", async { panic!("no answer") });
        sim.run();
    })));
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod unmodified {
    use tumult_sim::process;

    use super::*;

    #[test]
    fn panic_that_tokio_catches_is_shown_once_with_its_line() {
        let found = explained("caught panic", |sim| {
            let main = async || {
                tokio::spawn(async { panic!("the cache is empty") });
                tokio::time::sleep(MS).await;
                panic!("no result");
            };
            sim.client::<(), _>("app", process::tokio(main));
            sim.run();
        });
        let report = found.report().unwrap();
        assert_line(report, &["app the cache is empty", "** panic, caught **", "explain/how.rs:"]);
        assert_eq!(report.matches("caught **").count(), 1, "{report}");
    }

    #[test]
    fn consequence_of_a_panic_names_the_first_panic() {
        let failure = |main: fn()| {
            let mut sim = Sim::new(1);
            sim.client("app", process::program(main));
            sim.try_run().unwrap_err().to_string()
        };
        let scoped = failure(|| std::thread::scope(|scope| drop(scope.spawn(|| panic!("the index is broken")))));
        assert!(scoped.contains("a scoped thread panicked: the index is broken (tests/tests/explain/"), "{scoped}");
        let poisoned = failure(|| {
            let lock = std::sync::Mutex::new(0);
            std::thread::scope(|scope| {
                scope.spawn(|| {
                    let index = lock.lock().unwrap();
                    assert!(*index > 0, "the index is empty");
                });
                std::thread::sleep(MS);
                drop(lock.lock().unwrap());
            });
        });
        assert!(poisoned.contains("PoisonError { .. }, of a thread that panicked: the index is empty"), "{poisoned}");
    }

    #[test]
    fn error_of_a_server_is_shown_for_any_type() {
        #[derive(Debug)]
        struct NoCertificate;
        let mut sim = Sim::new(1);
        sim.process("server", process::program(|| Err::<u8, _>(NoCertificate)));
        sim.client("client", || sleep(MS));
        assert_eq!(sim.try_run().unwrap_err().to_string(), "server returned an error: NoCertificate");
    }
}

#[test]
fn each_needed_fault_is_shown_however_many_effects_follow() {
    let found = explained("restarts", |sim| {
        let starts = sim.observe("starts", 0);
        let counted = starts.clone();
        let server = sim.process("server", async move || {
            counted.update(|starts| *starts += 1);
            assert!(counted.get() < 8);
            sleep(1000 * MS).await;
        });
        for number in 1..=9 {
            sim.fault(Fault::kill(server).at(number * 50 * MS).lasting(10 * MS));
        }
        sim.client("client", || sleep(500 * MS));
        sim.run();
    });
    let report = found.report().unwrap();
    assert!(part(report, "WHY")[0].starts_with("7 faults of 9"), "{report}");
    assert_eq!(part(report, "HOW").iter().filter(|line| line.contains("server is killed")).count(), 7, "{report}");
}

#[test]
fn corrupted_datagram_gets_a_hint_if_the_failure_needs_it() {
    for (expected, needs_fault) in [(b"ping", true), (b"pong", false)] {
        let found = explained("corrupted", |sim| {
            sim.process("sender", async || {
                sleep(10 * MS).await;
                UdpSocket::bind(0).await?.send_to(b"ping", "receiver:1").await
            });
            sim.client("receiver", async move || {
                let (bytes, _) = UdpSocket::bind(1).await.unwrap().recv_datagram().await.unwrap();
                assert!(bytes.starts_with(expected));
            });
            sim.fault(Fault::corrupt_everywhere(1.0));
            sim.run();
        });
        let report = found.report().unwrap();
        assert_eq!(report.contains("bypasses the UDP checksum"), needs_fault, "{report}");
    }
}
