//! Decides when a test hangs that was not written for a simulation, and so has no limit of virtual time.
//!
//! Virtual time is free, so neither sleeping nor working is a hang. A test that wakes again and again does hang.

use std::rc::Rc;
use std::time::Duration;

use super::Sim;
use tumult_base::Time;
use tumult_runtime::runtime::executables::LONG_WAITS;
use tumult_runtime::task::{Until, run_until};

/// A test hangs when it has exceeded both this time and this number of wake-ups.
const FREE_TIME: Duration = Duration::from_secs(300);
const FREE_WAKE_UPS: u64 = 50_000;
/// The same in a request search, many of whose runs poll for something that the fault has lost. The time exceeds its delays.
const FREE_TIME_DISTURBED: Duration = Duration::from_secs(100);
const FREE_WAKE_UPS_DISTURBED: u64 = 500;
/// Servers keep a run busy forever, so a test beside them also hangs when its machine has done nothing for this time.
const SILENCE_MAX: Duration = Duration::from_secs(300);
/// A wake-up follows at least this time in which nothing runs. Threads that work together pause for less.
const IDLE_MIN: Duration = Duration::from_micros(500);

impl Sim {
    /// Runs until the clients have finished or hang. This sets the time limit, so [`try_run`](Self::try_run) then returns
    /// the result.
    pub(crate) fn run_while_progressing(&mut self) {
        self.start();
        let run = Rc::clone(&self.run);
        let (mut wake_ups, mut last) = (0, Time::ZERO);
        let tested = run.executables.borrow().tested.filter(|_| self.processes().len() > 1);
        let mut polls = None;
        let is_disturbed = self.has_searched_fault();
        let (free_time, free_wake_ups) =
            if is_disturbed { (FREE_TIME_DISTURBED, FREE_WAKE_UPS_DISTURBED) } else { (FREE_TIME, FREE_WAKE_UPS) };
        let mut is_over = || {
            let (world, waits) = (run.world.borrow(), run.executables.borrow());
            let before = std::mem::replace(&mut polls, tested.map(|it| world.processes.get(it).polls));
            if tested.is_some() && polls == before && world.clients_left > 0 {
                return waits.long_waits_begun == waits.long_waits_ended && world.now() > last + SILENCE_MAX;
            }
            let idle = world.now().saturating_since(std::mem::replace(&mut last, world.now()));
            // A long wait counts once, whatever other threads do meanwhile.
            wake_ups += u64::from(idle >= IDLE_MIN && waits.long_waits_begun == waits.long_waits_ended);
            let hangs = last.since_start() > free_time && wake_ups + waits.long_waits_ended > free_wake_ups;
            world.clients_left == 0 || hangs
        };
        if !self.has_failed() {
            let (limit, until) = (Time::ZERO + LONG_WAITS.end, Until::Condition(&mut is_over));
            // Only the runs of a request search have more in common than their startup, and so take a later snapshot.
            if is_disturbed {
                self.execute(limit, until)
            } else {
                run_until(&run, limit, until)
            };
        }
        self.time_limit(self.now().since_start());
    }
}
