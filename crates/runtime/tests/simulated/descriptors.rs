//! Sockets count towards the descriptor limit of their process.

use std::io::{self, ErrorKind};
use std::time::Duration;

use tumult_sim::Process;
use tumult_sim::Sim;
use tumult_sim::fault::Fault;
use tumult_sim::net::{TcpListener, TcpStream, UdpSocket};
use tumult_sim::time::sleep;

const MS: Duration = Duration::from_millis(1);

/// Accepts connections and keeps them open.
async fn holder() {
    let listener = TcpListener::bind(80).await.unwrap();
    let mut held = vec![];
    loop {
        match listener.accept().await {
            Ok((stream, _)) => held.push(stream),
            Err(_) => sleep(MS).await,
        }
    }
}

fn is_emfile<T>(result: io::Result<T>) -> bool {
    result.err().is_some_and(|e| e.raw_os_error() == Some(24))
}

/// Connects until the descriptor limit is reached and returns the number of open streams.
async fn connect_all(held: &mut Vec<TcpStream>) -> usize {
    loop {
        match TcpStream::connect("server:80").await {
            Ok(stream) => held.push(stream),
            refused => {
                assert!(is_emfile(refused));
                return held.len();
            }
        }
    }
}

fn limited(
    client: impl AsyncFn() -> Vec<usize> + 'static,
    limit: u32,
    set: impl FnOnce(&mut Sim, Process),
) -> Vec<usize> {
    let mut sim = Sim::new(1);
    sim.process("server", holder);
    let client = sim.client("client", client);
    sim.descriptor_limit(client, limit);
    set(&mut sim, client);
    sim.run().output::<Vec<usize>>(client).unwrap().clone()
}

#[test]
fn streams_halves_and_listeners_use_descriptors_until_dropped() {
    let seen = limited(
        || async {
            sleep(MS).await;
            let mut held = vec![];
            let mut seen = vec![connect_all(&mut held).await];
            assert!(is_emfile(TcpListener::bind(81).await));
            let (read, write) = held.pop().unwrap().into_split();
            drop(read);
            assert!(is_emfile(TcpListener::bind(81).await), "half of a stream keeps its descriptor");
            drop(write);
            let listener = TcpListener::bind(81).await.unwrap();
            seen.push(connect_all(&mut held).await);
            drop(listener);
            seen.push(connect_all(&mut held).await);
            seen
        },
        3,
        |_, _| {},
    );
    assert_eq!(seen, [3, 2, 3]);
}

#[test]
fn failed_connection_frees_its_descriptor() {
    let seen = limited(
        || async {
            sleep(MS).await;
            for _ in 0..3 {
                let refused = TcpStream::connect("server:9").await.unwrap_err();
                assert_eq!(refused.kind(), ErrorKind::ConnectionRefused);
            }
            let given_up = tumult_sim::time::timeout(10 * MS, TcpStream::connect("dead:80")).await;
            assert!(given_up.is_err(), "nothing answers");
            vec![connect_all(&mut vec![]).await]
        },
        1,
        |sim, _| {
            let dead = sim.process("dead", holder);
            sim.fault(Fault::power_loss(dead));
        },
    );
    assert_eq!(seen, [1]);
}

#[test]
fn killed_process_frees_its_descriptors_and_keeps_its_limit() {
    let seen = limited(
        || async {
            sleep(MS).await;
            let mut held = vec![];
            let seen = vec![connect_all(&mut held).await];
            if tumult_sim::process::incarnation().0 == 0 {
                sleep(Duration::from_secs(3600)).await;
            }
            seen
        },
        4,
        |sim, client| {
            sim.fault(Fault::restart(client).at(100 * MS));
        },
    );
    assert_eq!(seen, [4]);
}

#[test]
fn connections_stay_in_the_queue_while_the_server_is_at_its_limit() {
    let mut sim = Sim::new(1);
    let server = sim.client("server", || async {
        let listener = TcpListener::bind(80).await.unwrap();
        let (first, _) = listener.accept().await.unwrap();
        sleep(50 * MS).await;
        assert!(is_emfile(listener.accept().await));
        assert!(is_emfile(listener.accept().await), "the connection is still in the queue");
        drop(first);
        let (mut second, _) = listener.accept().await.unwrap();
        let mut got = vec![];
        second.read_to_end(&mut got).await.unwrap();
        got
    });
    sim.client("client", || async {
        sleep(MS).await;
        let _first = TcpStream::connect("server:80").await.unwrap();
        let mut second = TcpStream::connect("server:80").await.unwrap();
        second.write_all(b"patient").await.unwrap();
    });
    sim.descriptor_limit(server, 2);
    assert_eq!(sim.run().output::<Vec<u8>>(server).unwrap(), b"patient");
}

#[test]
fn descriptor_limit_applies_to_one_process_only() {
    let mut sim = Sim::new(1);
    let server = sim.process("server", holder);
    let client = sim.client("client", || async {
        sleep(MS).await;
        let mut held = vec![];
        for _ in 0..10 {
            held.push(TcpStream::connect("server:80").await.unwrap());
        }
    });
    sim.descriptor_limit(server, 2);
    assert!(sim.run().output::<()>(client).is_some(), "the server's machine completes connections by itself");
}

#[test]
fn datagram_sockets_use_descriptors_until_dropped() {
    let seen = limited(
        || async {
            let mut held = vec![];
            let fill = async |held: &mut Vec<UdpSocket>| {
                while let Ok(socket) = UdpSocket::bind(0).await {
                    held.push(socket);
                }
                assert!(is_emfile(UdpSocket::bind(9).await));
                held.len()
            };
            let first = fill(&mut held).await;
            held.truncate(1);
            let port_is_free = UdpSocket::bind(9).await.is_ok();
            assert!(port_is_free, "the failed bind has not taken the port");
            vec![first, fill(&mut held).await]
        },
        4,
        |_, _| {},
    );
    assert_eq!(seen, [4, 4]);
}
