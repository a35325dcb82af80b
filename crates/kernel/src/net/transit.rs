//! The path of every packet. [`Net::send_packet`] lets the packet rules decide, [`Net::put_on_link`] schedules the
//! arrival, and [`Net::deliver`] passes the packet to its socket or stream.

use tumult_base::{ProcessId, Time};

use super::overlay::Arrival;
use super::packet::Content;
use super::{DropReason, Net, RuleOutcome, passage};
use crate::core::Core;
use crate::time::Pending;
use crate::trace::Kind;

impl Net {
    /// Returns whether the seed decides about latencies at `now`.
    pub fn draws_latencies(&self, now: Time) -> bool {
        self.impairments.chosen.as_ref().is_none_or(|chosen| chosen.latency.at(now))
    }

    /// Sends the packet in `slot`. If there are packet rules, the executor applies them first, and then puts the packet
    /// on its link.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn send_packet(&mut self, core: &mut Core, slot: u32) {
        if self.has_rules {
            core.deferred.packets_for_rules.push(slot);
            core.deferred.agenda.defer();
        } else {
            self.put_on_link(core, slot, RuleOutcome::default());
        }
    }

    /// Numbers a packet on its link, records it in the trace, and schedules its arrival or drops it.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn put_on_link(&mut self, core: &mut Core, slot: u32, rules: RuleOutcome) {
        self.put_on_link_with(core, slot, rules, |core, at| core.queue.push(at, Pending::Deliver(slot)));
    }

    /// Sends a packet. On a typical loopback, it only waits for [`deliver_looped`](Self::deliver_looped).
    #[inline]
    pub(super) fn send_or_loop(&mut self, core: &mut Core, slot: u32) {
        let packet = self.packets.get(slot);
        if self.tcp.common.realism == crate::Realism::Typical && packet.from == packet.to && !self.has_rules {
            self.put_on_link_with(core, slot, RuleOutcome::default(), |_, _| ());
            self.loopback_queue.push_back(slot);
        } else {
            self.send_packet(core, slot);
        }
    }

    /// Delivers these packets, and the answers to them, in order.
    pub(super) fn deliver_looped(&mut self, core: &mut Core) {
        while let Some(&slot) = self.loopback_queue.front() {
            core.with_cause(core.trace.next_event(), |core| self.deliver(core, slot, |_| true));
            self.loopback_queue.pop_front();
        }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn put_on_link_with(
        &mut self,
        core: &mut Core,
        slot: u32,
        rules: RuleOutcome,
        schedule: impl FnOnce(&mut Core, Time),
    ) {
        let packet = self.packets.get_mut(slot);
        let pair = core.pair(packet.from.0, packet.to.0);
        let (link, settings) = self.links.between(packet.from, packet.to);
        packet.number = link.sent;
        link.sent += 1;
        self.sent += 1;
        let payload = if let Content::Segment(_) = packet.content {
            let may_split = self.impairments.draws(core.now, packet).latency;
            self.tcp.record_segment(core, packet, link.key, may_split);
            self.tcp.payload(packet)
        } else {
            &packet.bytes
        };
        let mut event = core.trace.next_event();
        core.trace.note_send(core.now, (pair, packet.number), payload, || packet.header());
        packet.cause = event;

        match passage::decide(core, link, settings, &mut self.impairments, self.overlap.as_ref(), packet, rules) {
            Ok(passage) => {
                debug_assert!(passage.at >= core.now, "a packet arrives after it was sent");
                schedule(core, passage.at);
                if self.overlap.is_some() {
                    self.note_inbound(core, slot, passage.at);
                }
                if passage.copies > 0 {
                    self.duplicate(core, slot, passage.copies, passage.copies_at);
                }
            }
            Err(reason) => event = self.drop_packet(core, slot, reason),
        }
        self.impairments.overlays.record_causes(&mut core.trace, event);
    }

    /// Handles a packet that is due at its destination. `is_up` returns whether the destination machine is running.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn deliver(&mut self, core: &mut Core, slot: u32, is_up: impl FnOnce(ProcessId) -> bool) {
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
                Err(reason) => refused = reason,
            }
        }
        core.set_cause_to_next_event();
        let reason = match (arrival, &p.content) {
            (Arrival::Held, _) => return self.impairments.overlays.record_causes(&mut core.trace, p.cause),
            (Arrival::Cut, _) => DropReason::Cut,
            (Arrival::Free, _) if !is_up(p.to) => DropReason::Unreachable,
            (Arrival::Free, Content::Datagram) => refused,
            (Arrival::Free, Content::Segment(_)) => return self.deliver_segment(core, slot),
            (Arrival::Free, Content::Refusal) => return self.deliver_refusal(core, slot),
        };
        let event = self.drop_packet(core, slot, reason);
        self.impairments.overlays.record_causes(&mut core.trace, event);
    }

    /// Drops a packet, and returns the trace event of that.
    #[cold]
    fn drop_packet(&mut self, core: &mut Core, slot: u32, reason: DropReason) -> u32 {
        let (p, event) = (self.packets.get(slot), core.trace.next_event());
        let dropped = (Kind::Drop, core.pair(p.from.0, p.to.0), (reason as u64) << 56 | p.number);
        core.trace.note_after(p.cause, core.now, dropped, &[]);
        match reason {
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
