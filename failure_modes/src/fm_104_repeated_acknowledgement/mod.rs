//! `FM_104`: two acknowledgements of one peer count as two copies.

use std::time::Duration;

use tumult_invariants::INV_102;
use tumult_models::quorum::{Federation, Policy};
use tumult_sim::experiments::Estimate;
use tumult_sim::{Experiment, Fault, failure_mode};

/// A slow peer acknowledges both the request and its retry, and the write succeeds with one copy too few.
#[failure_mode(id = "FM_104", violates = [INV_102], seeds = 64, spec = "spec.md")]
fn repeated_acknowledgement(x: &mut Experiment<'_>) {
    let policy = Policy { distinct_peers: x.guarded(), ..Policy::default() };
    let federation = Federation::new(3).quorum(3).policy(policy).install_in(x);
    x.estimate(Estimate::degraded().recovery_s(5.0).confidence(0.8).because("writes need all three nodes"));
    federation.write_during(x, "client", 0, 10, Duration::ZERO);
    let third = federation.mid_write(0).nth(3);
    let lasts = Duration::from_secs(4);
    x.trigger([
        Fault::disk_slow(federation.node(1), Duration::from_millis(200)).on(third.clone()).lasting(lasts),
        Fault::isolate(federation.node(2)).on(third).lasting(lasts),
    ]);
}
