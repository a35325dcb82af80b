//! `FM_106`: half of the nodes count as a quorum.

use std::time::Duration;

use tumult_invariants::INV_102;
use tumult_models::quorum::{Federation, Policy};
use tumult_sim::experiments::Estimate;
use tumult_sim::{Experiment, Fault, failure_mode};

/// A partition splits four nodes into two pairs, and both pairs accept writes.
#[failure_mode(id = "FM_106", violates = [INV_102], seeds = 64, spec = "spec.md")]
fn disjoint_quorums(x: &mut Experiment<'_>) {
    let policy = Policy { majority: x.guarded(), ..Policy::default() };
    let federation = Federation::new(4).policy(policy).install_in(x);
    x.estimate(Estimate::degraded().recovery_s(5.0).confidence(0.9).because("neither pair is a majority"));
    for node in [0, 2] {
        federation.write_during(x, &format!("client-{node}"), node, 5, Duration::from_millis(100));
    }
    let nodes = federation.nodes();
    x.trigger(Fault::partition(&[&nodes[..2], &nodes[2..]]).lasting(Duration::from_secs(5)));
}
