//! Jobs that the store ends before it assigns work: jobs without attempts left, and jobs that would miss their
//! deadline. This file also decides when a job may be attempted again.

use tumult_invariants::{ExecutionId, Status};

use super::super::{Abort, Event, Execution, Jobs, Policy, Stamp};

/// The owner of the lease with which a job is dropped. It is not a worker, and the lease does not count as an attempt.
pub(in super::super) const SHED: &str = "shed";

impl Policy {
    /// Returns the time from which a job may be attempted again. `latest` is its latest execution.
    pub(in super::super) fn leasable_at(&self, latest: &Execution) -> Stamp {
        let aborted = latest.status == Status::Aborted;
        match self.guards.backoff {
            Some(backoff) if aborted => {
                let rest = backoff.pause_of(latest.attempt, latest.job.0);
                latest.lease_expires_at.min(latest.started_at + rest)
            }
            _ if !aborted && !self.guards.lease_expiry => Stamp(u64::MAX),
            _ => latest.lease_expires_at,
        }
    }
}

impl Jobs {
    /// Returns the events that end jobs which must not be attempted again. A job whose last permitted attempt has
    /// expired is aborted, so that it is dead-lettered. A job that can no longer meet its deadline, and is not being
    /// attempted, is leased to `SHED` and aborted.
    pub fn retired(&self, now: Stamp, policy: &Policy) -> Vec<Event> {
        if policy.budget.is_none() && !policy.guards.deadlines {
            return vec![];
        }
        let mut events = vec![];
        let mut next = self.last_execution().0;
        for job in self.open_jobs() {
            let latest = job.latest().and_then(|e| self.execution(e));
            if latest.is_some_and(|e| policy.leasable_at(e) > now) {
                continue;
            }
            // A job started now ends after its work time, plus a margin of a quarter. Without the margin, the oldest
            // job that is still in time would nearly always end late, because jobs are served in the order of arrival.
            let soonest = now + policy.work + policy.work / 4;
            let shed = policy.guards.deadlines && self.due(job.id).is_some_and(|by| by <= soonest);
            let spent = policy.budget.is_some_and(|budget| job.attempt() >= budget);
            let moved = |execution, to, abort| Event::Moved { execution, to, abort, at: now };
            match latest.filter(|e| !e.status.is_final()) {
                // The effect is applied, so the execution only has to be marked as done.
                Some(e) if e.status == Status::Committed && (shed || spent) => {
                    events.push(moved(e.id, Status::Done, None));
                    continue;
                }
                Some(e) if shed || spent => events.push(moved(e.id, Status::Aborted, Some(Abort::Expired))),
                _ => {}
            }
            if shed && !spent {
                next += 1;
                let execution = ExecutionId(next);
                let owner = SHED.to_string();
                events.push(Event::Leased { execution, job: job.id, owner, at: now, expires_at: now });
                events.push(moved(execution, Status::Aborted, Some(Abort::Shed)));
            }
        }
        events
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tumult_invariants::JobId;

    use super::super::super::JobState;
    use super::super::{Backoff, Guards};
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    struct Queue {
        jobs: Jobs,
        policy: Policy,
        now: Stamp,
    }

    impl Queue {
        fn new(guards: Guards, budget: Option<u32>) -> Self {
            let policy = Policy { lease: SECOND, guards, budget, ..Policy::default() };
            let mut jobs = Jobs::default();
            let (job, event) = jobs.submit("a", &[], Stamp(0));
            jobs.apply(&event.expect("the job is new"), &policy);
            jobs.apply(&Event::Due { job, by: Stamp(0) + 5 * SECOND }, &policy);
            Self { jobs, policy, now: Stamp(0) }
        }

        fn lease(&mut self) -> Option<ExecutionId> {
            let (execution, event) = self.jobs.lease("A", self.now, &self.policy).ok()?;
            self.jobs.apply(&event, &self.policy);
            Some(execution)
        }

        fn retire(&mut self) -> usize {
            let events = self.jobs.retired(self.now, &self.policy);
            for event in &events {
                self.jobs.apply(event, &self.policy);
            }
            events.len()
        }

        fn state(&self) -> JobState {
            self.jobs.state(JobId(1), &self.policy).expect("the job exists")
        }

        fn after(&mut self, duration: Duration) {
            self.now = self.now + duration;
        }
    }

    #[test]
    fn job_whose_workers_crash_is_dead_lettered_after_its_last_attempt() {
        let mut q = Queue::new(Guards::default(), Some(2));
        for _ in 0..2 {
            assert!(q.lease().is_some());
            assert_eq!(q.retire(), 0, "the lease is still valid");
            q.after(SECOND);
        }
        assert_eq!((q.retire(), q.state(), q.jobs.open()), (1, JobState::DeadLettered, 0));
        let mut without = Queue::new(Guards::default(), None);
        for _ in 0..9 {
            assert!(without.lease().is_some());
            without.after(SECOND);
            assert_eq!(without.retire(), 0);
        }
    }

    #[test]
    fn job_that_would_miss_its_deadline_is_dropped_unless_leased_or_committed() {
        let guards = Guards { deadlines: true, ..Guards::default() };
        let mut q = Queue::new(guards.clone(), None);
        q.after(SECOND * 17 / 4);
        assert_eq!((q.retire(), q.state()), (0, JobState::Pending), "the job can still meet its deadline");
        q.after(SECOND / 4);
        assert_eq!((q.retire(), q.state()), (2, JobState::DeadLettered));
        let mut q = Queue::new(guards.clone(), None);
        q.after(4 * SECOND);
        q.lease();
        q.after(SECOND * 3 / 4);
        assert_eq!((q.retire(), q.state()), (0, JobState::Running), "the job is leased");
        q.after(SECOND / 4);
        assert_eq!((q.retire(), q.state()), (3, JobState::DeadLettered), "the lease has expired");
        let mut q = Queue::new(guards, None);
        let execution = q.lease().unwrap();
        for to in [Status::InProgress, Status::Committed] {
            let event = q.jobs.progress(execution, to, q.now, &q.policy).unwrap().unwrap();
            q.jobs.apply(&event, &q.policy);
        }
        q.after(9 * SECOND);
        assert_eq!((q.retire(), q.state()), (1, JobState::Succeeded));
    }

    #[test]
    fn job_stays_leased_without_lease_expiry() {
        let mut q = Queue::new(Guards { lease_expiry: false, ..Guards::default() }, Some(1));
        q.lease();
        q.after(1000 * SECOND);
        assert_eq!((q.lease(), q.retire()), (None, 0));
    }

    #[test]
    fn failed_job_waits_for_its_backoff() {
        let backoff = Backoff { first: SECOND / 10, longest: SECOND };
        let mut q = Queue::new(Guards { backoff: Some(backoff), ..Guards::default() }, None);
        let execution = q.lease().unwrap();
        let event = q.jobs.progress(execution, Status::Aborted, q.now, &q.policy).unwrap().unwrap();
        q.jobs.apply(&event, &q.policy);
        q.after(SECOND / 25);
        assert_eq!(q.lease(), None, "the wait is at least half of the backoff");
        q.after(SECOND / 10);
        assert!(q.lease().is_some());
    }
}
