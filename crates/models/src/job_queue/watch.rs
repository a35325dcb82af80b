//! Reports to the observers of liveness and load: events at the store, and a regular check for events that do not
//! happen.

use std::io;
use std::time::Duration;

use tumult_invariants::{AttemptHistory, JobId, Status};
use tumult_sim::fault::quiet_since;
use tumult_sim::task::spawn;
use tumult_sim::time::{now, sleep};

use super::policies::SHED;
use super::{Event, JobState, Jobs, Observers, Policy};

/// Interval of the checks, short compared with the bounds that they check.
const LOOK: Duration = Duration::from_millis(250);

/// Runs `ledger` together with a task that checks the observers regularly. Both are outside of the system.
pub(super) async fn beside(seen: Observers, ledger: impl Future<Output = io::Result<()>>) -> io::Result<()> {
    spawn(async move {
        loop {
            sleep(LOOK).await;
            // The observers are updated only if the check changes their state.
            if seen.ends.read(|e| e.is_due(now(), quiet_since())) {
                seen.ends.update(|e| e.looks(now(), quiet_since()));
            }
            if seen.control.read(|c| c.is_due(now())) {
                seen.control.update(|c| c.looks(now()));
            }
        }
    });
    ledger.await
}

impl Observers {
    /// Records that a client got the confirmation that its job is accepted.
    pub(super) fn accepted(&self, job: JobId) {
        self.work.update(|w| w.accepted(job));
        self.ends.update(|e| e.accepted(job, now()));
    }

    /// Records the jobs that had ended when the store read its log. An event that was written but not synced before a
    /// crash takes effect at this point, without an earlier report.
    pub(super) fn recovers(&self, jobs: &Jobs, policy: &Policy) {
        let ended = jobs.completions().map(|(job, _)| job);
        let ended = ended.filter(|job| jobs.state(*job, policy).is_some_and(JobState::is_final));
        self.ends.update(|e| ended.for_each(|job| e.ended(job)));
    }

    /// Records an event that has taken effect at the store.
    pub(super) fn happens(&self, event: &Event, jobs: &Jobs, policy: &Policy) {
        let job = match event {
            Event::Accepted { job, .. } => {
                self.attempts.update(AttemptHistory::accepts);
                *job
            }
            Event::Leased { job, owner, .. } => {
                if owner != SHED {
                    self.attempts.update(|a| a.attempts(*job));
                }
                return;
            }
            Event::Moved { execution, to, .. } if to.is_final() => {
                let Some(job) = jobs.execution(*execution).and_then(|e| jobs.job(e.job)) else { return };
                if *to == Status::Done {
                    self.goodput.update(|g| g.done(&job.key, now()));
                }
                job.id
            }
            Event::Forgotten { jobs, executions } => return self.forgets(jobs, executions),
            Event::Queued(_) | Event::Delivered { .. } => {
                let (items, bytes) = jobs.outbox().size();
                return self.backlog.update(|b| b.holds("the outbox", items, bytes));
            }
            _ => return,
        };
        if jobs.state(job, policy).is_some_and(JobState::is_final) {
            self.ends.update(|e| e.ended(job));
        }
        let bytes = jobs.open_jobs().map(|job| size_of_val(job) + job.key.len() + job.payload.len()).sum();
        self.backlog.update(|b| b.holds("the store", jobs.open(), bytes));
    }
}
