//! Defects that can be planted in the control plane. Each one makes exactly one check of the soak fail.

use std::time::Duration;

/// A planted defect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defect {
    /// The first start takes 12 s, because it builds the whole schema.
    SlowFirstStart,
    /// The control plane reports that it is healthy before all its parts have started: it stores the first plan after a
    /// start, but answers with an error.
    EarlyHealth,
    /// Each page lacks its last plan.
    ShortPages,
    /// The first ten creations after a start take 600 ms each, because a cache is empty.
    ColdCache,
    /// The list of stuck plans is `null` if it is empty.
    NullList,
    /// The first three recoveries fail.
    FirstRecoveriesFail,
    /// Each creation scans the table, so its latency grows with the number of plans.
    TableScan,
    /// Nothing starts the control plane again after a crash, until an operator does.
    NoSupervisor,
    /// A quota of 3,000 plans also counts the plans that have ended.
    Quota,
    /// The operator's credential expires after seven days and eight hours.
    ExpiredCredential,
    /// A retry deletes the gates of the plan.
    LostGates,
}

impl Defect {
    /// All defects, in the order of the checks that detect them.
    pub const ALL: [Self; 11] = [
        Self::SlowFirstStart,
        Self::EarlyHealth,
        Self::ShortPages,
        Self::ColdCache,
        Self::NullList,
        Self::FirstRecoveriesFail,
        Self::TableScan,
        Self::NoSupervisor,
        Self::Quota,
        Self::ExpiredCredential,
        Self::LostGates,
    ];

    /// Returns the name, such as `cold-cache`.
    pub fn name(self) -> &'static str {
        match self {
            Self::SlowFirstStart => "slow-first-start",
            Self::EarlyHealth => "early-health",
            Self::ShortPages => "short-pages",
            Self::ColdCache => "cold-cache",
            Self::NullList => "null-list",
            Self::FirstRecoveriesFail => "first-recoveries-fail",
            Self::TableScan => "table-scan",
            Self::NoSupervisor => "no-supervisor",
            Self::Quota => "quota",
            Self::ExpiredCredential => "expired-credential",
            Self::LostGates => "lost-gates",
        }
    }

    /// The duration of the first start with [`SlowFirstStart`](Self::SlowFirstStart).
    pub(super) const START: Duration = Duration::from_secs(12);
    /// The time that a creation takes with [`ColdCache`](Self::ColdCache), and the number of creations.
    pub(super) const COLD: (Duration, u64) = (Duration::from_millis(600), 10);
    /// The number of recoveries that fail with [`FirstRecoveriesFail`](Self::FirstRecoveriesFail).
    pub(super) const FAILED_RECOVERIES: u64 = 3;
    /// The quota of [`Quota`](Self::Quota).
    pub(super) const QUOTA: usize = 3000;
    /// The validity of the credential with [`ExpiredCredential`](Self::ExpiredCredential).
    pub(super) const VALID: Duration = Duration::from_hours(7 * 24 + 8);
}
