//! The duration of leases, measured by the store's clock and by the worker's clock.

use std::time::Duration;

use tumult_sim::time::Instant;

use super::messages::Lease;
use super::{LeaseClock, Policy, Stamp};

/// The clock with which the store measures leases.
///
/// After a restart the monotonic clock continues at the latest lease time in the log. The downtime is not counted,
/// because its length is unknown. A lease can therefore last longer than necessary, but never shorter.
#[derive(Clone, Copy, Debug)]
pub(super) struct StoreTime {
    began: Option<(Stamp, Instant)>,
}

impl StoreTime {
    /// Returns the clock of a store that starts with `latest` as the latest lease time in its log.
    pub(super) fn starts(clock: LeaseClock, latest: Stamp) -> Self {
        match clock {
            LeaseClock::Wall => Self { began: None },
            LeaseClock::Monotonic => Self { began: Some((latest, Instant::now())) },
        }
    }

    pub(super) fn now(self) -> Stamp {
        self.began.map_or_else(Stamp::now, |(latest, since)| latest + since.elapsed())
    }
}

/// The validity of a lease as far as its worker can tell.
#[derive(Clone, Copy, Debug)]
pub(super) enum Held {
    /// The worker does not check its lease.
    Unknown,
    /// The lease is valid until the worker's wall clock shows this time, which the store took from its own wall clock.
    Wall(Stamp),
    /// The lease is valid for the duration `lasts` after `since`, by the worker's monotonic clock.
    Counted { since: Instant, lasts: Duration },
}

impl Held {
    /// Returns the validity of a lease that the worker has just received.
    pub(super) fn begins(lease: &Lease, policy: &Policy) -> Self {
        match policy.store.lease_clock {
            _ if !policy.store.lease_check => Self::Unknown,
            LeaseClock::Wall => Self::Wall(lease.until),
            LeaseClock::Monotonic => Self::Counted { since: Instant::now(), lasts: policy.lease },
        }
    }

    /// Returns the validity that applies if a renewal requested now succeeds.
    pub(super) fn anew(self) -> Self {
        match self {
            Self::Counted { lasts, .. } => Self::Counted { since: Instant::now(), lasts },
            other => other,
        }
    }

    /// Returns the validity after the store has renewed the lease until `until`.
    pub(super) fn renewed(self, until: Stamp) -> Self {
        match self {
            Self::Wall(_) => Self::Wall(until),
            other => other,
        }
    }

    pub(super) fn is_over(self) -> bool {
        match self {
            Self::Unknown => false,
            Self::Wall(until) => Stamp::now() >= until,
            Self::Counted { since, lasts } => since.elapsed() >= lasts,
        }
    }
}
