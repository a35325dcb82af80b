//! Ends of runs, and the behaviour of processes and tasks. Failures name the tasks involved and their spawn sites.

use std::cell::Cell;
use std::fmt::Debug;
use std::time::Duration;

use tumult_sim::fault::Fault;
use tumult_sim::task::{JoinError, spawn, yield_now};
use tumult_sim::time::{Instant, interval, now, sleep, timeout};
use tumult_sim::{Cause, Failure, Schedule, Seed, Sim, SimConfig, process, select};

const MS: fn(u64) -> Duration = Duration::from_millis;

fn fails(declare: impl FnOnce(&mut Sim)) -> Failure {
    let mut sim = Sim::new(1);
    declare(&mut sim);
    sim.try_run().expect_err("the run passed")
}

/// Runs `body` as the only process and returns its output.
fn gives<T: Clone + Debug + 'static>(body: impl AsyncFn() -> T + 'static) -> T {
    let mut sim = Sim::new(1);
    let p = sim.client("p", body);
    sim.run().output::<T>(p).expect("the process has finished").clone()
}

#[test]
fn deadlock_report_names_tasks_and_spawn_sites() {
    let failure = fails(|sim| {
        sim.client("p", || async { spawn(std::future::pending::<()>()).await });
    });
    let Cause::Deadlock { tasks } = &failure.cause else { panic!("{failure}") };
    assert_eq!(tasks.iter().map(|t| t.name).collect::<Vec<_>>(), ["main", "task"]);
    assert!(tasks.iter().all(|t| t.process == "p" && t.site.starts_with("tests/tests/runs.rs:")), "{failure}");
    assert!(failure.to_string().contains("no event is left"), "{failure}");
}

#[test]
fn polling_without_progress_fails_as_a_stall() {
    let failure = fails(|sim| {
        sim.client("p", || async {
            sleep(MS(5)).await;
            loop {
                yield_now().await;
            }
        });
    });
    assert!(matches!(failure.cause, Cause::Stall { polls: 100_000, .. }), "{failure}");
    assert_eq!(failure.at.since_start(), MS(5));
}

#[test]
fn endless_client_process_reaches_the_time_limit() {
    let failure = fails(|sim| {
        sim.time_limit(Duration::from_secs(3));
        sim.client("p", || async {
            loop {
                sleep(MS(100)).await;
            }
        });
    });
    assert!(matches!(failure.cause, Cause::TimeLimit { .. }), "{failure}");
}

#[test]
fn panic_fails_the_run_unless_the_process_survives_panics() {
    let dies = || async {
        sleep(MS(1)).await;
        panic!("lost {} entries", 3);
    };
    let failure = fails(|sim| {
        sim.process("server", dies);
        sim.client("p", || sleep(MS(10)));
    });
    let Cause::Panic { message, site } = &failure.cause else { panic!("{failure}") };
    assert_eq!((message.as_str(), failure.process.as_deref()), ("lost 3 entries", Some("server")));
    assert!(site.starts_with("tests/tests/runs.rs:"), "{site}");

    let mut sim = Sim::new(1);
    let server = sim.process("server", dies);
    sim.survives_panic(server);
    sim.client("p", || sleep(MS(10)));
    sim.run();
}

#[test]
fn caught_panic_is_not_reported_for_a_later_one() {
    let failure = fails(|sim| {
        sim.client("p", || async {
            let _ = std::panic::catch_unwind(|| panic!("caught"));
            sleep(MS(1)).await;
            panic!("not caught");
        });
    });
    assert!(matches!(&failure.cause, Cause::Panic { message, .. } if message == "not caught"), "{failure}");
}

#[test]
fn error_returned_by_a_process_fails_the_run() {
    let failure = fails(|sim| {
        sim.client("p", || async { Err::<(), _>(std::io::Error::other("disk on fire")) });
    });
    assert!(failure.to_string().contains("p returned an error") && failure.to_string().contains("disk on fire"));
}

#[test]
fn join_handle_returns_the_output_or_the_reason() {
    let (output, aborted) = gives(|| async {
        let task = spawn(async { 7 });
        let endless = spawn(std::future::pending::<()>());
        endless.abort();
        (task.await, endless.await)
    });
    assert_eq!((output, aborted), (Ok(7), Err(JoinError::Aborted)));

    let mut sim = Sim::new(1);
    let p = sim.client("p", || async { spawn(async { assert!(process::id().index() > 0, "in a task") }).await.err() });
    sim.survives_panic(p);
    let joined = sim.run();
    assert_eq!(joined.output::<Option<JoinError>>(p), Some(&Some(JoinError::Panicked("in a task".into()))));
}

#[test]
fn timers_fire_at_their_deadlines() {
    let times = gives(|| async {
        let begun = Instant::now();
        let late = timeout(MS(20), sleep(MS(30))).await;
        let mut every = interval(MS(50));
        for _ in 0..3 {
            every.tick().await;
        }
        (late.is_err(), begun.elapsed(), now().since_start())
    });
    assert_eq!(times, (true, MS(120), MS(120)));
}

#[test]
fn select_order_is_seeded_unless_biased() {
    let first = |seed: u64, biased: bool| {
        let mut sim = Sim::new(seed);
        let p = sim.client("p", move || async move {
            let ready = std::future::ready::<()>;
            if biased {
                select! { biased; () = ready(()) => 0, () = ready(()) => 1, () = ready(()) => 2 }
            } else {
                select! { () = ready(()) => 0, () = ready(()) => 1, () = ready(()) => 2 }
            }
        });
        *sim.run().output::<i32>(p).unwrap()
    };
    let seen: std::collections::BTreeSet<i32> = (0..50).map(|seed| first(seed, false)).collect();
    assert_eq!(seen.into_iter().collect::<Vec<_>>(), [0, 1, 2]);
    assert!((0..50).all(|seed| first(seed, true) == 0));
    assert!((0..50).all(|seed| first(seed, false) == first(seed, false)));
}

/// Counts the seeds in which one of two tasks loses an update, because each yields between its read and its write.
fn updates_lost(schedule: Schedule, seeds: u64) -> usize {
    let lost = |seed| {
        let mut sim = Sim::with_config(SimConfig { seed: Seed(seed), schedule, ..SimConfig::default() });
        let p = sim.client("p", || async {
            let n = std::rc::Rc::new(std::cell::Cell::new(0));
            let adds = |n: std::rc::Rc<std::cell::Cell<u32>>| async move {
                let read = n.get();
                yield_now().await;
                n.set(read + 1);
            };
            let tasks = [spawn(adds(n.clone())), spawn(adds(n.clone()))];
            for task in tasks {
                task.await.unwrap();
            }
            n.get()
        });
        sim.run().output::<u32>(p) != Some(&2)
    };
    (0..seeds).filter(|seed| lost(*seed)).count()
}

#[test]
fn schedules_explore_different_interleavings() {
    assert_eq!(updates_lost(Schedule::Fifo, 50), 50, "first in, first out: always the same order");
    let random = updates_lost(Schedule::Random, 50);
    assert!((10..50).contains(&random), "{random}");
    assert_eq!(updates_lost(Schedule::Pct(1), 50), 0, "without a change point each task runs to its end");
}

#[test]
fn shutdown_gives_a_process_its_grace_period() {
    let ended_at = |tidy: bool| {
        let mut sim = Sim::new(1);
        let ended = sim.observe("ended", None);
        let seen = ended.clone();
        let server = sim.process("server", move || {
            let seen = seen.clone();
            async move {
                process::shutdown_requested().await;
                if !tidy {
                    std::future::pending::<()>().await;
                }
                seen.update(|at| *at = Some(now().since_start()));
            }
        });
        sim.fault(Fault::shutdown(server, MS(5)).at(MS(10)));
        sim.client("p", || sleep(MS(100)));
        sim.run();
        ended.get()
    };
    assert_eq!((ended_at(true), ended_at(false)), (Some(MS(10)), None));
}

#[test]
fn only_a_power_loss_resets_the_monotonic_clock() {
    let clock_between = |fault: fn(tumult_sim::Process) -> Fault| {
        let mut sim = Sim::new(1);
        let seen = sim.observe("lives", vec![]);
        let log = seen.clone();
        let server = sim.process("server", move || {
            let log = log.clone();
            async move {
                let incarnation = (process::incarnation().0, process::random_u64(), Instant::now());
                log.update(|all| all.push(incarnation));
                std::future::pending::<()>().await;
            }
        });
        sim.fault(fault(server).lasting(MS(50)).at(MS(50)));
        sim.client("p", || sleep(MS(200)));
        sim.run();
        let incarnations = seen.get();
        assert_eq!(incarnations.iter().map(|l| l.0).collect::<Vec<_>>(), [0, 1]);
        assert_ne!(incarnations[0].1, incarnations[1].1);
        incarnations[1].2 - incarnations[0].2
    };
    assert_eq!((clock_between(Fault::kill), clock_between(Fault::power_loss)), (MS(100), Duration::ZERO));
}

#[test]
fn destructors_of_a_crashed_process_have_no_effect() {
    struct Loud(tumult_sim::Observed<u32>);
    impl Drop for Loud {
        fn drop(&mut self) {
            self.0.update(|n| *n += 1);
            panic!("and its panic is caught");
        }
    }
    let drops = |fault: Option<fn(tumult_sim::Process) -> Fault>| {
        let mut sim = Sim::new(1);
        let drops = sim.observe("drops", 0);
        let seen = drops.clone();
        let server = sim.process("server", move || {
            let seen = seen.clone();
            async move {
                let _loud = Loud(seen);
                sleep(MS(50)).await;
            }
        });
        sim.survives_panic(server);
        if let Some(fault) = fault {
            sim.fault(fault(server).at(MS(10)));
        }
        sim.client("p", || sleep(MS(100)));
        sim.run();
        drops.get()
    };
    assert_eq!((drops(Some(Fault::kill)), drops(None)), (0, 1));
    assert_eq!(drops(Some(Fault::restart)), 1, "only the second incarnation finishes");
}

#[test]
fn receiver_in_another_process_learns_that_its_sender_was_killed() {
    let mut sim = Sim::new(1);
    let (sender, receiver) = tokio::sync::oneshot::channel::<()>();
    let sender = Cell::new(Some(sender));
    let sender = sim.process("sender", move || {
        let sender = sender.take();
        async move {
            sleep(MS(50)).await;
            drop(sender);
        }
    });
    sim.fault(Fault::kill(sender).at(MS(10)));
    let receiver = Cell::new(Some(receiver));
    let receiver = sim.client("receiver", move || {
        let receiver = receiver.take().expect("it starts once");
        async move { matches!(timeout(MS(20), receiver).await, Ok(Err(_))) }
    });
    assert_eq!(sim.run().output::<bool>(receiver), Some(&true));
}

#[test]
fn report_names_a_declared_fault_that_was_skipped() {
    let surprises = |server_ms: u64| {
        let mut sim = Sim::new(1);
        let server = sim.process("server", move || sleep(MS(server_ms)));
        sim.client("client", || sleep(MS(30)));
        sim.fault(Fault::pause(server).at(MS(10)));
        sim.run().surprises().iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    assert!(matches!(&surprises(1)[..], [one] if one.starts_with("the fault `pause server` was skipped: ")));
    assert_eq!(surprises(20), [""; 0]);
}
