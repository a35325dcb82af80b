//! `FM_102`: the copies to slower peers are aborted when the quorum is reached.

use std::time::Duration;

use tumult_invariants::INV_103;
use tumult_models::quorum::{Federation, Policy};
use tumult_sim::disk::DiskConfig;
use tumult_sim::experiments::Estimate;
use tumult_sim::{Experiment, failure_mode};

/// One node has a slower disk, so its copies are always aborted, and it lacks the records until the next sync.
#[failure_mode(id = "FM_102", violates = [INV_103], seeds = 64, spec = "spec.md")]
fn aborted_copies(x: &mut Experiment<'_>) {
    let policy = Policy { finish_copies: x.guarded(), ..Policy::default() };
    let federation = Federation::new(3).policy(policy).install_in(x);
    let slow = Duration::from_millis(40)..Duration::from_millis(50);
    x.disk(federation.node(2), DiskConfig::default().sync(slow));
    x.estimate(Estimate::degraded().recovery_s(10.0).confidence(0.7).because("the sync daemon copies the rest"));
    federation.write_during(x, "client", 0, 100, Duration::from_millis(5));
}
