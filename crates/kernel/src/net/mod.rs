//! The simulated network: links, the overlays that faults put on them, and the sockets of each process. These are state
//! machines without I/O.
//!
//! | file | content |
//! |---|---|
//! | `transit.rs` | the path of a packet: it is sent, and then delivered or dropped |
//! | `passage.rs`, `corruption.rs` | what a link does to a packet |
//! | `link.rs`, `latency.rs` | the links and their settings |
//! | `impairments.rs`, `overlay.rs`, `chosen.rs` | bandwidth, jitter and burst losses, link faults, and selected random decisions |
//! | `udp_sockets.rs`, `datagrams.rs` | datagram sockets |
//! | `streams.rs`, `tcp/` | streams |
//! | `overlap.rs` | common latencies and late wake-ups, with which the work of a machine overlaps |
//! | `prefetch.rs` | cache hints for the next arrivals |
//! | `slab.rs` | the table for sockets, connections, listeners and pipes |

mod addr;
pub(crate) mod chosen;
mod corruption;
mod datagrams;
mod directory;
mod ephemeral;
mod impairments;
mod latency;
mod link;
pub mod memory;
mod overlap;
mod overlay;
mod packet;
mod passage;
mod pipe;
mod prefetch;
mod rule;
mod slab;
mod streams;
pub mod tcp;
#[cfg(test)]
mod tests;
mod transit;
mod udp_sockets;

pub use addr::{LocalAddress, Scope, address_of, process_at};
pub use datagrams::DATAGRAM_LEN_MAX;
pub use datagrams::UdpConfig;
pub use directory::{DNS_ATTEMPTS, DNS_TIMEOUT, Directory};
pub use latency::Latency;
pub use link::LinkConfig;
pub(crate) use link::Links;
pub use overlap::Overlap;
pub use packet::{DropReason, DropReasonInternals};
pub use packet::{Marks, Packet, Packets, copy};
pub use pipe::{PIPE_BUF, PipeEnd, PipeId, PipeReadiness, Pipes};
pub use rule::{NamedRules, RuleOutcome};
pub use rule::{PacketAction, PacketView};
pub use streams::{TcpFlags, TcpFlagsInternals};
pub use tcp::TcpConfig;
pub use udp_sockets::{Peer, Sharing, SocketId, UdpSockets};

use crate::core::Core;
use crate::task::{Waiter, Waiters};
use crate::time::Pending;
use crate::trace::Kind;
use impairments::Impairments;
pub(crate) use prefetch::Endpoint;
use tcp::Tcp;
use tumult_base::{Key, LinkChange, OverlayId, ProcessId, ProcessSet, Reach, RuleId, VecMap};

/// The network of a run.
#[derive(Debug)]
pub struct Net {
    /// The links between processes.
    pub links: Links,
    /// The datagram sockets.
    pub udp_sockets: UdpSockets,
    /// The packets in flight and in the buffers of sockets.
    pub packets: Packets,
    /// The TCP connections and listeners.
    pub tcp: Tcp,
    /// The pipes and Unix streams.
    pub pipes: Pipes,
    /// The declared DNS names.
    pub directory: Directory,
    /// The TCP ports of each loopback that lead to a port of a server, unless the machine listens there itself.
    pub published: VecMap<u16, (ProcessId, u16)>,
    impairments: Impairments,
    /// Set if the work of unmodified programs overlaps in this run.
    pub overlap: Option<Overlap>,
    /// The packets on the loopback that arrive within the current call. The first one is being delivered.
    loopback_queue: std::collections::VecDeque<u32>,
    key: Key,
    /// The number of sent packets.
    pub sent: u64,
    /// The configuration of UDP.
    pub udp: UdpConfig,
    /// Whether packets must wait for the verdict of rules: there is an unnamed rule, or a fault enables a named one.
    pub has_rules: bool,
    unnamed_rules: usize,
    /// The packet rules that faults can enable.
    pub rules: NamedRules,
}

impl Net {
    pub(crate) fn new(key: &Key) -> Self {
        Self {
            links: Links::default(),
            udp_sockets: UdpSockets::default(),
            packets: Packets::default(),
            tcp: Tcp::default(),
            pipes: Pipes::default(),
            directory: Directory::new(key),
            published: VecMap::new(),
            impairments: Impairments::default(),
            overlap: None,
            loopback_queue: std::collections::VecDeque::new(),
            key: key.child("net"),
            sent: 0,
            udp: UdpConfig::default(),
            has_rules: false,
            unnamed_rules: 0,
            rules: NamedRules::default(),
        }
    }

    /// Derives new random keys from the current ones; later draws use them.
    pub(crate) fn branch(&mut self, salt: u64) {
        self.key = self.key.numbered(salt);
        self.links.branch(salt);
        self.directory.branch(salt);
        self.overlap.iter_mut().for_each(|overlap| overlap.branch(salt));
    }

    /// Adds the next process to the network. Random draws of links are keyed by names, so adding processes or declaring
    /// them in another order does not change what happens to the messages of a link.
    pub(crate) fn add_host(&mut self, name: &str) {
        self.links.add_host(name, self.key.child(name).counter());
    }

    // ---- faults

    pub(crate) fn overlay(&mut self, core: &mut Core, id: OverlayId, reach: Reach, change: LinkChange) {
        let begins = core.trace.next_event();
        core.trace.note(core.now, Kind::Overlay, u64::from(id.0), 1, &[]);
        self.impairments.overlays.add((id, begins), reach, change, core.now);
    }

    /// Selects the random decisions about messages that take effect; `None` if all do.
    pub(crate) fn choose(&mut self, chosen: Option<chosen::DrawSelection>) {
        self.impairments.chosen = chosen;
    }

    /// Ends an overlay. The packets that it held arrive now, in order. Returns `false` if there is no overlay with this
    /// id.
    pub(crate) fn lift(&mut self, core: &mut Core, id: OverlayId) -> bool {
        let Some(held) = self.impairments.overlays.lift(id) else { return false };
        let ends = core.trace.next_event();
        core.trace.note(core.now, Kind::Overlay, u64::from(id.0), 0, &[]);
        for packet in held {
            core.trace.release(self.packets.get(packet).cause, ends);
            core.queue.push(core.now, Pending::Deliver(packet));
        }
        true
    }

    /// Returns how many packets an active overlay has treated differently than their links would have.
    pub fn overlay_hits(&self, id: OverlayId) -> Option<u64> {
        self.impairments.overlays.hits(id)
    }

    /// Ends the effect of all overlays on packets between two processes of `healed`, for the rest of the run. Packets
    /// that were held arrive now.
    pub fn heal_between(&mut self, core: &mut Core, healed: ProcessSet) {
        let packets = &self.packets;
        let ends = |packet| (packets.get(packet).from, packets.get(packet).to);
        for packet in self.impairments.overlays.heal(healed, ends) {
            core.queue.push(core.now, Pending::Deliver(packet));
        }
    }

    /// Sets the number of unnamed rules.
    pub fn set_unnamed_rules(&mut self, n: usize) {
        self.unnamed_rules = n;
        self.has_rules = n > 0 || self.rules.any_on();
    }

    /// Enables a named rule for a fault, or withdraws that.
    pub(crate) fn switch_rule(&mut self, rule: RuleId, on: bool) {
        self.rules.switch(rule, on);
        self.set_unnamed_rules(self.unnamed_rules);
    }

    // ---- ends

    /// Closes the sockets of a process that has ended. Its machine closes the TCP streams, or forgets them after a
    /// power loss.
    pub(crate) fn end_process(&mut self, core: &mut Core, process: ProcessId, power_loss: bool) {
        let readers = self.udp_sockets.close_all(process, &mut self.packets);
        core.discard(readers);
        self.pipes.end_process(core, process);
        self.streams(core, |tcp, core| tcp.end_process(core, process, power_loss));
    }

    /// Closes a datagram socket. Returns its waiters, which must be dropped where user code may run.
    pub fn close(&mut self, socket: SocketId) -> Vec<Waiter> {
        self.udp_sockets.close(socket, &mut self.packets)
    }
}

/// Registers a waiter, if there is one, and returns the result of a call that cannot proceed.
#[inline]
#[expect(clippy::unnecessary_wraps, reason = "the callers return the result as it is")]
fn wait<T>(core: &mut Core, waiters: &mut Waiters, waiter: impl Into<Option<Waiter>>) -> std::io::Result<Option<T>> {
    if let Some(waiter) = waiter.into() {
        core.register(waiters, waiter);
    }
    Ok(None)
}
