//! The example of a cancellation in `docs/searches.md`.

use std::time::Duration;
use tumult_sim::{Sim, fault::cancellable, time::sleep};

#[tumult_sim::test(search = "requests")]
fn transfer_is_cancel_safe(sim: &mut Sim) {
    sim.client("bank", || async {
        let (mut from, mut to) = (1, 0);
        let transfer = async {
            sleep(Duration::from_millis(1)).await;
            from -= 1;
            to += 1;
        };
        cancellable("transfer", transfer).await;
        assert_eq!(from + to, 1);
    });
    sim.run();
}
