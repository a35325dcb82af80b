//! Work that can overlap on a real machine overlaps in some seeds, within the declared latencies.

use std::net::UdpSocket;
use std::thread::sleep;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tokio::signal::unix::{SignalKind, signal};
use tumult_sim::net::Latency;
use tumult_sim::process::{self, program};
use tumult_sim::search::Search;
use tumult_sim::{Fault, Sim};

const US: fn(u64) -> Duration = Duration::from_micros;
const SEEDS: u64 = 32;

fn now() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap()
}

/// Declares a machine that sends the time to the server after each of these pauses.
fn sender(sim: &mut Sim, name: &str, pauses_us: &'static [u64]) -> process::ProcessId {
    let send = move || {
        let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
        for pause in pauses_us {
            sleep(US(*pause));
            socket.send_to(&(now().as_nanos() as u64).to_le_bytes(), "server:9").unwrap();
        }
    };
    sim.process(name, program(send))
}

fn listen() -> UdpSocket {
    UdpSocket::bind("0.0.0.0:9").unwrap()
}

fn assert_nothing_waits(socket: &UdpSocket) {
    socket.set_nonblocking(true).unwrap();
    assert!(socket.recv(&mut [0; 8]).is_err(), "the work overlaps");
}

/// Returns the number of seeds that fail.
fn failures(declare: impl Fn(&mut Sim)) -> u64 {
    let fails = |seed: &u64| {
        let mut sim = Sim::new(*seed);
        declare(&mut sim);
        sim.try_run().is_err()
    };
    (0..SEEDS).filter(fails).count() as u64
}

/// Asserts that some seeds, but not all, fail with the `near` time, and none with the `far` one.
#[track_caller]
fn assert_overlaps_only_if_near(near: &'static [u64], far: &'static [u64], declare: impl Fn(&mut Sim)) {
    let [near, far] = [near, far].map(|pauses| {
        failures(|sim| {
            sender(sim, "sender", pauses);
            declare(sim);
        })
    });
    assert!((SEEDS / 4..SEEDS).contains(&near) && far == 0, "{near} and {far} seeds fail");
}

#[test]
#[ignore = "another test runs it as a simulated executable"]
fn serve_one_request() {
    let socket = listen();
    socket.recv(&mut [0; 8]).unwrap();
    assert_nothing_waits(&socket);
}

#[test]
fn requests_of_two_machines_overlap() {
    assert_overlaps_only_if_near(&[10_001], &[12_000], |sim| {
        sender(sim, "first", &[10_000]);
        sim.client("server", program(serve_one_request));
    });
}

#[test]
#[cfg(target_arch = "x86_64")]
fn requests_to_an_executable_overlap() {
    assert_overlaps_only_if_near(&[10_001], &[12_000], |sim| {
        sender(sim, "first", &[10_000]);
        let server = process::command(std::env::current_exe().unwrap());
        sim.client("server", server.args(["--ignored", "--exact", "overlap::serve_one_request"]));
    });
}

#[test]
fn request_and_timer_overlap() {
    let wait = || {
        let socket = listen();
        sleep(US(10_000));
        assert_nothing_waits(&socket);
    };
    assert_overlaps_only_if_near(&[9_900], &[10_100], |sim| _ = sim.client("server", program(wait)));
}

#[test]
fn packet_and_shutdown_signal_overlap() {
    let wait = async || {
        let socket = listen();
        signal(SignalKind::terminate()).unwrap().recv().await;
        assert_nothing_waits(&socket);
    };
    assert_overlaps_only_if_near(&[9_900], &[10_100], |sim| {
        let server = sim.client("server", process::tokio(wait));
        sim.fault(Fault::shutdown(server, Duration::from_secs(1)).at(US(10_000)));
    });
}

#[test]
fn program_sees_each_packet_within_the_latencies_of_its_link() {
    let receive = || {
        let (socket, mut sent) = (listen(), [0; 8]);
        for _ in 0..60 {
            let (_, from) = socket.recv_from(&mut sent).unwrap();
            let latency = now().checked_sub(Duration::from_nanos(u64::from_le_bytes(sent))).unwrap();
            let is_near = std::net::ToSocketAddrs::to_socket_addrs("near:0").unwrap().any(|it| it.ip() == from.ip());
            let bounds = if is_near { US(100)..=US(100) } else { US(500)..=US(1500) };
            assert!(bounds.contains(&latency), "{latency:?}");
        }
    };
    for seed in 0..SEEDS {
        let mut sim = Sim::new(seed);
        sender(&mut sim, "a", &[700; 20]);
        sender(&mut sim, "b", &[800; 20]);
        let (near, server) = (sender(&mut sim, "near", &[900; 20]), sim.client("server", program(receive)));
        sim.link(near, server).latency(Latency::Constant(US(100)));
        sim.run();
    }
}

#[test]
fn report_names_a_needed_overlap_also_for_processes_that_are_declared_later() {
    let found = Search::new("overlap").seeds(SEEDS).explain(Duration::from_secs(600)).run(|sim| {
        sim.run_for(US(1));
        sender(sim, "a", &[10_000]);
        sender(sim, "b", &[10_001]);
        sim.client("server", program(serve_one_request));
        sim.run();
    });
    let report = found.report().unwrap();
    assert!(report.contains("work overlaps: packets"), "{report}");
}

#[tumult_sim::test(seeds = 1)]
#[ignore = "another test runs it"]
fn both_runtimes(sim: &mut Sim) {
    sim.client("single", process::tokio(async || ()));
    sim.client("multi", process::tokio_multi_thread(async || ()));
    sim.run();
}

#[test]
fn pass_names_the_processes_whose_tokio_had_one_thread() {
    let (passed, text) = crate::child::run("overlap::both_runtimes", &[]);
    assert!(passed && text.contains("tokio had one thread and a fixed task order in: single\n"));
}

#[test]
fn spawned_tasks_change_their_order_only_on_worker_threads() {
    let in_order = async || {
        let (sender, mut receiver) = tokio::sync::mpsc::unbounded_channel();
        for (number, sender) in [(1, sender.clone()), (2, sender)] {
            tokio::spawn(async move { sender.send(number) });
        }
        assert_eq!(receiver.recv().await, Some(1));
    };
    let search = |has_workers: bool| {
        Search::new(&format!("workers: {has_workers}")).seeds(100).run(|sim| {
            if has_workers {
                sim.client("app", process::tokio_multi_thread(in_order));
            } else {
                sim.client("app", process::tokio(in_order));
            }
            sim.run();
        })
    };
    search(false).assert_held();
    assert!(search(true).failure().is_some());
}
