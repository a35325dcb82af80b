//! Stress tests: their loops need few calls and still show races, and a slow seed is no hang.

use serde_json::Value;

use crate::User;
use crate::options::run_in;

/// A thread answers 12,000 requests. In the last rounds of `flawed`, its next step must come before that of the test.
const REQUESTS: &str = "use std::sync::{atomic::{AtomicU32, Ordering::SeqCst}, mpsc::channel};
    fn exchange(checked_from: u32) {
        let (done, (ask, asked), (answer, answered)) = (&AtomicU32::new(0), channel(), channel());
        std::thread::scope(move |scope| {
            scope.spawn(move || for n in asked { _ = answer.send(n); done.store(n, SeqCst) });
            for n in 1..=12_000 {
                ask.send(n).unwrap();
                answered.recv().unwrap();
                assert!(n < checked_from || done.load(SeqCst) == n);
            }
            drop(ask);
        });
    }
    #[test] fn flawed() { exchange(10_000) }
    #[test] fn sound() { exchange(u32::MAX) }
    #[test] fn sound_and_short() {}";

#[test]
fn long_loop_makes_few_calls_and_still_shows_a_race() {
    let user = User::new("long loop");
    let run = |options: &str| {
        let line = format!("cargo tumult test --lib --seeds 1 --no-vary atomics,slow-threads {options}");
        run_in(&user, "edition = '2021'", REQUESTS, &line)
    };
    run("sound").has(0, &["2 passed", "other tests beside 1 stress test (in most seeds)"]);
    let summary: Value = serde_json::from_str(&user.read("out/own/own-sound/summary.json")).unwrap();
    // Each round needs two waits and two wakes.
    let calls = summary["verdict"]["seeds"]["calls"].as_u64().unwrap();
    assert!((20_000..4 * 12_000 + 2_000).contains(&calls), "{calls}");
    run("flawed --no-native").has(1, &["n < checked_from"]);
}

#[test]
fn endless_seed_is_a_hang_only_if_the_passing_ones_are_far_shorter() {
    let source = r#"use std::hash::{BuildHasher, RandomState};
        #[test] fn other() {}
        #[test] fn varies() {
            let is_endless = RandomState::new().hash_one(0) % 3 == 0;
            let calls: u64 = if is_endless { u64::MAX } else { std::env::var("CALLS").unwrap().parse().unwrap() };
            (0..calls).for_each(|_| assert!(std::process::id() > 0));
        }"#;
    let user = User::new("slow seeds");
    let run = |calls: u32| {
        let line = format!("TUMULT_PATIENCE=4s cargo tumult test --lib --no-native --no-vary all --env CALLS={calls}");
        run_in(&user, "edition = '2021'", source, &line)
    };
    run(10).has(1, &["1 flaky, 1 passed", "TUMULT_PATIENCE"]);
    run(22_000).has(1, &["1 inconclusive, 1 passed", "TUMULT_PATIENCE"]);
}

#[test]
fn run_with_stalls_may_be_shorter_still_before_another_is_a_hang() {
    let source = r#"#[test] fn other() {}
        #[test] fn polls() {
            let begun = std::time::Instant::now();
            (0..15).for_each(|_| std::thread::spawn(|| ()).join().unwrap());
            let has_stalled = begun.elapsed().as_millis() > 20;
            let calls: u64 = if has_stalled { std::env::var("CALLS").unwrap().parse().unwrap() } else { u64::MAX };
            (0..calls).for_each(|_| assert!(std::process::id() > 0));
        }"#;
    let user = User::new("short with stalls");
    let run = |calls: u32| {
        let line = format!(
            "TUMULT_PATIENCE=6s cargo tumult test --lib --no-native --seeds 3 --allow long-runs --env CALLS={calls}"
        );
        run_in(&user, "edition = '2021'", source, &line)
    };
    run(0).has(1, &["1 flaky, 1 passed", "TUMULT_PATIENCE"]);
    run(4_000).has(0, &["1 inconclusive, 1 passed", "TUMULT_PATIENCE"]);
}

#[test]
fn reads_of_the_clock_make_no_sleep_of_another_thread_longer() {
    let source = "use std::{thread, time::{Duration, Instant}};
        fn sleep_beside(pause: fn()) {
            thread::spawn(move || loop { (0..50).for_each(|_| _ = Instant::now()); pause() });
            let begun = Instant::now();
            thread::sleep(Duration::from_millis(40));
            assert!((40..45).contains(&begun.elapsed().as_millis()), \"{:?}\", begun.elapsed());
        }
        #[test] fn busy() { sleep_beside(|| ()) }
        #[test] fn yielding() { sleep_beside(thread::yield_now) }
        #[test] fn sleepers_keep_their_order() {
            let end = |ms| thread::spawn(move || (thread::sleep(Duration::from_millis(ms)), Instant::now()).1);
            let threads: Vec<_> = (1..60).map(|n| end(3 * n)).collect();
            thread::sleep(Duration::from_millis(2));
            (0..8).for_each(|_| _ = thread::spawn(|| loop { _ = Instant::now() }));
            assert!(threads.into_iter().map(|it| it.join().unwrap()).is_sorted());
        }";
    let line = "cargo tumult test --lib --no-native --seeds 3 --no-vary tests,slow-threads";
    run_in(&User::new("reads of the clock"), "edition = '2021'", source, line).has(0, &["3 passed"]);
}
