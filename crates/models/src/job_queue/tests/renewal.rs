//! Leases that are renewed during the work, and jobs that are returned.

use tumult_sim::fault::Fault;

use super::super::Renewal;
use super::*;

fn executions(handle: &Handle) -> usize {
    handle.observers().transitions.read(tumult_invariants::TransitionHistory::executions)
}

fn is_done(handle: &Handle) -> bool {
    handle.observers().work.read(|w| (w.jobs_completed(), w.jobs_open())) == (1, 0)
}

/// Work of 3 s with a lease of 1 s.
#[test]
fn long_job_is_done_at_the_first_attempt_if_its_lease_is_renewed() {
    for seed in 0..20 {
        for (by, expected) in [(Renewal::ByStore, 1), (Renewal::ByQueue, 1), (Renewal::Never, 2)] {
            let (mut sim, handle) = with(seed, JobQueue::new().lease(S).work(3 * S).lease_check(false).renewal(by));
            handle.submit(&mut sim, "client", 100 * MS, 1);
            wait(&mut sim, 15 * S);
            holds(&mut sim);
            assert_eq!((is_done(&handle), executions(&handle) >= expected), (true, true), "{by:?}");
            assert!(by == Renewal::Never || executions(&handle) == 1, "{by:?}");
        }
    }
}

/// The worker's own lease check takes renewals into account.
#[test]
fn lease_check_accepts_a_renewed_lease() {
    for seed in 0..20 {
        let queue = JobQueue::new().lease(S).work(3 * S).lease_check(true).renewal(Renewal::ByStore);
        let (mut sim, handle) = with(seed, queue);
        handle.submit(&mut sim, "client", 100 * MS, 1);
        wait(&mut sim, 8 * S);
        holds(&mut sim);
        assert_eq!((is_done(&handle), executions(&handle)), (true, 1));
    }
}

/// A is disconnected from the store for 10 s, in one or both directions, and B is idle. Returns whether the job is done
/// before the end of the fault, and whether it is done at the end of the run.
fn parted(seed: u64, queue: &JobQueue, fault: fn(&Handle) -> Fault) -> (bool, bool) {
    let run = |wait_for| {
        let (mut sim, handle) = with(seed, queue.clone().work(500 * MS));
        sim.fault(fault(&handle).lasting(10 * S));
        let (client, jobs) = (handle.clone(), 1);
        client.submit_only(&mut sim, "client", 100 * MS, jobs);
        wait(&mut sim, wait_for);
        holds(&mut sim);
        is_done(&handle)
    };
    (run(9 * S), run(60 * S))
}

#[test]
fn returned_job_is_reassigned_before_its_lease_expires() {
    type Cut = fn(&Handle) -> Fault;
    let cuts: [Cut; 3] = [
        |h| h.part_from_store("A"),
        |h| Fault::cut(h.worker("A"), h.store()),
        |h| Fault::cut(h.store(), h.worker("A")),
    ];
    for seed in 0..10 {
        for cut in cuts {
            let queue = JobQueue::new().lease(20 * S).renewal(Renewal::ByStore);
            assert_eq!(parted(seed, &queue.clone().hand_back(true), cut), (true, true));
            assert_eq!(parted(seed, &queue.hand_back(false), cut), (false, true), "done after the lease expired");
        }
    }
}

#[test]
fn lease_renewed_by_the_queue_blocks_the_job_of_a_disconnected_worker() {
    for seed in 0..10 {
        let stuck = |by| parted(seed, &JobQueue::new().lease(S).renewal(by), |h| h.part_from_store("A"));
        assert_eq!(stuck(Renewal::ByQueue), (false, false));
        assert!(stuck(Renewal::ByStore).1);
    }
}
