//! Records how a machine takes the shutdown that a search has asked for.

use super::Injector;
use crate::audit::Shutdown;
use crate::sim::PlannedFaultInternals as _;
use tumult_base::Effect;
use tumult_kernel::process::{Exit, State};
use tumult_kernel::world::World;

/// A shell and an init report the end of a child by a signal with this status plus its number.
const SIGNALLED: i32 = 128;

impl Injector {
    /// Begins the record if the fault `n`, which has just been injected, is such a shutdown.
    pub(super) fn begin_shutdown(&mut self, world: &mut World, n: usize) {
        let [Effect::Shutdown(machine, grace)] = self.faults[n].compiled.inject[..] else { return };
        if !self.outcomes[n].fault.is_searched() {
            return;
        }
        let mut accepted = vec![];
        for (index, request) in self.log.exchanges.iter().enumerate() {
            let is_open = request.receiver == machine.0 && request.reply.is_none();
            if is_open
                && world.net.streams(&mut world.core, |tcp, core| tcp.has_read_all(core, request.connection.peer()))
            {
                accepted.push(index);
            }
        }
        self.shutdowns.insert(n, Shutdown { machine: machine.0, grace, accepted, ..Shutdown::default() });
    }

    /// Completes that record, before the fault starts the machine again.
    pub(super) fn end_shutdown(&mut self, world: &World, n: usize) {
        let Some(shutdown) = self.shutdowns.get_mut(&n) else { return };
        let (machine, incarnation) = self.faults[n].incarnations[0];
        let cell = world.processes.get(machine);
        let is_handled = (cell.takes_signals & !cell.unhandled_signals) >> (cell.stop_signal - 1) & 1 == 1;
        let is_signalled = cell.state == State::Ended(Exit::Exited(SIGNALLED + cell.stop_signal.cast_signed()));
        shutdown.is_handled = cell.incarnation == incarnation && is_handled && !is_signalled;
        shutdown.was_killed = cell.is_alive() || cell.state == State::Ended(Exit::Killed);
    }

    pub(crate) fn shutdowns(&self) -> Vec<Shutdown> {
        self.shutdowns.values().cloned().collect()
    }
}
