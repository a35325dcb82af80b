//! Begins and ends the fault `slow-threads`, and draws its stalls.

use std::time::Duration;

use super::World;
use crate::process::{StallOdds, StallPlace};
use tumult_base::{ProcessId, STALL_IN_TURN};

impl World {
    /// Sets the limit for the stalls of a process, and wakes its stalled threads. Returns `false` if nothing changed.
    pub(super) fn slow_threads(&mut self, id: ProcessId, longest: Duration) -> bool {
        self.wake_stalled_threads(id);
        let slow = self.processes.get_mut(id).slow_threads.get_or_insert_default();
        slow.odds = StallOdds::default();
        std::mem::replace(&mut slow.longest, longest) != longest
    }

    /// Lets the stalled threads of a process check whether they go on.
    pub fn wake_stalled_threads(&mut self, id: ProcessId) {
        if let Some(slow) = &mut self.processes.get_mut(id).slow_threads {
            slow.waiters.wake(|waiter| self.core.wake(waiter));
        }
    }

    /// Decides whether a thread of the process stalls at this place. If so, returns the limit for the duration.
    pub fn draw_stall(&mut self, id: ProcessId, place: StallPlace) -> Option<Duration> {
        let process = self.processes.get_mut(id);
        let slow = process.slow_threads.as_mut().filter(|slow| !slow.longest.is_zero())?;
        let stalls = match place {
            StallPlace::Switch => self.sites.draw_stall(slow.odds.pass_switch(), (id, &process.name)),
            StallPlace::Drawn { hit } => self.sites.allows(STALL_IN_TURN, &process.name, hit),
            StallPlace::InTurn { hit, visit, draw } => {
                let stalls = slow.odds.in_turn(visit).hit(draw) && self.sites.allows(STALL_IN_TURN, &process.name, hit);
                slow.odds.stalls_in_turns += u64::from(stalls);
                stalls
            }
        };
        slow.stalls += u64::from(stalls);
        stalls.then_some(slow.longest)
    }
}
