//! The settings of the queue. Each policy that protects an invariant can be removed, which shows that it is needed.

use std::time::Duration;

use super::{Guards, StorePolicy, Surroundings};

/// The settings of a queue.
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "each one is a separate policy that can be removed")]
pub struct Policy {
    /// The duration of a worker's lease of a job. Default: 5 s.
    pub lease: Duration,
    /// The duration of the work on a job. Default: 500 ms.
    pub work: Duration,
    /// Whether the ledger gets the job's key with each effect and applies one effect for each key. Default: yes.
    pub idempotent_commit: bool,
    /// Whether only the latest lease of a job may change the status of its execution. Default: yes.
    pub fencing: bool,
    /// Whether the store rejects undeclared status transitions. Default: yes.
    pub transition_check: bool,
    /// Whether the store syncs its log before an event takes effect. Default: yes.
    pub sync: bool,
    /// The maximum number of attempts at a job. Default: no limit.
    pub budget: Option<u32>,
    /// Policies against crashes, clock errors and diverging replicas.
    pub store: StorePolicy,
    /// Policies that keep the queue available under load and failures.
    pub guards: Guards,
    /// The environment of the queue.
    pub surroundings: Surroundings,
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            lease: Duration::from_secs(5),
            work: Duration::from_millis(500),
            idempotent_commit: true,
            fencing: true,
            transition_check: true,
            sync: true,
            budget: None,
            store: StorePolicy::default(),
            guards: Guards::default(),
            surroundings: Surroundings::default(),
        }
    }
}
