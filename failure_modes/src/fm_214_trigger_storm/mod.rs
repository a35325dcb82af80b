//! `FM_214`: an event causes a storm of further events.

use std::time::Duration;

use tumult_invariants::INV_010;
use tumult_models::supervisor::{Kernel, Policy, Supervisor, TriggerRequest, connect};
use tumult_sim::experiments::Estimate;
use tumult_sim::fault::Fault;
use tumult_sim::{Experiment, failure_mode};

const SECOND: Duration = Duration::from_secs(1);
/// Number of levels of the cascade.
const DEPTH: u32 = 10;

/// Each event causes two others, ten times, while the mesh cannot keep up.
#[failure_mode(id = "FM_214", violates = [INV_010], seeds = 16, spec = "spec.md")]
fn trigger_storm(x: &mut Experiment<'_>) {
    let policy = Policy { trigger_breaker: x.guarded(), ..Policy::FIXED };
    let system = Supervisor::new(policy).install_in(x);
    x.estimate(Estimate::no_impact().recovery_s(0.0).confidence(0.6).because("the mesh handles 1,000 events a second"));
    x.action("send four events", SECOND, async || {
        let mesh = connect::<TriggerRequest, ()>(Kernel::TriggerMesh).await?;
        for _ in 0..4 {
            // The mesh may answer late, which does not matter.
            let _ = mesh.call(&TriggerRequest::Event(DEPTH), SECOND).await;
        }
        Ok::<_, std::io::Error>(())
    });
    // The events cause the storm. The guard must also stop it on a busy machine.
    tumult_sim::verdict::allow("needless-triggers");
    x.trigger(Fault::steal_cpu(system.control(), 0.5));
}
