//! The same seed gives the same run; nondeterministic tests are detected, and the report names the likely cause.

#[path = "common/child.rs"]
mod child;

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Poll, Waker};
use std::thread;
use std::time::Duration;

use child::run;
use tumult_sim::{
    Cause, Sim,
    net::UdpSocket,
    search::{Check, Found, Search},
    task,
    time::{sleep, timeout},
};

/// Runs an echo server and a client that sends `say(i)` as datagram `i`.
fn conversation(sim: &mut Sim, say: impl Fn(u64) -> u64 + Copy + 'static) {
    let server = sim.process("server", || async {
        let socket = UdpSocket::bind("0.0.0.0:9").await.unwrap();
        loop {
            let (bytes, from) = socket.recv_datagram().await.unwrap();
            socket.send_to(&bytes, from).await.unwrap();
        }
    });
    let client = sim.client("client", move || async move {
        let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
        for i in 0..10 {
            socket.send_to(&say(i).to_le_bytes(), "server:9").await.unwrap();
            let _ = timeout(Duration::from_millis(10), socket.recv_datagram()).await;
        }
    });
    sim.link(server, client).loss(0.1);
    sim.run();
}

/// Asserts that the search failed because of nondeterminism and that its report contains each of `words`.
fn assert_named(found: &Found, words: &[&str]) {
    let failure = found.failure().expect("the planted nondeterminism was not noticed");
    assert!(matches!(failure.cause, Cause::Nondeterminism { .. } | Cause::Tainted { .. }), "{failure}");
    let report = found.report().unwrap();
    println!("{report}");
    for word in words {
        assert!(report.contains(word), "`{word}` is missing in\n{report}");
    }
}

#[test]
fn deterministic_test_passes_every_check() {
    Search::new("clean").seeds(32).check(Check::All).run(|sim| conversation(sim, |i| i)).assert_held();
}

#[test]
fn counter_shared_between_runs_is_detected() {
    static SHARED: AtomicU64 = AtomicU64::new(0);
    let counts = |sim: &mut Sim| conversation(sim, |i| if i == 5 { SHARED.fetch_add(1, Ordering::Relaxed) } else { i });
    for check in [Check::Light, Check::Sample] {
        let found = Search::new("counter").seeds(16).check(check).run(counts);
        assert_named(
            &found,
            &[
                "not deterministic: seed 0x",
                "-> server #5, 8 bytes ",
                "task `main` of client, spawned at tests/tests/determinism.rs:",
                "likely culprit: the contents or their order differ",
                "a static or lazily built value that outlives a run (a counter",
            ],
        );
    }
    let unchecked = Search::new("counter").seeds(16).check(Check::Off).run(counts);
    assert!(unchecked.failure().is_none(), "the check is off");
}

#[test]
fn nondeterministic_assertion_is_detected() {
    static CALLS: AtomicU64 = AtomicU64::new(0);
    let found = Search::new("judge").seeds(20).jobs(1).run(|sim| {
        sim.run();
        assert_ne!(CALLS.fetch_add(1, Ordering::Relaxed), 3, "the fourth");
    });
    assert_named(&found, &["two runs with the same events had different results", "the fourth", "the second passed"]);
}

#[test]
fn ordering_by_address_is_detected() {
    /// Spawns one task per friend, in the order of `key`: their addresses or their numbers.
    fn greets(sim: &mut Sim, key: fn(&u64) -> u64) {
        sim.client("host", move || async move {
            let friends: Vec<Box<u64>> = (0..16).map(Box::new).collect();
            let order: BTreeMap<u64, u64> = friends.iter().map(|f| (key(f), **f)).collect();
            for friend in order.into_values() {
                task::Builder::new().name("greeter").spawn(async move {
                    sleep(Duration::from_millis(friend)).await;
                });
                tumult_sim::process::note(format!("greets {friend}"));
            }
        });
        sim.run();
    }
    let by_address = |sim: &mut Sim| greets(sim, |f| std::ptr::from_ref(f) as u64);
    let found = Search::new("address").seeds(8).check(Check::Sample).run(by_address);
    assert_named(
        &found,
        &["notes \"greets ", "task `main` of host, spawned at tests/tests/determinism.rs:", "an address"],
    );

    let by_number = |sim: &mut Sim| greets(sim, |f| *f);
    Search::new("address").seeds(8).check(Check::All).run(by_number).assert_held();
}

/// Suspends the task once and passes its waker to `keep`.
async fn woken(keep: impl FnOnce(Waker)) {
    let mut keep = Some(keep);
    poll_fn(|cx| match keep.take() {
        Some(keep) => {
            keep(cx.waker().clone());
            Poll::Pending
        }
        None => Poll::Ready(()),
    })
    .await;
}

#[test]
fn wake_from_a_foreign_thread_is_detected() {
    let found = Search::new("thread").seeds(4).jobs(1).run(|sim| {
        sim.client("waiter", || async {
            task::Builder::new()
                .name("waits")
                .spawn(woken(|waker| {
                    let outsider = thread::Builder::new().name("outsider".into()).spawn(move || waker.wake()).unwrap();
                    outsider.join().unwrap();
                }))
                .await
                .unwrap();
        });
        sim.run();
    });
    assert_named(
        &found,
        &[
            "not replayable: task `waits` of waiter, spawned at tests/tests/determinism.rs:",
            "was woken by thread `outsider`, outside the run",
            " SOUND   no:",
        ],
    );
    // A task of the same run may wake another task.
    let inside = Search::new("thread").seeds(4).run(|sim| {
        sim.client("waiter", || async {
            woken(|waker| {
                task::spawn(async move { waker.wake() });
            })
            .await;
        });
        sim.run();
    });
    inside.assert_held();
}

#[test]
fn waker_of_an_earlier_run_is_detected() {
    static KEPT: Mutex<Option<Waker>> = Mutex::new(None);
    let found = Search::new("kept").seeds(4).jobs(1).run(|sim| {
        sim.client("keeper", || async {
            let mine = poll_fn(|cx| Poll::Ready(cx.waker().clone())).await;
            let earlier = KEPT.lock().unwrap().replace(mine);
            if let Some(earlier) = earlier {
                earlier.wake();
            }
            sleep(Duration::from_millis(1)).await;
        });
        sim.run();
    });
    assert_named(
        &found,
        &[
            "task `main` of keeper, spawned at tests/tests/determinism.rs:",
            "woke a task of another run: a waker was kept in a static",
        ],
    );
    assert!(found.case() > Some(0), "the first run has no earlier one");
}

// ---- in a new process

#[tumult_sim::test(seeds = 6)]
fn deterministic_test_passes(sim: &mut Sim) {
    conversation(sim, |i| i);
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 6)]
fn planted_address_enters_the_trace(sim: &mut Sim) {
    static SOMETHING: AtomicBool = AtomicBool::new(false);
    conversation(sim, |i| if i == 5 { (&raw const SOMETHING).addr() as u64 } else { i });
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 6)]
fn planted_crash_ends_each_new_process(sim: &mut Sim) {
    if std::env::var_os("TUMULT_CHILD").is_some() {
        std::process::abort();
    }
    sim.run();
}

/// Behaves differently in each process for about one seed in 40, so a sampled check rarely finds it.
fn rarely_different(sim: &mut Sim) {
    sim.client("dice", || async {
        if tumult_sim::process::random_below(40) == 0 {
            tumult_sim::process::note(std::process::id().to_string());
        }
    });
    sim.run();
}

#[tumult_sim::test(seeds = 6, checked)]
fn deterministic_test_passes_with_the_checked_attribute(sim: &mut Sim) {
    conversation(sim, |i| i);
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 120, checked)]
fn planted_rare_difference_is_found_by_checking_all_seeds(sim: &mut Sim) {
    rarely_different(sim);
}

#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 120)]
fn planted_rare_difference_passes_without_the_checked_attribute(sim: &mut Sim) {
    rarely_different(sim);
}

#[test]
fn checked_attribute_runs_every_seed_twice() {
    let (passed, text) = run("planted_rare_difference_is_found_by_checking_all_seeds", &[]);
    assert!(!passed && text.contains("not deterministic"), "{text}");
    assert!(run("deterministic_test_passes_with_the_checked_attribute", &[]).0);
    // Without the attribute, each seed runs once. `TUMULT_CHECK` overrides the attribute.
    assert!(run("planted_rare_difference_passes_without_the_checked_attribute", &[]).0);
    assert!(run("planted_rare_difference_is_found_by_checking_all_seeds", &[("TUMULT_CHECK", "off")]).0);
    assert!(!run("planted_rare_difference_passes_without_the_checked_attribute", &[("TUMULT_CHECK", "all")]).0);
}

#[test]
fn run_is_identical_in_another_process() {
    for check in ["all", "sample", "off"] {
        let (passed, text) = run("deterministic_test_passes", &[("TUMULT_CHECK", check)]);
        assert!(passed, "{text}");
    }
}

#[test]
fn difference_between_processes_is_detected() {
    let (passed, text) = run("planted_address_enters_the_trace", &[("TUMULT_CHECK", "sample")]);
    assert!(!passed);
    for word in [
        "ran here and in a new process with different results",
        "-> server #5, 8 bytes ",
        "task `main` of client, spawned at tests/tests/determinism.rs:",
        "runs within one process are the same: look for the address of a static",
    ] {
        assert!(text.contains(word), "`{word}` is missing in\n{text}");
    }
    let (passed, _) = run("planted_address_enters_the_trace", &[("TUMULT_CHECK", "off")]);
    assert!(passed, "the check is off");
}

#[test]
fn crash_of_the_checking_process_is_reported() {
    let (passed, text) = run("planted_crash_ends_each_new_process", &[("TUMULT_CHECK", "sample")]);
    assert!(!passed);
    assert!(text.contains("the worker crashed with signal 6 (abort) at seed 0x"), "{text}");
}
