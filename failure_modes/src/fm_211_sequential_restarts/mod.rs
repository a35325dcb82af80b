//! `FM_211`: restarts one after the other exceed the time limit.

use std::time::Duration;

use tumult_invariants::INV_211;
use tumult_models::supervisor::{Kernel, Policy, Supervisor};
use tumult_sim::experiments::Estimate;
use tumult_sim::fault::Fault;
use tumult_sim::{Experiment, failure_mode};

const SECOND: Duration = Duration::from_secs(1);

/// All kernels fail at once, and the last critical one waits for the restarts of all others.
#[failure_mode(id = "FM_211", violates = [INV_211], seeds = 16, spec = "spec.md")]
fn sequential_restarts(x: &mut Experiment<'_>) {
    let policy = Policy { parallel_restarts: x.guarded(), start_takes: 2 * SECOND, ..Policy::FIXED };
    let system = Supervisor::new(policy).install_in(x);
    x.estimate(Estimate::full_outage().recovery_s(0.0).confidence(0.8).because("the watchdog restarts all kernels"));
    x.baseline(50 * SECOND).during(90 * SECOND);
    x.trigger(Kernel::ALL.map(|kernel| Fault::kill(system.kernel(kernel)).lasting(SECOND)));
}
