//! The state of the queue as a plain state machine, with separate decisions and changes.
//!
//! A decision only reads the state. It returns the events that follow from a request, or the reason for its rejection.
//! The store applies events after they are in the log; replaying the log applies them again with the same result.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_invariants::{ExecutionId, JobId, Status};

use super::outbox::Outbox;
use super::renewal::over_at;
use super::{Abort, Event, Execution, Job, JobState, Outgoing, Policy, Stamp};

/// The reason for which a request was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Refusal {
    /// The execution does not exist.
    Unknown,
    /// The execution's status has no declared transition to the requested one.
    Undeclared {
        /// The execution's current status.
        from: Status,
        /// The requested status.
        to: Status,
    },
    /// The job was leased again: this execution holds the valid lease.
    Superseded(ExecutionId),
    /// The log is full, or the disk has failed.
    Unavailable,
    /// The queue is at its capacity limit. A client may retry later.
    Overloaded,
}

/// The result of a reconciliation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reconciled {
    /// Executions that changed from COMMITTED to DONE.
    pub finished: Vec<ExecutionId>,
    /// Executions that were ABORTED because their lease had expired before they committed.
    pub aborted: Vec<ExecutionId>,
}

/// All jobs and executions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Jobs {
    by_id: BTreeMap<JobId, Job>,
    by_key: BTreeMap<String, JobId>,
    executions: BTreeMap<ExecutionId, Execution>,
    /// Jobs that are not in a final state, oldest first.
    open: BTreeSet<JobId>,
    outbox: Outbox,
    /// The deadlines of the jobs whose clients set one.
    due: BTreeMap<JobId, Stamp>,
    /// The highest IDs so far. They outlast deleted jobs, so that no ID is used twice.
    last_job: JobId,
    last_execution: ExecutionId,
    /// The start of the latest lease.
    latest_lease: Stamp,
}

impl Jobs {
    /// Returns the state of a job.
    pub fn state(&self, job: JobId, policy: &Policy) -> Option<JobState> {
        let job = self.by_id.get(&job)?;
        Some(JobState::of(job.executions.iter().filter_map(|e| self.executions.get(e)), policy.budget))
    }

    /// Returns the job with this key.
    pub fn by_key(&self, key: &str) -> Option<&Job> {
        self.by_id.get(self.by_key.get(key)?)
    }

    /// Returns the job with this ID.
    pub fn job(&self, id: JobId) -> Option<&Job> {
        self.by_id.get(&id)
    }

    /// Returns the execution with this ID.
    pub fn execution(&self, id: ExecutionId) -> Option<&Execution> {
        self.executions.get(&id)
    }

    /// Returns all executions, oldest first.
    pub fn executions(&self) -> impl Iterator<Item = &Execution> {
        self.executions.values()
    }

    /// Returns all jobs, oldest first, each with a flag that tells whether it is completed.
    pub fn completions(&self) -> impl Iterator<Item = (JobId, bool)> {
        self.by_id.values().map(|job| (job.id, self.is_done(job)))
    }

    fn is_done(&self, job: &Job) -> bool {
        job.executions.iter().any(|e| self.executions[e].status == Status::Done)
    }

    /// Returns the number of jobs that are not in a final state.
    pub fn open(&self) -> usize {
        self.open.len()
    }

    /// Returns the effects that wait for delivery.
    pub(super) fn outbox(&self) -> &Outbox {
        &self.outbox
    }

    /// Returns the start of the latest lease.
    pub(super) fn latest_lease(&self) -> Stamp {
        self.latest_lease
    }

    /// Returns the job that was accepted last.
    pub(super) fn last_job(&self) -> JobId {
        self.last_job
    }

    /// Returns the execution that started last.
    pub(super) fn last_execution(&self) -> ExecutionId {
        self.last_execution
    }

    /// Returns the latest execution of each job that is not in a final state.
    pub(super) fn latest_of_open(&self) -> impl Iterator<Item = &Execution> {
        self.open.iter().filter_map(|id| self.executions.get(&self.by_id[id].latest()?))
    }

    /// Returns whether an execution of the job has committed.
    pub fn is_committed(&self, job: JobId) -> bool {
        let committed = |e| matches!(self.executions[&e].status, Status::Committed | Status::Done);
        self.by_id.get(&job).is_some_and(|job| job.executions.iter().copied().any(committed))
    }

    /// Returns whether the job or execution of an event exists, so that the event can be [applied](Self::apply).
    pub fn fits(&self, event: &Event) -> bool {
        match event {
            Event::Accepted { .. } | Event::Queued(_) | Event::Delivered { .. } | Event::Forgotten { .. } => true,
            Event::Leased { job, .. } | Event::Due { job, .. } => self.by_id.contains_key(job),
            Event::Moved { execution, .. } | Event::LeaseEnds { execution, .. } => {
                self.executions.contains_key(execution)
            }
        }
    }

    /// Returns the jobs that are not in a final state, oldest first.
    pub fn open_jobs(&self) -> impl Iterator<Item = &Job> {
        self.open.iter().filter_map(|id| self.by_id.get(id))
    }

    /// Returns the job's deadline, if its client set one.
    pub fn due(&self, job: JobId) -> Option<Stamp> {
        self.due.get(&job).copied()
    }

    // ---- deciding

    /// Decides a submission. A known key returns the existing job without an event.
    pub fn submit(&self, key: &str, payload: &[u8], now: Stamp) -> (JobId, Option<Event>) {
        if let Some(job) = self.by_key.get(key) {
            return (*job, None);
        }
        let job = JobId(1 + self.last_job.0);
        (job, Some(Event::Accepted { job, key: key.to_string(), payload: payload.to_vec(), at: now }))
    }

    /// Leases the oldest available job to `owner`. A job is available if it is not in a final state, and was never
    /// leased or its latest lease has expired.
    ///
    /// # Errors
    /// Returns the time until the next lease expires if no job is available, or `None` if no lease will expire.
    pub fn lease(&self, owner: &str, now: Stamp, policy: &Policy) -> Result<(ExecutionId, Event), Option<Duration>> {
        let mut soonest: Option<Duration> = None;
        for id in &self.open {
            let expires_at = self.by_id[id].latest().map(|e| policy.leasable_at(&self.executions[&e]));
            if let Some(at) = expires_at.filter(|at| *at > now) {
                soonest = Some(soonest.map_or(at.since(now), |s| s.min(at.since(now))));
                continue;
            }
            let execution = ExecutionId(1 + self.last_execution.0);
            let (owner, expires_at) = (owner.to_string(), over_at(now, policy));
            return Ok((execution, Event::Leased { execution, job: *id, owner, at: now, expires_at }));
        }
        Err(soonest)
    }

    /// Decides a change of an execution's status at its worker's request. A repeated request returns no event.
    ///
    /// # Errors
    /// Returns a [`Refusal`] if the execution is unknown, its lease is not the job's latest, or the transition is not
    /// declared.
    pub fn progress(
        &self,
        execution: ExecutionId,
        to: Status,
        now: Stamp,
        policy: &Policy,
    ) -> Result<Option<Event>, Refusal> {
        let e = self.executions.get(&execution).ok_or(Refusal::Unknown)?;
        if e.status == to {
            return Ok(None);
        }
        let latest = self.by_id[&e.job].latest().unwrap_or(execution);
        if policy.fencing && latest != execution {
            return Err(Refusal::Superseded(latest));
        }
        if policy.transition_check && !e.status.may_become(to) {
            return Err(Refusal::Undeclared { from: e.status, to });
        }
        let abort = (to == Status::Aborted).then_some(Abort::Failed);
        Ok(Some(Event::Moved { execution, to, abort, at: now }))
    }

    /// Returns the effect that belongs to the transaction of `event`, if the store has an outbox and the event commits
    /// an execution. With recorded keys a job has one effect, otherwise one for each commit.
    pub fn effect(&self, event: &Event, policy: &Policy) -> Option<Event> {
        let Event::Moved { execution, to: Status::Committed, .. } = event else { return None };
        let job = self.by_id.get(&self.executions.get(execution)?.job)?;
        if !policy.store.outbox || (policy.store.recorded_keys && self.is_committed(job.id)) {
            return None;
        }
        let (key, payload) = (job.key.clone(), job.payload.clone());
        Some(Event::Queued(Outgoing { number: self.outbox.next_number(), execution: *execution, key, payload }))
    }

    /// Decides a reconciliation. It finishes all COMMITTED executions, then aborts those whose lease expired before
    /// they committed; this opens their jobs again unless another execution has committed.
    pub fn reconcile(&self, now: Stamp) -> (Reconciled, Vec<Event>) {
        let ids = |pick: &dyn Fn(&Execution) -> bool| -> Vec<ExecutionId> {
            self.executions.values().filter(|e| pick(e)).map(|e| e.id).collect()
        };
        let finished = ids(&|e| e.status == Status::Committed);
        let aborted = ids(&|e| e.status.may_become(Status::Aborted) && e.lease_expires_at <= now);
        let moved = |execution: &ExecutionId, to, abort| Event::Moved { execution: *execution, to, abort, at: now };
        let events = finished
            .iter()
            .map(|e| moved(e, Status::Done, None))
            .chain(aborted.iter().map(|e| moved(e, Status::Aborted, Some(Abort::Expired))))
            .collect();
        (Reconciled { finished, aborted }, events)
    }

    // ---- applying

    /// Applies an event to the state.
    ///
    /// # Panics
    /// Panics if the event's job or execution does not exist: the log does not belong to this queue.
    pub fn apply(&mut self, event: &Event, policy: &Policy) {
        let job = match event {
            Event::Accepted { job, key, payload, at } => {
                let (key, payload) = (key.clone(), payload.clone());
                self.last_job = self.last_job.max(*job);
                self.by_key.insert(key.clone(), *job);
                let accepted = Job { id: *job, key, payload, executions: vec![], created_at: *at, updated_at: *at };
                self.by_id.insert(*job, accepted);
                *job
            }
            Event::Leased { execution, job, owner, at, expires_at } => {
                let j = self.by_id.get_mut(job).expect("a leased job was accepted before");
                j.executions.push(*execution);
                j.updated_at = *at;
                let e = Execution {
                    id: *execution,
                    job: *job,
                    attempt: j.attempt(),
                    lease_owner: owner.clone(),
                    lease_expires_at: *expires_at,
                    status: Status::Leased,
                    abort: None,
                    started_at: *at,
                    finished_at: None,
                };
                self.executions.insert(*execution, e);
                self.last_execution = self.last_execution.max(*execution);
                self.latest_lease = self.latest_lease.max(*at);
                *job
            }
            Event::Moved { execution, to, abort, at } => {
                let e = self.executions.get_mut(execution).expect("a moved execution was leased before");
                e.status = *to;
                e.abort = *abort;
                e.finished_at = to.is_final().then_some(*at);
                self.by_id.get_mut(&e.job).expect("the job of an execution exists").updated_at = *at;
                e.job
            }
            Event::LeaseEnds { execution, at } => {
                let e = self.executions.get_mut(execution).expect("an execution with a lease exists");
                e.lease_expires_at = *at;
                e.job
            }
            Event::Forgotten { jobs, executions } => return self.forget(jobs, executions),
            Event::Queued(outgoing) => return self.outbox.add(outgoing),
            Event::Delivered { number, .. } => return self.outbox.delivered(*number),
            Event::Due { job, by } => {
                self.due.insert(*job, *by);
                *job
            }
        };
        if self.state(job, policy).is_some_and(JobState::is_final) {
            self.open.remove(&job);
        } else {
            self.open.insert(job);
        }
    }

    fn forget(&mut self, jobs: &[JobId], executions: &[ExecutionId]) {
        for id in jobs {
            if let Some(job) = self.by_id.remove(id) {
                self.by_key.remove(&job.key);
            }
            self.open.remove(id);
            self.due.remove(id);
        }
        for id in executions {
            self.executions.remove(id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// A queue with a lease of one second and a clock that the test sets.
    struct Queue {
        jobs: Jobs,
        policy: Policy,
        now: Stamp,
    }

    impl Queue {
        fn new() -> Self {
            Self { jobs: Jobs::default(), policy: Policy { lease: SECOND, ..Policy::default() }, now: Stamp(0) }
        }

        fn submit(&mut self, key: &str) -> JobId {
            let (job, event) = self.jobs.submit(key, &[], self.now);
            self.jobs.apply(&event.expect("the request is new"), &self.policy);
            job
        }

        fn lease(&mut self) -> ExecutionId {
            let (execution, event) = self.jobs.lease("A", self.now, &self.policy).expect("a job is available");
            self.jobs.apply(&event, &self.policy);
            execution
        }

        fn progress(&mut self, execution: ExecutionId, steps: &[Status]) {
            for to in steps {
                let event = self.jobs.progress(execution, *to, self.now, &self.policy);
                let event = event.expect("the transition is permitted").expect("the request is new");
                self.jobs.apply(&event, &self.policy);
            }
        }

        fn reconcile(&mut self) -> Reconciled {
            let (reconciled, events) = self.jobs.reconcile(self.now);
            for event in events {
                self.jobs.apply(&event, &self.policy);
            }
            reconciled
        }

        fn state(&self, job: JobId) -> JobState {
            self.jobs.state(job, &self.policy).expect("the job exists")
        }
    }

    #[test]
    fn jobs_are_leased_in_order_and_again_after_their_lease_expires() {
        let mut q = Queue::new();
        let (first, second) = (q.submit("a"), q.submit("b"));
        let (one, two) = (q.lease(), q.lease());
        assert_eq!([one, two].map(|e| q.jobs.execution(e).unwrap().job), [first, second]);
        q.now = q.now + SECOND / 4;
        assert_eq!(q.jobs.lease("B", q.now, &q.policy), Err(Some(SECOND * 3 / 4)));
        q.now = Stamp(0) + SECOND;
        let again = q.lease();
        assert_eq!(q.jobs.execution(again).map(|e| (e.job, e.attempt)), Some((first, 2)), "the end is exclusive");
    }

    #[test]
    fn reconciliation_finishes_committed_executions_and_aborts_expired_ones() {
        use Status::{Committed, InProgress};
        let mut q = Queue::new();
        let jobs = ["committed", "begun", "leased", "fresh"].map(|key| q.submit(key));
        let [committed, begun, leased] = [q.lease(), q.lease(), q.lease()];
        q.progress(committed, &[InProgress, Committed]);
        q.progress(begun, &[InProgress]);
        q.now = q.now + SECOND;
        assert_eq!(q.jobs.lease("B", Stamp(0) + SECOND / 2, &q.policy).map(|(e, _)| e), Ok(ExecutionId(4)), "`fresh`");
        assert_eq!(q.reconcile(), Reconciled { finished: vec![committed], aborted: vec![begun, leased] });
        assert_eq!(
            jobs.map(|job| q.state(job)),
            [JobState::Succeeded, JobState::Pending, JobState::Pending, JobState::Pending]
        );
        assert_eq!(q.jobs.open(), 3);
        assert_eq!(q.reconcile(), Reconciled::default(), "a second reconciliation changes nothing");
    }

    #[test]
    fn reconciliation_keeps_valid_leases() {
        let mut q = Queue::new();
        let job = q.submit("a");
        q.lease();
        q.now = q.now + SECOND / 2;
        assert_eq!(q.reconcile(), Reconciled::default());
        assert_eq!(q.state(job), JobState::Running);
    }

    #[test]
    fn failing_job_is_dead_lettered_after_its_last_permitted_attempt() {
        let mut q = Queue::new();
        q.policy.budget = Some(2);
        let job = q.submit("a");
        for state in [JobState::Failed, JobState::DeadLettered] {
            let execution = q.lease();
            q.progress(execution, &[Status::Aborted]);
            assert_eq!(q.state(job), state);
            q.now = q.now + SECOND;
        }
        assert_eq!(q.jobs.lease("A", q.now, &q.policy), Err(None));
    }
}
