//! `FM_001`: double charge.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use tumult_sim::experiments::{Estimate, Phase, Phases};
use tumult_sim::fault::{Condition, point};
use tumult_sim::net::rpc;
use tumult_sim::{Experiment, Fault, Observed, Verdict, failure_mode, invariant, violated};

/// The number of payments for each order.
type Payments = BTreeMap<u32, u32>;

/// An order is paid at most once.
#[invariant(id = "INV_001", tags = ["data"])]
fn paid_once(payments: &Payments) -> Verdict {
    match payments.iter().find(|(_, count)| **count > 1) {
        None => Verdict::Holds,
        Some((order, count)) => violated!("order {order} was paid {count} times"),
    }
}

/// Executes payments. With the guard, it executes only one for each order.
async fn bank(payments: Observed<Payments>, guarded: bool) -> io::Result<()> {
    let server = rpc::Server::<u32, ()>::bind(80).await?;
    let mut paid = BTreeSet::new();
    loop {
        let (order, reply) = server.next().await?;
        if paid.insert(order) || !guarded {
            payments.update(|payments| *payments.entry(order).or_default() += 1);
        }
        point("paid").await;
        reply.send(&())?;
    }
}

/// Pays for three orders. Repeats a request that is not answered in time.
async fn shop(phases: Phases) -> io::Result<()> {
    phases.reached(Phase::During).await;
    let bank = rpc::Client::<u32, ()>::connect("bank:80").await?;
    for order in 1..=3 {
        while bank.call(&order, Duration::from_millis(200)).await.is_err() {}
    }
    Ok(())
}

/// The bank answers late, so the shop repeats the request and the customer pays twice.
#[failure_mode(id = "FM_001", violates = [INV_001], seeds = 64, spec = "spec.md")]
fn double_charge(x: &mut Experiment<'_>) {
    let payments = x.observe("payments", Payments::new());
    x.always(INV_001, &payments);
    let guarded = x.guarded();
    let bank = x.process("bank", move || bank(payments.clone(), guarded));
    let phases = x.phases();
    x.process("shop", move || shop(phases.clone()));

    let estimate = Estimate::degraded().recovery(Duration::from_secs(1)).confidence(0.8);
    x.estimate(estimate.because("the shop retries until it has an answer"));
    x.trigger(Fault::pause(bank).on(Condition::point("paid").by(bank)).lasting(Duration::from_secs(1)));
}
