//! Snapshots of the store: crashes at each step, the length of the log, and late replicas.

use tumult_invariants::{BacklogHistory, EffectLedger, LogHistory};
use tumult_sim::fault::Fault;

use super::super::Checkpoints;
use super::*;

const JOBS: u32 = 60;
/// The steps of a snapshot: it is written, it has its final name, the name is synced to the disk.
const STEPS: [&str; 3] = ["store.snapshot_written", "store.snapshot_named", "store.snapshot_placed"];

fn queue() -> JobQueue {
    let checkpoints = Checkpoints { every: 30, keep: 5 };
    JobQueue::new().lease(500 * MS).work(50 * MS).replicas(["east", "west"]).checkpoints(Some(checkpoints))
}

/// Runs the simulation and checks that all jobs are done once and that the replicas agree.
fn holds_to_the_end(sim: &mut Sim, handle: &Handle) {
    handle.submit_only(sim, "client", 100 * MS, JOBS);
    wait(sim, 6 * S);
    holds(sim);
    let seen = handle.observers();
    assert_eq!(seen.effects.read(EffectLedger::len), JOBS as usize);
    let [east, west] = seen.replicas.read(|r| ["east", "west"].map(|name| r.seen(name)));
    assert!(east == west && east > 240, "the replicas have seen {east} and {west} operations");
}

#[test]
fn crash_during_a_snapshot_neither_loses_nor_repeats_jobs() {
    for crash in [Fault::kill, Fault::power_loss] as [fn(Process) -> Fault; 2] {
        for (step, seed) in STEPS.into_iter().flat_map(|step| (0..10).map(move |seed| (step, seed))) {
            let (mut sim, handle) = with(seed, queue());
            let store = handle.store();
            sim.fault(crash(store).lasting(30 * MS).on(at_point(step, store)));
            // Crash again while the result of the first crash is in use.
            sim.fault(Fault::power_loss(store).lasting(30 * MS).at(3 * S + seed as u32 * 7 * MS));
            holds_to_the_end(&mut sim, &handle);
            assert_eq!(handle.observers().log.read(LogHistory::recoveries), 3, "{step}, seed {seed}");
        }
    }
}

/// The snapshot gets its name before it is synced. This defect shows that the tests above can fail.
#[test]
fn power_losses_expose_an_unsynced_snapshot() {
    let fails = |seed: &u64| {
        let (mut sim, handle) = with(*seed, queue().sync(false));
        sim.time_limit(20 * S);
        sim.fault(Fault::power_loss(handle.store()).lasting(30 * MS).on(at_point(STEPS[2], handle.store())));
        handle.submit_only(&mut sim, "client", 100 * MS, JOBS);
        sim.try_run().is_err()
    };
    let failed = (0..20).filter(fails).count();
    assert!(failed > 10, "{failed} of 20 seeds failed");
}

#[test]
fn snapshots_bound_the_log_and_late_replicas_fetch_a_copy() {
    let [with, without] = [queue(), queue().checkpoints(None)].map(|queue| {
        let (mut sim, handle) = with(7, queue);
        sim.fault(Fault::kill(handle.replica("east")).lasting(100 * MS).at(4 * S));
        holds_to_the_end(&mut sim, &handle);
        handle.observers().backlog.read(|b: &BacklogHistory| b.largest("the log"))
    });
    assert!(with > 0 && with < without / 4, "{with} bytes with snapshots, {without} without");
}
