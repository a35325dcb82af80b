//! The fault `slow-threads`: single threads stall across virtual time.

use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::process::program;
use tumult_sim::search::Search;
use tumult_sim::{Fault, Sim};

const MS: Duration = Duration::from_millis(1);

/// Expects that a thread which sleeps for 1 ms is done after 5 ms.
fn sleeps_and_hopes() {
    for _ in 0..5 {
        let done = AtomicU32::new(0);
        scope(|s| {
            s.spawn(|| (sleep(MS), done.store(1, SeqCst)));
            sleep(5 * MS);
            assert_eq!(done.load(SeqCst), 1, "the thread is late");
        });
    }
}

/// Returns the time at which the last of 50 sleeps of 1 ms ends.
fn sleeps_50_times() -> Duration {
    let start = Instant::now();
    (0..50).for_each(|_| sleep(MS));
    start.elapsed()
}

#[test]
fn stalled_thread_is_overtaken_by_a_sleeping_one() {
    let test = |is_slow: bool| {
        move |sim: &mut Sim| {
            let app = sim.client("app", program(sleeps_and_hopes));
            if is_slow {
                sim.fault(Fault::slow_threads(app, 100 * MS));
            }
            sim.run();
        }
    };
    let search = Search::new("stalls").seeds(30).jobs(1);
    search.run(test(false)).assert_held();
    let found = search.clone().explain(Duration::from_secs(600)).run(test(true));
    let report = found.report().unwrap();
    for part in ["f1 at 0.000s slow-threads app 100ms", " of app stalls at ", " stalls for "] {
        assert!(report.contains(part), "{report}");
    }
    assert!(search.replay(found.token().unwrap()).unwrap().run(test(false)).failure().is_some());
}

#[test]
fn stalls_end_with_the_fault_and_spare_other_processes() {
    let mut stalled = 0;
    for seed in 0..10 {
        let mut sim = Sim::new(seed);
        let [slow, other] = ["slow", "other"].map(|name| sim.client(name, program(sleeps_50_times)));
        sim.fault(Fault::slow_threads(slow, 100_000 * MS).lasting(100 * MS));
        let report = sim.run();
        let [slow, other] = [slow, other].map(|process| *report.output::<Duration>(process).unwrap());
        assert!(slow < 150 * MS && other == 50 * MS, "{slow:?} {other:?}");
        stalled += u32::from(slow >= 100 * MS);
    }
    assert!(stalled >= 8, "{stalled} of 10 runs have a stall");
}

/// Expects that `read_twice` gets similar values of a slow counter. It does not wait, and no other thread is ready.
fn reads_a_slow_counter(read_twice: fn(&AtomicU32) -> (u32, u32)) {
    let counter = AtomicU32::new(0);
    scope(|s| {
        s.spawn(|| {
            for _ in 0..100 {
                sleep(MS);
                counter.fetch_add(1, SeqCst);
            }
        });
        for _ in 0..10 {
            sleep(MS + MS / 100);
            let (first, second) = read_twice(&counter);
            assert!(second - first < 3, "the first value is stale");
        }
    });
}

/// Checks that only a stall at this `moment` makes the first value stale.
fn is_stale_only_with_stalls(read_twice: fn(&AtomicU32) -> (u32, u32), moment: &str) {
    let test = |is_slow: bool| {
        move |sim: &mut Sim| {
            let app = sim.client("app", program(move || reads_a_slow_counter(read_twice)));
            if is_slow {
                sim.fault(Fault::slow_threads(app, 100 * MS));
            }
            sim.run();
        }
    };
    let search = Search::new("slow counter").jobs(1);
    search.clone().seeds(20).run(test(false)).assert_held();
    let found = search.seeds(500).explain(Duration::from_secs(600)).run(test(true));
    let report = found.report().unwrap();
    assert!(report.contains("the main thread of app stalls at") && report.contains(moment), "{report}");
}

#[test]
fn thread_stalls_between_two_atomic_operations() {
    is_stale_only_with_stalls(
        |counter| (counter.fetch_add(1, SeqCst), counter.fetch_add(1, SeqCst)),
        "before an atomic",
    );
}

#[test]
fn thread_stalls_at_a_call_that_does_not_wait() {
    let read_twice = |counter: &AtomicU32| {
        // SAFETY: the threads run one at a time. Unlike atomic loads, these reads are no places for stalls.
        let read = || unsafe { counter.as_ptr().read_volatile() };
        (read(), (std::process::id(), read()).1)
    };
    is_stale_only_with_stalls(read_twice, "after `getpid`");
}

#[test]
fn profile_with_a_weight_draws_stalls() {
    let found = Search::new("drawn stalls").jobs(1).run(|sim| {
        sim.client("app", program(sleeps_and_hopes));
        sim.draw_faults(Profile::none().weight(FaultKind::SlowThreads, 1).every(10 * MS), 25 * MS);
        sim.run();
    });
    assert!(found.report().unwrap().contains("the thread is late"));
}

#[tumult_sim::test(faults = ["slow-threads"])]
#[should_panic(expected = "the thread is late")]
fn option_of_the_attribute_stalls_each_program(sim: &mut Sim) {
    sim.client("first", program(|| ()));
    sim.client("second", program(sleeps_and_hopes));
    sim.run();
}

#[tumult_sim::test(seeds = 1, faults = ["slow-threads"])]
#[should_panic(expected = "the option `slow-threads` has no effect")]
fn option_of_the_attribute_fails_without_a_program(sim: &mut Sim) {
    sim.client("native", || async {});
    sim.run();
}
