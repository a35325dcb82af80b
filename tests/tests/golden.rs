//! Golden trace hashes: each scenario uses processes, the network, the disk and faults, and has the same trace hash on
//! every machine, in debug and in release builds, under every test runner. A change that moves a hash says so in the
//! changelog and writes the file again with `TUMULT_BLESS=1 cargo test -p tumult-tests --test golden`. CI never writes
//! it.

mod common;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use tumult_sim::fault::{Condition, Fault, Profile};
use tumult_sim::net::{TcpListener, TcpStream, UdpSocket};
use tumult_sim::task::spawn;
use tumult_sim::time::{sleep, timeout};
use tumult_sim::trace::TraceHash;
use tumult_sim::{Bytes, Process, Schedule, Seed, Sim, SimConfig};

const MS: fn(u64) -> Duration = Duration::from_millis;

type Trouble = fn(&mut Sim, [Process; 4]);

/// Each scenario's name, the order in which its tasks run, and its faults.
const SCENARIOS: [(&str, Schedule, Trouble); 16] = [
    ("kill", Schedule::Random, |sim, [n1, ..]| sim.fault(Fault::kill(n1).lasting(MS(400)).at(MS(300)))),
    ("power loss", Schedule::Random, |sim, [n1, n2, ..]| {
        sim.fault(Fault::power_loss(n1).lasting(MS(300)).at(MS(200)));
        sim.fault(Fault::power_loss(n2).lasting(MS(100)).at(MS(700)));
    }),
    ("pause", Schedule::Random, |sim, [_, n2, ..]| sim.fault(Fault::pause(n2).lasting(MS(500)).at(MS(250)))),
    ("shutdown", Schedule::Random, |sim, [_, _, n3, _]| {
        sim.fault(Fault::shutdown(n3, MS(50)).lasting(MS(300)).at(MS(250)));
    }),
    ("partition", Schedule::Random, |sim, [n1, n2, n3, client]| {
        sim.fault(Fault::partition(&[&[n1], &[n2, n3, client]]).lasting(MS(600)).at(MS(200)));
    }),
    ("cut and hold", Schedule::Fifo, |sim, [n1, n2, _, client]| {
        sim.fault(Fault::cut(n1, client).lasting(MS(300)).at(MS(100)));
        sim.fault(Fault::hold(n2, client).lasting(MS(200)).at(MS(500)));
    }),
    ("bad links", Schedule::Random, |sim, [n1, _, _, client]| {
        sim.fault(Fault::loss(n1, client, 0.3).lasting(MS(800)).at(MS(100)));
        sim.fault(Fault::duplicate_everywhere(0.2).lasting(MS(800)).at(MS(100)));
        sim.fault(Fault::delay(n1, client, MS(10)).lasting(MS(300)).at(MS(300)));
    }),
    ("clocks", Schedule::Random, |sim, [n1, n2, ..]| {
        sim.fault(Fault::clock_step(n1, -800_000_000).lasting(MS(400)).at(MS(100)));
        sim.fault(Fault::clock_drift(n2, 20_000).lasting(MS(700)).at(MS(200)));
    }),
    ("disk errors", Schedule::Random, |sim, [n1, n2, n3, _]| {
        sim.fault(Fault::disk_write_errors(n1, 0.5).lasting(MS(600)).at(MS(100)));
        sim.fault(Fault::disk_sync_errors(n2, 0.5).lasting(MS(600)).at(MS(100)));
        sim.fault(Fault::disk_full(n3, Bytes(64)).lasting(MS(400)).at(MS(300)));
    }),
    ("slow disk", Schedule::Random, |sim, [n1, n2, ..]| {
        sim.fault(Fault::disk_slow(n1, MS(8)).lasting(MS(600)).at(MS(100)));
        sim.fault(Fault::disk_stall(n2).lasting(MS(250)).at(MS(300)));
    }),
    ("streams", Schedule::Random, |sim, [_, _, n3, client]| {
        streams(sim);
        sim.links().loss(0.1).reorder(0.1);
        sim.fault(Fault::partition(&[&[n3], &[client]]).lasting(MS(200)).at(MS(150)));
    }),
    ("at a point", Schedule::Pct(3), |sim, [n1, n2, ..]| {
        sim.fault(Fault::kill(n1).on(Condition::point("never")));
        sim.fault(Fault::restart(n2).at(MS(150)));
    }),
    ("swarm", Schedule::Random, |sim, _| sim.draw_faults(Profile::swarm().spare("client"), MS(1500))),
    ("swarm, first in first out", Schedule::Fifo, |sim, _| {
        sim.draw_faults(Profile::swarm().spare("client").every(MS(100)), MS(1500));
    }),
    ("swarm, pct", Schedule::Pct(3), |sim, _| {
        sim.draw_faults(Profile::swarm().spare("client").every(MS(50)), MS(1500));
    }),
    ("crowd", Schedule::Random, |sim, _| crowd(sim)),
];

/// Adds so many tasks that their state is loaded ahead. They send datagrams with time-outs, and some use connections.
fn crowd(sim: &mut Sim) {
    sim.links().loss(0.05);
    let echo = sim.process("echo", || async {
        let listener = TcpListener::bind(80).await.unwrap();
        spawn(async move {
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                spawn(async move { stream.write_all(b"hello").await });
            }
        });
        let socket = UdpSocket::bind(9).await.unwrap();
        loop {
            let (_, from) = socket.recv_from(&mut [0; 4]).await.unwrap();
            socket.send_to(b"echo", from).await.unwrap();
        }
    });
    for host in 0..10 {
        sim.process(&format!("crowd-{host}"), async move || {
            for n in 0..450 {
                spawn(async move {
                    let socket = UdpSocket::bind(0).await.unwrap();
                    for round in 0..3 {
                        sleep(MS(1 + n % 7)).await;
                        socket.send_to(b"call", (echo, 9)).await.unwrap();
                        let _ = timeout(MS(2 + round), socket.recv_from(&mut [0; 4])).await;
                    }
                    if n % 50 == 0 {
                        TcpStream::connect((echo, 80)).await.unwrap().read_to_end(&mut vec![]).await.unwrap();
                    }
                });
            }
            sleep(MS(1000)).await;
        });
    }
}

/// Adds two processes: a writer that sends 200 KB over TCP, and a reader.
fn streams(sim: &mut Sim) {
    sim.process("reader", || async {
        let listener = TcpListener::bind(80).await.unwrap();
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut got = vec![];
        stream.read_to_end(&mut got).await.unwrap();
        assert_eq!(got.len(), 200_000);
        stream.write_all(b"all of it").await.unwrap();
    });
    sim.client("writer", || async {
        sleep(MS(1)).await;
        let mut stream = TcpStream::connect("reader:80").await.unwrap();
        for n in 0..100_u8 {
            stream.write_all(&[n; 2000]).await.unwrap();
        }
        stream.shutdown().await.unwrap();
        stream.read_exact(&mut [0; 9]).await.unwrap();
    });
}

fn hash(schedule: Schedule, trouble: Trouble, record: bool) -> TraceHash {
    let mut sim = Sim::with_config(SimConfig { seed: Seed(0x601d), schedule, record, ..SimConfig::default() });
    let processes = common::declare(&mut sim);
    trouble(&mut sim, processes);
    let report = sim.run();
    assert!(report.output::<u64>(processes[3]).is_some_and(|tries| *tries >= common::ENTRIES));
    report.trace()
}

fn file() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("golden/hashes.txt")
}

#[test]
fn trace_hashes_match_the_golden_file() {
    let hashes: Vec<(&str, TraceHash)> =
        SCENARIOS.iter().map(|(name, s, trouble)| (*name, hash(*s, *trouble, false))).collect();
    let lines: Vec<String> = hashes.iter().map(|(name, hash)| format!("{hash} {name}\n")).collect();
    let text = lines.concat();
    if std::env::var_os("TUMULT_BLESS").is_some() {
        assert!(std::env::var_os("CI").is_none(), "golden hashes are never written in CI");
        std::fs::write(file(), text).unwrap();
        return;
    }
    let golden = std::fs::read_to_string(file()).expect("tests/golden/hashes.txt is committed");
    let golden: BTreeMap<&str, &str> = golden.lines().filter_map(|l| l.split_once(' ')).map(|(h, n)| (n, h)).collect();
    assert_eq!(golden.len(), SCENARIOS.len(), "one line per scenario");
    let moved: Vec<String> = hashes
        .iter()
        .filter(|(name, hash)| golden.get(name) != Some(&&*hash.to_string()))
        .map(|(name, hash)| format!("{name}: {hash}, golden {}", golden.get(name).unwrap_or(&"none")))
        .collect();
    assert!(
        moved.is_empty(),
        "trace hashes changed: say why in CHANGELOG.md, then run with TUMULT_BLESS=1:\n{}",
        moved.join("\n")
    );
}

#[test]
fn earlier_runs_do_not_change_the_trace_hash() {
    // Reversed order; each scenario runs twice, the second time with a recording.
    for (_, schedule, trouble) in SCENARIOS.iter().rev() {
        assert_eq!(hash(*schedule, *trouble, false), hash(*schedule, *trouble, true));
    }
}

#[test]
fn every_scenario_has_a_distinct_trace_hash() {
    let mut hashes: Vec<String> =
        SCENARIOS.iter().map(|(_, s, trouble)| hash(*s, *trouble, false).to_string()).collect();
    hashes.sort();
    hashes.dedup();
    assert_eq!(hashes.len(), SCENARIOS.len(), "two scenarios have the same trace hash");
}
