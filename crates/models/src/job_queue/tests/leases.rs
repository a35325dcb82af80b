//! Leases and the clocks with which they are measured.

use tumult_sim::fault::{Fault, ahead, behind};

use super::super::LeaseClock;
use super::*;

/// Work of 3 s with a lease of 4 s and without idempotent commit, so that a second lease causes a second effect.
fn queue(clock: LeaseClock) -> JobQueue {
    JobQueue::new().lease(4 * S).work(3 * S).idempotent_commit(false).lease_clock(clock)
}

fn leased_again(seed: u64, queue: JobQueue, fault: impl Fn(&Handle) -> Fault) -> bool {
    let (mut sim, handle) = with(seed, queue);
    sim.fault(fault(&handle).at(S));
    handle.submit(&mut sim, "client", 100 * MS, 1);
    wait(&mut sim, 20 * S);
    match violated(&mut sim) {
        None => false,
        Some("INV_001") => true,
        Some(other) => panic!("{other}"),
    }
}

#[test]
fn wall_clock_step_ends_only_leases_measured_by_the_wall_clock() {
    for seed in 0..20 {
        let step = |handle: &Handle| Fault::clock_step(handle.store(), ahead(10 * S));
        assert!(leased_again(seed, queue(LeaseClock::Wall), step));
        assert!(!leased_again(seed, queue(LeaseClock::Monotonic), step));
    }
}

#[test]
fn power_loss_does_not_end_leases_measured_by_the_monotonic_clock() {
    for seed in 0..20 {
        let loss = |handle: &Handle| Fault::power_loss(handle.store()).lasting(100 * MS);
        assert!(!leased_again(seed, queue(LeaseClock::Monotonic), loss));
    }
}

/// The store is down for longer than the lease. The lease then continues where it stopped, so the job is late, but not
/// lost.
#[test]
fn lease_of_a_crashed_worker_expires_after_a_power_loss_of_the_store() {
    for seed in 0..20 {
        let (mut sim, handle) = with(seed, queue(LeaseClock::Monotonic));
        let a = handle.worker("A");
        sim.fault(Fault::kill(a).on(at_point("worker.working", a)));
        sim.fault(Fault::power_loss(handle.store()).lasting(10 * S).at(S));
        let client = handle.submit(&mut sim, "client", 100 * MS, 1);
        let report = holds(&mut sim);
        assert_eq!(report.output::<std::io::Result<u32>>(client).unwrap().as_ref().unwrap(), &1);
        assert_eq!(handle.observers().transitions.read(tumult_invariants::TransitionHistory::executions), 2);
    }
}

/// A stalls at work until after the end of its lease. The lease check is not a complete protection, because a stall can
/// also follow the check, but most stalls do not.
#[test]
fn worker_that_checks_its_lease_applies_no_effect_after_expiry() {
    let stalled = |seed, check, clock| {
        let queue = queue(clock).work(S).lease_check(check);
        leased_again(seed, queue, |handle| handle.stall_worker("A", 6 * S))
    };
    for seed in 0..20 {
        for clock in [LeaseClock::Wall, LeaseClock::Monotonic] {
            assert!(stalled(seed, false, clock));
            assert!(!stalled(seed, true, clock));
        }
    }
}

/// The worker's wall clock is behind the store's, so the worker considers its expired lease valid.
#[test]
fn lease_check_by_wall_clock_fails_with_clock_skew() {
    let skewed = |seed, clock| {
        let (mut sim, handle) = with(seed, queue(clock).work(S).lease_check(true));
        sim.fault(Fault::clock_step(handle.worker("A"), behind(10 * S)));
        let a = handle.worker("A");
        sim.fault(handle.stall_worker("A", 6 * S).on(at_point("worker.working", a)));
        handle.submit(&mut sim, "client", 100 * MS, 1);
        wait(&mut sim, 20 * S);
        violated(&mut sim)
    };
    for seed in 0..20 {
        assert_eq!(skewed(seed, LeaseClock::Wall), Some("INV_001"));
        assert_eq!(skewed(seed, LeaseClock::Monotonic), None);
    }
}
