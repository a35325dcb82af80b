//! Tests of the whole fleet: the happy path, crashes, and the effect of removing each policy.

use std::time::Duration;

use tumult_invariants::{DeviceHistory, GoodputHistory, PlanHistory, PlanId, PlanPhase, PlanRecoveryHistory};
use tumult_sim::fault::{Condition, Fault};
use tumult_sim::time::sleep;
use tumult_sim::{Bytes, Cause, Sim};

use super::definition::tests::definition;
use super::*;

const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(3600);

/// Returns `count` plans for the devices 1 to 3.
fn plans(count: usize) -> Vec<Definition> {
    (1..=count).map(|n| definition(&format!("plan-{n}"))).collect()
}

/// Runs a fleet with three devices for five hours, with one plan in each ten minutes of the first one.
fn run(seed: u64, policy: Policy, faults: impl FnOnce(&Handle) -> Vec<Fault>) -> Result<(Sim, Handle), &'static str> {
    let mut sim = Sim::new(seed);
    let fleet = Fleet::new(3).policy(policy).install_in(&mut sim);
    fleet.create(&mut sim, "operator", (MINUTE, 10 * MINUTE), plans(6));
    for fault in faults(&fleet) {
        sim.fault(fault);
    }
    sim.client("end", || sleep(5 * HOUR));
    match sim.try_run().map(drop) {
        Ok(()) => Ok((sim, fleet)),
        Err(failure) => match failure.cause {
            Cause::Violation { id, .. } => Err(id),
            _ => panic!("seed {seed}: {failure}"),
        },
    }
}

#[test]
fn plans_are_completed_within_their_time() {
    for seed in 0..8 {
        let (_sim, fleet) = run(seed, Policy::default(), |_| vec![]).unwrap_or_else(|id| panic!("seed {seed}: {id}"));
        let seen = fleet.observers();
        assert_eq!(seen.goodput.read(GoodputHistory::good), 6, "seed {seed}");
        assert_eq!(seen.devices.read(DeviceHistory::installs), 18, "three devices for each plan");
        assert_eq!(seen.recoveries.read(PlanRecoveryHistory::total), 0);
        assert_eq!(seen.phases.read(|phases| phases.phase(PlanId(6))), Some(PlanPhase::Completed));
    }
}

/// Returns a power loss after the second creation is durable, and before the control plane has answered.
fn crash(fleet: &Handle) -> Vec<Fault> {
    let created = Condition::point("control.created").by(fleet.control()).nth(2);
    vec![Fault::power_loss(fleet.control()).on(created).lasting(2 * Duration::from_secs(1))]
}

#[test]
fn crash_during_a_creation_loses_and_duplicates_no_plan() {
    for seed in 0..16 {
        let (_sim, fleet) = run(seed, Policy::default(), crash).unwrap_or_else(|id| panic!("seed {seed}: {id}"));
        assert_eq!(fleet.observers().plans.read(PlanHistory::len), 6, "seed {seed}");
    }
}

#[test]
fn plans_are_created_when_a_full_disk_has_space_again() {
    let full = |fleet: &Handle| {
        let begins = 30 * MINUTE + MINUTE / 2;
        vec![Fault::disk_full(fleet.control(), Bytes::kib(1)).at(begins).lasting(MINUTE)]
    };
    for seed in 0..4 {
        let (_sim, fleet) = run(seed, Policy::default(), full).unwrap_or_else(|id| panic!("seed {seed}: {id}"));
        assert_eq!(fleet.observers().plans.read(PlanHistory::len), 6, "seed {seed}");
    }
}

#[test]
fn repeated_creation_duplicates_a_plan_without_unique_names() {
    let violated =
        (0..16).filter(|seed| run(*seed, Policy { unique_names: false, ..Policy::default() }, crash).is_err());
    assert!(violated.count() > 0);
}

#[test]
fn power_loss_loses_acknowledged_plans_without_a_sync() {
    let later = |fleet: &Handle| vec![Fault::power_loss(fleet.control()).at(30 * MINUTE).lasting(MINUTE)];
    let without = Policy { sync: false, ..Policy::default() };
    assert!((0..16).any(|seed| run(seed, without.clone(), later).is_err_and(|id| id == "INV_201")));
    assert!((0..16).all(|seed| run(seed, Policy::default(), later).is_ok()));
}

#[test]
fn settled_plans_are_read_from_the_disk_after_a_restart() {
    let mut sim = Sim::new(1);
    let fleet = Fleet::new(3).install_in(&mut sim);
    fleet.create(&mut sim, "operator", (MINUTE, MINUTE), plans(3));
    sim.fault(Fault::kill(fleet.control()).at(4 * HOUR).lasting(MINUTE));
    let operator = fleet.operator();
    sim.client("reader", move || {
        let client = *operator.client();
        async move {
            let (id, definition) = (PlanId(1), definition("plan-1"));
            for pause in [3 * HOUR, 2 * HOUR] {
                sleep(pause).await;
                client.checkpoint().await.unwrap();
                assert_eq!(*client.plan(id).await.unwrap().definition, definition);
                let existing = Created { id, phase: PlanPhase::Completed };
                assert_eq!(client.create(&definition).await.unwrap(), existing);
                let other = Definition { version: 9, ..definition.clone() };
                assert!(matches!(client.create(&other).await, Err(CallError::Status(409, _))));
                assert!(matches!(client.operate(id, "cancel").await, Err(CallError::Status(409, _))));
                let ids: Vec<u64> = client.page(9, "").await.unwrap().plans.iter().map(|plan| plan.id.0).collect();
                assert_eq!(ids, [1, 2, 3]);
            }
        }
    });
    sim.run();
}
