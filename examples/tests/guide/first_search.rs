//! The test of the README and of "Getting started", which the test `tutorial` follows.

use tumult_sim::{Sim, process};

use crate::payments;

#[ignore = "fails on purpose"]
#[tumult_sim::test(search = "auto")]
fn order_is_paid_once(sim: &mut Sim) {
    sim.process("bank", process::tokio_multi_thread(payments::bank));
    sim.flow("shop", async |n| {
        let payments = payments::pay(n).await.ok_or("no answer")?;
        assert!(payments == 1, "the order was paid more than once");
        Ok(())
    });
    sim.run();
}
