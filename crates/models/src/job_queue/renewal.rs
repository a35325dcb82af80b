//! Renewal of leases during the work on a job, and the early return of a lease.
//!
//! With renewal through the queue, a lease lasts as long as its worker reaches the queue. It is thus also renewed for a
//! worker that is alive but can never report its result to the store. With renewal at the store, the worker itself
//! renews the lease of one execution, so the lease lasts only as long as the worker can use it.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use tumult_invariants::{ExecutionId, Status};
use tumult_sim::Process;
use tumult_sim::net::rpc::Client;
use tumult_sim::task::{JoinHandle, spawn};
use tumult_sim::time::sleep;

use super::lease_time::Held;
use super::messages::{PORT, QueueReply, QueueRequest, StoreReply, StoreRequest};
use super::{Abort, Event, Execution, Jobs, Policy, Refusal, Stamp};

/// Timeout of a call to the store or to the queue.
const DEADLINE: Duration = Duration::from_millis(100);
/// The time for which a worker gets no other job after it has returned one.
pub(super) const ASIDE: Duration = Duration::from_secs(5);

/// The way in which leases are renewed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Renewal {
    /// Leases are not renewed: the work must be shorter than the lease.
    #[default]
    Never,
    /// The queue renews all leases of each worker that it hears from.
    ByQueue,
    /// The store renews the lease of one execution when its worker asks for it.
    ByStore,
}

/// The worker's renewal task with [`Renewal::ByQueue`]: reports to the queue for as long as the process runs.
pub(super) async fn heard_of(worker: String, queue: Process, every: Duration) -> io::Result<()> {
    let queue = Client::<QueueRequest, QueueReply>::connect((queue, PORT)).await?;
    loop {
        sleep(every).await;
        // A late or lost answer does not matter: the next request follows.
        let _ = queue.call(&QueueRequest::Renew { worker: worker.clone() }, DEADLINE).await;
    }
}

/// The worker's renewal task with [`Renewal::ByStore`]. It ends with the attempt.
pub(super) struct Renewing(JoinHandle<()>);

impl Drop for Renewing {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Renewing {
    pub(super) fn begins(
        store: Client<StoreRequest, StoreReply>,
        execution: ExecutionId,
        every: Duration,
        held: Rc<Cell<Held>>,
    ) -> Self {
        Self(spawn(async move {
            loop {
                sleep(every).await;
                let asked = held.get().anew();
                match store.call(&StoreRequest::Renew { execution }, DEADLINE).await {
                    Ok(StoreReply::Renewed(until)) => held.set(asked.renewed(until)),
                    Ok(_) => return,
                    Err(_) => {}
                }
            }
        }))
    }
}

/// Returns the end of a lease that starts or is renewed now.
pub(super) fn over_at(now: Stamp, policy: &Policy) -> Stamp {
    now + policy.lease + policy.store.drift_margin
}

impl Jobs {
    /// Decides the renewal of an execution's lease.
    ///
    /// # Errors
    /// Returns a [`Refusal`] if the execution is not the job's latest, or has ended.
    pub fn renew(&self, execution: ExecutionId, now: Stamp, policy: &Policy) -> Result<Event, Refusal> {
        let e = self.current(execution)?;
        if e.status.is_final() {
            return Err(Refusal::Undeclared { from: e.status, to: e.status });
        }
        Ok(Event::LeaseEnds { execution, at: over_at(now, policy) })
    }

    /// Decides the renewal of all leases of a worker that have not expired.
    pub fn renew_all(&self, worker: &str, now: Stamp, policy: &Policy) -> Vec<Event> {
        let mine = |e: &&Execution| e.lease_owner == worker && !e.status.is_final() && e.lease_expires_at > now;
        let renewed = |e: &Execution| Event::LeaseEnds { execution: e.id, at: over_at(now, policy) };
        self.latest_of_open().filter(mine).map(renewed).collect()
    }

    /// Decides the return of a job that its worker could not do. The execution is aborted and its lease ends, so that
    /// the job is available immediately. Committed executions cannot be returned.
    ///
    /// # Errors
    /// Returns a [`Refusal`] if the lease is not the job's latest, or the execution has committed.
    pub fn hand_back(&self, execution: ExecutionId, now: Stamp, date: Stamp) -> Result<Vec<Event>, Refusal> {
        let e = self.current(execution)?;
        if matches!(e.status, Status::Committed | Status::Done) {
            return Err(Refusal::Undeclared { from: e.status, to: Status::Aborted });
        }
        let aborted = e.status.may_become(Status::Aborted).then_some(Event::Moved {
            execution,
            to: Status::Aborted,
            abort: Some(Abort::Failed),
            at: date,
        });
        let over = (e.lease_expires_at > now).then_some(Event::LeaseEnds { execution, at: now });
        Ok(aborted.into_iter().chain(over).collect())
    }

    /// Returns the execution if it is the latest of its job.
    fn current(&self, execution: ExecutionId) -> Result<&Execution, Refusal> {
        let e = self.execution(execution).ok_or(Refusal::Unknown)?;
        match self.job(e.job).and_then(super::Job::latest) {
            Some(latest) if latest != execution => Err(Refusal::Superseded(latest)),
            _ => Ok(e),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// Returns a queue with one job, leased to A from 0 for one second.
    fn leased() -> (Jobs, Policy, ExecutionId) {
        let policy = Policy { lease: SECOND, ..Policy::default() };
        let mut jobs = Jobs::default();
        jobs.apply(&jobs.submit("a", &[], Stamp(0)).1.unwrap(), &policy);
        let (execution, event) = jobs.lease("A", Stamp(0), &policy).unwrap();
        jobs.apply(&event, &policy);
        (jobs, policy, execution)
    }

    fn is_leasable(jobs: &Jobs, now: Stamp, policy: &Policy) -> bool {
        jobs.lease("B", now, policy).is_ok()
    }

    #[test]
    fn renewed_lease_lasts_from_the_time_of_its_renewal() {
        let (end, half) = (Stamp(0) + SECOND, Stamp(0) + SECOND / 2);
        let (mut jobs, policy, execution) = leased();
        assert!(is_leasable(&jobs, end, &policy));
        jobs.apply(&jobs.renew(execution, half, &policy).unwrap(), &policy);
        assert!(!is_leasable(&jobs, end, &policy) && is_leasable(&jobs, half + SECOND, &policy));

        let (mut jobs, policy, _) = leased();
        assert_eq!(jobs.renew_all("B", half, &policy), []);
        assert_eq!(jobs.renew_all("A", end, &policy), [], "the lease has expired");
        for event in jobs.renew_all("A", half, &policy) {
            jobs.apply(&event, &policy);
        }
        assert!(!is_leasable(&jobs, end, &policy) && is_leasable(&jobs, half + SECOND, &policy));
    }

    #[test]
    fn only_the_holder_can_return_a_lease_and_the_job_is_available_immediately() {
        let now = Stamp(7);
        let (mut jobs, policy, execution) = leased();
        for event in jobs.hand_back(execution, now, now).unwrap() {
            jobs.apply(&event, &policy);
        }
        assert_eq!(jobs.execution(execution).unwrap().status, Status::Aborted);
        let (next, event) = jobs.lease("B", now, &policy).unwrap();
        jobs.apply(&event, &policy);
        assert_eq!(jobs.hand_back(execution, now, now), Err(Refusal::Superseded(next)));
        assert_eq!(jobs.renew(execution, now, &policy), Err(Refusal::Superseded(next)));
        assert_eq!(jobs.renew(ExecutionId(9), now, &policy), Err(Refusal::Unknown));
    }

    #[test]
    fn committed_job_cannot_be_returned() {
        let (mut jobs, policy, execution) = leased();
        for to in [Status::InProgress, Status::Committed] {
            jobs.apply(&jobs.progress(execution, to, Stamp(1), &policy).unwrap().unwrap(), &policy);
        }
        assert!(jobs.hand_back(execution, Stamp(2), Stamp(2)).is_err());
    }
}
