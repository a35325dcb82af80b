//! [`ExecutablesOutcome`]: the facts about executables that leave the process of a run.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Limit;
#[cfg(doc)]
use super::{Counters, Executables, FileUse, RealProcesses, TestMachine};
use crate::runtime::plain_test::TestOutcome;
use crate::runtime::requests::Requests;
use crate::runtime::snapshots::Snapshot;
use crate::runtime::steps::Step;
use tumult_base::Time;

/// The facts, after the run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExecutablesOutcome {
    /// The realism of the run.
    pub realism: tumult_kernel::Realism,
    /// The real paths of the executables and libraries, in the order in which they were first loaded.
    pub files: Vec<String>,
    /// The last value of [`FileUse::inputs`], and the files that were copied to disks.
    pub inputs: Vec<String>,
    /// The lines that describe the crashes, if the run has failed and is recorded.
    pub crashes: Vec<String>,
    /// The numbers of the processes of these crashes, and their times.
    pub crashed: Vec<(u32, Time)>,
    /// The last output of each process if the run also hangs, and otherwise the relevant output of the servers. After
    /// a panic in an isolated run, the output of the test function follows.
    pub output: Vec<String>,
    /// The lines that describe the servers which do not answer, with their stacks.
    pub stuck: Vec<String>,
    /// The lines that describe an endless computation.
    pub endless_loop: Vec<String>,
    /// The limit at which the run has failed.
    pub limit: Option<Limit>,
    /// The steps of the threads, if the run has observed them.
    pub steps: Vec<Step>,
    /// The last value of [`Counters::calls`].
    pub calls: u64,
    /// The last value of [`TestMachine::unserved_ports`].
    pub unserved_ports: BTreeSet<u16>,
    /// The last value of [`Counters::cost`].
    pub cost: Duration,
    /// The last value of [`FileUse::fingerprint`].
    pub fingerprint: Option<u64>,
    /// The end of the start-up.
    pub ready_at: Time,
    /// The first event after it, if it has started executables and no client; otherwise 0.
    pub first_event: u64,
    /// The part of `cost` before that event.
    pub start_cost: Duration,
    /// Whether other seeds can continue from there.
    pub can_share_start: bool,
    /// The snapshot that the run has taken, or the reason why it could not.
    pub snapshot: Option<Result<Snapshot, String>>,
    /// The last value of [`Counters::output_lines`].
    pub output_lines: u64,
    /// The last value of [`Executables::requests`].
    pub requests: Option<Requests>,
    /// The numbers of the machines in [`RealProcesses::launched`].
    pub launched: Vec<u32>,
    /// The course of the plain test.
    pub test: TestOutcome,
    /// The tests that have run in the process.
    pub harness: crate::runtime::harness::Harness,
}
