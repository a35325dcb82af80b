//! [`MachineSetter`]: sets the cores and the memory of a machine.

use tumult_base::{Bytes, ProcessId};
use tumult_runtime::runtime::Run;

/// Configures the machine that a group of processes shares. Returned by [`Sim::machine`](super::Sim::machine).
#[derive(Debug)]
pub struct MachineSetter<'a> {
    run: &'a Run,
    on: Vec<ProcessId>,
}

impl<'a> MachineSetter<'a> {
    pub(super) fn new(run: &'a Run, on: Vec<ProcessId>) -> Self {
        Self { run, on }
    }

    /// Sets the number of cores. Default: 4. Unmodified programs see at most 8,192 of them, as on Linux.
    ///
    /// # Panics
    /// Panics if `cores` is 0.
    #[track_caller]
    pub fn cores(self, cores: u32) -> Self {
        assert!(cores > 0, "invalid number of cores `0`: a machine needs at least 1");
        if let Some(p) = self.on.first() {
            self.run.world.borrow_mut().machines.set_cores(*p, cores);
        }
        self
    }

    /// Sets the amount of memory. Default: 4 GiB.
    pub fn memory(self, total: Bytes) -> Self {
        if let Some(p) = self.on.first() {
            self.run.world.borrow_mut().machines.set_memory(*p, total);
        }
        self
    }
}
