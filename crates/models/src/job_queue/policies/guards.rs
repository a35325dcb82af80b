//! The settings of the policies that keep the queue available, and the builder methods for them.

use std::time::Duration;

use super::super::JobQueue;
use super::{Backoff, Breaker, RetryBudget};

/// Policies that keep the queue available under load and failures. By default only the lease expiry is enabled.
#[derive(Clone, Debug, PartialEq)]
pub struct Guards {
    /// Whether leases expire. Default: yes.
    pub lease_expiry: bool,
    /// The wait after a failed attempt at a job, and between two tries of a worker's call. Default: a job waits until
    /// its lease has expired, a worker does not wait.
    pub backoff: Option<Backoff>,
    /// The limit on retried calls. Default: no limit.
    pub retry_budget: Option<RetryBudget>,
    /// The circuit breaker for calls to the ledger. Default: none.
    pub breaker: Option<Breaker>,
    /// The maximum number of open jobs in the store. Default: no limit.
    pub admission: Option<usize>,
    /// Whether a job carries its client's deadline and is not started after it. Default: no.
    pub deadlines: bool,
    /// The maximum number of waiting requests in each lane of the queue. Default: no limit.
    pub inbox: Option<usize>,
    /// The channel of control traffic. Default: shared with all other traffic.
    pub control: Control,
    /// The heartbeats of the workers. Default: none.
    pub heartbeats: Option<Heartbeats>,
}

/// The channel by which heartbeats and lease requests reach the queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Control {
    /// In one lane with all other requests, in the order of arrival.
    #[default]
    Shared,
    /// In a separate lane, which is served first.
    Priority,
    /// On a separate port, served by a separate task.
    Separate,
}

/// Workers regularly report that they are alive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Heartbeats {
    /// The interval between two heartbeats.
    pub every: Duration,
    /// The time after the last heartbeat at which the queue declares a worker dead. It gets no job until its next
    /// heartbeat.
    pub dead_after: Duration,
}

impl Default for Guards {
    fn default() -> Self {
        Self {
            lease_expiry: true,
            backoff: None,
            retry_budget: None,
            breaker: None,
            admission: None,
            deadlines: false,
            inbox: None,
            control: Control::Shared,
            heartbeats: None,
        }
    }
}

impl JobQueue {
    /// Sets whether leases expire. Without it, a job whose worker crashed is never reassigned.
    pub fn lease_expiry(mut self, on: bool) -> Self {
        self.policy.guards.lease_expiry = on;
        self
    }

    /// Sets the maximum number of attempts at a job. After the last one the job is dead-lettered.
    pub fn budget(mut self, attempts: Option<u32>) -> Self {
        self.policy.budget = attempts;
        self
    }

    /// Sets an exponential backoff with jitter for retried jobs and retried calls.
    pub fn backoff(mut self, backoff: Option<Backoff>) -> Self {
        self.policy.guards.backoff = backoff;
        self
    }

    /// Sets the budget for retried calls.
    pub fn retry_budget(mut self, budget: Option<RetryBudget>) -> Self {
        self.policy.guards.retry_budget = budget;
        self
    }

    /// Sets the circuit breaker that each worker uses for its calls to the ledger.
    pub fn breaker(mut self, breaker: Option<Breaker>) -> Self {
        self.policy.guards.breaker = breaker;
        self
    }

    /// Sets the maximum number of open jobs in the store; further jobs are rejected.
    pub fn admission(mut self, room: Option<usize>) -> Self {
        self.policy.guards.admission = room;
        self
    }

    /// Sets whether a job carries its client's deadline and is dropped after it.
    pub fn deadlines(mut self, on: bool) -> Self {
        self.policy.guards.deadlines = on;
        self
    }

    /// Sets the maximum number of waiting requests in each lane of the queue; further requests are rejected.
    pub fn inbox(mut self, room: Option<usize>) -> Self {
        self.policy.guards.inbox = room;
        self
    }

    /// Sets the channel of heartbeats and lease requests.
    pub fn control(mut self, control: Control) -> Self {
        self.policy.guards.control = control;
        self
    }

    /// Makes workers send heartbeats at the interval `every`. A worker is declared dead if none arrives for the time
    /// `dead_after`.
    pub fn heartbeats(mut self, every: Duration, dead_after: Duration) -> Self {
        self.policy.guards.heartbeats = Some(Heartbeats { every, dead_after });
        self
    }
}
