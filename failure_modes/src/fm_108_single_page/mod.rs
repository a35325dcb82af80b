//! `FM_108`: the sync daemon fetches one page of records at each interval.

use std::time::Duration;

use tumult_invariants::INV_103;
use tumult_models::quorum::{Federation, Policy};
use tumult_sim::experiments::Estimate;
use tumult_sim::{Experiment, Fault, failure_mode};

/// A node misses 100 records during a partition, and its catch-up query returns only 20 of them.
#[failure_mode(id = "FM_108", violates = [INV_103], seeds = 64, spec = "spec.md")]
fn single_page(x: &mut Experiment<'_>) {
    let policy = Policy { all_pages: x.guarded(), ..Policy::default() };
    let federation = Federation::new(3).policy(policy).install_in(x);
    x.estimate(Estimate::degraded().recovery_s(11.0).confidence(0.8).because("the sync daemon runs every 10 s"));
    federation.write_during(x, "client", 0, 100, Duration::ZERO);
    let cut = Fault::isolate(federation.node(2)).on(federation.mid_write(0).nth(1));
    x.trigger(cut.lasting(Duration::from_secs(5)));
}
