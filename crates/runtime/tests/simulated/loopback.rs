//! Each process has a loopback of its own.

use std::io::ErrorKind;
use std::time::Duration;

use tumult_sim::Sim;
use tumult_sim::fault::Fault;
use tumult_sim::net::{TcpListener, TcpStream, UdpSocket};
use tumult_sim::time::{sleep, timeout};

const MS: Duration = Duration::from_millis(1);
const LOOPBACK: [&str; 2] = ["127.0.0.1", "localhost"];

/// Sends one byte to each client that connects.
async fn greet(listener: TcpListener, with: u8) {
    while let Ok((mut stream, _)) = listener.accept().await {
        let _ = stream.write_all(&[with]).await;
    }
}

/// Connects to an address and returns the byte that its server sends.
async fn ask(at: &str) -> Result<u8, ErrorKind> {
    let mut byte = [0];
    let mut stream = TcpStream::connect(at).await.map_err(|e| e.kind())?;
    stream.read_exact(&mut byte).await.map_err(|e| e.kind())?;
    Ok(byte[0])
}

#[test]
fn loopback_streams_stay_within_their_process() {
    let mut sim = Sim::new(1);
    for (name, n) in [("a", 1), ("b", 2)] {
        sim.client(name, move || async move {
            tumult_sim::task::spawn(greet(TcpListener::bind("0.0.0.0:80").await.unwrap(), n));
            let local = TcpListener::bind(("127.0.0.1", 81)).await.unwrap();
            assert_eq!(local.local_addr().unwrap(), "127.0.0.1:81".parse().unwrap());
            tumult_sim::task::spawn(greet(local, n + 10));
            sleep(MS).await;
            for ip in LOOPBACK {
                assert_eq!(ask(&format!("{ip}:80")).await, Ok(n));
                assert_eq!(ask(&format!("{ip}:81")).await, Ok(n + 10));
            }
            let other = if n == 1 { "b" } else { "a" };
            assert_eq!(ask(&format!("{other}:80")).await, Ok(3 - n));
            let refused = ask(&format!("{other}:81")).await;
            assert_eq!(refused, Err(ErrorKind::ConnectionRefused), "other processes cannot reach a loopback listener");
            sleep(10 * MS).await;
        });
    }
    let c = sim.client("c", || async {
        sleep(MS).await;
        let mut refused = 0;
        for ip in LOOPBACK {
            refused += u32::from(ask(&format!("{ip}:80")).await == Err(ErrorKind::ConnectionRefused));
        }
        refused
    });
    assert_eq!(sim.run().output::<u32>(c), Some(&2), "its loopback has no listeners of other processes");
}

#[test]
fn loopback_datagrams_stay_within_their_process() {
    let mut sim = Sim::new(1);
    for (name, n) in [("a", 1_u8), ("b", 2)] {
        sim.client(name, move || async move {
            let socket = UdpSocket::bind(9).await.unwrap();
            let sender = UdpSocket::bind(0).await.unwrap();
            sleep(MS).await;
            for ip in LOOPBACK {
                sender.send_to(&[n], format!("{ip}:9")).await.unwrap();
            }
            for _ in 0..LOOPBACK.len() {
                assert_eq!(socket.recv_datagram().await.unwrap().0, [n]);
            }
            assert!(timeout(10 * MS, socket.recv_datagram()).await.is_err(), "no datagrams of the other process");
        });
    }
    sim.run();
}

#[test]
fn network_faults_do_not_affect_the_loopback() {
    let mut sim = Sim::new(1);
    let a = sim.client("a", || async {
        tumult_sim::task::spawn(greet(TcpListener::bind(80).await.unwrap(), 1));
        sleep(Duration::from_secs(1)).await;
        let socket = UdpSocket::bind(9).await.unwrap();
        for at in ["localhost", "127.0.0.1", "a"] {
            assert_eq!(ask(&format!("{at}:80")).await, Ok(1));
            socket.send_to(&[7; 7], (at, 9)).await.unwrap();
            assert_eq!(timeout(MS, socket.recv_datagram()).await.unwrap().unwrap().0, [7; 7]);
        }
        timeout(Duration::from_secs(1), ask("b:80")).await.is_err()
    });
    let b = sim.process("b", || async { greet(TcpListener::bind(80).await.unwrap(), 2).await });
    let start = Duration::from_millis(500);
    sim.fault(Fault::isolate(a).at(start));
    sim.fault(Fault::partition(&[&[a], &[b]]).at(start));
    sim.fault(Fault::loss_everywhere(1.0).at(start));
    sim.fault(Fault::black_hole_everywhere().at(start));
    sim.fault(Fault::hold_everywhere().at(start));
    assert_eq!(sim.run().output::<bool>(a), Some(&true), "the other process is unreachable");
}

#[test]
fn loopback_addresses_have_listeners_of_their_own() {
    let mut sim = Sim::new(1);
    let found = sim.client("a", || async {
        for (n, at) in ["127.0.0.1:80", "127.0.0.2:80", "[::1]:80", "0.0.0.0:81", "[::]:82"].into_iter().enumerate() {
            tumult_sim::task::spawn(greet(TcpListener::bind(at).await.unwrap(), n as u8));
        }
        let mut found = vec![];
        for port in 80..83 {
            for ip in ["127.0.0.1", "127.0.0.2", "[::1]", "a"] {
                found.push(ask(&format!("{ip}:{port}")).await.ok());
            }
        }
        found
    });
    let report = sim.run();
    let found = report.output::<Vec<Option<u8>>>(found).unwrap();
    assert_eq!(found[..4], [Some(0), Some(1), Some(2), None]);
    assert_eq!(found[4..8], [Some(3), Some(3), None, Some(3)]);
    assert_eq!(found[8..], [Some(4); 4]);
}
