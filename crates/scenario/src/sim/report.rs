//! [`Report`]: the result of a successful run.

use std::time::Duration;

use super::Surprise;
use super::outputs::Outputs;
use crate::invariant::{SiteCounts, Violation};
use tumult_base::{Bytes, ProcessId, Time};
use tumult_kernel::trace::TraceHash;
use tumult_kernel::world::World;

/// The result of a successful run.
#[derive(Debug)]
pub struct Report {
    trace: TraceHash,
    ended_at: Time,
    events: u64,
    polls: u64,
    packets: u64,
    /// CPU time and peak memory, by process.
    usage: Vec<(Duration, Bytes)>,
    violations: Vec<Violation>,
    sites: SiteCounts,
    outputs: Outputs,
    over_budget: Option<String>,
    excused: Option<String>,
    surprises: Vec<Surprise>,
}

impl Report {
    pub(super) fn new(
        world: &World,
        violations: Vec<Violation>,
        outputs: Outputs,
        (over_budget, excused): (Option<String>, Option<String>),
        surprises: Vec<Surprise>,
    ) -> Self {
        Self {
            trace: world.core.trace.hash(),
            ended_at: world.now(),
            events: world.core.trace.events(),
            polls: world.polls,
            packets: world.net.sent,
            usage: world.processes.iter().map(|(p, _)| world.machines.usage(world.now(), p)).collect(),
            violations,
            sites: SiteCounts::new(&world.sites),
            outputs,
            over_budget,
            excused,
            surprises,
        }
    }

    /// Returns how the faults of the run exceeded the declared [`budget`](crate::sim::Sim::budget). `None` if they stayed
    /// within it.
    pub fn over_budget(&self) -> Option<&str> {
        self.over_budget.as_deref()
    }

    /// Returns why the run was not required to recover: the declared quorum was lost. `None` if it was required to.
    pub fn excused(&self) -> Option<&str> {
        self.excused.as_deref()
    }

    /// Returns the servers that have crashed without a fault to explain it, and the declared faults that were skipped: at most
    /// eight of each. A test that allows neither asserts that this is empty.
    pub fn surprises(&self) -> &[Surprise] {
        &self.surprises
    }

    /// Returns the output of a process function. `None` if the process has not finished.
    ///
    /// # Panics
    /// Panics if the output is not of type `T`.
    #[track_caller]
    pub fn output<T: 'static>(&self, process: ProcessId) -> Option<&T> {
        let (actual, output) = self.outputs.get(process.index())?;
        let output = output.as_ref()?.downcast_ref();
        assert!(
            output.is_some(),
            "the output of this process is of type `{actual}`, not `{}`: write `output::<{actual}>(…)`",
            std::any::type_name::<T>()
        );
        output
    }

    /// Returns the trace hash, which covers all events of the run.
    pub fn trace(&self) -> TraceHash {
        self.trace
    }

    /// Returns the virtual time at which the run ended.
    pub fn ended_at(&self) -> Time {
        self.ended_at
    }

    /// Returns the number of events in the trace.
    pub fn events(&self) -> u64 {
        self.events
    }

    /// Returns how often tasks were polled.
    pub fn polls(&self) -> u64 {
        self.polls
    }

    /// Returns the number of packets sent.
    pub fn packets(&self) -> u64 {
        self.packets
    }

    /// Returns the CPU time that a process used in all its incarnations ([`cpu::work`](tumult_runtime::cpu::work)).
    pub fn cpu_time(&self, process: ProcessId) -> Duration {
        self.usage.get(process.index()).map_or(Duration::ZERO, |u| u.0)
    }

    /// Returns the peak memory of a process over all its incarnations ([`mem::reserve`](tumult_runtime::mem::reserve)).
    pub fn memory_peak(&self, process: ProcessId) -> Bytes {
        self.usage.get(process.index()).map_or(Bytes(0), |u| u.1)
    }

    /// Returns the violated invariants. Empty unless violations are collected, as in experiments.
    pub fn violations(&self) -> &[Violation] {
        &self.violations
    }

    /// Returns how often each site ([`sometimes!`](crate::sometimes) and related macros) was reached.
    pub fn sites(&self) -> &SiteCounts {
        &self.sites
    }
}
