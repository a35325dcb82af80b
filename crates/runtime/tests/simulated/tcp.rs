//! TCP between simulated processes.

use std::io::ErrorKind;
use std::net::Shutdown;
use std::time::Duration;

use tumult_scenario::sim::SimInternals as _;
use tumult_sim::Sim;
use tumult_sim::fault::Fault;
use tumult_sim::net::TcpConfig;
use tumult_sim::net::{TcpListener, TcpSocket, TcpStream};
use tumult_sim::time::{Instant, sleep, timeout};

const MS: Duration = Duration::from_millis(1);

/// A server that echoes the data of each connection.
async fn echo() {
    let listener = TcpListener::bind(80).await.unwrap();
    loop {
        let (mut stream, _) = listener.accept().await.unwrap();
        tumult_sim::task::spawn(async move {
            let mut buffer = [0; 1024];
            while let Ok(n @ 1..) = stream.read(&mut buffer).await {
                if stream.write_all(&buffer[..n]).await.is_err() {
                    return;
                }
            }
        });
    }
}

fn pattern(len: usize) -> Vec<u8> {
    (0..len as u32).map(|n| (n.wrapping_mul(2_654_435_761) >> 13) as u8).collect()
}

/// Sends `len` bytes from one process to another, checks them, and returns the duration in virtual milliseconds.
fn transfer(seed: u64, len: usize, set: impl FnOnce(&mut Sim)) -> u128 {
    let mut sim = Sim::new(seed);
    let server = sim.client("server", move || async move {
        let listener = TcpListener::bind(80).await.unwrap();
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut got = vec![];
        stream.read_to_end(&mut got).await.unwrap();
        assert!(got == pattern(len), "{} bytes of {len}", got.len());
    });
    let client = sim.client("client", move || async move {
        sleep(MS).await;
        let begin = Instant::now();
        let mut stream = TcpStream::connect("server:80").await.unwrap();
        stream.write_all(&pattern(len)).await.unwrap();
        stream.shutdown().await.unwrap();
        assert_eq!(stream.read(&mut [0; 1]).await.unwrap(), 0);
        begin.elapsed().as_millis()
    });
    let _ = server;
    set(&mut sim);
    *sim.run().output::<u128>(client).unwrap()
}

#[test]
fn bytes_arrive_whole_and_in_order() {
    for len in [0, 1, 1000, 70_000, 3_000_000] {
        transfer(1, len, |_| {});
    }
    let took = transfer(2, 3_000_000, |_| {});
    assert!((10..200).contains(&took), "{took} ms");
}

#[test]
fn packet_loss_delays_a_transfer_and_loses_no_bytes() {
    let calm = transfer(3, 500_000, |_| {});
    for seed in 0..40 {
        let took = transfer(seed, 500_000, |sim| {
            sim.links().loss(0.2).duplicate(0.1).reorder(0.2);
            sim.tcp(TcpConfig::default().segment(tumult_base::Bytes(1460)).split(0.3));
        });
        assert!(took > calm, "{took} {calm}");
    }
}

#[test]
fn failed_connect_returns_the_error_kind_of_its_cause() {
    use ErrorKind::{ConnectionRefused, HostUnreachable, NetworkUnreachable, NotFound, TimedOut};
    let mut sim = Sim::new(1);
    let server = sim.process("server", std::future::pending::<()>);
    let client = sim.client("client", || async {
        let begin = Instant::now();
        let refused = TcpStream::connect("server:81").await.unwrap_err().kind();
        assert!(begin.elapsed() > Duration::from_micros(100), "the refusal takes a round trip");
        let begin = Instant::now();
        let nobody = TcpStream::connect("10.1.1.1:80").await.unwrap_err().kind();
        assert_eq!(begin.elapsed().as_secs(), 3, "the search for the machine takes three seconds");
        let nowhere = TcpStream::connect("8.8.8.8:80").await.unwrap_err().kind();
        let unknown = TcpStream::connect("ghost:80").await.unwrap_err().kind();
        sleep(Duration::from_secs(10)).await;
        let begin = Instant::now();
        let off = TcpStream::connect("server:80").await.unwrap_err().kind();
        ([refused, nobody, nowhere, unknown, off], begin.elapsed().as_secs())
    });
    sim.fault(Fault::power_loss(server).at(Duration::from_secs(5)));
    let report = sim.run();
    let (kinds, waited) = report.output::<([ErrorKind; 5], u64)>(client).unwrap();
    assert_eq!(*kinds, [ConnectionRefused, HostUnreachable, NetworkUnreachable, NotFound, TimedOut]);
    assert_eq!(*waited, 1 + 2 + 4 + 8 + 16 + 32 + 64, "six retransmissions, each after twice the time");
}

#[test]
fn stream_survives_a_short_partition_and_times_out_in_a_long_one() {
    let run = |lasts: Duration| {
        let mut sim = Sim::new(7);
        let server = sim.process("server", echo);
        let client = sim.client("client", || async {
            sleep(MS).await;
            let mut stream = TcpStream::connect("server:80").await.unwrap();
            sleep(Duration::from_secs(1)).await;
            stream.write_all(b"hello").await.unwrap();
            let mut buffer = [0; 5];
            Some(stream.read_exact(&mut buffer).await.map(drop).map_err(|e| e.kind()))
        });
        sim.fault(Fault::partition(&[&[server], &[client]]).lasting(lasts).at(Duration::from_millis(500)));
        *sim.run().output::<Option<Result<(), ErrorKind>>>(client).unwrap()
    };
    assert_eq!(run(Duration::from_secs(30)), Some(Ok(())));
    assert_eq!(run(Duration::from_secs(3600)), Some(Err(ErrorKind::TimedOut)));
}

#[test]
fn killed_peer_closes_the_stream_and_powered_off_peer_is_silent() {
    let run = |fault: fn(tumult_sim::Process) -> Fault, unread: bool| {
        let mut sim = Sim::new(7);
        let server = sim.process("server", move || async move {
            let listener = TcpListener::bind(80).await.unwrap();
            let (mut stream, _) = listener.accept().await.unwrap();
            if !unread {
                stream.read(&mut [0; 9]).await.unwrap();
            }
            std::future::pending::<()>().await;
        });
        let client = sim.client("client", || async {
            sleep(MS).await;
            let mut stream = TcpStream::connect("server:80").await.unwrap();
            stream.write_all(b"hello").await.unwrap();
            sleep(Duration::from_secs(2)).await;
            let silent = timeout(Duration::from_secs(60), stream.read(&mut [0; 9])).await;
            let silent = silent.map(|r| r.map_err(|e| e.kind())).ok();
            let _ = stream.write_all(b"still there?").await;
            (silent, stream.read(&mut [0; 9]).await.map_err(|e| e.kind()))
        });
        sim.fault(fault(server).lasting(Duration::from_secs(70)).at(Duration::from_secs(1)));
        *sim.run().output::<(Option<Result<usize, ErrorKind>>, Result<usize, ErrorKind>)>(client).unwrap()
    };
    assert_eq!(run(Fault::kill, false).0, Some(Ok(0)), "the peer's machine ends the stream");
    assert_eq!(run(Fault::kill, true).0, Some(Err(ErrorKind::ConnectionReset)), "the peer had unread data");
    assert_eq!(run(Fault::power_loss, false), (None, Err(ErrorKind::ConnectionReset)), "silent until it is back");
}

#[test]
fn writer_blocks_when_the_peer_does_not_read() {
    let mut sim = Sim::new(5);
    sim.process("server", || async {
        let listener = TcpListener::bind(80).await.unwrap();
        let (mut stream, _) = listener.accept().await.unwrap();
        sleep(Duration::from_secs(600)).await;
        let mut got = vec![];
        stream.read_to_end(&mut got).await.unwrap();
        assert_eq!(got.len(), 1_000_000);
        stream.write_all(b"k").await.unwrap();
    });
    let client = sim.client("client", || async {
        sleep(MS).await;
        let mut stream = TcpStream::connect("server:80").await.unwrap();
        let data = vec![1; 1_000_000];
        let mut taken = 0;
        while let Ok(Ok(n)) = timeout(Duration::from_secs(5), stream.write(&data[taken..])).await {
            taken += n;
        }
        stream.write_all(&data[taken..]).await.unwrap();
        stream.shutdown().await.unwrap();
        stream.read_exact(&mut [0; 1]).await.unwrap();
        taken
    });
    // The window update may be lost too; then the sender probes for it.
    sim.links().loss(0.2);
    assert_eq!(sim.run().output::<usize>(client), Some(&(256 << 10)), "the size of both buffers");
}

#[test]
fn port_of_an_earlier_incarnation_is_taken_unless_reuseaddr_is_set() {
    let run = |reuse: bool| {
        let mut sim = Sim::new(1);
        let server = sim.process("server", move || async move {
            let again = tumult_sim::process::incarnation().0 > 0;
            let socket = TcpSocket::new_v4().unwrap();
            socket.set_reuseaddr(reuse).unwrap();
            let listener = match socket.bind(80).and_then(|()| socket.listen(8)) {
                Ok(listener) => listener,
                Err(e) => return assert!(again && !reuse && e.kind() == ErrorKind::AddrInUse, "{e}"),
            };
            assert!(!again || reuse);
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                std::mem::forget(stream);
            }
        });
        sim.client("client", || async {
            sleep(MS).await;
            let mut stream = TcpStream::connect("server:80").await.unwrap();
            assert_eq!(stream.read(&mut [0; 1]).await.unwrap(), 0);
            sleep(Duration::from_secs(5)).await;
        });
        sim.fault(Fault::restart(server).at(Duration::from_secs(1)));
        sim.run();
    };
    run(false);
    run(true);
}

#[test]
fn keepalive_detects_a_powered_off_peer() {
    let mut sim = Sim::new(1);
    let server = sim.process("server", echo);
    let client = sim.client("client", || async {
        sleep(MS).await;
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_keepalive(Some((Duration::from_secs(10), Duration::from_secs(5), 3))).unwrap();
        let mut stream = socket.connect("server:80").await.unwrap();
        let begin = Instant::now();
        let error = stream.read(&mut [0; 1]).await.unwrap_err();
        (error.kind(), begin.elapsed().as_secs())
    });
    sim.fault(Fault::power_loss(server).at(Duration::from_secs(60)));
    let report = sim.run();
    let (kind, after) = report.output::<(ErrorKind, u64)>(client).unwrap();
    assert_eq!(*kind, ErrorKind::TimedOut);
    assert!((65..=85).contains(after), "{after} s: the limit starts with the last answer");
}

#[test]
fn dropping_the_write_half_ends_only_its_direction() {
    let mut sim = Sim::new(1);
    sim.process("server", echo);
    let client = sim.client("client", || async {
        sleep(MS).await;
        let (mut reads, mut writes) = TcpStream::connect("server:80").await.unwrap().into_split();
        writes.write_all(b"last").await.unwrap();
        drop(writes);
        let mut buffer = [0; 4];
        reads.read_exact(&mut buffer).await.unwrap();
        assert_eq!(&buffer, b"last");
        assert_eq!(reads.read(&mut buffer).await.unwrap(), 0);
        let mut stream = TcpStream::connect("server:80").await.unwrap();
        stream.shut(Shutdown::Both).unwrap();
        (stream.write(b"x").await.unwrap_err().kind(), stream.read(&mut buffer).await.unwrap())
    });
    assert_eq!(*sim.run().output::<(ErrorKind, usize)>(client).unwrap(), (ErrorKind::BrokenPipe, 0));
}

#[test]
fn ended_connections_leave_no_state() {
    let mut sim = Sim::new(1);
    let server = sim.process("server", echo);
    let client = sim.client("client", || async {
        sleep(MS).await;
        for n in 0..200_u32 {
            let mut stream = TcpStream::connect("server:80").await.unwrap();
            if n % 3 > 0 {
                stream.write_all(b"hello").await.unwrap();
            }
            if n % 3 > 1 {
                stream.read_exact(&mut [0; 5]).await.unwrap();
            }
        }
        sleep(Duration::from_secs(300)).await;
        tumult_runtime::runtime::with(|w| assert_eq!((w.net.tcp.connections(), w.net.packets.is_empty()), (0, true)));
    });
    sim.links().loss(0.1).duplicate(0.1).reorder(0.1);
    let partition = Fault::partition(&[&[server], &[client]]).lasting(Duration::from_secs(2));
    sim.fault(partition.at(Duration::from_millis(500)));
    sim.run();
}

#[test]
fn same_seed_gives_the_same_trace_with_streams() {
    let run = || {
        let mut sim = Sim::new(9);
        sim.process("server", echo);
        sim.client("client", || async {
            sleep(MS).await;
            let mut stream = TcpStream::connect("server:80").await.unwrap();
            for _ in 0..50 {
                stream.write_all(&[7; 3000]).await.unwrap();
                stream.read_exact(&mut [0; 3000]).await.unwrap();
            }
        });
        sim.links().loss(0.05);
        sim.run().trace()
    };
    assert_eq!(run(), run());
}

/// Runs a client that calls an echo server every 100 ms and reconnects after a failure. Returns the result of each
/// call, with the second in which it succeeded, and whether the fault took effect.
fn asked_under(
    fault: impl FnOnce(tumult_sim::Process, tumult_sim::Process) -> Fault,
) -> (Vec<Result<u64, ErrorKind>>, bool) {
    let mut sim = Sim::new(3);
    let server = sim.process("server", echo);
    let client = sim.client("client", || async {
        let (begun, mut seen, mut stream) = (Instant::now(), vec![], None);
        while begun.elapsed() < Duration::from_secs(20) {
            sleep(MS * 100).await;
            let mut ask = async || {
                if stream.is_none() {
                    stream = Some(TcpStream::connect("server:80").await?);
                }
                let stream = stream.as_mut().expect("just made");
                stream.write_all(b"hello").await?;
                stream.read_exact(&mut [0; 5]).await
            };
            let second = begun.elapsed().as_secs();
            seen.push(ask().await.map(|_| second).map_err(|e| e.kind()));
            if seen.last().is_some_and(Result::is_err) {
                stream = None;
            }
        }
        seen
    });
    sim.tcp(TcpConfig::default().retries(2));
    sim.fault(fault(server, client).at(Duration::from_secs(5)));
    let seen = sim.run().output::<Vec<Result<u64, ErrorKind>>>(client).unwrap().clone();
    (seen, sim.fault_outcomes()[0].is_met())
}

#[test]
fn black_hole_makes_streams_time_out() {
    let (seen, met) = asked_under(|s, c| Fault::black_hole(s, c).lasting(Duration::from_secs(10)));
    assert!(met);
    let failed: Vec<_> = seen.iter().filter_map(|r| r.err()).collect();
    assert!(failed.len() >= 3 && failed.iter().all(|k| *k == ErrorKind::TimedOut), "{failed:?}: never refused");
    assert!(seen.iter().filter(|r| matches!(r, Ok(16..))).count() > 20, "calls succeed after the fault has ended");
}

#[test]
fn black_hole_does_not_affect_datagrams() {
    let mut sim = Sim::new(3);
    let server = sim.process("server", || async {
        let socket = tumult_sim::net::UdpSocket::bind(9).await.unwrap();
        loop {
            let (bytes, from) = socket.recv_datagram().await.unwrap();
            socket.send_to(&bytes, from).await.unwrap();
        }
    });
    let client = sim.client("client", || async {
        sleep(MS).await;
        let socket = tumult_sim::net::UdpSocket::bind(9).await.unwrap();
        for _ in 0..100 {
            socket.send_to(b"x", "server:9").await.unwrap();
            socket.recv_datagram().await.unwrap();
        }
    });
    sim.fault(Fault::black_hole(server, client));
    sim.run();
    assert!(!sim.fault_outcomes()[0].is_met(), "there was no stream to affect");
}

#[test]
fn reset_fault_resets_all_connections_of_a_process() {
    let (seen, met) = asked_under(|s, _| Fault::reset(s));
    assert!(met);
    let failed: Vec<_> = seen.iter().filter_map(|r| r.err()).collect();
    assert_eq!(failed, [ErrorKind::ConnectionReset], "one call fails, and the client can reconnect");
}

#[test]
fn reset_fault_does_not_affect_listeners_or_other_connections() {
    let mut sim = Sim::new(3);
    let other = sim.process("other", std::future::pending::<()>);
    let server = sim.process("server", echo);
    let client = sim.client("client", || async {
        sleep(MS).await;
        let mut stream = TcpStream::connect("server:80").await.unwrap();
        sleep(Duration::from_secs(2)).await;
        stream.write_all(b"still here").await.unwrap();
        stream.read_exact(&mut [0; 10]).await.unwrap();
        TcpStream::connect("server:80").await.is_ok()
    });
    sim.fault(Fault::reset(other).at(Duration::from_secs(1)));
    let _ = server;
    assert_eq!(sim.run().output::<bool>(client), Some(&true));
    assert!(!sim.fault_outcomes()[0].is_met(), "the process had no connections");
}

#[test]
fn request_in_two_parts_stalls_with_nagle_unless_nodelay_is_set() {
    let millis = |nagle: bool, nodelay: bool| {
        let mut sim = Sim::new(1);
        sim.tcp(TcpConfig::default().nagle(nagle).split(0.0));
        sim.links().constant_latency(MS);
        sim.process("server", || async {
            let (mut stream, _) = TcpListener::bind(80).await.unwrap().accept().await.unwrap();
            while stream.read_exact(&mut [0; 8]).await.is_ok() {
                stream.write_all(b"!").await.unwrap();
            }
        });
        let client = sim.client("client", move || async move {
            let mut stream = TcpStream::connect("server:80").await.unwrap();
            stream.set_nodelay(nodelay).unwrap();
            assert_eq!(stream.nodelay().unwrap(), nodelay);
            let mut millis = vec![];
            for _ in 0..3 {
                let begun = Instant::now();
                stream.write_all(b"head").await.unwrap();
                stream.write_all(b"body").await.unwrap();
                stream.read_exact(&mut [0]).await.unwrap();
                millis.push(begun.elapsed().as_millis());
            }
            millis
        });
        sim.run().output::<Vec<u128>>(client).unwrap().clone()
    };
    assert_eq!(millis(true, false), [4, 44, 44], "the second part takes a round trip, and then the delay too");
    assert_eq!([millis(true, true), millis(false, false)], [[2; 3]; 2]);
}
