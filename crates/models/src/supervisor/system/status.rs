//! The control plane's view of the kernels.

use std::collections::BTreeMap;

use tumult_sim::Time;

use super::{Kernel, KernelState, SystemState};

/// The control plane's view of a kernel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KernelStatus {
    /// The state.
    pub state: KernelState,
    /// The number of restarts.
    pub restarts: u32,
    /// The time of the last heartbeat, or of the last start.
    pub heard_at: Time,
}

/// The control plane's view of the system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// The state of the system.
    pub system: SystemState,
    /// The kernels.
    pub kernels: BTreeMap<Kernel, KernelStatus>,
}

impl Default for Status {
    fn default() -> Self {
        let kernels = Kernel::ALL.into_iter().map(|kernel| (kernel, KernelStatus::default())).collect();
        Self { system: SystemState::Stopped, kernels }
    }
}

impl Status {
    /// Returns the number of restarts of all kernels.
    pub fn restarts(&self) -> u32 {
        self.kernels.values().map(|kernel| kernel.restarts).sum()
    }

    /// Returns the state of a kernel.
    pub fn state(&self, kernel: Kernel) -> KernelState {
        self.kernels.get(&kernel).map_or(KernelState::Stopped, |kernel| kernel.state)
    }

    /// Updates the state of a booted system after a change of its kernels.
    pub(super) fn refresh(&mut self) {
        if !matches!(self.system, SystemState::Booting | SystemState::Stopping | SystemState::Stopped) {
            self.system = SystemState::of(self.kernels.values().map(|kernel| kernel.state));
        }
    }
}
