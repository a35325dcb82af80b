//! Jobs and their executions. Executions are the source of truth: a job's state is a projection of them.

use std::fmt;

use serde::{Deserialize, Serialize};
use tumult_invariants::{ExecutionId, JobId, Status};

use super::Stamp;

/// A unit of work that a client wants done exactly once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Job {
    /// The job's ID.
    pub id: JobId,
    /// The client's name for the job. Two submissions with the same key are one job, and the key also identifies the
    /// job's effect.
    pub key: String,
    /// The job's payload.
    pub payload: Vec<u8>,
    /// The job's executions, oldest first.
    pub executions: Vec<ExecutionId>,
    /// The time of acceptance.
    pub created_at: Stamp,
    /// The time of the last change of the job or of one of its executions.
    pub updated_at: Stamp,
}

impl Job {
    /// Returns the number of attempts so far.
    pub fn attempt(&self) -> u32 {
        self.executions.len() as u32
    }

    /// Returns the latest execution, which holds or last held the lease.
    pub fn latest(&self) -> Option<ExecutionId> {
        self.executions.last().copied()
    }
}

/// One attempt at a job, with its lease and its result. Its ID is the fencing token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Execution {
    /// The execution's ID.
    pub id: ExecutionId,
    /// The job that is executed.
    pub job: JobId,
    /// The number of this attempt at the job, from 1.
    pub attempt: u32,
    /// The worker that holds the lease.
    pub lease_owner: String,
    /// The end of the lease, by the store's clock.
    pub lease_expires_at: Stamp,
    /// The execution's status.
    pub status: Status,
    /// The reason, if it was aborted.
    pub abort: Option<Abort>,
    /// The start of the lease.
    pub started_at: Stamp,
    /// The time at which it was done or aborted.
    pub finished_at: Option<Stamp>,
}

/// The reason for which an execution was aborted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Abort {
    /// The worker reported a failure or an unknown result.
    Failed,
    /// The lease had expired when the store was reconciled.
    Expired,
    /// The job's deadline had passed before the execution started.
    Shed,
}

/// The state of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum JobState {
    /// The job waits for its first attempt, or was opened again.
    Pending,
    /// An attempt is in progress.
    Running,
    /// The job is done.
    Succeeded,
    /// The last attempt failed; another one will follow.
    Failed,
    /// All permitted attempts failed, or the job's deadline had passed.
    DeadLettered,
}

impl JobState {
    /// Returns the state of a job with these executions, oldest first. `budget` is the maximum number of attempts.
    pub fn of<'a>(executions: impl IntoIterator<Item = &'a Execution>, budget: Option<u32>) -> Self {
        let (mut latest, mut attempts) = (None, 0);
        for execution in executions {
            if execution.status == Status::Done {
                return Self::Succeeded;
            }
            attempts += 1;
            latest = Some(execution);
        }
        let Some(latest) = latest else { return Self::Pending };
        match latest.abort {
            None => Self::Running,
            Some(Abort::Shed) => Self::DeadLettered,
            Some(_) if budget.is_some_and(|budget| attempts >= budget) => Self::DeadLettered,
            Some(Abort::Failed) => Self::Failed,
            Some(Abort::Expired) => Self::Pending,
        }
    }

    /// Returns whether the job can no longer change its state.
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Succeeded | Self::DeadLettered)
    }
}

impl fmt::Display for JobState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Pending => "PENDING",
            Self::Running => "RUNNING",
            Self::Succeeded => "SUCCEEDED",
            Self::Failed => "FAILED",
            Self::DeadLettered => "DEAD_LETTERED",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn execution(status: Status, abort: Option<Abort>) -> Execution {
        Execution {
            id: ExecutionId(1),
            job: JobId(1),
            attempt: 1,
            lease_owner: "A".into(),
            lease_expires_at: Stamp(1),
            status,
            abort,
            started_at: Stamp(0),
            finished_at: None,
        }
    }

    #[test]
    fn job_state_follows_from_its_executions() {
        let of = |executions: &[Execution], budget| JobState::of(executions, budget);
        let done = execution(Status::Done, None);
        let failed = execution(Status::Aborted, Some(Abort::Failed));
        let expired = execution(Status::Aborted, Some(Abort::Expired));
        assert_eq!(of(&[], None), JobState::Pending);
        for status in [Status::Leased, Status::InProgress, Status::Committed] {
            assert_eq!(of(&[failed.clone(), execution(status, None)], Some(2)), JobState::Running);
        }
        assert_eq!(of(&[done.clone(), expired.clone()], Some(1)), JobState::Succeeded);
        assert_eq!(of(&[expired.clone(), failed.clone()], Some(3)), JobState::Failed);
        assert_eq!(of(&[failed.clone(), expired.clone()], Some(3)), JobState::Pending);
        assert_eq!(of(&[failed.clone(), expired], Some(2)), JobState::DeadLettered);
        assert_eq!(of(&[failed], None), JobState::Failed);
        assert_eq!(of(&[execution(Status::Aborted, Some(Abort::Shed))], None), JobState::DeadLettered);
    }
}
