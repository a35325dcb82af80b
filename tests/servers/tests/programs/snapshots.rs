//! Runs of real servers that continue from drawn moments have the hashes of the same runs from zero.
//! `scripts/checks/repeat_servers.sh` runs these tests with more seeds and moments.

use std::env;

use tumult_runner::search::continue_from_drawn_moments;
use tumult_server_tests::scenarios;
use tumult_servers::Etcd;

use super::*;

#[track_caller]
fn assert_equal_from_drawn_moments(name: &str, test: impl Fn(&mut Sim) + Sync) {
    if env::var_os("TUMULT_TEST_CONTAINER").is_some() {
        container::forbid(&container::FORBIDDEN);
    }
    let (seeds, moments) = env::var("TUMULT_TEST_SEEDS").map_or((1, 3), |seeds| (seeds.parse().unwrap(), 20));
    let hashes = continue_from_drawn_moments(&Search::new(name).seeds(seeds as u64), moments, test);
    assert_eq!(hashes.len(), seeds * moments);
    assert!(hashes.iter().all(|[from_zero, continued]| from_zero == continued), "{hashes:?}");
}

#[test]
fn postgres_continues() {
    assert_equal_from_drawn_moments("postgres", |sim| {
        scenarios::postgres(sim, "on");
        sim.run();
    });
}

#[test]
fn etcd_continues() {
    assert_equal_from_drawn_moments("etcd", |sim| {
        scenarios::etcd(sim, Etcd::new("etcd"));
        sim.run();
    });
}

#[test]
fn redis_continues() {
    assert_equal_from_drawn_moments("redis", |sim| {
        scenarios::redis(sim, "always");
        sim.run();
    });
}

#[test]
fn java_server_continues() {
    let store = java_store();
    assert_equal_from_drawn_moments("java", |sim| run_orders(sim, &store, "store"));
}

#[test]
fn rust_test_continues() {
    let test = command(env::current_exe().unwrap()).args(["--ignored", "--exact", "snapshots::threads_take_turns"]);
    assert_equal_from_drawn_moments("rust", |sim| {
        sim.client("test", test.clone());
        sim.run();
    });
}

#[test]
#[ignore = "another test runs it as an executable"]
fn threads_take_turns() {
    let (sender, receiver) = std::sync::mpsc::sync_channel(0);
    for (n, sender) in vec![sender; 3].into_iter().enumerate() {
        std::thread::spawn(move || (0..20).try_for_each(|_| (std::thread::sleep(SECOND / 100), sender.send(n)).1));
    }
    assert_eq!(receiver.iter().sum::<usize>(), 60);
}
