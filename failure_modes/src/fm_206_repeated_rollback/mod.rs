//! `FM_206`: a rollback that is repeated after a crash has another result.

use std::time::Duration;

use tumult_invariants::INV_204;
use tumult_models::fleet::{Definition, Fleet, Policy, Strategy};
use tumult_sim::experiments::Estimate;
use tumult_sim::fault::{Condition, Fault};
use tumult_sim::time::sleep;
use tumult_sim::{Experiment, failure_mode};

const MS: Duration = Duration::from_millis(1);

/// A rollback swaps the current and the previous version, so the second request installs the bad version again.
#[failure_mode(id = "FM_206", violates = [INV_204], seeds = 64, spec = "spec.md")]
fn repeated_rollback(x: &mut Experiment<'_>) {
    let policy = Policy { recorded_rollback: x.guarded(), ..Policy::quick() };
    let fleet = Fleet::new(5).policy(policy).install_in(x);
    x.estimate(Estimate::degraded().recovery_s(2.0).confidence(0.8).because("the plan names the previous version"));
    fleet.act_during(x, "operator", async |operator| {
        let id = operator.create(&Definition::simple("bad", &[&[1, 2, 3], &[4, 5]])).await;
        sleep(800 * MS).await;
        operator.recover(id, Strategy::Rollback, "bad version").await.expect("the plan can be rolled back");
    });
    let recovered = Condition::point("control.recovered").by(fleet.control());
    x.trigger(Fault::kill(fleet.control()).on(recovered).lasting(300 * MS));
}
