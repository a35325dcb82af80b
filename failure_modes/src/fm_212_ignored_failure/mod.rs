//! `FM_212`: the watchdog ignores failed kernels.

use std::time::Duration;

use tumult_invariants::INV_211;
use tumult_models::supervisor::{Kernel, Policy, Supervisor};
use tumult_sim::experiments::Estimate;
use tumult_sim::fault::Fault;
use tumult_sim::{Experiment, failure_mode};

const SECOND: Duration = Duration::from_secs(1);

/// The watchdog checks only kernels that run, so a kernel that has failed is never restarted.
#[failure_mode(id = "FM_212", violates = [INV_211], seeds = 16, spec = "spec.md")]
fn ignored_failure(x: &mut Experiment<'_>) {
    let policy = Policy { watches_failed: x.guarded(), ..Policy::FIXED };
    let system = Supervisor::new(policy).install_in(x);
    x.estimate(Estimate::degraded().recovery_s(0.0).confidence(0.9).because("the watchdog restarts it within 12 s"));
    x.during(80 * SECOND);
    x.trigger(Fault::kill(system.kernel(Kernel::ImmutableLog)).lasting(SECOND));
}
