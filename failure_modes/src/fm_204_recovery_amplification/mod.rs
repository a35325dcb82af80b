//! `FM_204`: each recovery of stuck plans causes more stuck plans, a metastable failure.

#[cfg(test)]
mod metastable;

use std::time::Duration;

use tumult_invariants::INV_206;
use tumult_models::fleet::{Definition, Fleet, Handle, Limits, Operator, Policy, RecoveryPolicy};
use tumult_sim::experiments::Estimate;
use tumult_sim::fault::Fault;
use tumult_sim::time::{interval, sleep};
use tumult_sim::{Experiment, Sim, failure_mode};

const MS: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);
/// The time for which the control plane is slow.
const TRIGGER: Duration = Duration::from_secs(5);
/// The time without progress after which a plan is stuck.
const STUCK: Duration = Duration::from_secs(2);
/// An odd number, so that the pairs of devices change and no pair stays out of the overload.
const DEVICES: u32 = 7;

/// A fleet whose control plane has one core and can send ten versions a second. There are two plans a second, and each
/// needs two.
fn fleet(sim: &mut Sim, guarded: bool, recoveries: u32) -> Handle {
    let recovery = guarded.then_some(RecoveryPolicy { budget: 3, delay: 4 * SECOND });
    let policy = Policy { recovery, download: 100 * MS, ..Policy::quick() };
    let limits = Limits { recoveries, complete: 5 * SECOND, answer: 60 * SECOND };
    let fleet = Fleet::new(DEVICES).policy(policy).limits(limits).install_in(sim);
    sim.machine([fleet.control()]).cores(1);
    fleet
}

/// Creates two plans a second, without an end.
async fn create(operator: Operator) {
    let mut ticks = interval(500 * MS);
    for n in 0.. {
        ticks.tick().await;
        let devices = [n * 2 % DEVICES + 1, (n * 2 + 1) % DEVICES + 1];
        operator.create(&Definition::simple(format!("plan-{n}"), &[&devices])).await;
    }
}

/// Recovers all stuck plans in each second.
async fn recover(operator: Operator) {
    loop {
        sleep(SECOND).await;
        // A refused recovery is tried again if the plan is still stuck.
        let _ = operator.recover_stuck(STUCK).await;
    }
}

fn trigger(fleet: &Handle) -> Fault {
    Fault::steal_cpu(fleet.control(), 0.95).lasting(TRIGGER)
}

/// A retry repeats all downloads of a plan, which delays the other plans until they are stuck as well.
#[failure_mode(id = "FM_204", violates = [INV_206], seeds = 32, spec = "spec.md")]
fn recovery_amplification(x: &mut Experiment<'_>) {
    let guarded = x.guarded();
    let fleet = fleet(x, guarded, 3);
    let estimate = Estimate::degraded().recovery_s(10.0).data_loss(false);
    x.estimate(estimate.confidence(0.7).because("the downloads of the trigger's five seconds are soon done"));
    fleet.act_during(x, "operator", create);
    fleet.act_during(x, "recovery", recover);
    x.trigger(trigger(&fleet).at(3 * SECOND));
}
