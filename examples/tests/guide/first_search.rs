//! The test of the README and of "Getting started", which the test `tutorial` follows.

use tumult_sim::{Sim, process};

use crate::payments;

#[ignore = "fails on purpose"]
#[tumult_sim::test(search = "auto")]
fn order_is_paid_once(sim: &mut Sim) {
    let buy = async || {
        let payments = payments::pay(7).await.expect("the bank answers");
        assert!(payments == 1, "the order was paid more than once");
    };
    sim.process("bank", process::tokio_multi_thread(payments::bank));
    sim.client("shop", process::tokio(buy));
    sim.run();
}
