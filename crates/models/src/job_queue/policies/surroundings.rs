//! The environment of the queue, which no policy changes: the cost of requests, the clients' jobs, and the promised
//! bounds.

use std::time::Duration;

use tumult_invariants::Bounds;

use super::super::JobQueue;

/// The environment of the queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Surroundings {
    /// CPU time of the ledger for each request. Default: none.
    pub ledger_cost: Duration,
    /// CPU time of the queue for each request. Default: none.
    pub queue_cost: Duration,
    /// Keys of jobs whose work never ends. Their worker gives up when the lease expires. Default: none.
    pub poison: Vec<String>,
    /// The time within which a job must be done to count as goodput, from its submission. Default: 5 s.
    pub patience: Duration,
}

impl Default for Surroundings {
    fn default() -> Self {
        Self {
            ledger_cost: Duration::ZERO,
            queue_cost: Duration::ZERO,
            poison: vec![],
            patience: Duration::from_secs(5),
        }
    }
}

impl JobQueue {
    /// Sets the CPU time of the ledger for each request. The ledger serves requests one after the other.
    pub fn ledger_cost(mut self, cost: Duration) -> Self {
        self.policy.surroundings.ledger_cost = cost;
        self
    }

    /// Sets the CPU time of the queue for each request. With a cost, the queue serves requests one after the other.
    pub fn queue_cost(mut self, cost: Duration) -> Self {
        self.policy.surroundings.queue_cost = cost;
        self
    }

    /// Makes the jobs with these keys poison: their work never ends and occupies a worker for the whole lease.
    pub fn poison<'a>(mut self, keys: impl IntoIterator<Item = &'a str>) -> Self {
        self.policy.surroundings.poison = keys.into_iter().map(str::to_string).collect();
        self
    }

    /// Sets the time within which a job must be done to count as goodput, from its submission.
    pub fn patience(mut self, patience: Duration) -> Self {
        self.policy.surroundings.patience = patience;
        self
    }

    /// Sets the bounds that the queue promises. The invariants check them with and without the policies that keep them.
    pub fn bounds(mut self, bounds: Bounds) -> Self {
        self.bounds = bounds;
        self
    }
}
