//! Workloads with a client of the user, and the outcomes that the driver records for its errors.

use std::time::Duration;

use tumult_servers::Redis;
use tumult_servers::clients::{Error, RedisClient};
use tumult_servers::workloads::{SetClient, Target};

use super::*;

// The example of docs/workloads.md.
struct Orders(RedisClient);

impl SetClient for Orders {
    fn add(&mut self, order: u64) -> Result<(), Error> {
        self.0.call(["RPUSH", "orders", &order.to_string()]).map(drop)
    }

    fn read(&mut self) -> Result<Vec<u64>, Error> {
        let orders = self.0.call(["LRANGE", "orders", "0", "-1"])?;
        Ok(orders.as_array().unwrap().iter().map(|order| order.as_str().unwrap().parse().unwrap()).collect())
    }
}

fn declare_orders(sim: &mut Sim) {
    let orders = Target::set(["cache:6379"], |address, timeout| RedisClient::connect(address, timeout).map(Orders));
    Workload::set().declare(sim, orders);
}

#[tumult_sim::test(seeds = 5)]
fn faults_of_clients_and_links_cause_no_false_alarm(sim: &mut Sim) {
    Redis::new("cache").declare(sim);
    declare_orders(sim);
    sim.draw_faults(Profile::default().every(SECOND / 2).lasting(SECOND / 20, 3 * SECOND).spare("cache"), 8 * SECOND);
    sim.run();
}

/// Adds each element, but answers with an error for those that `fails` selects. With `fails(0)`, reads fail too.
struct Unreliable {
    orders: Orders,
    fails: fn(u64) -> bool,
    error: fn(String) -> Error,
}

impl SetClient for Unreliable {
    fn add(&mut self, element: u64) -> Result<(), Error> {
        self.orders.add(element)?;
        if (self.fails)(element) { Err((self.error)("planted".into())) } else { Ok(()) }
    }

    fn read(&mut self) -> Result<Vec<u64>, Error> {
        if (self.fails)(0) { Err((self.error)("planted".into())) } else { self.orders.read() }
    }
}

/// Returns the failure of a run with an unreliable client, or an empty text.
fn failure_with(fails: fn(u64) -> bool, error: fn(String) -> Error) -> String {
    let mut sim = Sim::new(1);
    let redis = Redis::new("cache").declare(&mut sim);
    let connect = move |address: &str, timeout: Duration| {
        Ok(Unreliable { orders: Orders(RedisClient::connect(address, timeout)?), fails, error })
    };
    short(Kind::Set).recovery(2 * SECOND).declare(&mut sim, Target::set(redis.addresses(), connect));
    sim.try_run().err().map_or_default(|failure| failure.to_string())
}

#[test]
fn only_an_unknown_outcome_may_take_effect() {
    for unknown in [Error::Unknown, Error::Redirected] {
        assert_eq!(failure_with(|element| element == 5, unknown), "");
    }
    for certain in [Error::Aborted, Error::Refused] {
        assert_contains(&failure_with(|element| element == 5, certain), &["unexpected-element", "read 5"]);
    }
}

#[test]
fn last_read_waits_for_the_service_to_settle() {
    let ended_at = |settle| {
        let mut sim = Sim::new(1);
        let redis = Redis::new("cache").declare(&mut sim);
        Workload::set().duration(Duration::ZERO).settle(settle).declare(&mut sim, &redis);
        sim.run().ended_at().since_start()
    };
    assert!(ended_at(Duration::ZERO) < 3 * SECOND && ended_at(3 * SECOND) > 3 * SECOND);
}

#[test]
fn unexpected_answer_fails_the_run() {
    assert_contains(&failure_with(|element| element == 5, Error::Unexpected), &["workload `set`: cache:6379: planted"]);
}

#[test]
fn run_fails_if_almost_no_write_succeeds() {
    let failure = failure_with(|element| element > 3, Error::Unknown);
    assert_contains(&failure, &["only 3 of 10 required writes succeeded (last error: cache:6379: planted)"]);
}

#[test]
fn run_fails_if_the_last_read_never_succeeds() {
    let failure = failure_with(|element| element == 0, Error::Unknown);
    assert_contains(&failure, &["the last reads have not finished within 2s (last error: cache:6379: planted)"]);
}
