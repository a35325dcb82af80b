//! Advances virtual time, and applies the events that are due.

use super::World;
use super::lifecycle::is_up;
use crate::process::Exit;
use crate::time::Pending;
use crate::trace::{Kind, NO_EVENT};
use tumult_base::{ProcessId, Time, TimeInternals as _};

/// The result of advancing time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Advance {
    /// Time moved to the next instant that has events, and these events were processed.
    Moved,
    /// Time moved to the limit; no event is due up to then.
    Reached,
    /// No events are left.
    Empty,
}

impl World {
    /// Advances to the next instant that has events, but not beyond `limit`, and processes all events of that instant.
    #[inline]
    pub fn advance(&mut self, limit: Time) -> Advance {
        let limit = limit.min(Time::LAST);
        self.acting.end();
        if let Some((at, packet)) = self.core.queue.take_arrival(limit) {
            self.move_to(at);
            self.deliver(packet);
            if self.core.queue.may_be_due(at) {
                self.apply_next_instant(at);
            }
            Advance::Moved
        } else if self.apply_next_instant(limit) {
            Advance::Moved
        } else if self.core.queue.is_empty(&self.core.timers) {
            Advance::Empty
        } else {
            self.idle_until(limit);
            Advance::Reached
        }
    }

    #[inline]
    fn move_to(&mut self, at: Time) {
        if at > self.core.now {
            self.core.now = at;
            self.core.trace.advance(at);
            self.polls_left = self.config.microstep_limit;
        }
    }

    /// Processes the events of the next instant that has any, unless it is after `limit`. Returns whether there are any.
    #[inline(never)]
    fn apply_next_instant(&mut self, limit: Time) -> bool {
        let (mut until, mut moved) = (limit, false);
        while let Some(entry) = self.core.take_due(until) {
            debug_assert!(entry.at <= until, "events are taken in the order of their times");
            (until, moved) = (entry.at, true);
            if self.core.tasks.exceed_cache() {
                self.prefetch_events();
            }
            self.move_to(entry.at);
            match entry.what {
                Pending::Timer(slot) => self.fire(slot, entry.seq),
                what => self.apply_event(what, entry.at),
            }
            if !self.core.queue.may_be_due(until) {
                break;
            }
        }
        moved
    }

    #[inline]
    fn deliver(&mut self, packet: u32) {
        let processes = &self.processes;
        self.net.deliver(&mut self.core, packet, move |p| is_up(processes.get(p)));
    }

    /// Fires the timer with this number.
    #[inline]
    fn fire(&mut self, slot: u32, number: u64) {
        let (waiter, mut cause) = self.core.timers.fire(slot);
        if let Some(waiter) = waiter {
            self.core.record_caused_by(&mut cause, (Kind::Timer, number, 0), &[]);
            self.core.deferred.wake(&mut self.core.tasks, waiter);
        } else {
            self.core.set_cause(cause);
            self.machines.fired(&mut self.core, number);
        }
    }

    /// Applies an event other than a timer, which was due at `at`.
    #[inline(never)]
    fn apply_event(&mut self, what: Pending, at: Time) {
        match what {
            Pending::Timer(_) | Pending::Review(_) => unreachable!("timers are handled before"),
            Pending::Deliver(packet) => self.deliver(packet),
            Pending::Stream(end) => self.net.stream_timer(&mut self.core, end),
            Pending::DrawnOrder => self.core.tasks.draw_order(true),
            Pending::FixedOrder => self.core.tasks.draw_order(self.branched),
            Pending::Cue(n) => {
                self.core.set_cause(NO_EVENT);
                self.core.deferred.cues.push(n);
                self.core.deferred.agenda.defer();
            }
            Pending::Restart(process) => {
                let id = ProcessId(process);
                if self.processes.get(id).restarts_at == Some(at) {
                    self.core.set_cause(self.processes.get(id).changed);
                    self.restart_within_limit(id);
                }
            }
            Pending::Grace(process) => {
                let id = ProcessId(process);
                if self.processes.get(id).grace_until == Some(at) {
                    self.core.set_cause(self.processes.get(id).changed);
                    self.end(id, Exit::Killed);
                }
            }
        }
    }
}
