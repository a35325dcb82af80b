//! Lets the work of a machine overlap. Code takes no virtual time, so only work that begins at the same instant can.
//!
//! - Packets that are sent at the same instant share the draw for their latency, so concurrent clients stay in step.
//! - The machine of an unmodified program wakes up late if more work is on its way, and then finds all of it.
//!
//! *Must never* change the distribution of a link's latency, or let a packet wait beyond the highest latency of its link.

use std::collections::VecDeque;
use std::time::Duration;

use tumult_base::{Counter, ProcessId, Time, scale_draw};

use super::Net;
use super::packet::Content;
use super::streams::SPLIT_BY;
use crate::core::Core;
use crate::task::{TaskId, Waiter, Waiters};

/// The longest delay of a wake-up, which is about one time slice of Linux.
const DELAY_MAX: Duration = Duration::from_millis(2);
/// A machine takes this many chances to wake up late. Of later ones, it takes a share that falls with their number, up to the
/// second number. Otherwise a machine under load would lose throughput.
const FULL_CHANCES: u64 = 16;
const LAST_LESS_LIKELY_CHANCE: u64 = 1024;

/// The slots of the draws of an instant.
const LATENCY: u64 = 0;
const IS_LATE: u64 = 1;

/// The state of a run whose work overlaps.
#[derive(Debug)]
pub struct Overlap {
    draws: Counter,
    /// By process.
    machines: Vec<Inbound>,
}

impl Overlap {
    pub(crate) const fn new(draws: Counter) -> Self {
        Self { draws, machines: vec![] }
    }

    pub(super) const fn branch(&mut self, salt: u64) {
        self.draws = self.draws.below(salt);
    }

    /// Returns the random number for the latency of all packets that are sent at `now`.
    pub(super) const fn latency_draw(&self, now: Time) -> u64 {
        self.draws.draw(now.as_nanos(), LATENCY)
    }

    /// Notes that a machine starts, which is never late.
    pub fn start(&mut self, machine: ProcessId, now: Time) {
        self.inbound(machine).wakes_at = now;
    }

    /// Returns the time until which a woken `thread` must wait, if its machine wakes up late. The first thread of an instant
    /// decides that for all. A waiting thread is woken if the time changes.
    pub fn late_wake_up(&mut self, machine: ProcessId, thread: TaskId, now: Time) -> Option<Time> {
        let (draws, inbound) = (self.draws, self.inbound(machine));
        if inbound.wakes_at < now {
            inbound.wakes_at = now;
            let late = inbound.end_of_further_work(now)?;
            inbound.chances = (inbound.chances + 1).min(LAST_LESS_LIKELY_CHANCE);
            if scale_draw(draws.draw(now.as_nanos(), IS_LATE), inbound.chances) < FULL_CHANCES {
                (inbound.wakes_at, inbound.waiters) = (late, Waiters::default());
            }
        }
        (inbound.wakes_at > now).then(|| {
            inbound.waiters.add(Waiter::Task(thread));
            inbound.wakes_at
        })
    }

    #[inline]
    fn inbound(&mut self, machine: ProcessId) -> &mut Inbound {
        if self.machines.len() <= machine.index() {
            self.machines.resize_with(machine.index() + 1, Inbound::default);
        }
        &mut self.machines[machine.index()]
    }
}

/// The packets on their way to one machine, and its wake-ups.
#[derive(Debug, Default)]
struct Inbound {
    /// In the order of their times.
    arrivals: VecDeque<Arrival>,
    /// The time of the current or the last wake-up. No thread of the machine runs before it.
    wakes_at: Time,
    /// The threads that wait for that time.
    waiters: Waiters,
    /// Number of wake-ups that could have been late.
    chances: u64,
}

/// A packet from another machine.
#[derive(Clone, Copy, Debug)]
struct Arrival {
    at: Time,
    /// The time at which it would arrive with the highest latency of its link.
    latest: Time,
    /// The sender, its port, and the port of the receiver.
    flow: (ProcessId, u16, u16),
    /// False for a segment that only acknowledges data.
    brings_work: bool,
}

impl Inbound {
    /// Returns the last arrival for which the machine may wait. More data of the flow that has woken it is no reason to wait.
    fn end_of_further_work(&mut self, now: Time) -> Option<Time> {
        self.forget_before(now);
        // Without a packet at this instant, a timer, the disk or a signal has woken the machine.
        let waking_flow = self.arrivals.front().filter(|first| first.at == now).map(|first| first.flow);
        let (mut limit, mut last, mut has_other_flow) = (now + DELAY_MAX, now, false);
        for arrival in &self.arrivals {
            if arrival.at > limit {
                break;
            }
            limit = limit.min(arrival.latest);
            if arrival.brings_work {
                last = arrival.at;
                has_other_flow |= Some(arrival.flow) != waking_flow;
            }
        }
        (has_other_flow && last > now).then_some(last)
    }

    fn add(&mut self, core: &mut Core, arrival: Arrival) {
        self.forget_before(core.now);
        self.arrivals.insert(self.arrivals.partition_point(|other| other.at <= arrival.at), arrival);
        if arrival.latest < self.wakes_at {
            self.wakes_at = arrival.latest;
            self.waiters.wake(|waiter| core.wake(waiter));
        }
    }

    fn forget_before(&mut self, now: Time) {
        while self.arrivals.front().is_some_and(|first| first.at < now) {
            self.arrivals.pop_front();
        }
    }
}

impl Net {
    /// Notes that the packet in `slot` has just been sent, and will arrive at `at`.
    #[inline(never)]
    pub(super) fn note_inbound(&mut self, core: &mut Core, slot: u32, at: Time) {
        let packet = self.packets.get(slot);
        let Some(overlap) = self.overlap.as_mut().filter(|_| packet.from != packet.to) else { return };
        let inbound = overlap.inbound(packet.to);
        let highest = self.links.between(packet.from, packet.to).1.conditions.latency.highest();
        let latest = highest.map_or(at + DELAY_MAX, |highest| at.max(core.now + highest));
        let segment = if let Content::Segment(segment) = packet.content { Some(segment) } else { None };
        let flow = (packet.from, packet.from_port, packet.to_port);
        let arrival = Arrival { at, latest, flow, brings_work: segment.is_none_or(|it| !it.is_bare()) };
        inbound.add(core, arrival);
        if segment.is_some_and(|it| it.split > 0) {
            inbound.add(core, Arrival { at: at + SPLIT_BY, latest: latest + SPLIT_BY, ..arrival });
        }
    }
}
