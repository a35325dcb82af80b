//! The intervals and the protections of the system, in the two modes.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

/// The version of the system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Mode {
    /// The system as it was measured.
    Legacy,
    /// The system with all repairs.
    Fixed,
}

impl Mode {
    /// Returns the name.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Legacy => "legacy",
            Self::Fixed => "fixed",
        }
    }

    /// Returns the intervals and protections of this version.
    pub fn policy(self) -> Policy {
        match self {
            Self::Legacy => Policy::LEGACY,
            Self::Fixed => Policy::FIXED,
        }
    }
}

impl fmt::Display for Mode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for Mode {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        [Self::Legacy, Self::Fixed]
            .into_iter()
            .find(|mode| mode.name() == name)
            .ok_or_else(|| format!("unknown mode `{name}`: expected `legacy` or `fixed`"))
    }
}

/// The intervals of the system, and its protections, each of which can be removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each protection is on or off independently of the others")]
pub struct Policy {
    /// The interval of the watchdog.
    pub check_every: Duration,
    /// The interval of the heartbeats of a kernel.
    pub heartbeat_every: Duration,
    /// The time without a heartbeat after which the watchdog restarts a kernel.
    pub silent_after: Duration,
    /// The pause before a restart.
    pub restart_pause: Duration,
    /// The time that a kernel needs to start.
    pub start_takes: Duration,
    /// The number of restarts after which the watchdog gives up on a kernel.
    pub max_restarts: u32,
    /// The interval at which all snapshots are compared with their digests.
    pub scan_every: Duration,

    /// The watchdog restarts several kernels at the same time.
    pub parallel_restarts: bool,
    /// The watchdog also restarts kernels in the state `failed`.
    pub watches_failed: bool,
    /// The control plane reads the topic of the heartbeats.
    pub reads_heartbeats: bool,
    /// The access list of `system.health` contains the control plane.
    pub may_ask_for_health: bool,
    /// The silence of kernels counts only while the message bus runs.
    pub watches_bus: bool,
    /// Safeguards start playbooks and coding tasks, and the incident record contains them.
    pub playbooks: bool,
    /// The control plane runs a playbook itself if no other kernel can, also for a kernel without restarts left.
    pub emergency: bool,
    /// A snapshot is compared with its digest before it is served.
    pub verifies_snapshots: bool,
    /// A rollback replaces all parts of the state at once, or none.
    pub atomic_rollback: bool,
    /// The trigger mesh stops a cascade.
    pub trigger_breaker: bool,
    /// Requests are repeated, and a failed dependency is replaced by its last answer.
    pub retries: bool,
    /// The API refuses requests beyond its capacity.
    pub sheds_load: bool,
    /// The log recognizes repeated entries.
    pub deduplicates: bool,
    /// The log orders entries by vector clocks, otherwise by the clocks of their writers.
    pub vector_clocks: bool,
    /// The checks of a transaction before its commit.
    pub isolation: Isolation,
}

/// The checks of a transaction before its commit. Together they make transactions strictly serializable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each check is on or off independently of the others")]
pub struct Isolation {
    /// Lists that the transaction reads and appends to are unchanged since the read. Prevents lost updates.
    pub updates: bool,
    /// Lists that the transaction only reads are unchanged since the read. Prevents write skew.
    pub reads: bool,
    /// Indexes that the transaction reads are unchanged since the read. Prevents phantoms.
    pub ranges: bool,
    /// No other transaction writes during the commit. Prevents dirty writes.
    pub atomic: bool,
}

impl Isolation {
    /// All checks.
    pub const FULL: Self = Self { updates: true, reads: true, ranges: true, atomic: true };
    /// No checks.
    pub const NONE: Self = Self { updates: false, reads: false, ranges: false, atomic: false };
}

impl Policy {
    /// The system as it was measured.
    pub const LEGACY: Self = Self {
        check_every: SECOND.saturating_mul(10),
        heartbeat_every: SECOND.saturating_mul(5),
        silent_after: SECOND.saturating_mul(30),
        restart_pause: SECOND.saturating_mul(2),
        start_takes: Duration::from_millis(100),
        max_restarts: 3,
        scan_every: SECOND.saturating_mul(10),
        parallel_restarts: false,
        watches_failed: false,
        reads_heartbeats: false,
        may_ask_for_health: false,
        watches_bus: false,
        playbooks: false,
        emergency: false,
        verifies_snapshots: false,
        atomic_rollback: false,
        trigger_breaker: false,
        retries: false,
        sheds_load: false,
        deduplicates: false,
        vector_clocks: false,
        isolation: Isolation::NONE,
    };

    /// The system with all repairs, and the same intervals.
    pub const FIXED: Self = Self {
        parallel_restarts: true,
        watches_failed: true,
        reads_heartbeats: true,
        may_ask_for_health: true,
        watches_bus: true,
        playbooks: true,
        emergency: true,
        verifies_snapshots: true,
        atomic_rollback: true,
        trigger_breaker: true,
        retries: true,
        sheds_load: true,
        deduplicates: true,
        vector_clocks: true,
        isolation: Isolation::FULL,
        ..Self::LEGACY
    };
}
