//! Tests of faults that end or suspend processes: the effect of each, and its limits.

use std::time::Duration;

use super::lab::MS;
use crate::fault::{Fault, Signal};
use crate::sim::{Process, Sim, SimConfig, SimInternals as _};
use tumult_base::Time;
use tumult_kernel::trace::{Kind, Recording};
use tumult_runtime::current_process::{incarnation, note, shutdown_requested, signal};
use tumult_runtime::disk::{self, File, sync_dir};
use tumult_runtime::net::UdpSocket;
use tumult_runtime::time::{Instant, now, sleep};

fn sim() -> Sim {
    Sim::with_config(SimConfig { record: true, ..SimConfig::default() })
}

/// Starts a process that notes its incarnation immediately and then every 100 ms.
fn ticker(sim: &mut Sim, name: &str) -> Process {
    sim.process(name, || async {
        loop {
            note(format!("life {}", incarnation().0));
            sleep(100 * MS).await;
        }
    })
}

/// Returns the notes of a process up to `until`, with their times in milliseconds.
fn said(sim: &mut Sim, p: Process, until: Duration) -> Vec<(u64, String)> {
    assert!(sim.advance_to(Time::ZERO + until));
    of(&sim.recording().unwrap(), p)
}

/// Like [`said`], but reads a recording.
fn of(recording: &Recording, p: Process) -> Vec<(u64, String)> {
    let its = recording.iter().filter(|r| r.kind == Kind::Note && r.a_high() == p.0);
    its.map(|r| (r.at.as_nanos() / 1_000_000, String::from_utf8(r.bytes.to_vec()).unwrap())).collect()
}

fn lives(sim: &mut Sim, p: Process) -> Vec<(u64, String)> {
    said(sim, p, 1000 * MS)
}

/// Asserts that the process made notes at exactly these times (in milliseconds), in these incarnations.
fn spoke(lives: &[(u64, String)], expected: &[(u64, u32)]) {
    let expected: Vec<_> = expected.iter().map(|(at, life)| (*at, format!("life {life}"))).collect();
    assert_eq!(lives, expected);
}

#[test]
fn kill_ends_the_process_and_healing_starts_the_next_incarnation() {
    let mut sim = sim();
    let p = ticker(&mut sim, "p");
    sim.fault(Fault::kill(p).lasting(550 * MS).at(250 * MS));
    spoke(&lives(&mut sim, p), &[(0, 0), (100, 0), (200, 0), (800, 1), (900, 1), (1000, 1)]);
}

#[test]
fn process_hit_by_a_fault_before_its_start_starts_each_incarnation_once() {
    type Case = (fn(Process) -> Fault, &'static [(u64, u32)]);
    let faults: [Case; 3] = [
        (Fault::restart, &[(0, 1), (100, 1), (200, 1), (300, 1)]),
        (|p| Fault::kill(p).lasting(550 * MS), &[(550, 1), (650, 1)]),
        (|p| Fault::pause(p).lasting(550 * MS), &[(550, 0), (650, 0)]),
    ];
    for (fault, expected) in faults {
        let mut sim = sim();
        let p = ticker(&mut sim, "p");
        sim.fault(fault(p));
        let lives = lives(&mut sim, p);
        spoke(&lives[..expected.len()], expected);
        assert!(lives.is_sorted() && lives.windows(2).all(|w| w[0].0 < w[1].0), "{lives:?}");
    }
}

/// Starts a process that writes a file, syncs it if `synced`, and reads it in its second incarnation.
fn writer(sim: &mut Sim, synced: bool) -> Process {
    sim.client("writer", move || async move {
        if incarnation().0 == 1 {
            return disk::read("/log").await.ok();
        }
        let mut file = File::create("/log").await.unwrap();
        file.write_all(&[7; 4096]).await.unwrap();
        if synced {
            file.sync_all().await.unwrap();
            sync_dir("/").await.unwrap();
        }
        std::future::pending().await
    })
}

/// Returns for how many of 20 seeds all written data survives the fault `end`.
fn intact(synced: bool, end: fn(Process) -> Fault) -> usize {
    let whole = |seed: u64| {
        let mut sim = Sim::new(seed);
        let p = writer(&mut sim, synced);
        sim.fault(end(p).lasting(100 * MS).at(1000 * MS));
        sim.run().output::<Option<Vec<u8>>>(p).unwrap().as_deref() == Some(&[7; 4096])
    };
    (0..20).filter(|seed| whole(*seed)).count()
}

#[test]
fn kill_never_loses_written_data() {
    assert_eq!(intact(false, Fault::kill), 20);
}

#[test]
fn power_loss_loses_unsynced_data() {
    assert!(intact(false, Fault::power_loss) < 20);
}

#[test]
fn power_loss_never_loses_synced_data() {
    assert_eq!(intact(true, Fault::power_loss), 20);
}

#[test]
fn restart_starts_the_next_incarnation_immediately() {
    let mut sim = sim();
    let p = ticker(&mut sim, "p");
    sim.fault(Fault::restart(p).at(750 * MS));
    let after: Vec<_> = lives(&mut sim, p).split_off(8);
    spoke(&after, &[(750, 1), (850, 1), (950, 1)]);
}

#[test]
fn restart_does_not_affect_other_processes_or_the_clock() {
    let mut sim = sim();
    let (p, neighbour) = (ticker(&mut sim, "p"), ticker(&mut sim, "neighbour"));
    let clock = sim.process("clock", || async {
        sleep(10 * MS * incarnation().0).await;
        note(format!("{:?}", Instant::now()));
        std::future::pending::<()>().await;
    });
    sim.machine([p, neighbour]);
    sim.fault(Fault::restart(p).at(750 * MS));
    sim.fault(Fault::restart(clock).at(750 * MS));
    let of_neighbour = lives(&mut sim, neighbour);
    assert!(of_neighbour.len() == 11 && of_neighbour.iter().all(|s| s.1 == "life 0"), "{of_neighbour:?}");
    let instant = |sim: &mut Sim| {
        sim.inner().world.borrow_mut().processes.get_mut(clock).clock.read_monotonic(Time::ZERO + 1000 * MS)
    };
    assert_eq!(instant(&mut sim), 1_000_000_000, "the monotonic clock is not reset");
}

#[test]
fn shutdown_notifies_the_process_and_kills_it_after_the_grace_period() {
    let mut sim = sim();
    let p = sim.process("deaf", || async {
        shutdown_requested().await;
        loop {
            note("asked");
            sleep(100 * MS).await;
        }
    });
    sim.fault(Fault::shutdown(p, 250 * MS).at(300 * MS));
    let asked: Vec<u64> = lives(&mut sim, p).into_iter().map(|s| s.0).collect();
    assert_eq!(asked, [300, 400, 500]);
}

#[test]
fn shutdown_does_not_kill_a_process_that_exits_in_time() {
    let mut sim = Sim::new(1);
    let p = sim.client("polite", || async {
        shutdown_requested().await;
        sleep(200 * MS).await;
        now().as_nanos() / 1_000_000
    });
    sim.fault(Fault::shutdown(p, 200 * MS + Duration::from_nanos(1)).at(300 * MS));
    assert_eq!(sim.run().output(p), Some(&500_u64), "the process has the whole grace period");
}

#[test]
fn signal_reaches_a_waiting_process_and_ends_one_that_does_not_handle_it() {
    let mut sim = sim();
    let deaf = ticker(&mut sim, "deaf");
    let hears = sim.process("hears", || async {
        let mut n = 0;
        loop {
            signal(Signal::Hangup).await;
            n += 1;
            note(format!("heard {n}"));
        }
    });
    let asked = sim.process("asked", || async {
        shutdown_requested().await;
        note("asked");
    });
    for at in [150 * MS, 350 * MS] {
        sim.fault(Fault::signal(deaf, Signal::Hangup).lasting(100 * MS).at(at));
        sim.fault(Fault::signal(hears, Signal::Hangup).at(at));
    }
    sim.fault(Fault::signal(asked, Signal::Terminate).at(500 * MS));
    sim.fault(Fault::signal(hears, Signal::User1).at(700 * MS));
    sim.fault(Fault::signal(hears, Signal::Hangup).at(800 * MS));
    assert!(sim.advance_to(Time::ZERO + 1000 * MS));
    let all = sim.recording().unwrap();
    spoke(&of(&all, deaf)[..6], &[(0, 0), (100, 0), (250, 1), (450, 2), (550, 2), (650, 2)]);
    let heard = [(150, "heard 1".to_owned()), (350, "heard 2".to_owned())];
    assert_eq!(of(&all, hears), heard, "the unhandled signal ended the process");
    assert_eq!(of(&all, asked), [(500, "asked".to_owned())]);
}

#[test]
fn signal_does_not_end_neighbours_or_paused_processes_or_shorten_a_grace_period() {
    let mut sim = sim();
    let (paused, neighbour) = (ticker(&mut sim, "paused"), ticker(&mut sim, "neighbour"));
    sim.machine([paused, neighbour]);
    let polite = sim.process("polite", || async {
        shutdown_requested().await;
        signal(Signal::User2).await;
        note("went on");
    });
    sim.fault(Fault::pause(paused).lasting(500 * MS).at(150 * MS));
    sim.fault(Fault::signal(paused, Signal::Interrupt).at(250 * MS));
    sim.fault(Fault::shutdown(polite, 400 * MS).at(300 * MS));
    sim.fault(Fault::signal(polite, Signal::User2).at(500 * MS));
    assert!(sim.advance_to(Time::ZERO + 1000 * MS));
    let all = sim.recording().unwrap();
    spoke(&of(&all, paused), &[(0, 0), (100, 0)]);
    assert_eq!(of(&all, neighbour).len(), 11);
    assert_eq!(of(&all, polite), [(500, "went on".to_owned())]);
    let at = all.iter().find(|r| r.kind == Kind::Process && r.a_high() == paused.0 && r.b == 2).unwrap().at;
    assert_eq!(at, Time::ZERO + 650 * MS, "the signal takes effect when the process is resumed");
}

#[test]
fn pause_suspends_a_process_and_delays_its_timers() {
    let mut sim = sim();
    let p = ticker(&mut sim, "p");
    sim.fault(Fault::pause(p).lasting(500 * MS).at(250 * MS));
    let spoken: Vec<u64> = lives(&mut sim, p).into_iter().map(|s| s.0).collect();
    assert_eq!(spoken, [0, 100, 200, 750, 850, 950], "timers that were due fire when the process is resumed");
}

#[test]
fn pause_does_not_lose_arriving_packets() {
    let mut sim = Sim::new(1);
    let reader = sim.client("reader", || async {
        let socket = UdpSocket::bind("0.0.0.0:9").await.unwrap();
        let mut read = vec![];
        while read.len() < 5 {
            read.push(socket.recv_datagram().await.unwrap().0[0]);
        }
        (read, now() >= Time::ZERO + 900 * MS)
    });
    sim.process("writer", || async {
        let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
        for n in 0..5 {
            sleep(100 * MS).await;
            socket.send_to(&[n], "reader:9").await.unwrap();
        }
    });
    sim.fault(Fault::pause(reader).lasting(750 * MS).at(150 * MS));
    assert_eq!(sim.run().output(reader), Some(&(vec![0_u8, 1, 2, 3, 4], true)));
}
