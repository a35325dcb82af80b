//! The settings of the control plane and its devices. Each policy that protects an invariant can be removed, which
//! shows that it is needed.

use std::time::Duration;

use tumult_sim::Bytes;

use super::Defect;

const MINUTE: Duration = Duration::from_secs(60);

/// The settings of a fleet.
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "each one is a separate policy that can be removed")]
pub struct Policy {
    /// Whether the log is synced before a request is answered. Default: yes.
    pub sync: bool,
    /// Whether the name of a plan identifies it, so that a repeated request creates no second plan. Default: yes.
    pub unique_names: bool,
    /// Whether plans are found by an index. Otherwise each creation scans the table. Default: yes.
    pub index: bool,
    /// The CPU time in which a scan reads one plan. Default: 150 µs.
    pub scan: Duration,
    /// The memory that each creation leaks. Default: none.
    pub leak: Bytes,
    /// Whether the listener may take a port that connections of an earlier incarnation still hold. Default: yes.
    pub reuse_port: bool,
    /// Whether a page begins after the last plan of the page before. Otherwise it begins at an offset in a list with
    /// the latest plan first. Default: yes.
    pub cursors: bool,
    /// Whether a rollback installs the version that the plan names. Otherwise it swaps the two versions. Default: yes.
    pub recorded_rollback: bool,
    /// The limits for the recovery of a stuck plan. Default: three recoveries, with a growing delay.
    pub recovery: Option<RecoveryPolicy>,
    /// Whether a supervisor starts the control plane again after a crash. Otherwise it waits for an operator. Default:
    /// yes.
    pub supervised: bool,
    /// The interval at which a device polls. Default: 30 minutes.
    pub poll_every: Duration,
    /// The time that an installation takes, without the download. Default: 90 s.
    pub install: Duration,
    /// The probability that an installation fails. Default: 0.
    pub install_fails: f64,
    /// The CPU time that the control plane needs to send a version to a device. Default: zero, without a download.
    pub download: Duration,
    /// The interval at which the promoter runs. Default: 10 minutes.
    pub promote_every: Duration,
    /// A planted defect. Default: none.
    pub defect: Option<Defect>,
}

/// The limits for the recovery of a stuck plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecoveryPolicy {
    /// Maximum number of retries of a plan. Afterwards it can only be rolled back, or skip its failed devices.
    pub budget: u32,
    /// The delay before the second retry. It doubles with each further one.
    pub delay: Duration,
}

impl Default for RecoveryPolicy {
    fn default() -> Self {
        Self { budget: 3, delay: 60 * MINUTE }
    }
}

impl Policy {
    /// Returns the settings for scenarios of a minute: devices poll twice a second, and an installation takes 50 ms.
    pub fn quick() -> Self {
        let ms = Duration::from_millis;
        Self { poll_every: ms(500), install: ms(50), promote_every: ms(250), ..Self::default() }
    }
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            sync: true,
            unique_names: true,
            index: true,
            scan: Duration::from_micros(150),
            leak: Bytes::kib(0),
            reuse_port: true,
            cursors: true,
            recorded_rollback: true,
            recovery: Some(RecoveryPolicy::default()),
            supervised: true,
            poll_every: 30 * MINUTE,
            install: Duration::from_secs(90),
            install_fails: 0.0,
            download: Duration::ZERO,
            promote_every: 10 * MINUTE,
            defect: None,
        }
    }
}
