//! `FM_101`: a record is acknowledged before it is synced.

use std::time::Duration;

use tumult_invariants::{INV_101, INV_102};
use tumult_models::quorum::{Federation, Policy};
use tumult_sim::experiments::Estimate;
use tumult_sim::{Experiment, Fault, failure_mode};

/// Nodes acknowledge records that are only in the page cache, and a power loss removes them from all nodes.
#[failure_mode(id = "FM_101", violates = [INV_101, INV_102], seeds = 64, spec = "spec.md")]
fn unsynced_acknowledgement(x: &mut Experiment<'_>) {
    let policy = Policy { sync: x.guarded(), ..Policy::default() };
    let federation = Federation::new(3).policy(policy).install_in(x);
    x.estimate(Estimate::degraded().recovery_s(2.0).confidence(0.8).because("the nodes start again from their logs"));
    federation.write_during(x, "client", 0, 20, Duration::ZERO);
    let outage = |node| Fault::power_loss(node).on(federation.mid_write(0).nth(10)).lasting(Duration::from_millis(500));
    x.trigger(federation.nodes().iter().copied().map(outage).collect::<Vec<_>>());
}
