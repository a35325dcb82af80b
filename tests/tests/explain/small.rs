//! Failures with a small cause: no fault, one message or one operation.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tumult_sim::net::UdpSocket;
use tumult_sim::net::rpc::{Client, Server};
use tumult_sim::task::spawn;
use tumult_sim::time::{sleep, timeout};
use tumult_sim::{Fault, Sim, Verdict, disk, invariant, violated};

use super::{explained, part};

/// No update is lost.
#[invariant(id = "INV_972", tags = ["data"])]
fn counted(of: &(u64, u64)) -> Verdict {
    if of.0 == of.1 { Verdict::Holds } else { violated!("{} updates, and the counter says {}", of.1, of.0) }
}

#[test]
fn failure_without_a_fault_reports_no_fault_needed() {
    let found = explained("no fault needed", |sim| {
        let counter = sim.observe("counter", (0_u64, 0_u64));
        sim.at_end(INV_972, &counter);
        sim.client("store", move || {
            let counter = counter.clone();
            async move {
                let add = |counter: tumult_sim::Observed<(u64, u64)>| async move {
                    sleep(Duration::from_millis(tumult_sim::process::random_below(3))).await;
                    let read = counter.read(|c| c.0);
                    sleep(Duration::from_millis(1)).await;
                    counter.update(|c| *c = (read + 1, c.1 + 1));
                };
                let (one, two) = (spawn(add(counter.clone())), spawn(add(counter.clone())));
                one.await.unwrap();
                two.await.unwrap();
            }
        });
        let pause = tumult_sim::fault::Fault::delay_everywhere(Duration::from_millis(5));
        sim.fault(pause.lasting(Duration::from_millis(9)).at(Duration::from_millis(1)));
        sim.run();
    });
    let report = found.report().unwrap();
    assert!(part(report, "WHY")[0].starts_with("no fault needed, 1 process of 1"), "{report}");
}

/// Every request is answered.
#[invariant(id = "INV_973", tags = ["liveness"])]
fn answered(missing: &Vec<u64>) -> Verdict {
    if missing.is_empty() { Verdict::Holds } else { violated!("no answer to {missing:?}") }
}

#[test]
fn single_lost_message_is_reported_as_the_cause() {
    let found = explained("one lost message", |sim| {
        let missing = sim.observe("missing", Vec::new());
        sim.at_end(INV_973, &missing);
        let server = sim.process("server", || async {
            let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
            loop {
                let (bytes, from) = socket.recv_datagram().await.unwrap();
                socket.send_to(&bytes, from).await.unwrap();
            }
        });
        let client = sim.client("client", move || {
            let missing = missing.clone();
            async move {
                sleep(Duration::from_millis(1)).await;
                let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
                for n in 0..40_u64 {
                    socket.send_to(&n.to_le_bytes(), "server:7").await.unwrap();
                    if timeout(Duration::from_millis(20), socket.recv_datagram()).await.is_err() {
                        missing.update(|m| m.push(n));
                    }
                }
            }
        });
        sim.link(client, server).loss(0.02);
        sim.run();
    });
    let report = found.report().unwrap();
    let why = part(report, "WHY");
    assert!(why[0].starts_with("no fault needed"), "{report}");
    let lost: Vec<_> = why.iter().filter(|l| l.contains("is lost")).collect();
    assert_eq!(lost.len(), 1, "{report}");
}

#[test]
fn workload_shrinks_to_the_necessary_operations() {
    let found = explained("two operations", |sim| {
        let ops = sim.workload(proptest::collection::vec(0..100_u32, 10..40));
        sim.client("machine", move || {
            let ops = ops.clone();
            async move {
                let mut armed = false;
                for op in ops {
                    assert!(!(armed && op == 77), "77 after 33");
                    armed |= op >= 33;
                    sleep(Duration::from_millis(1)).await;
                }
            }
        });
        sim.run();
    });
    let report = found.report().unwrap();
    let head = &part(report, "WHY")[0];
    // The strategy generates at least ten operations.
    assert!(head.contains(", 10 operations of "), "{report}");
}

/// The two needed processes do not fail together.
#[invariant(id = "INV_977", tags = ["data"])]
fn both_needed_are_up(down: &[bool; 4]) -> Verdict {
    let [one, needed, other, also] = *down;
    if needed && also && one == other { violated!("{down:?} were down") } else { Verdict::Holds }
}

#[test]
fn faults_that_cancel_each_other_are_both_removed() {
    let found = explained("two faults undo each other", |sim| {
        let down = sim.observe("down", [false; 4]);
        sim.at_end(INV_977, &down);
        for n in 0..4 {
            let down = down.clone();
            let process = sim.process(&format!("p{n}"), move || {
                let down = down.clone();
                async move {
                    if tumult_sim::process::incarnation().0 > 0 {
                        down.update(|down| down[n] = true);
                    }
                    sleep(Duration::from_secs(9)).await;
                }
            });
            let kill = tumult_sim::fault::Fault::kill(process).lasting(Duration::from_millis(5));
            sim.fault(kill.at(Duration::from_millis(10 * n as u64 + 10)));
        }
        sim.client("watch", || sleep(Duration::from_millis(100)));
        sim.run();
    });
    let report = found.report().unwrap();
    let why = part(report, "WHY");
    assert!(why[0].starts_with("2 faults of 4, "), "{report}");
    assert!(why[1].contains(" kill p1 ") && why[2].contains(" kill p3 "), "{report}");
}

/// At least one replica has the value.
#[invariant(id = "INV_980", tags = ["data"])]
fn is_somewhere(copies: &u64) -> Verdict {
    if *copies > 0 { Verdict::Holds } else { violated!("no replica has the value") }
}

/// Sends a value to replica `a`, and `apart_ms` later to replica `b`. Each replica is isolated for 50 ms at that time.
fn sends_to_both(sim: &mut Sim, apart_ms: u64) {
    const MS: fn(u64) -> Duration = Duration::from_millis;
    let copies = sim.observe("copies", 0_u64);
    sim.at_end(INV_980, &copies);
    for (name, at) in [("a", 10), ("b", 10 + apart_ms)] {
        let copies = copies.clone();
        let replica = sim.process(name, move || {
            let copies = copies.clone();
            async move {
                let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
                socket.recv_datagram().await.unwrap();
                copies.update(|copies| *copies += 1);
            }
        });
        sim.fault(tumult_sim::fault::Fault::isolate(replica).lasting(MS(50)).at(MS(at)));
    }
    sim.client("client", move || async move {
        let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
        for (to, wait) in [("a:7", 20), ("b:7", apart_ms)] {
            sleep(MS(wait)).await;
            socket.send_to(b"v", to).await.unwrap();
        }
        sleep(MS(100)).await;
    });
    sim.run();
}

#[test]
fn faults_close_in_time_are_merged() {
    let found = explained("two can be one", |sim| sends_to_both(sim, 20));
    let report = found.report().unwrap();
    let why = part(report, "WHY");
    assert!(why[0].starts_with("1 fault of 2, ") && why[1].contains(" partition {a,b} | {client} "), "{report}");
}

/// A single fault for the whole span would exceed the duration that the system is declared to tolerate.
#[test]
fn faults_far_apart_in_time_are_not_merged() {
    let found = explained("two cannot be one", |sim| sends_to_both(sim, 200));
    let report = found.report().unwrap();
    let why = part(report, "WHY");
    assert!(why[0].starts_with("2 faults of 2, "), "{report}");
}

/// Every job ends.
#[invariant(id = "INV_979", tags = ["liveness"])]
fn jobs_end(open: &u64) -> Verdict {
    if *open == 0 { Verdict::Holds } else { violated!("{open} jobs have not ended") }
}

/// If the shrinker removes the store, no job ends either, with or without faults.
#[test]
fn removing_a_process_does_not_replace_a_necessary_fault() {
    const MS: fn(u64) -> Duration = Duration::from_millis;
    let found = explained("a job that does not end", |sim| {
        let open = sim.observe("open", 0_u64);
        sim.at_end(INV_979, &open);
        sim.process("store", || async {
            let server = Server::<u64, u64>::bind(80).await.unwrap();
            while let Ok((job, reply)) = server.next().await {
                reply.send(&job).unwrap();
            }
        });
        let server = sim.process("server", || async {
            let store = Client::<u64, u64>::connect("store:80").await.unwrap();
            let server = Server::<u64, u64>::bind(80).await.unwrap();
            while let Ok((job, reply)) = server.next().await {
                if store.call(&job, MS(20)).await.is_ok() {
                    reply.send(&job).unwrap();
                }
            }
        });
        let idle = sim.process("idle", || sleep(MS(1_000)));
        let client = sim.client("client", move || {
            let open = open.clone();
            async move {
                let server = Client::<u64, u64>::connect("server:80").await.unwrap();
                for job in 0..5 {
                    sleep(MS(10)).await;
                    open.update(|open| *open += 1);
                    if server.call(&job, MS(50)).await.is_ok() {
                        open.update(|open| *open -= 1);
                    }
                }
            }
        });
        sim.fault(tumult_sim::fault::Fault::pause(idle).lasting(MS(20)).at(MS(5)));
        sim.fault(tumult_sim::fault::Fault::cut(client, server).lasting(MS(20)).at(MS(25)));
        sim.run();
    });
    let report = found.report().unwrap();
    let why = part(report, "WHY");
    assert!(why[0].starts_with("1 fault of 2, 3 processes of 4"), "{report}");
    assert!(why[1].contains(" cut client -> server "), "{report}");
}

/// Without the server, the client would get no answer either.
#[test]
fn contacted_process_stays_in_a_failure_without_a_fault() {
    let found = explained("a request without an answer", |sim| {
        sim.process("idle", || sleep(Duration::from_secs(1)));
        sim.process("server", || async {
            let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
            while socket.recv_datagram().await.is_ok() {}
        });
        sim.client("client", || async {
            let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
            socket.send_to(b"request", "server:7").await.unwrap();
            let answer = timeout(Duration::from_millis(50), socket.recv_datagram()).await;
            assert!(answer.is_ok(), "no answer");
        });
        sim.run();
    });
    let report = found.report().unwrap();
    assert!(part(report, "WHY")[0].starts_with("no fault needed, 2 processes of 3"), "{report}");
}

#[test]
fn run_without_the_server_is_stopped_if_its_client_retries_forever() {
    static MOST_ATTEMPTS: AtomicU64 = AtomicU64::new(0);
    let found = explained("endless retries", |sim| {
        sim.process("idle", || sleep(Duration::from_secs(1)));
        let server = sim.process("server", || async {
            let server = Server::<(), ()>::bind(80).await.unwrap();
            while let Ok(((), reply)) = server.next().await {
                reply.send(&()).unwrap();
            }
        });
        let client = sim.client("client", || async {
            let (server, mut attempts) = (Client::<(), ()>::connect("server:80").await.unwrap(), 1);
            while server.call(&(), Duration::from_secs(1)).await.is_err() {
                attempts += 1;
                MOST_ATTEMPTS.fetch_max(attempts, Ordering::Relaxed);
            }
            assert!(attempts == 1, "retried");
        });
        sim.link(client, server).loss(0.3);
        sim.run();
    });
    let report = found.report().unwrap();
    assert!(part(report, "WHY")[0].contains("2 processes of 3"), "{report}");
    assert!(MOST_ATTEMPTS.load(Ordering::Relaxed) < 100, "{MOST_ATTEMPTS:?}");
}

#[test]
fn power_loss_line_names_the_files_that_lost_data() {
    async fn log() -> std::io::Result<()> {
        let Ok(text) = disk::read("/log").await else {
            disk::write("/log", b"first").await?;
            disk::File::open("/log").await?.sync_all().await?;
            disk::sync_dir("/").await?;
            disk::write("/log", b"second").await?;
            std::future::pending().await
        };
        assert_eq!(text, b"second", "the log is old");
        Ok(())
    }
    let found = explained("lost log", |sim| {
        let client = sim.client("client", log);
        sim.fault(Fault::power_loss(client).lasting(Duration::from_millis(10)).at(Duration::from_secs(1)));
        sim.run();
    });
    let report = found.report().unwrap();
    let line = part(report, "HOW").into_iter().find(|line| line.contains("loses power")).expect(report);
    assert!(line.contains("by f1: /log ") || line.contains("by g1: /log "), "{report}");
    assert!(line.contains("possible on ext4 and posix") || line.contains("this state only on posix"), "{report}");
}

#[test]
fn disk_fault_is_blamed_for_its_error_and_not_for_a_missing_file() {
    let found = explained("failed write", |sim| {
        let client = sim.client("client", async {
            sleep(Duration::from_millis(5)).await;
            let written = disk::write("/log", b"first").await;
            disk::read("/settings").await.unwrap_err();
            written.unwrap();
        });
        sim.fault(Fault::disk_write_errors(client, 1.0).lasting(Duration::from_secs(1)));
        sim.run();
    });
    let report = found.report().unwrap();
    let is_blamed = |path| part(report, "HOW").iter().any(|line| line.contains(path) && line.contains("by f1"));
    assert!(is_blamed("/log") && !is_blamed("/settings"), "{report}");
}
