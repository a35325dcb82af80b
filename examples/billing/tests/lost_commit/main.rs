//! `FM_001`: the service `billing` charges twice when PostgreSQL's answer to a commit is lost.

mod shop;

use std::collections::BTreeMap;
use std::time::Duration;

use tumult_sim::fault::Condition;
use tumult_sim::servers::Postgres;
use tumult_sim::{Experiment, Fault, Verdict, failure_mode, invariant, process, violated};

const SECOND: Duration = Duration::from_secs(1);
const ORDERS: [u32; 3] = [1, 2, 3];

/// The number of charges for each order that the shop has completed.
type Charges = BTreeMap<u32, u32>;

/// An order is charged at most once.
#[invariant(id = "INV_001", tags = ["data"])]
fn charged_at_most_once(charges: &Charges) -> Verdict {
    match charges.iter().find(|(_, count)| **count > 1) {
        None => Verdict::Holds,
        Some((order, count)) => violated!("order {order} was charged {count} times"),
    }
}

/// Each order is charged.
#[invariant(id = "INV_002", tags = ["data"])]
fn each_order_is_charged(charges: &Charges) -> Verdict {
    match ORDERS.iter().find(|order| charges.get(order).is_none_or(|count| *count == 0)) {
        None => Verdict::Holds,
        Some(order) => violated!("order {order} was not charged"),
    }
}

/// The answer to a commit is lost, so the shop repeats its request and the customer pays twice.
#[failure_mode(id = "FM_001", violates = [INV_001], seeds = 20, spec = "spec.md")]
fn lost_commit(x: &mut Experiment<'_>) {
    let db = Postgres::new("db").migrations("migrations").declare(x);
    let service = process::command(env!("CARGO_BIN_EXE_billing")).env("DATABASE_URL", db.url());
    let billing = x.process("billing", service.ready_on_port(8080));

    let charges = x.observe("charges", Charges::new());
    x.always(INV_001, &charges);
    x.at_end(INV_002, &charges);
    let (phases, sends_keys) = (x.phases(), x.guarded());
    x.process("shop", process::tokio(move || shop::sell(phases.clone(), charges.clone(), sends_keys)));

    // The commit reaches the database, but nothing comes back.
    let second_commit = Condition::point("committing").nth(2);
    x.trigger(Fault::cut(db.process(), billing).on(second_commit).lasting(2 * SECOND));
    x.baseline(SECOND).during(8 * SECOND);
}
