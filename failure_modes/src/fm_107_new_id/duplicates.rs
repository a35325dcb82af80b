//! Counts the records that exist after a client has written one record during a partition.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use tumult_invariants::RecordId;
use tumult_models::quorum::{Federation, Policy, note};
use tumult_sim::Fault;
use tumult_sim::failure_modes::{Part, once};
use tumult_sim::journal::Phase;
use tumult_sim::time::sleep;

fn records(seed: u64, same_id: bool) -> usize {
    let found = Rc::new(Cell::new(0));
    once(seed, Part::Repro, |x| {
        let federation = Federation::new(3).policy(Policy { same_id, ..Policy::default() }).install_in(x);
        let (first, others) = federation.nodes().split_at(1);
        x.trigger(Fault::partition(&[first, others]).lasting(Duration::from_secs(3)));
        let (connector, phases, found) = (federation.connector(), x.phases(), Rc::clone(&found));
        x.process("client", move || {
            let (connector, phases, found) = (connector.clone(), phases.clone(), Rc::clone(&found));
            async move {
                phases.reached(Phase::During).await;
                let client = connector.connect().await.expect("the process runs");
                client.write(note(RecordId(1), "client")).await;
                sleep(Duration::from_secs(12)).await;
                found.set(client.list(2, "notes").await.expect("the node answers").len());
            }
        });
    });
    found.get()
}

#[test]
fn record_exists_twice_only_if_the_retry_has_a_new_id() {
    for seed in 0..16 {
        assert_eq!((records(seed, false), records(seed, true)), (2, 1), "seed {seed}");
    }
}
