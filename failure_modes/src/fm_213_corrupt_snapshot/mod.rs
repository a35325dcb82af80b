//! `FM_213`: a corrupt snapshot is served.

use std::time::Duration;

use tumult_invariants::INV_212;
use tumult_models::supervisor::{Operator, OperatorRequest, Policy, SNAPSHOTS, Supervisor};
use tumult_sim::disk::Zone;
use tumult_sim::experiments::Estimate;
use tumult_sim::fault::Fault;
use tumult_sim::{Experiment, failure_mode};

const SECOND: Duration = Duration::from_secs(1);

/// An operator restores a snapshot between its corruption and the next scan.
#[failure_mode(id = "FM_213", violates = [INV_212], seeds = 16, spec = "spec.md")]
fn corrupt_snapshot(x: &mut Experiment<'_>) {
    let policy = Policy { verifies_snapshots: x.guarded(), ..Policy::FIXED };
    let system = Supervisor::new(policy).install_in(x);
    x.estimate(Estimate::no_impact().recovery_s(0.0).confidence(0.9).because("a scan replaces damaged snapshots"));
    x.action("restore the models", 3 * SECOND, async || {
        let operator = Operator::connect().await?;
        operator.ask(&OperatorRequest::Restore("models".to_owned()), SECOND).await;
        Ok::<_, std::io::Error>(())
    });
    let zone = Zone { under: Some(format!("{SNAPSHOTS}/models")), ..Zone::WHOLE };
    x.trigger(Fault::disk_bit_rot(system.control(), 1.0).within(zone));
}
