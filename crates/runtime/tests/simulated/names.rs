//! Names, used by processes, and the faults of names.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

use tumult_base::NameFailure;
use tumult_scenario::sim::SimInternals as _;
use tumult_sim::Process;
use tumult_sim::Sim;
use tumult_sim::fault::Fault;
use tumult_sim::net::names::{lookup_host, set};
use tumult_sim::net::{Latency, TcpListener, TcpStream, UdpSocket, address};
use tumult_sim::time::{Instant, sleep};

const MS: Duration = Duration::from_millis(1);

/// Creates two servers that answer with their number, and a name that stands for the first.
fn two() -> (Sim, Process, Process) {
    let mut sim = Sim::new(1);
    let mut server = |name, says: u8| {
        sim.process(name, move || async move {
            let listener = TcpListener::bind(80).await.unwrap();
            while let Ok((mut stream, _)) = listener.accept().await {
                let _ = stream.write_all(&[says]).await;
            }
        })
    };
    let (a, b) = (server("a", 1), server("b", 2));
    sim.alias("db.internal", [a]);
    (sim, a, b)
}

/// Connects by name and returns the number of the server that answers.
async fn ask() -> Result<u8, ErrorKind> {
    let mut byte = [0];
    let mut stream = TcpStream::connect("db.internal:80").await.map_err(|e| e.kind())?;
    stream.read_exact(&mut byte).await.map_err(|e| e.kind())?;
    Ok(byte[0])
}

/// Calls [`ask`] every second.
fn each_second(sim: &mut Sim, seconds: u32) -> Process {
    sim.client("client", move || async move {
        let mut seen = vec![];
        for n in 0..seconds {
            seen.push(ask().await);
            sleep(Duration::from_secs(u64::from(n) + 1).saturating_sub(tumult_sim::time::now().since_start())).await;
        }
        seen
    })
}

fn s(n: u64) -> Duration {
    Duration::from_secs(n)
}

#[test]
fn process_can_change_the_processes_of_a_name() {
    let (mut sim, a, b) = two();
    let client = sim.client("client", move || async move {
        sleep(MS).await;
        assert_eq!(ask().await, Ok(1));
        set("db.internal", [b, a]);
        assert_eq!(ask().await, Ok(2));
        let all: Vec<SocketAddr> = lookup_host("db.internal:80").await.unwrap().collect();
        assert_eq!(all, [(address(b), 80).into(), (address(a), 80).into()]);
        set("db.internal", []);
        assert_eq!(ask().await, Err(ErrorKind::NotFound));
        let socket = UdpSocket::bind(0).await.unwrap();
        assert_eq!(socket.send_to(b"x", "db.internal:9").await.unwrap_err().kind(), ErrorKind::NotFound);
        assert_eq!(lookup_host("ghost:1").await.unwrap_err().kind(), ErrorKind::NotFound);
        let own: Vec<SocketAddr> = lookup_host("a:1").await.unwrap().collect();
        assert_eq!(own, [(address(a), 1).into()]);
    });
    assert!(sim.run().output::<()>(client).is_some());
}

#[test]
fn connect_tries_the_processes_of_a_name_in_order() {
    let (mut sim, a, b) = two();
    sim.alias("db.internal", [a, b]);
    sim.fault(Fault::kill(a).at(MS));
    let client = sim.client("client", async || {
        sleep(2 * MS).await;
        ask().await
    });
    assert_eq!(sim.run().output(client), Some(&Ok::<u8, ErrorKind>(2)));
}

#[test]
fn lookup_takes_the_latency_of_the_name() {
    let (mut sim, ..) = two();
    sim.alias("slow", []).latency(Latency::ms(7));
    let client = sim.client("client", || async {
        let begun = Instant::now();
        let at_once = lookup_host("db.internal:80").await.is_ok() && begun.elapsed().is_zero();
        let found = lookup_host("slow:80").await.is_ok();
        (at_once, found, begun.elapsed())
    });
    assert_eq!(sim.run().output(client), Some(&(true, false, 7 * MS)));
}

#[test]
fn name_failure_makes_lookups_fail_until_it_ends() {
    for (how, kind, took) in [
        (NameFailure::NotFound, ErrorKind::NotFound, 0),
        (NameFailure::Temporary, ErrorKind::Other, 0),
        (NameFailure::Timeout, ErrorKind::TimedOut, 10),
    ] {
        let (mut sim, ..) = two();
        sim.fault(Fault::name_failure("db.internal", how).lasting(s(60)).at(s(1)));
        let client = sim.client("client", move || async move {
            sleep(MS).await;
            assert_eq!(ask().await, Ok(1));
            sleep(s(2)).await;
            let begun = Instant::now();
            assert_eq!(ask().await, Err(kind));
            assert_eq!(begun.elapsed(), s(took));
            let socket = UdpSocket::bind(0).await.unwrap();
            assert_eq!(socket.send_to(b"x", "db.internal:9").await.unwrap_err().kind(), kind);
            sleep(s(60)).await;
            assert_eq!(ask().await, Ok(1), "the fault has ended");
        });
        let report = sim.run();
        assert!(report.output::<()>(client).is_some());
        assert!(sim.fault_outcomes()[0].is_met());
    }
}

#[test]
fn name_failure_does_not_affect_connections_or_other_names() {
    let (mut sim, _, b) = two();
    sim.alias("other", [b]);
    sim.fault(Fault::name_failure("db.internal", NameFailure::NotFound).at(s(1)));
    let client = sim.client("client", || async {
        sleep(MS).await;
        let mut held = TcpStream::connect("db.internal:80").await.unwrap();
        sleep(s(2)).await;
        assert_eq!(ask().await, Err(ErrorKind::NotFound));
        held.read_exact(&mut [0]).await.unwrap();
        held.write_all(b"still there").await.unwrap();
        assert!(lookup_host("other:80").await.is_ok() && lookup_host("a:80").await.is_ok());
    });
    assert!(sim.run().output::<()>(client).is_some());
}

#[test]
fn lookup_succeeds_at_the_second_attempt_when_the_first_times_out() {
    let (mut sim, ..) = two();
    sim.fault(Fault::name_failure("db.internal", NameFailure::Timeout).lasting(s(3)));
    let client = sim.client("client", || async {
        sleep(MS).await;
        (ask().await, tumult_sim::time::now().since_start().as_secs())
    });
    assert_eq!(sim.run().output(client), Some(&(Ok::<u8, ErrorKind>(1), 5_u64)));
}

#[test]
fn stale_name_resolves_to_its_former_processes() {
    let (mut sim, _, b) = two();
    sim.fault(Fault::stale_name("db.internal").lasting(s(4)).at(s(2)));
    sim.process("operator", move || async move {
        sleep(s(3) + 500 * MS).await;
        set("db.internal", [b]);
    });
    let client = each_second(&mut sim, 8);
    let seen = sim.run().output::<Vec<Result<u8, ErrorKind>>>(client).unwrap().clone();
    assert_eq!(seen[1..], [1, 1, 1, 1, 1, 2, 2].map(Ok));
    assert!(sim.fault_outcomes()[0].is_met());
}

#[test]
fn stale_name_has_no_effect_when_the_name_does_not_change() {
    let (mut sim, ..) = two();
    sim.fault(Fault::stale_name("db.internal").at(s(2)));
    let client = each_second(&mut sim, 4);
    let seen = sim.run().output::<Vec<Result<u8, ErrorKind>>>(client).unwrap().clone();
    assert_eq!(seen[1..], [1, 1, 1].map(Ok));
    assert!(!sim.fault_outcomes()[0].is_met());
}

#[test]
fn name_change_replaces_the_processes_of_a_name_until_it_ends() {
    let (mut sim, _, b) = two();
    sim.fault(Fault::name_change("db.internal", [b]).lasting(s(2)).at(s(2) + 500 * MS));
    let client = each_second(&mut sim, 7);
    let seen = sim.run().output::<Vec<Result<u8, ErrorKind>>>(client).unwrap().clone();
    assert_eq!(seen[1..], [1, 1, 2, 2, 1, 1].map(Ok));
    assert!(sim.fault_outcomes()[0].is_met());
}

#[test]
fn name_change_does_not_affect_connections_or_other_names() {
    let (mut sim, a, b) = two();
    sim.alias("other", [a]);
    sim.fault(Fault::name_change("db.internal", [b]).at(s(1)));
    let client = sim.client("client", || async {
        sleep(MS).await;
        let mut held = TcpStream::connect("db.internal:80").await.unwrap();
        sleep(s(2)).await;
        let mut byte = [0];
        held.read_exact(&mut byte).await.unwrap();
        let mut other = TcpStream::connect("other:80").await.unwrap();
        let first = byte[0];
        other.read_exact(&mut byte).await.unwrap();
        (first, byte[0])
    });
    assert_eq!(sim.run().output(client), Some(&(1_u8, 1_u8)));
}

#[test]
fn random_name_faults_require_a_declared_name() {
    use tumult_sim::fault::{FaultKind, Profile};
    let names = [FaultKind::NameFailure, FaultKind::StaleName, FaultKind::NameChange];
    let drawn = |declared: bool| {
        let mut sim = Sim::new(3);
        let a = sim.process("a", || async {});
        if declared {
            sim.alias("db", [a]);
        }
        sim.draw_faults(Profile::default().only(names), s(600));
        sim.client("b", || async { sleep(MS).await });
        sim.run();
        sim.plan().len()
    };
    assert_eq!(drawn(false), 0);
    assert!(drawn(true) > 5);
}
