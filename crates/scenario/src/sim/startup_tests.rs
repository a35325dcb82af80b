//! Tests of the start-up, with native processes.

use std::time::Duration;

use super::{Process, Sim, SimConfig};
use crate::fault::{Fault, FaultKind, Profile, When};
use tumult_base::Time;
use tumult_runtime::net::TcpListener;
use tumult_runtime::time::sleep;

const SECOND: Duration = Duration::from_secs(1);

/// Declares a server that listens at port 80 after `seconds`.
fn server(sim: &mut Sim, name: &str, seconds: u32) -> Process {
    let process = sim.process(name, move || async move {
        sleep(seconds * SECOND).await;
        let _listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
        std::future::pending::<()>().await;
    });
    sim.ready_on_port(process, 80);
    process
}

/// Runs the simulation, and returns the second at which each process has first started.
fn starts(sim: &mut Sim) -> Vec<u64> {
    sim.run();
    let first = sim.lives().into_iter().filter(|span| span.incarnation.0 == 0);
    first.map(|span| span.from.since_start().as_secs()).collect()
}

fn failure(sim: &mut Sim) -> String {
    sim.try_run().unwrap_err().to_string()
}

#[test]
fn processes_wait_for_earlier_ones_and_clients_for_all() {
    let mut sim = Sim::new(1);
    sim.client("client", || async {});
    sim.process("plain", std::future::pending::<()>);
    server(&mut sim, "db", 2);
    server(&mut sim, "shop", 3);
    sim.process("late", std::future::pending::<()>);
    assert_eq!(starts(&mut sim), [5, 0, 0, 2, 5]);
}

#[test]
fn start_after_replaces_the_order_of_the_declarations() {
    let mut sim = Sim::new(1);
    let [a, b, _, d] = [("a", 1), ("b", 2), ("c", 4), ("d", 8)].map(|(name, seconds)| server(&mut sim, name, seconds));
    let early = sim.client("early", || async {});
    sim.start_after(a, [d]);
    sim.start_after(b, []);
    sim.start_after(early, [b]);
    assert_eq!(starts(&mut sim), [8, 0, 9, 0, 2]);
}

#[test]
fn process_that_finishes_after_its_condition_is_ready() {
    let mut sim = Sim::new(1);
    let is_done = sim.observe("done", false);
    let seen = is_done.clone();
    let job = sim.process("job", async move || {
        sleep(SECOND).await;
        is_done.update(|is_done| *is_done = true);
    });
    sim.ready_when(job, move || seen.get());
    sim.client("client", || async {});
    assert_eq!(starts(&mut sim), [0, 1]);
}

#[test]
fn faults_count_from_the_end_of_the_start_up_and_their_plan_replays() {
    let run = |config| {
        let mut sim = Sim::with_config(config);
        let db = server(&mut sim, "db", 20);
        sim.client("client", || sleep(30 * SECOND));
        sim.fault(Fault::restart(db).at(2 * SECOND));
        sim.draw_faults(Profile::default().only([FaultKind::Pause]).every(SECOND).spare("client"), 10 * SECOND);
        sim.run();
        let times: Vec<Time> = sim.fault_outcomes().iter().filter_map(|outcome| outcome.injected_at).collect();
        (sim.plan().clone(), times)
    };
    let (plan, times) = run(SimConfig::default());
    assert_eq!(plan.get("f1").unwrap().when, When::At(Time::ZERO + 22 * SECOND));
    assert!(times.len() > 2 && times.iter().all(|at| (20..30).contains(&at.since_start().as_secs())), "{plan}");
    assert_eq!(run(SimConfig { plan: Some(plan), ..SimConfig::default() }).1, times);
}

#[test]
fn first_run_for_begins_after_the_start_up() {
    let mut sim = Sim::new(1);
    server(&mut sim, "db", 3);
    sim.run_for(SECOND);
    assert_eq!(sim.now(), Time::ZERO + 4 * SECOND);
}

#[test]
fn process_that_is_not_ready_in_time_fails_the_run_and_names_those_that_wait() {
    let declare = |limit| {
        let mut sim = Sim::new(1);
        let slow = server(&mut sim, "slow", 70);
        server(&mut sim, "next", 1);
        sim.ready_within(slow, limit);
        sim
    };
    let text = failure(&mut declare(5 * SECOND));
    assert!(text.starts_with("slow is not ready after 5s (`ready_within`): it has not listened at port 80"), "{text}");
    assert!(text.contains("next waits for slow") && text.contains("start_after"), "{text}");
    declare(70 * SECOND).run();
}

#[test]
fn wrong_port_is_reported_with_the_right_one() {
    let mut sim = Sim::new(1);
    let db = server(&mut sim, "db", 1);
    sim.ready_on_port(db, 81);
    let text = failure(&mut sim);
    assert!(text.contains("after 60s") && text.contains("port 81 (only at 80)"), "{text}");
}

#[test]
fn circular_order_and_limit_without_a_condition_are_refused() {
    let mut sim = Sim::new(1);
    let [a, b] = ["a", "b"].map(|name| server(&mut sim, name, 1));
    sim.start_after(a, [b]);
    sim.start_after(b, [a]);
    assert!(failure(&mut sim).contains("a waits for b, b waits for a; remove one"));

    let mut sim = Sim::new(1);
    let plain = sim.process("plain", || async {});
    sim.ready_within(plain, SECOND);
    assert!(failure(&mut sim).contains("`plain` has `ready_within`, but no condition"));
}
