//! The log under kills and power losses: all acknowledged jobs survive.

use tumult_sim::fault::Fault;

use super::*;

const JOBS: u32 = 60;

/// Returns a simulation in which the store crashes repeatedly while jobs are submitted and done.
fn battered(seed: u64, crash: fn(Process) -> Fault, queue: JobQueue) -> (Sim, Handle) {
    let (mut sim, handle) = with(seed, queue);
    for n in 0..20 {
        // The interval is not a multiple of the queue's own intervals, so that each crash hits a different step.
        let at = 100 * MS + n * 197 * MS + Duration::from_micros(seed * 37 % 9000);
        sim.fault(crash(handle.store()).lasting(30 * MS).at(at));
    }
    handle.submit(&mut sim, "client", 100 * MS, JOBS);
    wait(&mut sim, 5 * S);
    (sim, handle)
}

fn queue() -> JobQueue {
    JobQueue::new().lease(500 * MS).work(100 * MS)
}

#[test]
fn acknowledged_jobs_survive_every_kill_of_the_store() {
    for seed in 0..40 {
        let (mut sim, handle) = battered(seed, Fault::kill, queue());
        holds(&mut sim);
        handle.observers().effects.read(|e| assert_eq!(e.len(), JOBS as usize));
        handle.observers().work.read(|w| assert!(w.recoveries() > 20));
    }
}

#[test]
fn acknowledged_jobs_survive_every_power_loss_of_the_store() {
    for seed in 0..40 {
        let (mut sim, handle) = battered(seed, Fault::power_loss, queue());
        holds(&mut sim);
        handle.observers().effects.read(|e| assert_eq!(e.len(), JOBS as usize));
        handle.observers().work.read(|w| assert!(w.recoveries() > 20));
    }
}

/// The store acknowledges before it syncs. This defect shows that the test above can fail.
#[test]
fn power_losses_expose_a_store_that_does_not_sync_and_kills_do_not() {
    let (mut lost, mut killed) = (0, 0);
    for seed in 0..40 {
        let (mut sim, _) = battered(seed, Fault::power_loss, queue().sync(false));
        lost += usize::from(matches!(violated(&mut sim), Some("INV_003" | "INV_004")));
        let (mut sim, _) = battered(seed, Fault::kill, queue().sync(false));
        killed += usize::from(violated(&mut sim).is_some());
    }
    assert!(lost > 20, "{lost} of 40 seeds failed");
    assert_eq!(killed, 0, "a kill does not delete written data");
}

#[test]
fn jobs_survive_crashes_of_every_process_and_disk_errors() {
    for seed in 0..20 {
        let (mut sim, handle) = with(seed, queue());
        let inside = [handle.queue(), handle.store(), handle.worker("A"), handle.worker("B")];
        for (n, process) in (0..).zip(inside) {
            for round in 0..4 {
                let at = 150 * MS + (round * 400 + n * 90) * MS + Duration::from_micros(seed * 531 % 20_000);
                sim.fault(Fault::kill(process).lasting(50 * MS).at(at));
            }
        }
        sim.fault(Fault::disk_write_errors(handle.store(), 0.3).lasting(S).at(2 * S));
        sim.fault(Fault::disk_sync_errors(handle.store(), 0.3).lasting(S).at(4 * S));
        handle.submit(&mut sim, "client", 100 * MS, JOBS);
        wait(&mut sim, 6 * S);
        holds(&mut sim);
        handle.observers().effects.read(|e| assert_eq!(e.len(), JOBS as usize));
    }
}
