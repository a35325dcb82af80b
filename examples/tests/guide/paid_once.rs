//! The bug of "Getting started", on a lossy link. `scripts/manual/diagram` makes the picture of the README from its failure.

use tumult_sim::{Sim, process};

use crate::payments;

#[ignore = "fails on purpose"]
#[tumult_sim::test(seeds = 100)]
fn order_is_paid_once(sim: &mut Sim) {
    let buy = async || {
        let payments = payments::pay(7).await.expect("the bank answers");
        assert!(payments == 1, "the order was paid more than once");
    };
    let bank = sim.process("bank", process::tokio_multi_thread(payments::bank));
    let shop = sim.client("shop", process::tokio(buy));
    sim.link(shop, bank).loss(0.05);
    sim.run();
}
