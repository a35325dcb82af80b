//! Nagle's algorithm with delayed acknowledgements: `TcpConfig::nagle`.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use socket2::SockRef;
use tumult_sim::Sim;
use tumult_sim::net::TcpConfig;
use tumult_sim::process::program;

use super::os::{result, timed};

const MS: Duration = Duration::from_millis(1);

/// Writes a request of 8 bytes in two parts. The second argument is the end of the server.
type Request = fn(&mut TcpStream, &TcpStream);

fn simulated<T: Clone + std::fmt::Debug + 'static>(seed: u64, nagle: bool, main: impl Fn() -> T + 'static) -> T {
    let mut sim = Sim::new(seed);
    sim.tcp(TcpConfig::default().nagle(nagle));
    let main = sim.client("main", program(main));
    sim.run().output::<T>(main).unwrap().clone()
}

/// Returns the ends of a connection on which the server has answered `requests` requests.
fn after_requests(requests: usize) -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let mut server = listener.accept().unwrap().0;
    for _ in 0..requests {
        client.write_all(b"?").unwrap();
        server.read_exact(&mut [0]).unwrap();
        server.write_all(b"!").unwrap();
        client.read_exact(&mut [0]).unwrap();
    }
    (client, server)
}

/// Returns whether the second part of a request is still missing after 10 ms, in most of five attempts. An attempt that a
/// busy machine has slowed down is repeated.
fn stalls(earlier_requests: usize, request: Request) -> bool {
    let attempt = || {
        let begun = Instant::now();
        let (mut client, mut server) = after_requests(earlier_requests);
        request(&mut client, &server);
        server.set_nonblocking(true).unwrap();
        let mut arrived = 0;
        for _ in 0..2 {
            arrived += server.read(&mut [0; 8]).unwrap_or(0);
            thread::sleep(5 * MS);
        }
        arrived += server.read(&mut [0; 8]).unwrap_or(0);
        (begun.elapsed() < 30 * MS).then_some(arrived < 8)
    };
    std::iter::repeat_with(attempt).take(10_000).flatten().take(5).filter(|stalled| *stalled).count() >= 3
}

fn in_two_parts(client: &mut TcpStream, _: &TcpStream) {
    client.write_all(b"head").unwrap();
    client.write_all(b"body").unwrap();
}

fn set(stream: &TcpStream, name: i32, value: i32) {
    let fd = std::os::fd::AsRawFd::as_raw_fd(stream);
    // SAFETY: the pointer and the length describe an `int`.
    result(unsafe { libc::setsockopt(fd, libc::IPPROTO_TCP, name, (&raw const value).cast(), 4) }).unwrap();
}

#[test]
fn request_in_two_parts_stalls_as_on_linux() {
    let cases: [(&str, usize, Request, bool); 8] = [
        ("no option", 4, in_two_parts, true),
        ("the server has never answered", 0, in_two_parts, false),
        (
            "TCP_NODELAY before",
            4,
            |client, server| {
                client.set_nodelay(true).unwrap();
                in_two_parts(client, server);
            },
            false,
        ),
        (
            "TCP_NODELAY after",
            4,
            |client, server| {
                in_two_parts(client, server);
                client.set_nodelay(true).unwrap();
            },
            false,
        ),
        (
            "TCP_CORK",
            4,
            |client, server| {
                set(client, libc::TCP_CORK, 1);
                in_two_parts(client, server);
                set(client, libc::TCP_CORK, 0);
            },
            false,
        ),
        (
            "TCP_QUICKACK",
            4,
            |client, server| {
                set(server, libc::TCP_QUICKACK, 1);
                in_two_parts(client, server);
            },
            false,
        ),
        (
            "MSG_MORE",
            4,
            |client, _| {
                SockRef::from(&*client).send_with_flags(b"head", libc::MSG_MORE).unwrap();
                client.write_all(b"body").unwrap();
            },
            false,
        ),
        (
            "end of the stream",
            4,
            |client, server| {
                in_two_parts(client, server);
                client.shutdown(Shutdown::Write).unwrap();
            },
            false,
        ),
    ];
    for (case, earlier, request, expected) in cases {
        assert_eq!(stalls(earlier, request), expected, "Linux: {case}");
        for seed in 0..3 {
            assert_eq!(simulated(seed, true, move || stalls(earlier, request)), expected, "{case}");
        }
        assert!(!simulated(0, false, move || stalls(earlier, request)), "without the setting: {case}");
    }
}

#[test]
fn each_request_after_the_first_takes_the_delay_of_the_acknowledgement() {
    let millis = || {
        let (mut client, mut server) = after_requests(0);
        [(); 5].map(|()| {
            let took = timed(|| {
                in_two_parts(&mut client, &server);
                server.read_exact(&mut [0; 8]).unwrap();
                server.write_all(b"!").unwrap();
                client.read_exact(&mut [0]).unwrap();
            });
            took.1.as_millis()
        })
    };
    assert_eq!(simulated(1, true, millis), [0, 40, 40, 40, 40]);
    assert_eq!(simulated(1, false, millis), [0; 5]);
}

#[test]
fn request_in_one_write_never_stalls() {
    let slowest = || {
        let (mut client, mut server) = after_requests(1);
        // These lengths cross the blocks of the send buffer at many positions, and some need several segments.
        let lengths = (1..300).map(|n| n * n);
        let took = lengths.map(|len| {
            let request = || {
                client.write_all(&vec![7; len]).unwrap();
                server.read_exact(&mut vec![0; len]).unwrap();
                server.write_all(b"!").unwrap();
                client.read_exact(&mut [0]).unwrap();
            };
            timed(request).1
        });
        took.max().unwrap()
    };
    assert!(simulated(1, true, slowest) < 5 * MS);
}
