//! Tests of CPU time, as processes see it: contention, faults, pauses and kills.

use std::time::Duration;

use tumult_base::ProcessId;
use tumult_sim::Sim;
use tumult_sim::cpu::{self, work};
use tumult_sim::fault::Fault;
use tumult_sim::task::spawn;
use tumult_sim::time::{now, sleep, timeout};

const MS: Duration = Duration::from_millis(1);

/// Declares a process that does a job of 100 ms and nothing else. Its output is the duration in ms.
fn worker(sim: &mut Sim, name: &str) -> ProcessId {
    sim.client(name, || async {
        let begun = now();
        work(100 * MS).await;
        (now() - begun).as_millis()
    })
}

fn took(sim: &mut Sim, workers: &[ProcessId]) -> Vec<u128> {
    let report = sim.run();
    workers.iter().map(|p| *report.output::<u128>(*p).unwrap()).collect()
}

#[test]
fn theft_of_95_percent_slows_work_twentyfold() {
    let mut sim = Sim::new(1);
    let (a, b) = (worker(&mut sim, "a"), worker(&mut sim, "b"));
    sim.fault(Fault::steal_cpu(a, 0.95));
    assert_eq!(took(&mut sim, &[a, b]), [2000, 100], "b has its own machine");
}

#[test]
fn healed_cpu_theft_loses_no_work() {
    let mut sim = Sim::new(1);
    let a = worker(&mut sim, "a");
    sim.fault(Fault::steal_cpu(a, 1.0).lasting(Duration::from_secs(1)).at(50 * MS));
    assert_eq!(took(&mut sim, &[a]), [1100]);
}

#[test]
fn cpu_theft_does_not_delay_a_sleeping_process() {
    let run = |stolen: bool| {
        let mut sim = Sim::new(1);
        let a = sim.client("a", || async {
            sleep(100 * MS).await;
            now().as_nanos()
        });
        if stolen {
            sim.fault(Fault::steal_cpu(a, 0.99));
        }
        *sim.run().output::<u64>(a).unwrap()
    };
    assert_eq!(run(false), run(true));
}

#[test]
fn processes_of_one_machine_compete_for_its_cores() {
    let mut sim = Sim::new(1);
    let all = ["a", "b", "c"].map(|name| worker(&mut sim, name));
    sim.machine(all).cores(1);
    assert_eq!(took(&mut sim, &all), [300; 3]);
    let mut sim = Sim::new(1);
    let all = ["a", "b", "c"].map(|name| worker(&mut sim, name));
    assert_eq!(took(&mut sim, &all), [100; 3], "each process has its own machine");
}

#[test]
fn tasks_of_one_process_share_its_four_cores() {
    let mut sim = Sim::new(1);
    let a = sim.client("a", || async {
        let tasks: Vec<_> = (0..8).map(|_| spawn(work(100 * MS))).collect();
        sleep(MS).await;
        let seen = (cpu::cores(), cpu::running(), cpu::utilization());
        for task in tasks {
            task.await.unwrap();
        }
        (seen, now().as_nanos() / 1_000_000, cpu::used())
    });
    let report = sim.run();
    let out = report.output::<((u32, usize, f64), u64, Duration)>(a).unwrap();
    assert_eq!((out.0.0, out.0.1, out.1, out.2), (4, 8, 200, 800 * MS));
    assert!((out.0.2 - 1.0).abs() < 1e-9);
}

#[test]
fn paused_process_leaves_its_core_to_others() {
    let mut sim = Sim::new(1);
    let all = ["a", "b"].map(|name| worker(&mut sim, name));
    sim.machine(all).cores(1);
    sim.fault(Fault::pause(all[0]).lasting(Duration::from_secs(1)).at(100 * MS));
    assert_eq!(took(&mut sim, &all), [1150, 150]);
}

#[test]
fn killed_and_cancelled_work_frees_the_core() {
    let mut sim = Sim::new(1);
    let dead = sim.process("dead", || work(Duration::from_secs(9)));
    let fickle = sim.process("fickle", || async {
        let _ = timeout(100 * MS, work(Duration::from_secs(9))).await;
    });
    let a = sim.client("a", || async {
        work(100 * MS).await;
        now().as_nanos() / 1_000_000
    });
    sim.machine([dead, fickle, a]).cores(1);
    sim.fault(Fault::kill(dead).at(60 * MS));
    // Process `a` gets a third of the core until 60 ms, half until 100 ms, and all of it afterwards.
    assert_eq!(sim.run().output(a), Some(&160_u64));
}

#[test]
fn restarted_process_repeats_its_work() {
    let mut sim = Sim::new(1);
    let a = worker(&mut sim, "a");
    sim.fault(Fault::restart(a).at(50 * MS));
    let report = sim.run();
    assert_eq!((report.output::<u128>(a), report.ended_at().as_nanos()), (Some(&100), 150_000_000));
    assert_eq!(report.cpu_time(a), 150 * MS, "the lost work used CPU time too");
}

#[test]
#[should_panic(expected = "`a` on a machine: it is on one already")]
fn putting_a_process_on_two_machines_panics() {
    let mut sim = Sim::new(1);
    let a = worker(&mut sim, "a");
    sim.machine([a]);
    sim.machine([a]);
}

#[test]
#[should_panic(expected = "the list of its processes is empty")]
fn machine_without_processes_panics() {
    Sim::new(1).machine([]).cores(2);
}
