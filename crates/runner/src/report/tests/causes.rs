//! Tests of the recorded causes of events, in runs with many kinds of events.

use std::collections::BTreeMap;
use std::time::Duration;

use tumult_base::Seed;
use tumult_kernel::trace::{Kind, Recording, TraceHash};
use tumult_runtime::net::{TcpListener, TcpStream, UdpSocket};
use tumult_runtime::task;
use tumult_runtime::time;
use tumult_scenario::fault::Fault;
use tumult_scenario::sim::{Sim, SimConfig};

const MS: Duration = Duration::from_millis(1);

/// Runs servers and clients that exchange datagrams and streams, with several kinds of faults.
fn busy(seed: u64, record: bool) -> (TraceHash, Option<Recording>) {
    let mut sim =
        Sim::with_config(SimConfig { seed: Seed(seed), record, log: "info".parse().ok(), ..SimConfig::default() });
    let server = sim.process("server", || async {
        let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
        let mut buffer = [0; 64];
        loop {
            let (n, from) = socket.recv_from(&mut buffer).await.unwrap();
            time::sleep(MS / 4).await;
            socket.send_to(&buffer[..n], from).await.unwrap();
        }
    });
    let streams = sim.process("streams", || async {
        let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
        loop {
            let Ok((mut stream, _)) = listener.accept().await else { continue };
            task::spawn(async move {
                let mut buffer = [0; 64];
                while let Ok(n @ 1..) = stream.read(&mut buffer).await {
                    if stream.write(&buffer[..n]).await.is_err() {
                        break;
                    }
                }
            });
        }
    });
    for n in 0..3 {
        sim.client(&format!("client {n}"), move || async move {
            let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
            let mut buffer = [0; 64];
            for round in 0..20_u8 {
                let _span = tracing::info_span!("round", round);
                socket.send_to(&[n, round], "server:7").await.unwrap();
                let _ = time::timeout(10 * MS, socket.recv_from(&mut buffer)).await;
                let now = time::Instant::now();
                if let Ok(mut stream) = TcpStream::connect("streams:80").await {
                    let _ = stream.write(&[round; 9]).await;
                    let _ = time::timeout(10 * MS, stream.read(&mut buffer)).await;
                }
                tracing::info!(took = ?now.elapsed(), "has asked both");
            }
        });
    }
    sim.fault(Fault::kill(server).lasting(5 * MS).at(20 * MS));
    sim.fault(Fault::power_loss(streams).lasting(5 * MS).at(40 * MS));
    sim.fault(Fault::pause(server).lasting(5 * MS).at(60 * MS));
    sim.fault(Fault::isolate(server).lasting(5 * MS).at(70 * MS));
    let trace = sim.run().trace();
    (trace, sim.recording())
}

pub(super) fn recorded(seed: u64) -> Recording {
    busy(seed, true).1.expect("the run was recorded")
}

/// Returns the number of a packet on its link, without the reason of its loss.
fn number(b: u64) -> u64 {
    b & ((1 << 56) - 1)
}

#[test]
fn recording_causes_does_not_change_the_trace() {
    for seed in 0..4 {
        assert_eq!(busy(seed, false).0, busy(seed, true).0);
    }
}

#[test]
fn causes_precede_effects_and_each_delivery_has_a_send() {
    for seed in 0..8 {
        let all = recorded(seed);
        let mut kinds = BTreeMap::new();
        for (n, r) in all.iter().enumerate() {
            assert!(all.causes(n).all(|cause| cause < n), "event {n} follows from a later one");
            let cause = all.cause(n).and_then(|cause| all.get(cause));
            match r.kind {
                Kind::Deliver | Kind::Drop if number(r.b) > 0 || r.kind == Kind::Deliver => {
                    let sent = cause.unwrap_or_else(|| panic!("event {n} has no send: {r:?}"));
                    let refusal = sent.kind == Kind::Drop && r.a_high() == sent.a_low();
                    assert!(
                        sent.kind == Kind::Send && sent.a == r.a && sent.b == number(r.b) || refusal,
                        "{sent:?} {r:?}"
                    );
                }
                Kind::Timer => assert_eq!(cause.map(|c| c.kind), Some(Kind::Poll), "a timer is set by a running task"),
                Kind::Poll => assert!(cause.is_some(), "each poll has a wake as its cause"),
                _ => {}
            }
            if let Some(cause) = cause {
                *kinds.entry((r.kind, cause.kind)).or_insert(0) += 1;
            }
        }
        for expected in [
            (Kind::Poll, Kind::Deliver),
            (Kind::Poll, Kind::Timer),
            (Kind::Send, Kind::Poll),
            (Kind::Send, Kind::Deliver),
            (Kind::Poll, Kind::Spawn),
            (Kind::Spawn, Kind::Process),
            (Kind::Spawn, Kind::Poll),
            (Kind::Process, Kind::Fault),
            (Kind::Overlay, Kind::Fault),
            (Kind::Drop, Kind::Send),
        ] {
            assert!(kinds.contains_key(&expected), "{expected:?} is missing in {kinds:?}");
        }
    }
}

#[test]
fn fault_is_among_the_causes_of_its_effects() {
    let lost_by_cut = |all: &Recording| -> Vec<usize> {
        (0..all.len()).filter(|n| all.get(*n).is_some_and(|r| r.kind == Kind::Drop && r.b >> 56 == 2)).collect()
    };
    let all = (0..8).map(recorded).find(|all| !lost_by_cut(all).is_empty()).expect("the cut drops a packet");
    let fault_of = |n: usize| {
        let overlay = all.causes(n).find(|c| all.get(*c).unwrap().kind == Kind::Overlay)?;
        all.cause(overlay).map(|c| all.get(c).unwrap().a)
    };
    assert!(lost_by_cut(&all).iter().all(|n| fault_of(*n) == Some(3)), "the fourth fault cuts the links");
    let effects = all.effects();
    let polls_of_resumed = (0..all.len()).filter(|n| {
        let r = all.get(*n).unwrap();
        r.kind == Kind::Poll && all.causes(*n).any(|c| all.get(c).is_some_and(|c| c.kind == Kind::Fault && c.a == 2))
    });
    assert!(polls_of_resumed.count() > 0, "the pause delays a task");
    for n in 0..all.len() {
        assert!(all.causes(n).all(|c| effects.of(c).any(|e| e == n)));
    }
}

#[test]
fn causes_round_trip_through_serialization() {
    let all = recorded(2);
    let back: Recording = postcard::from_bytes(&postcard::to_vec(&all).unwrap()).unwrap();
    assert_eq!(back, all);
    assert!((0..all.len()).all(|n| back.causes(n).eq(all.causes(n))));
}
