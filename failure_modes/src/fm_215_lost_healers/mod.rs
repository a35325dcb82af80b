//! `FM_215`: both kernels that repair others are down.

use std::time::Duration;

use tumult_invariants::INV_211;
use tumult_models::supervisor::{Kernel, Policy, Supervisor};
use tumult_sim::experiments::Estimate;
use tumult_sim::fault::Fault;
use tumult_sim::{Experiment, failure_mode};

const SECOND: Duration = Duration::from_secs(1);

/// Each of the two kernels could restart the other one, and both have failed.
#[failure_mode(id = "FM_215", violates = [INV_211], seeds = 16, spec = "spec.md")]
fn lost_healers(x: &mut Experiment<'_>) {
    let policy = Policy { emergency: x.guarded(), ..Policy::FIXED };
    let system = Supervisor::new(policy).install_in(x);
    x.estimate(Estimate::degraded().recovery_s(0.0).confidence(0.7).because("each of them can restart the other"));
    x.during(80 * SECOND);
    x.trigger(Kernel::HEALERS.map(|kernel| Fault::kill(system.kernel(kernel)).lasting(SECOND)));
}
