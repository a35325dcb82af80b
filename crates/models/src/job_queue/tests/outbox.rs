//! Effects that go through the store's outbox are applied once, despite crashes.

use tumult_sim::fault::Fault;

use super::*;

const JOBS: u32 = 40;

/// The ledger gets no idempotency keys, only the numbers of the outbox.
fn queue() -> JobQueue {
    JobQueue::new().lease(500 * MS).work(100 * MS).idempotent_commit(false).outbox(true).recorded_keys(true)
}

/// Returns a simulation in which the store and the workers crash repeatedly.
fn battered(seed: u64, crash: fn(Process) -> Fault, queue: JobQueue) -> (Sim, Handle) {
    let (mut sim, handle) = with(seed, queue);
    for n in 0..12 {
        let at = 100 * MS + n * 197 * MS + Duration::from_micros(seed * 37 % 9000);
        sim.fault(crash(handle.store()).lasting(30 * MS).at(at));
    }
    // Crashes between a job's effect and its commit (if the worker applies the effect), and between the commit and the
    // job's end.
    for worker in handle.workers() {
        for point in ["worker.applied", "worker.committed"] {
            for n in [2, 5] {
                sim.fault(Fault::kill(worker).lasting(20 * MS).on(at_point(point, worker).nth(n)));
            }
        }
    }
    handle.submit(&mut sim, "client", 100 * MS, JOBS);
    wait(&mut sim, 10 * S);
    (sim, handle)
}

#[test]
fn outbox_applies_each_effect_once_despite_crashes() {
    for seed in 0..30 {
        for crash in [Fault::kill, Fault::power_loss] {
            let (mut sim, handle) = battered(seed, crash, queue());
            holds(&mut sim);
            handle.observers().effects.read(|e| assert_eq!(e.len(), JOBS as usize));
        }
    }
}

/// Workers apply their effects themselves, or the store does not record committed keys. Both defects are detected.
#[test]
fn effects_repeat_without_the_outbox_or_without_recorded_keys() {
    for less in [queue().outbox(false), queue().recorded_keys(false)] {
        let twice =
            (0..30).filter(|seed| violated(&mut battered(*seed, Fault::kill, less.clone()).0) == Some("INV_001"));
        assert!(twice.count() > 10, "{less:?}");
    }
}

#[test]
fn effects_wait_until_the_ledger_is_reachable() {
    for seed in 0..10 {
        let (mut sim, handle) = with(seed, queue());
        sim.fault(Fault::isolate(handle.ledger()).lasting(5 * S));
        handle.submit(&mut sim, "client", 100 * MS, 3);
        wait(&mut sim, 4 * S);
        holds(&mut sim);
        let ended = handle.observers().work.read(|w| (w.jobs_completed(), w.jobs_open()));
        assert_eq!(ended, (3, 0), "jobs end before their effects are delivered");
        assert!(handle.observers().effects.read(tumult_invariants::EffectLedger::is_empty));

        let (mut sim, handle) = with(seed, queue());
        sim.fault(Fault::isolate(handle.ledger()).lasting(5 * S));
        handle.submit(&mut sim, "client", 100 * MS, 3);
        wait(&mut sim, 6 * S);
        holds(&mut sim);
        assert_eq!(handle.observers().effects.read(tumult_invariants::EffectLedger::len), 3);
    }
}
