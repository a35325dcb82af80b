//! The network's part of prefetching (`world/prefetch.rs`): cache hints for the state that the arrival of a packet needs.

use tumult_base::prefetch;

use super::packet::Content;
use super::{Net, Packet};
use crate::task::TaskId;

/// The socket or the end of a stream at which a packet arrives, by its slot.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Endpoint {
    Socket(u32),
    Stream(u32),
}

impl Net {
    /// Starts to load the payload of a packet, the ports of its receiver, and the link of a reply.
    pub(crate) fn prefetch_path(&self, packet: &Packet) {
        prefetch(&*packet.bytes);
        self.links.prefetch(packet.to, packet.from);
        self.udp_sockets.prefetch_ports(packet.to);
    }

    /// Returns the endpoint at which a packet probably arrives, without reading the state of that endpoint.
    pub(crate) fn endpoint(&self, packet: &Packet) -> Option<Endpoint> {
        match &packet.content {
            Content::Segment(segment) => Some(Endpoint::Stream(segment.to.end)),
            _ => self.udp_sockets.at_port(packet.to, packet.to_port).next().map(Endpoint::Socket),
        }
    }

    /// Starts to load the state of an endpoint.
    pub(crate) fn prefetch_endpoint(&self, endpoint: Endpoint) {
        match endpoint {
            Endpoint::Socket(index) => self.udp_sockets.prefetch(index),
            Endpoint::Stream(end) => self.tcp.prefetch(end),
        }
    }

    /// Returns the task that waits to read from an endpoint, if it is the only waiter.
    pub(crate) fn only_reader(&self, endpoint: Endpoint) -> Option<TaskId> {
        match endpoint {
            Endpoint::Socket(index) => self.udp_sockets.readers(index).only(),
            Endpoint::Stream(end) => self.tcp.readers(end).only(),
        }
    }
}
