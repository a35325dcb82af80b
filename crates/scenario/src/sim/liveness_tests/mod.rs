//! Tests of the requirements that hold after the faults have ended.

mod election;
mod queueing;

use std::future::pending;
use std::time::Duration;

use crate::fault::{Budget, Condition, Fault, point};
use crate::invariant::{Load, Observed, Replicas};
use crate::sim::{Process, Sim};
use tumult_runtime::net::UdpSocket;
use tumult_runtime::runtime::{Cause, Failure, Stuck};
use tumult_runtime::task::spawn;
use tumult_runtime::time::{Time, sleep, timeout};

const MS: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);

fn how(failure: &Failure) -> Stuck {
    match failure.cause {
        Cause::NotRecovered { how, .. } => how,
        _ => panic!("{failure}"),
    }
}

/// A server that counts one unit of work each second. After a restart it waits for `starts` first.
fn counter(sim: &mut Sim, name: &str, starts: Duration) -> (Process, Observed<u64>) {
    let count = sim.observe("count", 0);
    let counted = count.clone();
    let process = sim.process(name, move || {
        let count = counted.clone();
        async move {
            sleep(starts).await;
            loop {
                sleep(SECOND).await;
                count.update(|count| *count += 1);
            }
        }
    });
    (process, count)
}

#[test]
fn recovery_is_judged_after_the_last_fault_has_ended() {
    let run = |starts, within| {
        let mut sim = Sim::new(1);
        let (server, count) = counter(&mut sim, "server", starts);
        sim.fault(Fault::kill(server).at(5 * SECOND).lasting(5 * SECOND));
        sim.recovers(within, move || count.get() > 5);
        sim.try_run()
    };
    let report = run(Duration::ZERO, 3 * SECOND).unwrap();
    assert_eq!(report.ended_at(), Time::ZERO + 12 * SECOND, "the run ends when the system has recovered");
    let failure = run(4 * SECOND, 3 * SECOND).unwrap_err();
    assert_eq!((how(&failure), failure.at.as_secs_f64()), (Stuck::Deadlock, 13.0));
    let text = failure.to_string();
    assert!(text.starts_with("deadlock: the condition is still false 3s after the faults ended at 10.000s"), "{text}");
    assert!(text.contains("nothing happened in the last 1.5s") && text.contains("liveness_tests/mod.rs:"), "{text}");
}

#[test]
fn fault_at_a_point_in_the_code_starts_the_time_to_recover_again() {
    let mut sim = Sim::new(1);
    let (server, count) = counter(&mut sim, "server", Duration::ZERO);
    sim.process("other", || async {
        sleep(2 * SECOND).await;
        point("late").await;
    });
    sim.fault(Fault::pause(server).on(Condition::point("late")).lasting(20 * SECOND));
    sim.recovers(5 * SECOND, move || count.get() >= 4);
    let report = sim.try_run().unwrap();
    assert!(report.ended_at().as_secs_f64() >= 22.0, "{}", report.ended_at());
}

#[test]
fn permanent_fault_that_breaks_the_quorum_excuses_the_run() {
    let run = |killed: usize| {
        let mut sim = Sim::new(1);
        let nodes = ["n1", "n2", "n3"].map(|name| sim.process(name, pending::<()>));
        sim.budget(Budget::new().quorum(["n1", "n2", "n3"]));
        nodes[..killed].iter().for_each(|node| sim.fault(Fault::kill(*node).at(SECOND)));
        sim.recovers(SECOND, || false);
        sim.client("client", pending::<()>);
        sim.try_run()
    };
    assert_eq!(how(&run(1).unwrap_err()), Stuck::Deadlock);
    let report = run(2).unwrap();
    assert!(report.excused().unwrap().contains("no member of {n1,n2,n3} reaches a majority"), "{report:?}");
}

#[test]
fn core_without_enough_members_is_excused() {
    let run = |finished: usize| {
        let mut sim = Sim::new(1);
        let committed = sim.observe("committed", 0_u64);
        for (n, name) in ["n1", "n2", "n3"].into_iter().enumerate() {
            let committed = committed.clone();
            sim.process(name, move || {
                let count = committed.clone();
                async move {
                    if n < finished {
                        return;
                    }
                    loop {
                        sleep(SECOND).await;
                        count.update(|count| *count += 1);
                    }
                }
            });
        }
        sim.budget(Budget::new().quorum(["n1", "n2", "n3"]));
        sim.heal_core(5 * SECOND);
        sim.progresses(10 * SECOND, move || committed.get());
        sim.try_run().unwrap().excused().map(str::to_owned)
    };
    assert_eq!(run(1), None);
    let lost = run(2).unwrap();
    assert!(lost.starts_with("the quorum of 2 among {n1,n2,n3} is lost for good: n"), "{lost}");
    assert!(lost.contains("n1 has finished") && lost.contains("n2 has finished"), "{lost}");
}

#[test]
fn healing_a_core_restarts_a_quorum_and_no_more() {
    let mut sim = Sim::new(1);
    let counts = ["n1", "n2", "n3"].map(|name| {
        let count = sim.observe(name, 0_u64);
        let counted = count.clone();
        let node = sim.process(name, move || {
            let count = counted.clone();
            async move {
                loop {
                    sleep(SECOND).await;
                    count.update(|count| *count += 1);
                }
            }
        });
        sim.fault(Fault::kill(node).at(1500 * MS).lasting(60 * SECOND));
        count
    });
    sim.budget(Budget::new().quorum(["n1", "n2", "n3"]));
    sim.heal_core(5 * SECOND);
    let all = counts.clone();
    sim.progresses(10 * SECOND, move || all.iter().map(Observed::get).sum());
    assert_eq!(sim.run().excused(), None);
    let mut seen = counts.map(|count| count.get());
    seen.sort_unstable();
    assert!(seen[0] == 1 && seen[1] > 5, "{seen:?}");
}

#[test]
fn healing_a_core_ends_the_period_of_a_request_search() {
    let mut sim = Sim::new(1);
    sim.config.search.lists_requests = true;
    let (_, count) = counter(&mut sim, "a", Duration::ZERO);
    sim.budget(Budget::new().quorum(["a"]));
    sim.heal_core(5 * SECOND);
    sim.progresses(10 * SECOND, move || count.get());
    sim.run();
    assert_eq!(sim.take_listing().ends_at, Some(Time::ZERO + 5 * SECOND));
}

#[test]
fn core_without_a_quorum_or_a_requirement_is_rejected() {
    let mut sim = Sim::new(1);
    sim.heal_core(SECOND);
    sim.recovers(SECOND, || true);
    assert!(sim.try_run().unwrap_err().to_string().contains("no quorum is declared; call `sim.budget("));
    let mut sim = Sim::new(1);
    sim.process("a", pending::<()>);
    sim.budget(Budget::new().quorum(["a"]));
    sim.heal_core(SECOND);
    assert!(sim.try_run().unwrap_err().to_string().contains("call `sim.progresses(…)` or `sim.recovers(…)`"));
}

/// Three replicas apply six operations. `lost` returns whether a replica skips an operation.
fn replicated(lost: impl Fn(&str, u64) -> bool + Copy + 'static) -> Result<(), Failure> {
    let mut sim = Sim::new(1);
    let replicas: Replicas = sim.replicas_converge(8 * SECOND, ["a", "b", "c"]);
    for name in ["a", "b", "c"] {
        let replicas = replicas.clone();
        let node = sim.process(name, move || {
            let replicas = replicas.clone();
            async move {
                let mut state = vec![];
                for index in 1..=6 {
                    sleep(SECOND).await;
                    if !lost(name, index) {
                        state.push(index);
                    }
                    replicas.applied(index, format!("push {index}"), &state);
                }
            }
        });
        sim.fault(Fault::kill(node).at(3500 * MS).lasting(500 * MS));
    }
    sim.try_run().map(drop)
}

#[test]
fn first_operation_on_which_replicas_differ_is_named() {
    assert_eq!(replicated(|_, _| false), Ok(()), "each replica restarts and applies its log again");
    let failure = replicated(|name, index| name == "c" && index >= 3).unwrap_err();
    assert_eq!(how(&failure), Stuck::Diverged);
    let text = failure.to_string();
    assert!(
        text.starts_with(
            "diverged replicas: the replicas differ from operation 3 on: `push 3` leads to different states on a and c"
        ),
        "{text}"
    );
}

#[test]
fn unknown_replica_is_rejected() {
    let mut sim = Sim::new(1);
    sim.process("a", pending::<()>);
    drop(sim.replicas_converge(SECOND, ["a", "b"]));
    assert!(sim.try_run().unwrap_err().to_string().contains("unknown replica `b`: expected one of a"));
}

/// A server that answers one request each 50 ms, in order, and clients that make ten requests a second and send each one
/// again after 200 ms, up to `attempts` times. A pause of 2 s is the trigger.
fn overloaded(attempts: u32) -> (Result<(), Failure>, Load) {
    let mut sim = Sim::new(1);
    let server = sim.process("server", || async {
        let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
        loop {
            let (bytes, from) = socket.recv_datagram().await.unwrap();
            sleep(50 * MS).await;
            socket.send_to(&bytes, from).await.unwrap();
        }
    });
    let load = sim.goodput_recovers(60 * SECOND);
    let made = load.clone();
    sim.process("clients", move || {
        let load = made.clone();
        async move {
            loop {
                let load = load.clone();
                drop(spawn(async move {
                    let request = load.request();
                    let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
                    for _ in 0..attempts {
                        request.attempt();
                        socket.send_to(b"x", "server:7").await.unwrap();
                        if timeout(200 * MS, socket.recv_datagram()).await.is_ok() {
                            return request.done();
                        }
                    }
                }));
                sleep(100 * MS).await;
            }
        }
    });
    sim.fault(Fault::pause(server).at(20 * SECOND).lasting(5 * SECOND));
    (sim.try_run().map(drop), load)
}

#[test]
fn system_that_stays_overloaded_after_the_trigger_is_metastable() {
    let failure = overloaded(5).0.unwrap_err();
    assert_eq!(how(&failure), Stuck::Metastable);
    let text = failure.to_string();
    assert!(text.starts_with("metastable failure: the load has not recovered: goodput 0.0/s of 10.0/s"), "{text}");
    let (result, _) = overloaded(1);
    assert_eq!(result, Ok(()), "without retries, the queue drains");
}
