//! Tests of the explanations of planted failures.

use std::time::Duration;

use crate::report::RunView;
use tumult_base::Seed;
use tumult_kernel::trace::Recording;
use tumult_runtime::disk::File;
use tumult_runtime::net::{Latency, UdpSocket};
use tumult_runtime::runtime::Failure;
use tumult_runtime::time;
use tumult_scenario::fault::Fault;
use tumult_scenario::invariant::{Invariant, InvariantInfo, Observed, Verdict};
use tumult_scenario::sim::{SearchOptions, Sim, SimConfig, SourceLines};
use tumult_scenario::violated;

const MS: Duration = Duration::from_millis(1);

static INFO: InvariantInfo = InvariantInfo {
    id: "INV_991",
    title: "no update is lost",
    tags: &["data"],
    name: "no_lost_update",
    module: "test",
    file: file!(),
    line: line!(),
};

/// The value in the store, and the number of writes.
#[derive(Debug, Default)]
struct Store {
    value: u8,
    writes: u8,
}

const NO_LOST_UPDATE: Invariant<Store> = Invariant {
    info: &INFO,
    check: |store| {
        if store.value == store.writes {
            Verdict::Holds
        } else {
            violated!("{} of {} writes", store.value, store.writes)
        }
    },
};

fn sim() -> Sim {
    Sim::with_config(SimConfig {
        seed: Seed(7),
        record: true,
        search: SearchOptions { lines: SourceLines::OfEvents, ..SearchOptions::default() },
        ..SimConfig::default()
    })
}

/// Runs the simulation until it fails, and returns the explanation.
fn how(mut sim: Sim, names: &[&str]) -> Vec<String> {
    sim.links().latency(Latency::ms(1));
    let failure = sim.try_run().expect_err("it has a planted defect");
    explain(&(sim.recording().unwrap(), failure), names)
}

fn explain((recording, failure): &(Recording, Failure), names: &[&str]) -> Vec<String> {
    let names: Vec<String> = names.iter().map(ToString::to_string).collect();
    let lines = RunView { recording, names: &names }.how(failure).lines;
    println!("{}", lines.join("\n"));
    lines
}

/// Answers `get` with the value, and stores the value of `put`.
fn answer(store: &Observed<Store>, request: &[u8]) -> Vec<u8> {
    if let [b'p', b'u', b't', b' ', value] = request {
        let value = value - b'0';
        store.update(|s| (s.value, s.writes) = (value, s.writes + 1));
        return b"ok".to_vec();
    }
    store.read(|s| vec![b'0' + s.value])
}

/// Adds two processes that only talk to each other and have nothing to do with the failure.
fn chatter(sim: &mut Sim) {
    for (me, other) in [("left", "right:9"), ("right", "left:9")] {
        sim.process(me, move || async move {
            let socket = UdpSocket::bind("0.0.0.0:9").await.unwrap();
            loop {
                let _ = socket.send_to(b"chatter", other).await;
                time::sleep(MS / 3).await;
            }
        });
    }
}

const LOST_UPDATE: [&str; 5] = ["store", "left", "right", "one", "two"];

fn assert_lost_update_is_explained(lines: &[String]) {
    let all = lines.join("\n");
    assert!(!all.contains("chatter"), "{all}");
    for said in ["one -> store  3 bytes \"get\"", "two -> store  3 bytes \"get\"", "** violation **"] {
        assert!(all.contains(said), "no {said} in\n{all}");
    }
    for said in ["one -> store  5 bytes \"put 1\"", "two -> store  5 bytes \"put 1\""] {
        assert_eq!(all.matches(said).count(), 1, "{all}");
    }
    assert_eq!(all.matches("updates `store`").count(), 2, "{all}");
}

#[test]
fn lost_update_is_explained_by_its_reads_and_writes() {
    let mut sim = sim();
    let store = sim.observe("store", Store::default());
    sim.always(NO_LOST_UPDATE, &store);
    sim.process("store", move || {
        let store = store.clone();
        async move {
            let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
            let mut buffer = [0; 16];
            loop {
                let (n, from) = socket.recv_from(&mut buffer).await.unwrap();
                let reply = answer(&store, &buffer[..n]);
                socket.send_to(&reply, from).await.unwrap();
            }
        }
    });
    chatter(&mut sim);
    for (name, wait) in [("one", 5), ("two", 6)] {
        sim.client(name, move || async move {
            time::sleep(wait * MS).await;
            let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
            let mut buffer = [0; 16];
            socket.send_to(b"get", "store:7").await.unwrap();
            socket.recv_from(&mut buffer).await.unwrap();
            time::sleep(5 * MS).await;
            socket.send_to(&[b'p', b'u', b't', b' ', buffer[0] + 1], "store:7").await.unwrap();
            socket.recv_from(&mut buffer).await.unwrap();
        });
    }
    let lines = how(sim, &LOST_UPDATE);
    assert_lost_update_is_explained(&lines);
}

#[test]
fn dropped_message_is_explained_with_its_fault_and_source() {
    let mut sim = sim();
    let worker = sim.process("worker", || async {
        let socket = UdpSocket::bind("0.0.0.0:9").await.unwrap();
        loop {
            socket.send_to(b"renew", "leases:7").await.unwrap();
            time::sleep(10 * MS).await;
        }
    });
    chatter(&mut sim);
    let leases = sim.client("leases", || async {
        let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
        let mut buffer = [0; 16];
        loop {
            let heard = time::timeout(35 * MS, socket.recv_from(&mut buffer)).await;
            assert!(heard.is_ok(), "the lease has run out");
        }
    });
    sim.fault(Fault::partition(&[&[worker], &[leases]]).lasting(200 * MS).at(52 * MS));
    let all = how(sim, &["worker", "left", "right", "leases"]).join("\n");
    assert!(all.contains("worker -> leases  5 bytes \"renew\"") && all.contains("dropped by f1"), "{all}");
    assert!(all.contains("** panic **") && all.contains("the lease has run out") && !all.contains("chatter"), "{all}");
}

#[test]
fn messages_to_an_ended_process_are_explained_by_its_end() {
    let mut sim = sim();
    sim.process("server", || time::sleep(5 * MS));
    sim.client("client", || async {
        let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
        time::sleep(10 * MS).await;
        for question in ["who?", "where?", "why?"] {
            socket.send_to(question.as_bytes(), "server:7").await.unwrap();
        }
        let answer = time::timeout(20 * MS, socket.recv_from(&mut [0; 16])).await;
        assert!(matches!(answer, Ok(Ok(_))), "no answer");
    });
    let lines = how(sim, &["server", "client"]);
    assert!(lines.iter().any(|line| line.contains("server finishes")), "{lines:?}");
    let lost: Vec<_> = lines.iter().filter(|line| line.contains("no listener")).collect();
    assert!(lost.len() == 1 && lost[0].ends_with("… 2 more"), "{lines:?}");
}

#[test]
fn unsynced_write_lost_at_a_power_loss_is_explained() {
    // Unsynced data may survive a power loss, so several seeds are tried.
    let lost = (0..20).find_map(amnesia);
    let all = explain(&lost.expect("the data is lost in one of twenty runs"), &["node"]).join("\n");
    assert!(all.contains("not synced before the power loss") && all.contains("promised"), "{all}");
    assert!(all.contains("node loses power") && all.contains("by f1"), "{all}");
    assert!(all.contains("node starts, incarnation 2"), "{all}");
}

#[test]
fn flipped_bit_is_explained_by_its_read_file_and_offset() {
    let explained = |probability: f64, reads: usize| {
        let mut sim = sim();
        let node = sim.client("node", move || async move {
            File::create("/state").await.unwrap().write_all(&[0; 2000]).await.unwrap();
            let (file, mut byte) = (File::open("/state").await.unwrap(), [0]);
            for _ in 0..reads {
                file.read_at(&mut byte, 1234).await.unwrap();
            }
            panic!("read {}", byte[0].trailing_zeros());
        });
        sim.fault(Fault::disk_bit_flips(node, probability));
        how(sim, &["node"])
    };
    let lines = explained(1.0, 1);
    let read = lines.iter().find(|line| line.contains("node disk read /state 1 byte")).unwrap();
    let bit = lines.last().unwrap().split_once("node read ").unwrap().1.split(' ').next().unwrap();
    assert!(read.contains(&format!("by f1: bit {bit} at offset 1234 is flipped in this read")), "{read}");

    let many: Vec<String> = explained(1.0, 10).into_iter().filter(|line| line.contains("flipped")).collect();
    assert!(many.len() == 1 && many[0].ends_with("… 9 more"), "{many:?}");
    assert!(!explained(0.0, 1).concat().contains("disk read"));
}

/// Writes a promise without a sync before a power loss. Returns `None` if the data survives.
fn amnesia(seed: u64) -> Option<(Recording, Failure)> {
    let mut sim = Sim::with_config(SimConfig {
        seed: Seed(seed),
        record: true,
        search: SearchOptions { lines: SourceLines::OfEvents, ..SearchOptions::default() },
        ..SimConfig::default()
    });
    let node = sim.client("node", || async {
        if let Ok(mut file) = File::open("/state").await {
            let mut state = vec![];
            file.read_to_end(&mut state).await.unwrap();
            assert_eq!(state, b"promised", "a promise survives a restart");
        }
        let mut file = File::create("/state").await.unwrap();
        file.sync_all().await.unwrap();
        tumult_runtime::disk::sync_dir("/").await.unwrap();
        file.write_all(b"promised").await.unwrap();
        time::sleep(Duration::from_secs(1)).await;
    });
    sim.fault(Fault::power_loss(node).lasting(50 * MS).at(100 * MS));
    let failure = sim.try_run().err()?;
    Some((sim.recording()?, failure))
}

#[expect(clippy::disallowed_methods, reason = "these unmodified programs use std directly")]
#[test]
fn lost_update_of_unmodified_programs_is_explained() {
    use std::net::UdpSocket;

    if !tumult_scenario::linux::IS_AVAILABLE {
        return;
    }

    let mut sim = sim();
    let store = sim.observe("store", Store::default());
    sim.always(NO_LOST_UPDATE, &store);
    sim.process(
        "store",
        tumult_scenario::process::program(move || {
            let store = store.clone();
            let socket = UdpSocket::bind("0.0.0.0:7").unwrap();
            let serve = move || {
                let mut buffer = [0; 16];
                loop {
                    let (n, from) = socket.recv_from(&mut buffer).unwrap();
                    let reply = answer(&store, &buffer[..n]);
                    socket.send_to(&reply, from).unwrap();
                }
            };
            std::thread::spawn(serve).join().unwrap();
        }),
    );
    chatter(&mut sim);
    for (name, wait) in [("one", 5), ("two", 6)] {
        sim.client(
            name,
            tumult_scenario::process::program(move || {
                std::thread::sleep(wait * MS);
                let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
                let mut buffer = [0; 16];
                socket.send_to(b"get", "store:7").unwrap();
                socket.recv_from(&mut buffer).unwrap();
                std::thread::sleep(5 * MS);
                socket.send_to(&[b'p', b'u', b't', b' ', buffer[0] + 1], "store:7").unwrap();
                socket.recv_from(&mut buffer).unwrap();
            }),
        );
    }
    let lines = how(sim, &LOST_UPDATE);
    assert_lost_update_is_explained(&lines);
}
