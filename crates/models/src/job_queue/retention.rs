//! Deletion of completed jobs when the store takes a snapshot.
//!
//! A client that submits a deleted job again would have it done twice. The store therefore keeps as many recent jobs as
//! clients may submit late, and it keeps dead-lettered jobs until an operator has looked at them.

use std::io;

use tumult_invariants::{ExecutionId, JobId, Status};
use tumult_sim::net::encode;

use super::store::Open;
use super::{Abort, Event, Jobs, Stamp};

/// The settings of snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checkpoints {
    /// The number of log frames after which the store takes a snapshot.
    pub every: u64,
    /// The number of most recent jobs that are kept, completed or not.
    pub keep: u64,
}

impl Jobs {
    /// Returns the events that delete completed jobs, except for the `keep` most recent ones. Executions of these jobs
    /// that are still open are ended first.
    pub fn forgets(&self, keep: u64, now: Stamp) -> Vec<Event> {
        let last = self.last_job().0;
        let done = self.completions().take_while(|(job, _)| job.0 + keep <= last).filter(|(_, done)| *done);
        let jobs: Vec<JobId> = done.map(|(job, _)| job).collect();
        if jobs.is_empty() {
            return vec![];
        }
        let of = |job: &JobId| self.job(*job).map_or_default(|job| job.executions.clone());
        let executions: Vec<ExecutionId> = jobs.iter().flat_map(of).collect();
        let open = executions.iter().filter_map(|e| self.execution(*e)).filter(|e| !e.status.is_final());
        let mut events: Vec<Event> = open
            .map(|e| {
                let done = e.status == Status::Committed;
                let (to, abort) = if done { (Status::Done, None) } else { (Status::Aborted, Some(Abort::Expired)) };
                Event::Moved { execution: e.id, to, abort, at: now }
            })
            .collect();
        events.push(Event::Forgotten { jobs, executions });
        events
    }

    /// Returns the shortest sequence of events that leads to this state, as far as replicas store it.
    pub(super) fn history(&self) -> Vec<Event> {
        let mut events = vec![];
        for job in self.completions().filter_map(|(job, _)| self.job(job)) {
            let (key, payload) = (job.key.clone(), job.payload.clone());
            events.push(Event::Accepted { job: job.id, key, payload, at: job.created_at });
        }
        for e in self.executions() {
            let (execution, job, owner) = (e.id, e.job, e.lease_owner.clone());
            events.push(Event::Leased { execution, job, owner, at: e.started_at, expires_at: e.lease_expires_at });
            if e.status != Status::Leased {
                let at = e.finished_at.unwrap_or(e.started_at);
                events.push(Event::Moved { execution, to: e.status, abort: e.abort, at });
            }
        }
        events.extend(self.outbox().waiting().cloned().map(Event::Queued));
        events
    }
}

impl Open<'_> {
    /// Takes a snapshot if the log is long enough.
    pub(super) async fn checkpoints(&mut self) -> io::Result<()> {
        let Some(Checkpoints { every, keep }) = self.store.policy.store.checkpoints else { return Ok(()) };
        if self.wal.length() < every {
            return Ok(());
        }
        self.commit(&self.jobs.forgets(keep, Stamp::now())).await?;
        let state = encode(&(self.records, &self.jobs))?;
        self.store.seen.log.update(|log| log.snapshots(crc32fast::hash(&state)));
        self.wal.begins_with(state).await?;
        if let Some(shipping) = &mut self.shipping {
            shipping.snapshot(self.records, &self.jobs);
        }
        Ok(())
    }
}
