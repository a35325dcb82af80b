//! Snapshots of the control plane and of the resources, as an observer takes them every five seconds.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;
use tumult_sim::time::{now, sleep};
use tumult_sim::{Observed, Process, Sim, cpu, mem};

use super::super::{Kernel, KernelState, Status, System, SystemState};

/// Interval of the snapshots.
pub(super) const INTERVAL: Duration = Duration::from_secs(5);

/// A snapshot of the control plane.
#[derive(Clone, Debug, Serialize)]
pub struct Dump {
    at_s: f64,
    system_state: SystemState,
    kernel_states: BTreeMap<&'static str, KernelDump>,
    restart_counts: BTreeMap<&'static str, u32>,
    /// The time since the last heartbeat of each kernel.
    heartbeat_age_s: BTreeMap<&'static str, f64>,
    resource_usage: Usage,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct KernelDump {
    state: KernelState,
    critical: bool,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct Usage {
    cpu: f64,
    memory: f64,
}

/// A point of the resource timeline.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Metrics {
    /// Seconds since the start of the run.
    pub at_s: f64,
    /// Used CPU time of the machine of the kernels.
    pub cpu_percent: f64,
    /// Used memory of the machine of the kernels.
    pub memory_percent: f64,
    /// Disk operations that a fault causes, in the interval before this point.
    pub disk_operations_per_second: f64,
}

/// The snapshots of a run.
#[derive(Clone, Debug, Default)]
pub struct Collected {
    /// The snapshots of the control plane.
    pub dumps: Vec<Dump>,
    /// The resource timeline.
    pub metrics: Vec<Metrics>,
    /// The number of disk operations at the last point.
    operations: u64,
}

impl Collected {
    /// Returns the highest value of a resource.
    pub fn peak(&self, of: impl Fn(&Metrics) -> f64) -> f64 {
        self.metrics.iter().map(of).fold(0.0, f64::max)
    }
}

/// Takes snapshots.
#[derive(Clone, Debug)]
pub(super) struct Collector {
    control: Process,
    pub(super) status: Observed<Status>,
    operations: Observed<u64>,
    pub(super) collected: Observed<Collected>,
}

impl Collector {
    pub(super) fn new(sim: &mut Sim, system: &System) -> Self {
        let collected = sim.observe("collected", Collected::default());
        let seen = system.observers();
        Self { control: system.control(), status: seen.status.clone(), operations: seen.operations.clone(), collected }
    }

    /// Takes a snapshot in each interval.
    pub(super) async fn run(self) {
        loop {
            sleep(INTERVAL).await;
            self.take();
        }
    }

    /// Takes one snapshot.
    pub(super) fn take(&self) {
        let (status, operations, now) = (self.status.get(), self.operations.get(), now());
        let (cpu, memory) = (cpu::utilization_of(self.control), mem::utilization_of(self.control));
        let percent = |share: f64| (share * 1000.0).round() / 10.0;
        let usage = Usage { cpu: percent(cpu), memory: percent(memory) };
        let known = || status.kernels.iter().map(|(kernel, known)| (kernel.name(), known));
        let dump = |kernel: &Kernel, state| KernelDump { state, critical: kernel.is_critical() };
        let dump = Dump {
            at_s: now.as_secs_f64(),
            system_state: status.system,
            kernel_states: status.kernels.iter().map(|(k, known)| (k.name(), dump(k, known.state))).collect(),
            restart_counts: known().map(|(name, known)| (name, known.restarts)).collect(),
            heartbeat_age_s: known().map(|(name, known)| (name, (now - known.heard_at).as_secs_f64())).collect(),
            resource_usage: usage,
        };
        self.collected.update(|c| {
            let since = c.metrics.last().map_or(0.0, |last| last.at_s);
            let rate = (operations - c.operations) as f64 / (dump.at_s - since).max(0.001);
            c.operations = operations;
            c.metrics.push(Metrics {
                at_s: dump.at_s,
                cpu_percent: usage.cpu,
                memory_percent: usage.memory,
                disk_operations_per_second: rate.round(),
            });
            c.dumps.push(dump);
        });
    }
}
