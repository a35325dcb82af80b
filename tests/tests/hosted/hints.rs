//! The part HINT of a report, which names what the simulation did. Each hint is tested with a run that needs it, and with
//! one that does not.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::thread;
use std::time::{Duration, Instant};

use tumult_sim::Sim;
use tumult_sim::net::TcpConfig;
use tumult_sim::process::program;
use tumult_sim::search::Search;

const MS: Duration = Duration::from_millis(1);

/// Searches until a run fails, and returns the part HINT of its report.
fn hints(name: &str, test: impl Fn(&mut Sim) + Sync) -> String {
    hints_in(&report(Search::new(name), test))
}

/// Like [`hints`], for a shrunk run.
fn hints_after_shrinking(name: &str, test: impl Fn(&mut Sim) + Sync) -> String {
    hints_in(&report(Search::new(name).explain(Duration::from_secs(600)), test))
}

fn hints_in(report: &str) -> String {
    let lines = report.lines().skip_while(|line| !line.starts_with(" HINT ")).enumerate();
    lines.take_while(|(n, line)| *n == 0 || line.starts_with("  ")).flat_map(|(_, line)| [line, "\n"]).collect()
}

fn report(search: Search, test: impl Fn(&mut Sim) + Sync) -> String {
    let found = search.seeds(200).run(|sim: &mut Sim| {
        test(sim);
        sim.run();
    });
    let report = found.report().expect("a run fails");
    println!("{report}");
    report.to_owned()
}

#[track_caller]
fn assert_has(hints: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| hints.contains(part)), "expected {parts:?} in:\n{hints}");
}

/// Declares a server that answers each request of 8 bytes with "hello".
fn server(sim: &mut Sim, address: &'static str) {
    let serve = move || {
        let mut stream = TcpListener::bind(address).unwrap().accept().unwrap().0;
        while stream.read_exact(&mut [0; 8]).is_ok() {
            stream.write_all(b"hello").unwrap();
        }
    };
    sim.process("server", program(serve));
}

fn connect(address: &str) -> TcpStream {
    thread::sleep(MS);
    TcpStream::connect(address).unwrap()
}

fn raw_socket() {
    // SAFETY: the function has no precondition.
    super::os::result(unsafe { libc::socket(libc::AF_INET, libc::SOCK_RAW, libc::IPPROTO_ICMP) }).unwrap();
}

#[test]
fn refused_call_is_named_with_its_error_and_line() {
    let hints = hints("raw socket", |sim| _ = sim.client("ping", program(raw_socket)));
    assert_has(&hints, &["ping used a raw socket", "Operation not permitted", "hosted/hints.rs:", "calls.md"]);
}

#[test]
fn refused_file_calls_are_named() {
    let main = || {
        // SAFETY: the paths are C strings.
        let results = unsafe {
            [
                libc::mknod(c"/device".as_ptr(), libc::S_IFCHR, 0),
                libc::renameat2(0, c"/a".as_ptr(), 0, c"/b".as_ptr(), libc::RENAME_WHITEOUT),
            ]
        };
        assert_eq!(results, [0, 0]);
    };
    assert_has(&hints("files", |sim| _ = sim.client("app", program(main))), &["mknod of a device", "RENAME_WHITEOUT"]);
}

#[test]
fn missing_function_is_named() {
    // SAFETY: the call has no pointers.
    let watch = || assert!(unsafe { libc::fanotify_init(0, 0) } >= 0);
    assert_has(&hints("watch", |sim| _ = sim.client("app", program(watch))), &["app used fanotify_init"]);
}

#[test]
fn errors_that_linux_returns_too_get_no_hint() {
    let fail = || {
        assert!(!std::io::IsTerminal::is_terminal(&std::io::stdin()));
        socket2::SockRef::from(&UdpSocket::bind("127.0.0.1:0").unwrap()).set_tcp_nodelay(true).unwrap_err();
        std::fs::read("/missing").unwrap();
    };
    assert_eq!(hints("ordinary errors", |sim| _ = sim.client("app", program(fail))), "");
}

/// Declares a client that expects the whole answer from one read, and then a wrong answer.
fn one_read(sim: &mut Sim) {
    server(sim, "0.0.0.0:80");
    let ask = || {
        let (mut stream, mut answer) = (connect("server:80"), [0; 100]);
        stream.write_all(b"question").unwrap();
        let len = stream.read(&mut answer).unwrap();
        assert_eq!(&answer[..len], b"goodbye");
    };
    sim.client("client", program(ask));
}

#[test]
fn short_read_is_named_with_its_setting() {
    let hints = hints_after_shrinking("short read", |sim| {
        sim.tcp(TcpConfig::default().split(1.0));
        one_read(sim);
    });
    assert_has(&hints, &["a read by client returned only part", "hosted/hints.rs:", "split(0.0)"]);
}

#[test]
fn short_read_that_did_not_lead_to_the_failure_gets_no_hint() {
    let hints = hints_after_shrinking("other short read", |sim| {
        sim.tcp(TcpConfig::default().split(1.0));
        server(sim, "0.0.0.0:80");
        let ask = || {
            let mut stream = connect("server:80");
            stream.write_all(b"question").unwrap();
            stream.read_exact(&mut [0; 5]).unwrap();
        };
        sim.client("client", program(ask));
        let fail = || {
            thread::sleep(100 * MS);
            std::fs::read("/missing")
        };
        sim.client("other", program(fail));
    });
    assert_eq!(hints, "");
}

#[test]
fn whole_reads_get_no_hint() {
    let hints = hints("whole read", |sim| {
        sim.tcp(TcpConfig::default().split(0.0));
        one_read(sim);
    });
    assert_eq!(hints, "");
}

#[test]
fn spurious_wakeup_is_named_with_its_setting() {
    let park = || {
        let begun = Instant::now();
        thread::park_timeout(MS);
        assert!(begun.elapsed() >= MS, "woken early");
    };
    let hints = hints_after_shrinking("park", |sim| _ = sim.client("app", program(park)));
    assert_has(&hints, &["app woke from", "spurious_wakeups(0.0)"]);
}

#[test]
fn random_decisions_get_no_hint_unless_the_failure_is_known_to_need_them() {
    let declare = |sim: &mut Sim| {
        sim.tcp(TcpConfig::default().split(1.0));
        sim.spurious_wakeups(1.0);
        server(sim, "0.0.0.0:80");
        let ask = || {
            thread::park_timeout(MS);
            let mut stream = connect("server:80");
            stream.write_all(b"question").unwrap();
            stream.read_exact(&mut [0; 5]).unwrap();
            panic!("always");
        };
        sim.client("client", program(ask));
    };
    let unshrunk = report(Search::new("unshrunk"), declare);
    assert!(unshrunk.contains("in two pieces") && !unshrunk.contains(" HINT "));
    assert_eq!(hints_after_shrinking("shrunk", declare), "");
}

#[test]
fn thread_that_uses_the_statics_of_the_test_is_named() {
    let main: fn() = || thread::spawn(|| panic!("always")).join().unwrap();
    let inside = move || program(Box::new(main));
    assert!(hints("inside", |sim| _ = sim.client("client", inside())).contains("uses the statics of the test"));
    assert_eq!(hints("shared", |sim| _ = sim.client("client", inside().shares_statics())), "");
    assert_eq!(hints("captured", |sim| _ = sim.client("client", program(main))), "");
}

#[test]
fn refusal_follows_how_if_the_server_has_become_ready_all_the_same() {
    let is_hint_first = |delay: Duration| {
        let report = report(Search::new("start-up"), |sim| {
            let serve = move || {
                let refused = || socket2::Socket::new(socket2::Domain::IPV4, libc::SOCK_RAW.into(), None).unwrap_err();
                refused();
                thread::sleep(MS);
                let _listener = TcpListener::bind("0.0.0.0:80").unwrap();
                thread::sleep(delay);
                refused();
                thread::sleep(100 * MS);
            };
            sim.process("server", program(serve).ready_on_port(80));
            let fail = || {
                thread::sleep(10 * MS);
                std::fs::read("/missing").unwrap();
            };
            sim.client("client", program(fail));
        });
        report.find(" HINT ").unwrap() < report.find(" HOW ").unwrap()
    };
    assert!(is_hint_first(MS) && !is_hint_first(50 * MS));
}

#[test]
fn held_write_is_named_with_its_setting() {
    let ask = || {
        let mut stream = connect("server:80");
        for _ in 0..2 {
            let begun = Instant::now();
            stream.write_all(b"head").unwrap();
            stream.write_all(b"body").unwrap();
            stream.read_exact(&mut [0; 5]).unwrap();
            assert!(begun.elapsed() < 20 * MS, "the request is slow");
        }
    };
    let hints = hints("two writes", |sim| {
        sim.tcp(TcpConfig::default().nagle(true).split(0.0));
        server(sim, "0.0.0.0:80");
        sim.client("client", program(ask));
    });
    assert_has(&hints, &["a write by client waited", "`TcpConfig::nagle`", "set_nodelay(true)", "hosted/hints.rs:"]);
}

fn hints_of_connecting(to: &'static str, server_at: &'static str) -> String {
    hints("connect", |sim| {
        server(sim, server_at);
        sim.client("client", program(move || drop(connect(to))));
    })
}

#[test]
fn server_on_the_loopback_is_named() {
    let hints = hints_of_connecting("server:80", "127.0.0.1:80");
    assert_has(&hints, &["client could not reach port 80 of server, which listens only on 127.0.0.1", "0.0.0.0"]);
}

#[test]
fn client_of_its_own_loopback_is_told_the_server() {
    assert_has(&hints_of_connecting("127.0.0.1:80", "0.0.0.0:80"), &["its own loopback", "connect to \"server:80\""]);
}

#[test]
fn wrong_port_gets_no_hint() {
    assert_eq!(hints_of_connecting("server:81", "127.0.0.1:80"), "");
}

#[test]
fn datagram_socket_on_the_loopback_is_named() {
    let hints = hints("datagram", |sim| {
        sim.process("server", program(|| UdpSocket::bind("127.0.0.1:53").unwrap().recv(&mut [0]).unwrap()));
        let ask = || {
            let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
            socket.send_to(b"?", "server:53").unwrap();
            socket.recv(&mut [0]).unwrap()
        };
        sim.client("client", program(ask));
    });
    assert_has(&hints, &["port 53 of server, which listens only on 127.0.0.1"]);
}

#[test]
fn run_outside_of_a_search_panics_with_its_hints() {
    let mut sim = Sim::new(1);
    sim.client("ping", program(raw_socket));
    let panic = catch_unwind(AssertUnwindSafe(|| sim.run())).unwrap_err();
    assert_has(panic.downcast_ref::<String>().unwrap(), &["ping panicked", "\nhint: ping used a raw socket"]);
}

#[test]
fn failed_recovery_prints_the_observed_states() {
    #[derive(Debug)]
    struct Term(#[expect(dead_code, reason = "it is only printed")] u32);
    let found = Search::new("recovery").seeds(1).run(|sim: &mut Sim| {
        let leader = sim.observe("leader", None::<String>);
        let (term, votes) = (sim.observe("term", Term(0)), sim.observe("votes", vec![0_u32; 1000]));
        sim.observe("log", Term(1));
        sim.show(&term);
        let elect = move || {
            term.update(|term| *term = Term(7));
            votes.update(|votes| votes[0] = 3);
        };
        sim.process("node", program(elect));
        sim.recovers(Duration::from_secs(1), move || leader.get().is_some());
        sim.run();
    });
    let report = found.report().expect("there is no leader");
    println!("{report}");
    let states = ["`leader` is None\n", "`term` is Term(7)\n", "`votes` is [3, 0, ", "…\n", "`log` is not printed"];
    assert_has(report, &states);
}

#[test]
fn failed_recovery_does_not_read_a_state_in_which_a_thread_waits() {
    let mut sim = Sim::new(1);
    let queue = sim.observe("queue", 0_u32);
    sim.process("node", program(move || queue.update(|_| thread::sleep(Duration::from_secs(100)))));
    sim.recovers(Duration::from_secs(1), || false);
    assert_has(&sim.try_run().unwrap_err().to_string(), &["`queue` is in use by a thread"]);
}
