//! A requirement of progress: three nodes crash for a minute, and a quorum of them is repaired after five seconds.

use std::time::Duration;

use tumult_sim::fault::Budget;
use tumult_sim::time::sleep;
use tumult_sim::{Fault, Observed, Sim};

/// Commits an entry each second.
async fn node(committed: Observed<u64>) {
    loop {
        sleep(Duration::from_secs(1)).await;
        committed.update(|count| *count += 1);
    }
}

#[tumult_sim::test(seeds = 10)]
fn repaired_quorum_makes_progress(sim: &mut Sim) {
    let committed = sim.observe("committed", 0);
    for name in ["n1", "n2", "n3"] {
        let committed = committed.clone();
        let node = sim.process(name, move || node(committed.clone()));
        sim.fault(Fault::kill(node).at(Duration::from_secs(2)).lasting(Duration::from_secs(60)));
    }
    sim.budget(Budget::new().quorum(["n1", "n2", "n3"]));
    sim.heal_core(Duration::from_secs(5));
    sim.progresses(Duration::from_secs(10), move || committed.get());
    assert_eq!(sim.run().excused(), None);
}
