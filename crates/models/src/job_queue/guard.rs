//! The list of the queue's protection policies. Each can be removed from a queue independently of the others.

use std::time::Duration;

use super::{Control, JobQueue, LeaseClock, Renewal};

/// A policy that protects an invariant and can be removed from a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Guard {
    /// The ledger gets the job's key with each effect, as an idempotency key.
    IdempotentCommit,
    /// Only the latest lease of a job may change the status of its execution.
    Fencing,
    /// The store rejects undeclared status transitions.
    TransitionCheck,
    /// The store syncs its log before an event takes effect.
    Sync,
    /// Each transaction is written as one frame of the log.
    AtomicCommits,
    /// The store verifies the checksum of each frame when it reads its log.
    Checksums,
    /// The effect is part of the transaction that commits the execution.
    Outbox,
    /// Before a further attempt at a job, the worker asks the store whether the job's key is recorded as committed.
    RecordedKeys,
    /// Leases are measured with the monotonic clock.
    MonotonicLeases,
    /// The store waits for a safety margin after the end of a lease before it reassigns the job.
    DriftMargin,
    /// A worker applies no effect after its lease has expired by its own clock.
    LeaseCheck,
    /// Workers renew their leases at the store directly, not through the queue.
    StoreRenewal,
    /// A worker that cannot do a job returns it through the queue.
    HandBack,
    /// Replicas apply operations in the order of their sequence numbers.
    SequenceNumbers,
    /// Replicas fetch the operations that they missed.
    CatchUp,
    /// Snapshots replace the old part of the log.
    Checkpoints,
    /// Leases expire.
    LeaseExpiry,
    /// A job is dead-lettered after a limited number of attempts.
    DeadLetter,
    /// Exponential backoff with jitter.
    Backoff,
    /// The number of retried calls is limited in proportion to the number of successful calls.
    RetryBudget,
    /// A worker stops calling a ledger that does not answer (circuit breaker).
    Breaker,
    /// The store limits the number of open jobs.
    Admission,
    /// A job is not started after its client's deadline.
    Deadlines,
    /// The queue limits the number of waiting requests.
    Inbox,
    /// Control traffic has a priority lane or a separate channel.
    ControlFirst,
    /// Workers without recent heartbeats get no jobs.
    Heartbeats,
}

impl Guard {
    /// All policies.
    pub const ALL: [Self; 26] = [
        Self::IdempotentCommit,
        Self::Fencing,
        Self::TransitionCheck,
        Self::Sync,
        Self::AtomicCommits,
        Self::Checksums,
        Self::Outbox,
        Self::RecordedKeys,
        Self::MonotonicLeases,
        Self::DriftMargin,
        Self::LeaseCheck,
        Self::StoreRenewal,
        Self::HandBack,
        Self::SequenceNumbers,
        Self::CatchUp,
        Self::Checkpoints,
        Self::LeaseExpiry,
        Self::DeadLetter,
        Self::Backoff,
        Self::RetryBudget,
        Self::Breaker,
        Self::Admission,
        Self::Deadlines,
        Self::Inbox,
        Self::ControlFirst,
        Self::Heartbeats,
    ];

    /// Returns the policy's name in words.
    pub fn name(self) -> &'static str {
        match self {
            Self::IdempotentCommit => "idempotent commit",
            Self::Fencing => "fencing",
            Self::TransitionCheck => "transition check",
            Self::Sync => "sync before effect",
            Self::AtomicCommits => "atomic commits",
            Self::Checksums => "checksums",
            Self::Outbox => "outbox",
            Self::RecordedKeys => "recorded keys",
            Self::MonotonicLeases => "monotonic leases",
            Self::DriftMargin => "drift margin",
            Self::LeaseCheck => "lease check",
            Self::StoreRenewal => "renewal at the store",
            Self::HandBack => "hand-back",
            Self::SequenceNumbers => "sequence numbers",
            Self::CatchUp => "replicas catch up",
            Self::Checkpoints => "checkpoints",
            Self::LeaseExpiry => "lease expiry",
            Self::DeadLetter => "dead letter",
            Self::Backoff => "backoff with jitter",
            Self::RetryBudget => "retry budget",
            Self::Breaker => "circuit breaker",
            Self::Admission => "admission control",
            Self::Deadlines => "deadlines",
            Self::Inbox => "bounded inbox",
            Self::ControlFirst => "control first",
            Self::Heartbeats => "heartbeats",
        }
    }
}

impl JobQueue {
    /// Returns whether this policy is enabled and has something to protect in this queue.
    pub fn has(&self, guard: Guard) -> bool {
        let without = self.clone().without(guard).policy;
        let idle = match guard {
            Guard::SequenceNumbers | Guard::CatchUp => self.replicas.is_empty(),
            Guard::Inbox | Guard::ControlFirst => self.policy.surroundings.queue_cost.is_zero(),
            _ => false,
        };
        without != self.policy && !idle
    }

    /// Returns the queue without this policy. Removing a disabled policy changes nothing.
    pub fn without(mut self, guard: Guard) -> Self {
        let policy = &mut self.policy;
        match guard {
            Guard::IdempotentCommit => policy.idempotent_commit = false,
            Guard::Fencing => policy.fencing = false,
            Guard::TransitionCheck => policy.transition_check = false,
            Guard::Sync => policy.sync = false,
            Guard::AtomicCommits => policy.store.atomic_commits = false,
            Guard::Checksums => policy.store.checksums = false,
            Guard::Outbox => policy.store.outbox = false,
            Guard::RecordedKeys => policy.store.recorded_keys = false,
            Guard::MonotonicLeases => policy.store.lease_clock = LeaseClock::Wall,
            Guard::DriftMargin => policy.store.drift_margin = Duration::ZERO,
            Guard::LeaseCheck => policy.store.lease_check = false,
            Guard::StoreRenewal if policy.store.renewal == Renewal::ByStore => policy.store.renewal = Renewal::ByQueue,
            Guard::StoreRenewal => {}
            Guard::HandBack => policy.store.hand_back = false,
            Guard::SequenceNumbers => policy.store.sequenced = false,
            Guard::CatchUp => policy.store.reconciled = false,
            Guard::Checkpoints => policy.store.checkpoints = None,
            Guard::LeaseExpiry => policy.guards.lease_expiry = false,
            Guard::DeadLetter => policy.budget = None,
            Guard::Backoff => policy.guards.backoff = None,
            Guard::RetryBudget => policy.guards.retry_budget = None,
            Guard::Breaker => policy.guards.breaker = None,
            Guard::Admission => policy.guards.admission = None,
            Guard::Deadlines => policy.guards.deadlines = false,
            Guard::Inbox => policy.guards.inbox = None,
            Guard::ControlFirst => policy.guards.control = Control::Shared,
            Guard::Heartbeats => policy.guards.heartbeats = None,
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Backoff, Breaker, Checkpoints, Guards, RetryBudget, StorePolicy};
    use super::*;

    const S: Duration = Duration::from_secs(1);

    fn all() -> JobQueue {
        JobQueue::new()
            .outbox(true)
            .recorded_keys(true)
            .lease_clock(LeaseClock::Monotonic)
            .drift_margin(S)
            .lease_check(true)
            .renewal(Renewal::ByStore)
            .hand_back(true)
            .replicas(["east"])
            .checkpoints(Some(Checkpoints { every: 8, keep: 8 }))
            .budget(Some(3))
            .backoff(Some(Backoff { first: S, longest: S }))
            .retry_budget(Some(RetryBudget { most: 3.0, ratio: 0.1 }))
            .breaker(Some(Breaker { failures: 3, rest: S }))
            .admission(Some(8))
            .deadlines(true)
            .queue_cost(S)
            .inbox(Some(8))
            .control(Control::Priority)
            .heartbeats(S, S)
    }

    #[test]
    fn each_policy_can_be_removed_independently() {
        for guard in Guard::ALL {
            assert!(all().has(guard), "{guard:?}");
            let without = all().without(guard);
            assert!(!without.has(guard), "{guard:?}");
            let others = Guard::ALL.into_iter().filter(|other| *other != guard);
            assert!(others.clone().all(|other| without.has(other)), "{guard:?}");
        }
    }

    #[test]
    fn policy_without_anything_to_protect_is_reported_as_disabled() {
        let queue = all().replicas([]).queue_cost(Duration::ZERO);
        let idle: Vec<Guard> = Guard::ALL.into_iter().filter(|guard| !queue.has(*guard)).collect();
        assert_eq!(idle, [Guard::SequenceNumbers, Guard::CatchUp, Guard::Inbox, Guard::ControlFirst]);
    }

    /// This test stops compiling when a setting is added. Decide then whether the setting is a policy; if it is, add it
    /// to [`Guard`].
    #[test]
    fn every_policy_setting_is_listed() {
        let Guards {
            lease_expiry: _,
            backoff: _,
            retry_budget: _,
            breaker: _,
            admission: _,
            deadlines: _,
            inbox: _,
            control: _,
            heartbeats: _,
        } = Guards::default();
        let StorePolicy {
            atomic_commits: _,
            checksums: _,
            outbox: _,
            recorded_keys: _,
            lease_clock: _,
            drift_margin: _,
            lease_check: _,
            renewal: _,
            hand_back: _,
            sequenced: _,
            reconciled: _,
            checkpoints: _,
        } = StorePolicy::default();
    }
}
