//! The incident record: safeguards that fired, with their playbook runs and coding tasks.
//!
//! Only the control plane can write it. It takes reports of kernels, which it identifies by their addresses, and refuses
//! those of other processes. Code outside of the system has no method to change an entry:
//!
//! ```compile_fail,E0624
//! use tumult_models::supervisor::{IncidentRecord, Safeguard};
//!
//! let mut record = IncidentRecord::default();
//! record.fires(Safeguard::KernelWatchdog, "message_bus", None, tumult_sim::Time::ZERO);
//! ```

use std::time::Duration;

use serde::{Deserialize, Serialize, Serializer};
use tumult_sim::Time;

use super::Member;

/// A protection that reacts to a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Safeguard {
    /// A kernel has failed.
    KernelWatchdog,
    /// A kernel sends no heartbeats.
    HeartbeatWatchdog,
    /// A snapshot differs from its digest.
    SnapshotHygieneManager,
    /// A message was published without permission.
    AclViolationMonitor,
    /// Events cause too many further events.
    TriggerStormBreaker,
    /// The API gets more requests than it can answer.
    LoadShedder,
    /// A dependency of the API does not answer.
    CircuitBreaker,
    /// The machine has little CPU time or memory left.
    ResourcePressureMonitor,
}

impl Safeguard {
    /// Returns the name, as in the incident files.
    pub const fn name(self) -> &'static str {
        match self {
            Self::KernelWatchdog => "kernel_watchdog",
            Self::HeartbeatWatchdog => "heartbeat_watchdog",
            Self::SnapshotHygieneManager => "snapshot_hygiene_manager",
            Self::AclViolationMonitor => "acl_violation_monitor",
            Self::TriggerStormBreaker => "trigger_storm_breaker",
            Self::LoadShedder => "load_shedder",
            Self::CircuitBreaker => "circuit_breaker",
            Self::ResourcePressureMonitor => "resource_pressure_monitor",
        }
    }
}

/// A procedure that repairs the cause for which a safeguard fired.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Playbook {
    /// The control plane itself restarts a kernel, because no other kernel can, or because it has no restarts left.
    EmergencyCriticalKernelRecovery,
    /// A kernel that repairs others restarts a kernel.
    CriticalKernelRestart,
    /// One of the two kernels that repair others restarts the other one.
    HealerMutualRestart,
    /// The trigger mesh drops the queued events of a cascade.
    TriggerStormMitigation,
    /// The scheduler postpones its background work.
    SchedulerLoadShedding,
    /// The kernels that learn and review postpone their background work.
    ResourcePressure,
    /// The message bus ignores the sender.
    AclViolationFix,
    /// A damaged snapshot is replaced by its copy.
    SnapshotRepair,
}

impl Playbook {
    /// Returns the name, as in the incident files.
    pub const fn name(self) -> &'static str {
        match self {
            Self::EmergencyCriticalKernelRecovery => "emergency_critical_kernel_recovery",
            Self::CriticalKernelRestart => "critical_kernel_restart",
            Self::HealerMutualRestart => "healer_mutual_restart",
            Self::TriggerStormMitigation => "trigger_storm_mitigation",
            Self::SchedulerLoadShedding => "scheduler_load_shedding",
            Self::ResourcePressure => "resource_pressure",
            Self::AclViolationFix => "acl_violation_fix",
            Self::SnapshotRepair => "snapshot_repair",
        }
    }

    /// Returns the time after which a run fails.
    pub const fn limit(self) -> Duration {
        Duration::from_secs(if matches!(self, Self::EmergencyCriticalKernelRecovery) { 120 } else { 60 })
    }
}

/// An entry of the incident record. Times are seconds since the start of the run.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Incident {
    safeguard: Safeguard,
    subject: String,
    fired_at_s: f64,
    playbook: Option<Playbook>,
    run: Option<PlaybookRun>,
    coding_task: Option<u64>,
}

/// A finished run of a playbook.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct PlaybookRun {
    /// The member that ran it, or `None` if no member could.
    #[serde(serialize_with = "name")]
    pub by: Option<Member>,
    /// The end of the run.
    pub ended_at_s: f64,
}

#[expect(clippy::ref_option, clippy::trivially_copy_pass_by_ref, reason = "serde requires this signature")]
fn name<S: Serializer>(by: &Option<Member>, serializer: S) -> Result<S::Ok, S::Error> {
    by.map(Member::name).serialize(serializer)
}

impl Incident {
    /// Returns the safeguard that fired.
    pub fn safeguard(&self) -> Safeguard {
        self.safeguard
    }

    /// Returns the kernel, snapshot or sender for which the safeguard fired.
    pub fn subject(&self) -> &str {
        &self.subject
    }

    /// Returns the time at which the safeguard fired, in seconds since the start of the run.
    pub fn fired_at_s(&self) -> f64 {
        self.fired_at_s
    }

    /// Returns the playbook that the safeguard started.
    pub fn playbook(&self) -> Option<Playbook> {
        self.playbook
    }

    /// Returns the run of the playbook, once it has ended.
    pub fn run(&self) -> Option<PlaybookRun> {
        self.run
    }

    /// Returns the number of the coding task, once it exists.
    pub fn coding_task(&self) -> Option<u64> {
        self.coding_task
    }

    /// Returns whether the entry contains a playbook run and a coding task.
    pub fn is_complete(&self) -> bool {
        self.run.is_some() && self.coding_task.is_some()
    }
}

/// The incident record.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct IncidentRecord {
    incidents: Vec<Incident>,
    refused: u64,
}

impl IncidentRecord {
    /// Returns the entries in their order.
    pub fn incidents(&self) -> &[Incident] {
        &self.incidents
    }

    /// Returns the number of reports from processes outside of the system, which were refused.
    pub fn refused(&self) -> u64 {
        self.refused
    }

    /// Adds an entry and returns its position.
    pub(in crate::supervisor::system) fn fires(
        &mut self,
        safeguard: Safeguard,
        subject: &str,
        playbook: Option<Playbook>,
        at: Time,
    ) -> usize {
        let (subject, fired_at_s) = (subject.to_owned(), at.as_secs_f64());
        self.incidents.push(Incident { safeguard, subject, fired_at_s, playbook, run: None, coding_task: None });
        self.incidents.len() - 1
    }

    /// Records the end of a playbook run.
    pub(in crate::supervisor::system) fn ran(&mut self, entry: usize, by: Option<Member>, at: Time) {
        self.incidents[entry].run = Some(PlaybookRun { by, ended_at_s: at.as_secs_f64() });
    }

    /// Records a coding task.
    pub(in crate::supervisor::system) fn tasked(&mut self, entry: usize, task: u64) {
        self.incidents[entry].coding_task = Some(task);
    }

    /// Counts a refused report.
    pub(in crate::supervisor::system) fn refuses(&mut self) {
        self.refused += 1;
    }
}
