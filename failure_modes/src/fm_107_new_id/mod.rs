//! `FM_107`: a client takes a 503 as a failure and creates the record again.

#[cfg(test)]
mod duplicates;

use std::time::Duration;

use tumult_invariants::INV_105;
use tumult_models::quorum::{Federation, Policy};
use tumult_sim::experiments::Estimate;
use tumult_sim::{Experiment, Fault, failure_mode};

/// A write misses its quorum, but its record spreads later, and the client has already created another one.
#[failure_mode(id = "FM_107", violates = [INV_105], seeds = 64, spec = "spec.md")]
fn new_id(x: &mut Experiment<'_>) {
    let policy = Policy { same_id: x.guarded(), ..Policy::default() };
    let federation = Federation::new(3).policy(policy).install_in(x);
    x.estimate(Estimate::degraded().recovery_s(5.0).confidence(0.8).because("the client retries after the partition"));
    federation.write_during(x, "client", 0, 10, Duration::ZERO);
    // The partition separates the node from its peers only, so the client still gets the reply.
    let (first, others) = federation.nodes().split_at(1);
    let cut = Fault::partition(&[first, others]);
    x.trigger(cut.on(federation.mid_write(0).nth(5)).lasting(Duration::from_secs(3)));
}
