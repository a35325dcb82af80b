//! Tests of `Choices`: random decisions that are not made by the seed.

use std::time::Duration;

use super::{SearchOptions, Sim, SimConfig};
use crate::fault::Profile;
use tumult_base::{Branch, Choices, Drawn, MessageName, Seed, Time};
use tumult_kernel::task::Schedule;
use tumult_kernel::trace::{Kind, Recording, TraceHash};
use tumult_runtime::net::{Latency, UdpSocket};
use tumult_runtime::time::sleep;

/// Process `a` sends 200 numbers to `b` over a link that loses, duplicates and reorders; `b` draws a random number for
/// each.
fn run(config: SimConfig) -> (Recording, TraceHash, Vec<u64>) {
    let mut sim = Sim::with_config(SimConfig { record: true, ..config });
    let b = sim.client("b", || async {
        let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
        let mut got = vec![];
        while let Ok(Ok((bytes, _))) =
            tumult_runtime::time::timeout(Duration::from_secs(1), socket.recv_datagram()).await
        {
            crate::process::random_u64();
            got.push(u64::from_le_bytes(bytes.try_into().unwrap()));
        }
        got
    });
    let a = sim.process("a", || async {
        sleep(Duration::from_millis(1)).await;
        let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
        for n in 0..200_u64 {
            socket.send_to(&n.to_le_bytes(), "b:7").await.unwrap();
            sleep(Duration::from_millis(1)).await;
        }
    });
    sim.link(a, b).latency(Latency::uniform_ms(1.0, 3.0)).loss(0.1).duplicate(0.1).reorder(0.1);
    let report = sim.run();
    let got = report.output::<Vec<u64>>(b).unwrap().clone();
    (sim.recording().unwrap(), report.trace(), got)
}

fn with(choices: Choices) -> SimConfig {
    SimConfig { seed: Seed(5), choices, ..SimConfig::default() }
}

#[test]
fn random_faults_hit_only_the_chosen_messages() {
    let (_, _, drawn) = run(with(Choices::default()));
    let lost: Vec<u64> = (0..200).filter(|n| !drawn.contains(n)).collect();
    assert!(lost.len() > 5, "{lost:?}");

    let spared = Choices { messages: Some(vec![]), latency: Drawn::Never, ..Choices::default() };
    assert_eq!(run(with(spared.clone())).2, (0..200).collect::<Vec<u64>>());

    // The third lost message is lost again, and nothing happens to any other.
    let message = MessageName { from: "a".into(), to: "b".into(), number: lost[2] };
    let one = Choices { messages: Some(vec![message]), ..spared };
    let got = run(with(one)).2;
    assert_eq!(got, (0..200).filter(|n| *n != lost[2]).collect::<Vec<u64>>());
}

#[test]
fn latency_is_drawn_only_within_the_chosen_time_span() {
    let arrivals = |latency| {
        let (recording, ..) = run(with(Choices { messages: Some(vec![]), latency, ..Choices::default() }));
        let sent: Vec<Time> = recording.iter().filter(|r| r.kind == Kind::Send).map(|r| r.at).collect();
        let got: Vec<Time> = recording.iter().filter(|r| r.kind == Kind::Deliver).map(|r| r.at).collect();
        sent.into_iter().zip(got).map(|(s, g)| (s, g - s)).collect::<Vec<(Time, Duration)>>()
    };
    let median = |d: Duration| d.abs_diff(Duration::from_millis(2)) < Duration::from_micros(1);
    assert!(arrivals(Drawn::Never).iter().all(|(_, took)| median(*took)));
    let at = |ms: u64| Time::from_nanos(ms * 1_000_000);
    let (from, until) = (at(50), at(60));
    let drawn = arrivals(Drawn::Within(from, until));
    let inside = |t: Time| from <= t && t < until;
    assert!(drawn.iter().filter(|(sent, _)| inside(*sent)).any(|(_, took)| !median(*took)));
    // The link keeps its order, so messages sent right after the span may wait for one of them.
    assert!(drawn.iter().filter(|(sent, _)| *sent < from || *sent > at(70)).all(|(_, took)| median(*took)));
}

#[test]
fn branch_keeps_the_past_and_changes_the_future() {
    let (whole, hash, _) = run(with(Choices::default()));
    let branch = |event, salt| Choices { branch: Some(Branch { event, salt }), ..Choices::default() };
    let middle = whole.len() as u64 / 2;
    let (one, first, _) = run(with(branch(middle, 1)));
    let at = whole.first_difference(&one).unwrap();
    assert!(at as u64 >= middle && (at as u64) < middle + 20, "{at} of {middle}");
    assert_ne!(run(with(branch(middle, 2))).1, first, "each salt gives another future");
    assert_eq!(run(with(branch(middle, 1))).1, first);
    assert_eq!(run(with(branch(u64::MAX, 1))).1, hash);
}

#[test]
fn undrawn_schedule_runs_tasks_in_wake_order() {
    let order = |config: SimConfig| {
        let mut sim = Sim::with_config(config);
        let log = std::rc::Rc::new(std::cell::RefCell::new(vec![]));
        let shared = std::rc::Rc::clone(&log);
        sim.client("p", move || {
            let log = std::rc::Rc::clone(&shared);
            async move {
                let tasks: Vec<_> = (0..20)
                    .map(|n| {
                        let log = std::rc::Rc::clone(&log);
                        tumult_runtime::task::spawn(async move { log.borrow_mut().push(n) })
                    })
                    .collect();
                for task in tasks {
                    task.await.unwrap();
                }
            }
        });
        sim.run();
        log.take()
    };
    let fifo = order(SimConfig { schedule: Schedule::Fifo, ..SimConfig::default() });
    assert_ne!(order(SimConfig::default()), fifo);
    assert_eq!(order(with(Choices { schedule: Drawn::Never, ..Choices::default() })), fifo);
    let later = Drawn::Within(Time::from_nanos(1), Time::MAX);
    assert_eq!(order(with(Choices { schedule: later, ..Choices::default() })), fifo);
}

#[test]
fn absent_process_is_neither_started_nor_awaited() {
    let mut sim = Sim::with_config(with(Choices { absent: vec!["b".into(), "b".into()], ..Choices::default() }));
    let a = sim.client("a", || async { 1 });
    let b = sim.client("b", || async { 2 });
    let report = sim.run();
    assert_eq!((report.output::<i32>(a), report.output::<i32>(b)), (Some(&1), None));
}

#[test]
fn unknown_process_in_choices_is_named_in_the_error() {
    let mut sim = Sim::with_config(with(Choices { absent: vec!["z".into()], ..Choices::default() }));
    sim.client("a", || async {});
    let error = sim.try_run().unwrap_err().to_string();
    assert!(error.contains("`z`") && error.contains("was changed since"), "{error}");
}

#[cfg(feature = "proptest")]
#[test]
fn workload_is_drawn_from_the_seed_and_shrinks_step_by_step() {
    use tumult_base::Step::{Complicate, Simplify};
    let draw = |seed, workloads| {
        let choices = Choices { workloads, ..Choices::default() };
        let mut sim = Sim::with_config(SimConfig { seed: Seed(seed), choices, ..SimConfig::default() });
        let first = sim.workload(proptest::collection::vec(0..1000_u32, 5..20));
        (first, sim.workload(proptest::collection::vec(0..1000_u32, 5..20)), sim.workloads.clone())
    };
    let (first, second, drawings) = draw(1, vec![]);
    assert_ne!(first, second);
    assert_eq!((drawings[0].operations, drawings[0].drawn), (first.len(), first.len()));
    assert_eq!(draw(1, vec![]).0, first);
    assert_ne!(draw(2, vec![]).0, first);
    let (simpler, same, drawings) = draw(1, vec![vec![Simplify; 3]]);
    assert!(simpler.len() < first.len() || simpler.iter().sum::<u32>() < first.iter().sum());
    assert_eq!(same, second, "each workload has its own steps");
    assert!(drawings[0].stepped && drawings[0].drawn == first.len());
    assert_ne!(draw(1, vec![vec![Simplify, Simplify, Simplify, Complicate]]).0, simpler);
    let least = draw(1, vec![vec![Simplify; 10_000]]);
    assert_eq!((least.0, least.2[0].stepped), (vec![0; 5], false));
}

#[test]
fn budgeted_plan_that_exceeds_the_fault_budget_fails() {
    let ends = |plan: &str, budgeted: bool| {
        let search = SearchOptions { budgeted, ..SearchOptions::default() };
        let mut sim = Sim::with_config(SimConfig { plan: Some(plan.parse().unwrap()), search, ..SimConfig::default() });
        for name in ["a", "b"] {
            sim.process(name, std::future::pending::<()>);
        }
        sim.client("c", || sleep(Duration::from_secs(5)));
        // The default profile allows one process to be down at a time.
        sim.draw_faults(Profile::default(), Duration::from_secs(5));
        sim.try_run().is_ok()
    };
    let apart = "g1 at 1s kill a for 1s\ng2 at 3s kill b for 1s";
    let at_once = "g1 at 1s kill a for 3s\ng2 at 3s kill b for 1s";
    assert_eq!([ends(apart, true), ends(at_once, true), ends(at_once, false)], [true, false, true]);
}
