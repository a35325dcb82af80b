//! The path of a packet: it is sent, treated by its link, and delivered or dropped.

use super::latency::Sampler;
use super::overlay::Arrival;
use super::packet::Content;
use super::passage::LinkConditions;
use super::{DropReason, Net, Packet, Packets, RuleOutcome};
use crate::core::Core;
use crate::task::Waiters;
use crate::time::Pending;
use crate::trace::Kind;
use tumult_base::{ProcessId, Time, prefetch};

impl Net {
    /// Sends the packet that `put` stores immediately, or queues it for the rules.
    #[inline(always)]
    pub(super) fn offer(&mut self, core: &mut Core, put: impl FnOnce(&mut Packets) -> (u32, &mut Packet)) {
        self.put_on_link::<true>(core, put, RuleOutcome::default());
    }

    /// Sends a packet that the calm path does not apply to.
    #[inline(never)]
    fn detour(&mut self, core: &mut Core, slot: u32) {
        if self.has_rules {
            core.deferred.packets_for_rules.push(slot);
            core.deferred.agenda.defer();
        } else {
            self.launch(core, slot, RuleOutcome::default());
        }
    }

    /// Sends a packet that rules, faults or rare settings of its link may affect. `fate` is the decision of the rules.
    #[inline(never)]
    pub fn launch(&mut self, core: &mut Core, slot: u32, fate: RuleOutcome) {
        self.put_on_link::<false>(core, |packets| (slot, packets.get_mut(slot)), fate);
    }

    /// Puts a packet on its link, which decides whether and when it arrives. The `CALM` instance handles only plain
    /// links while no fault is active, so the compiler removes all other steps from it.
    #[inline(always)]
    fn put_on_link<const CALM: bool>(
        &mut self,
        core: &mut Core,
        packet: impl FnOnce(&mut Packets) -> (u32, &mut Packet),
        fate: RuleOutcome,
    ) {
        let (slot, p) = packet(&mut self.packets);
        let (from, to, is_segment) = (p.from, p.to, matches!(p.content, Content::Segment(_)));
        let (link, settings) = self.links.between(from, to);
        let known = match settings.plain {
            Some([loss, low, span]) if CALM && self.is_empty => {
                Some(([loss, 0, 0, 0, 0], Sampler::Uniform { low, span }))
            }
            _ if CALM => return self.detour(core, slot),
            _ if settings.is_impaired || (from != to && self.impairments.affects(p)) => None,
            _ => Some((settings.chances, settings.latency)),
        };
        let known = known.map(|(chances, latency)| LinkConditions::of(chances, latency));
        let number = link.sent;
        (p.number, link.sent) = (number, number + 1);
        self.sent += 1;
        let payload = if is_segment {
            let is_drawn = CALM || self.impairments.draws(core.now, p).latency;
            self.tcp.sent(core, p, link.key, is_drawn);
            self.tcp.payload(p)
        } else {
            &p.bytes
        };
        let mut event = core.trace.next_event();
        core.trace.note(core.now, Kind::Send, core.pair(from.0, to.0), number, payload);
        p.cause = event;
        match self.impairments.pass(core, (link, settings), p, (fate, known, from == to)) {
            Ok(passage) => {
                core.queue.push(passage.at, Pending::Deliver(slot));
                if passage.copies > 0 {
                    self.duplicate(core, slot, passage.copies, passage.copies_at);
                }
            }
            Err(why) => event = self.drop_packet(core, slot, why),
        }
        if !CALM {
            self.impairments.overlays.record_causes(&mut core.trace, event);
        }
    }

    /// Handles a packet that is due at its destination. `up` returns whether the destination machine is running.
    #[inline(always)]
    pub(crate) fn deliver(&mut self, core: &mut Core, slot: u32, up: impl FnOnce(ProcessId) -> bool) {
        let p = self.packets.get_mut(slot);
        let arrival = if self.impairments.overlays.is_empty() || p.from == p.to {
            Arrival::Free
        } else {
            self.impairments.overlays.handle_arrival(slot, p.from, p.to, core.now)
        };
        let mut refused = DropReason::NoListener;
        if let (Arrival::Free, Content::Datagram) = (arrival, &p.content) {
            match self.udp_sockets.admit(p) {
                Ok(socket) => {
                    core.record_caused_by(
                        &mut p.cause,
                        (Kind::Deliver, core.pair(p.from.0, p.to.0), p.number),
                        &p.bytes,
                    );
                    return socket.receive(slot, &mut self.packets, core);
                }
                Err(why) => refused = why,
            }
        }
        core.set_cause_to_next_event();
        let why = match (arrival, &p.content) {
            (Arrival::Held, _) => return self.impairments.overlays.record_causes(&mut core.trace, p.cause),
            (Arrival::Cut, _) => DropReason::Cut,
            (Arrival::Free, _) if !up(p.to) => DropReason::Unreachable,
            (Arrival::Free, Content::Datagram) => refused,
            (Arrival::Free, Content::Segment(_)) => return self.deliver_segment(core, slot),
            (Arrival::Free, Content::Refusal) => return self.deliver_refusal(core, slot),
        };
        let event = self.drop_packet(core, slot, why);
        self.impairments.overlays.record_causes(&mut core.trace, event);
    }

    /// Starts to load the payload of a packet, the way to its socket, and the link of a reply into the cache.
    pub(crate) fn load_path(&self, p: &Packet) {
        prefetch(&*p.bytes);
        self.links.load(p.to, p.from);
        if let Content::Segment(s) = &p.content { self.tcp.load(s.to.end) } else { self.udp_sockets.load(p.to) }
    }

    /// Returns the waiters that the arrival of a packet probably wakes, and starts to load their socket.
    pub(crate) fn readers(&self, p: &Packet) -> Option<&Waiters> {
        if let Content::Segment(s) = &p.content {
            Some(self.tcp.readers(s.to.end))
        } else {
            self.udp_sockets.readers(p)
        }
    }

    /// Drops a packet, and returns the trace event of that.
    #[cold]
    fn drop_packet(&mut self, core: &mut Core, slot: u32, why: DropReason) -> u32 {
        let (p, event) = (self.packets.get(slot), core.trace.next_event());
        let dropped = (Kind::Drop, core.pair(p.from.0, p.to.0), (why as u64) << 56 | p.number);
        core.trace.note_after(p.cause, core.now, dropped, &[]);
        match why {
            DropReason::NoListener => self.refuse(core, slot),
            _ => self.packets.remove(slot),
        }
        event
    }

    /// Lets `count` copies of a packet arrive at `at`.
    #[cold]
    fn duplicate(&mut self, core: &mut Core, slot: u32, count: u32, at: Time) {
        for _ in 0..count {
            core.queue.push(at, Pending::Deliver(self.packets.copy(slot)));
        }
    }
}
