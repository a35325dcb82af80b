//! Datagrams: their maximum length, and the replies to those that no socket receives.

use super::passage::LOOPBACK;
use super::{DropReason, LocalAddress, Net};
use crate::core::Core;
use crate::time::Pending;
use crate::trace::{Hint, Kind};
use tumult_base::{Bytes, ProbabilityInternals as _, ProcessId, Time};

/// The longest payload of a datagram: a packet of 65,535 bytes without the IPv4 and UDP headers.
pub const DATAGRAM_LEN_MAX: usize = 65_507;

/// The random draws for a "port unreachable" reply: a number below that of the message that it answers, and its slots.
const REFUSALS: u64 = 1;
const REFUSAL_LOSS: u64 = 0;
const REFUSAL_LATENCY: u64 = 1;

/// UDP configuration for every machine in a run.
///
/// Set it with `Sim::udp`, which has an example.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UdpConfig {
    longest: usize,
}

impl Default for UdpConfig {
    /// Allows every datagram that can be sent.
    fn default() -> Self {
        Self { longest: DATAGRAM_LEN_MAX }
    }
}

impl UdpConfig {
    /// Sets the longest payload that the network carries between processes. Longer datagrams are dropped silently. An
    /// MTU of 1,500 bytes allows 1,472 bytes, because the IPv4 and UDP headers take 28. The loopback has no such limit.
    pub fn longest(self, bytes: Bytes) -> Self {
        Self { longest: usize::try_from(bytes.0).unwrap_or(usize::MAX) }
    }
}

impl Net {
    /// Sends a datagram to a process, which may be the sender itself.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn send(&mut self, core: &mut Core, from: (ProcessId, u16), to: (ProcessId, u16), bytes: &[u8]) {
        if !self.links.has(to.0) {
            self.reject(core, from.0, to.0, DropReason::Unreachable, bytes);
        } else if bytes.len() > self.udp.longest && from.0 != to.0 {
            self.reject(core, from.0, to.0, DropReason::TooLong, bytes);
        } else {
            let (slot, _) = self.packets.put(from, to, bytes);
            self.send_packet(core, slot);
        }
    }

    /// Drops a datagram that no link carries.
    #[cold]
    fn reject(&mut self, core: &mut Core, from: ProcessId, to: ProcessId, reason: DropReason, bytes: &[u8]) {
        self.sent += 1;
        core.trace.note(core.now, Kind::Drop, core.pair(from.0, to.0), (reason as u64) << 56, bytes);
    }

    /// Sends a datagram between two loopback addresses of a process.
    pub fn send_within(
        &mut self,
        core: &mut Core,
        process: ProcessId,
        [from, to]: [(LocalAddress, u16); 2],
        bytes: &[u8],
    ) {
        let (slot, packet) = self.packets.put((process, from.1), (process, to.1), bytes);
        packet.at = [from.0, to.0];
        self.send_or_loop(core, slot);
        self.deliver_looped(core);
    }

    /// Handles a packet that no socket received: sends a "port unreachable" reply if the sender expects one. The reply
    /// takes the link back. Its random draws belong to the message that it answers, so it does not change those of
    /// other messages.
    #[cold]
    pub(super) fn refuse(&mut self, core: &mut Core, slot: u32) {
        let p = self.packets.get_mut(slot);
        let (from, to, number) = (p.from, p.to, p.number);
        if p.at[1] == LocalAddress::EXTERNAL
            && let Some(bound) = self.udp_sockets.scopes(to, p.to_port).find_map(|scope| scope.loopback(to))
        {
            core.trace.hint(core.now, from, Hint::BoundToLoopback { server: to.0, bound, port: p.to_port });
        }
        p.refuse();
        if self.udp_sockets.notified(p).is_none() {
            return self.packets.remove(slot);
        }
        let mut at = core.now + LOOPBACK;
        if from != to {
            let key = self.links.between(from, to).0.key.below(number);
            let back = self.links.between(to, from).1;
            if key.draw(REFUSALS, REFUSAL_LOSS) >> 11 < back.config.loss.bound() {
                return self.packets.remove(slot);
            }
            let takes = back.conditions.latency.sample(key.draw(REFUSALS, REFUSAL_LATENCY));
            at = Time::from_nanos(core.now.as_nanos().saturating_add(takes));
        }
        // The cause of the reply is that no socket received the packet.
        self.packets.get_mut(slot).cause = core.trace.current_cause();
        if self.loopback_queue.is_empty() {
            core.queue.push(at, Pending::Deliver(slot));
        } else {
            self.loopback_queue.push_back(slot);
        }
    }

    /// Delivers a "port unreachable" reply.
    #[cold]
    pub(super) fn deliver_refusal(&mut self, core: &mut Core, slot: u32) {
        let p = self.packets.get(slot);
        let arrives = (Kind::Deliver, core.pair(p.from.0, p.to.0), p.number);
        core.trace.note_after(p.cause, core.now, arrives, &[]);
        self.udp_sockets.refused(slot, &mut self.packets, core);
    }
}
