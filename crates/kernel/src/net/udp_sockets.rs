//! The datagram sockets and the bound ports of each process.

use std::io;
use std::net::Ipv4Addr;

use super::ephemeral::Ephemeral;
use super::packet::{Packet, PacketList, Packets};
use super::slab::{Id, Slab};
use super::{DropReason, LocalAddress, Scope, memory};
use crate::core::Core;
use crate::task::{Waiter, Waiters};
use tumult_base::{ProcessId, prefetch};

/// The id of a socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SocketId(Id);

#[derive(Debug, Default)]
pub(super) struct Socket {
    process: u32,
    port: u16,
    scope: Scope,
    /// The only peer from which it receives, if it is connected.
    peer: Option<Peer>,
    /// An error that is reported once to the program.
    error: Option<io::ErrorKind>,
    /// Whether it rejects some of the IPv4 packets at its port, because it is connected, is bound to one address, or
    /// shares the port.
    is_selective: bool,
    sharing: Sharing,
    queue: PacketList,
    /// The memory of all packets that it holds.
    queued_bytes: usize,
    /// The size of its buffer, with typical realism.
    buffer: Option<usize>,
    /// Whether it keeps refused datagrams that were sent over IPv4, and over IPv6.
    keeps_refused: [bool; 2],
    refused: PacketList,
    readers: Waiters,
    /// Waiters for sent datagrams and for errors.
    writers: Waiters,
}

/// The options with which sockets can have the same address. Both need the same one.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sharing {
    /// `SO_REUSEADDR`: the latest socket gets the datagrams.
    pub address: bool,
    /// `SO_REUSEPORT`: the port of the sender selects the socket.
    pub port: bool,
}

/// The peer of a connected socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Peer {
    /// The process of the peer.
    pub process: ProcessId,
    /// The port of the peer.
    pub port: u16,
    /// The address of the peer within its process.
    pub at: LocalAddress,
}

impl Socket {
    /// Returns whether this socket receives a packet that was sent to its port.
    #[inline]
    fn takes(&self, p: &Packet) -> bool {
        let from = Peer { process: p.from, port: p.from_port, at: p.at[0] };
        self.scope.takes(p.at[1]) && self.peer.is_none_or(|peer| peer == from)
    }

    /// Returns whether it keeps the datagram to which `reply` is the "port unreachable" reply.
    fn keeps(&self, reply: &Packet) -> bool {
        self.keeps_refused[usize::from(reply.at[1].is_v6())]
    }

    /// Charges it for the memory of a packet, unless its buffer is full. The first datagram may exceed the buffer.
    /// Without typical realism any last one may, as in older versions of Linux.
    #[inline]
    fn charge(&mut self, p: &mut Packet) -> Result<(), DropReason> {
        let (held, added) = (self.queued_bytes, memory::of_datagram(p.bytes.len()));
        if held > 0 && held > self.buffer.map_or(memory::BUFFER, |size| size.saturating_sub(added)) {
            return Err(DropReason::BufferFull);
        }
        p.memory = added as u32;
        self.queued_bytes += p.memory as usize;
        Ok(())
    }

    /// Queues a packet that it has [admitted](UdpSockets::admit).
    #[inline]
    pub(super) fn receive(&mut self, packet: u32, packets: &mut Packets, core: &mut Core) {
        packets.push(&mut self.queue, packet);
        core.wake_all(&mut self.readers);
    }

    /// Removes the first of its datagrams, or of the `refused` ones, after `read` has seen it.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn take<R>(&mut self, refused: bool, packets: &mut Packets, read: impl FnOnce(&Packet) -> R) -> Option<R> {
        packets.pop(if refused { &mut self.refused } else { &mut self.queue }, |p| {
            self.queued_bytes -= p.memory as usize;
            read(p)
        })
    }
}

/// The bound ports of one process, sorted.
#[derive(Debug, Default)]
struct Ports {
    bound: Vec<(u16, u32)>,
    ephemeral: Ephemeral,
}

/// The sockets of all processes.
#[derive(Debug, Default)]
pub struct UdpSockets {
    sockets: Slab<Socket>,
    ports: Vec<Ports>,
    /// Members of multicast groups: group, process and socket.
    members: Vec<(Ipv4Addr, ProcessId, u32)>,
}

impl UdpSockets {
    /// Returns whether no process has ever bound a port.
    pub fn is_unused(&self) -> bool {
        self.ports.is_empty()
    }

    /// Binds a port of a process. Port 0 selects an ephemeral port.
    pub fn bind_at(&mut self, process: ProcessId, port: u16, scope: Scope) -> io::Result<(SocketId, u16)> {
        self.bind_shared(process, (port, scope), Sharing::default())
    }

    /// Behaves like [`bind_at`](Self::bind_at), for a socket that may share its address.
    pub fn bind_shared(
        &mut self,
        process: ProcessId,
        (port, scope): (u16, Scope),
        sharing: Sharing,
    ) -> io::Result<(SocketId, u16)> {
        if self.ports.len() <= process.index() {
            self.ports.resize_with(process.index() + 1, Ports::default);
        }
        let ports = &mut self.ports[process.index()];
        let bound = &ports.bound;
        let taken = |port| bound.binary_search_by_key(&port, |b| b.0).is_ok();
        let port = if port == 0 { ports.ephemeral.next(taken).ok_or(io::ErrorKind::AddrInUse)? } else { port };
        let place = ports.bound.partition_point(|b| b.0 < port);
        let mut same = ports.bound[place..].iter().take_while(|b| b.0 == port);
        let shares = |other: Sharing| sharing.address && other.address || sharing.port && other.port;
        if same.any(|b| self.sockets[b.1].scope.overlaps(scope) && !shares(self.sockets[b.1].sharing)) {
            return Err(io::Error::from(io::ErrorKind::AddrInUse));
        }
        let is_selective = matches!(scope, Scope::One(_)) || sharing.address || sharing.port;
        let id =
            self.sockets.insert(Socket { process: process.0, port, scope, is_selective, sharing, ..Socket::default() });
        ports.bound.insert(place, (port, id.slot));
        Ok((SocketId(id), port))
    }

    #[inline]
    fn socket(&mut self, id: SocketId) -> Option<&mut Socket> {
        self.sockets.get_mut(id.0)
    }

    /// Closes a socket. Returns its waiters, which must be dropped where user code may run.
    pub(crate) fn close(&mut self, id: SocketId, packets: &mut Packets) -> Vec<Waiter> {
        if self.socket(id).is_some() { self.shut(id.0.slot, packets) } else { vec![] }
    }

    fn shut(&mut self, index: u32, packets: &mut Packets) -> Vec<Waiter> {
        let s = self.sockets.remove(index);
        while s.take(false, packets, |_| ()).or_else(|| s.take(true, packets, |_| ())).is_some() {}
        debug_assert_eq!(s.queued_bytes, 0, "a socket is charged only for the packets that it holds");
        self.ports[s.process as usize].bound.retain(|b| *b != (s.port, index));
        self.members.retain(|m| m.2 != index);
        let mut waiters = s.readers.take();
        waiters.append(&mut s.writers.take());
        waiters
    }

    /// Closes all sockets of a process and returns their waiters.
    pub(crate) fn close_all(&mut self, process: ProcessId, packets: &mut Packets) -> Vec<Waiter> {
        let bound = self.ports.get(process.index()).map_or_default(|ports| ports.bound.clone());
        bound.into_iter().flat_map(|(_, index)| self.shut(index, packets)).collect()
    }

    /// Returns the socket that receives a packet and is charged for it, or the reason that the packet is dropped.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn admit(&mut self, p: &mut Packet) -> Result<&mut Socket, DropReason> {
        let index = self.receiver(p).ok_or(DropReason::NoListener)?;
        let socket = &mut self.sockets[index];
        socket.charge(p).map(|()| socket)
    }

    /// Starts to load the table of a process's ports into the cache.
    pub(super) fn prefetch_ports(&self, process: ProcessId) {
        self.ports.get(process.index()).and_then(|ports| ports.bound.first()).map(prefetch);
    }

    /// Starts to load a socket into the cache.
    pub(super) fn prefetch(&self, index: u32) {
        prefetch(&self.sockets[index]);
    }

    pub(super) fn readers(&self, index: u32) -> &Waiters {
        &self.sockets[index].readers
    }

    /// Returns the sockets that are bound to a port.
    #[inline]
    pub(super) fn at_port(&self, process: ProcessId, port: u16) -> impl Iterator<Item = u32> {
        let bound = self.ports.get(process.index()).map_or(&[][..], |ports| &ports.bound);
        bound[bound.partition_point(|b| b.0 < port)..].iter().take_while(move |b| b.0 == port).map(|b| b.1)
    }

    /// Returns the socket that receives this packet, if there is one.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn receiver(&self, packet: &Packet) -> Option<u32> {
        // Most processes have one socket, which takes everything at its port.
        let &(port, first) = self.ports.get(packet.to.index())?.bound.first()?;
        if port == packet.to_port && !self.sockets[first].is_selective && !packet.at[1].is_v6() {
            debug_assert!(self.sockets[first].takes(packet));
            return Some(first);
        }
        self.search_receiver(packet)
    }

    #[inline(never)]
    fn search_receiver(&self, packet: &Packet) -> Option<u32> {
        let takers = || self.at_port(packet.to, packet.to_port).filter(|index| self.sockets[*index].takes(packet));
        let rank =
            |index: u32| (self.sockets[index].peer.is_some(), matches!(self.sockets[index].scope, Scope::One(_)));
        let highest = takers().map(rank).max()?;
        let best = || takers().filter(|index| rank(*index) == highest);
        let latest = best().next()?;
        if self.sockets[latest].sharing.port {
            best().nth(usize::from(packet.from_port) % best().count())
        } else {
            Some(latest)
        }
    }

    /// Connects a socket, so that it receives only from `peer`. Without a peer, it receives from any sender again.
    pub fn connect(&mut self, id: SocketId, peer: Option<Peer>) -> io::Result<()> {
        let s = self.socket(id).ok_or(io::ErrorKind::NotConnected)?;
        s.peer = peer;
        s.is_selective |= peer.is_some();
        Ok(())
    }

    /// Returns the peer of a connected socket.
    pub fn peer(&mut self, id: SocketId) -> Option<Peer> {
        self.socket(id)?.peer
    }

    /// Reports the pending error of a socket, such as a refused datagram, and clears it.
    #[inline]
    pub fn error(&mut self, id: SocketId) -> io::Result<()> {
        self.usable(id).map(drop)
    }

    /// Returns a socket that is open and has no pending error. Otherwise reports the error, and clears it.
    #[inline]
    fn usable(&mut self, id: SocketId) -> io::Result<&mut Socket> {
        #[cold]
        fn take_error(socket: Option<&mut Socket>) -> io::Error {
            socket.and_then(|socket| socket.error.take()).unwrap_or(io::ErrorKind::NotConnected).into()
        }
        match self.socket(id) {
            Some(socket) if socket.error.is_none() => Ok(socket),
            other => Err(take_error(other)),
        }
    }

    /// Returns whether a socket has a pending error, or keeps a refused datagram.
    pub fn has_error(&mut self, id: SocketId) -> bool {
        self.socket(id).is_some_and(|s| s.error.is_some() || s.refused.first().is_some())
    }

    /// Returns the first queued datagram of a socket.
    pub fn first(&mut self, id: SocketId) -> Option<u32> {
        self.socket(id)?.queue.first()
    }

    /// Registers `waiter` to be woken by the next datagram or error, even if some are pending already.
    pub fn watch(&mut self, id: SocketId, waiter: Waiter) {
        if let Some(s) = self.socket(id) {
            s.readers.add(waiter);
        }
    }

    /// Registers `waiter` to be woken when the socket has sent its next datagram, and by the next error.
    pub fn watch_sends(&mut self, id: SocketId, waiter: Waiter) {
        if let Some(s) = self.socket(id) {
            s.writers.add(waiter);
        }
    }

    /// Wakes the waiters for sent datagrams.
    pub fn wake_senders(&mut self, core: &mut Core, id: SocketId) {
        if let Some(s) = self.socket(id) {
            core.wake_all(&mut s.writers);
        }
    }

    /// Wakes all waiters of a socket.
    pub fn wake(&mut self, core: &mut Core, id: SocketId) {
        if let Some(s) = self.socket(id) {
            core.wake_all(&mut s.readers);
            core.wake_all(&mut s.writers);
        }
    }

    /// Returns the scopes of the sockets at a port.
    pub(super) fn scopes(&self, process: ProcessId, port: u16) -> impl Iterator<Item = Scope> {
        self.at_port(process, port).map(|index| self.sockets[index].scope)
    }

    // ---- refused datagrams

    /// Sets whether a socket keeps refused datagrams that were sent over IPv4, and over IPv6. If it keeps neither, those
    /// in its queue are removed.
    pub fn keep_refused(&mut self, id: SocketId, keeps: [bool; 2], packets: &mut Packets) {
        let Some(s) = self.socket(id) else { return };
        s.keeps_refused = keeps;
        while keeps == [false; 2] && s.take(true, packets, |_| ()).is_some() {}
    }

    /// Sets the exact size of the receive buffer; `None` is the default of Linux.
    pub fn set_buffer(&mut self, id: SocketId, bytes: Option<u64>) {
        if let Some(socket) = self.socket(id) {
            socket.buffer = Some(bytes.map_or(memory::BUFFER, |bytes| bytes as usize));
        }
    }

    /// Returns the socket that is notified of a "port unreachable" reply. As on Linux, only connected sockets are, and
    /// those that keep refused datagrams.
    pub(super) fn notified(&self, reply: &Packet) -> Option<u32> {
        let is_notified = |s: &Socket| s.peer.is_some() || s.keeps(reply);
        self.receiver(reply).filter(|index| is_notified(&self.sockets[*index]))
    }

    /// Handles a "port unreachable" reply: its socket gets the error `ConnectionRefused`, and may keep the reply, which
    /// contains the refused datagram.
    pub(crate) fn refused(&mut self, reply: u32, packets: &mut Packets, core: &mut Core) {
        let p = packets.get_mut(reply);
        let Some(index) = self.notified(p) else { return packets.remove(reply) };
        let s = &mut self.sockets[index];
        s.error = Some(io::ErrorKind::ConnectionRefused);
        if s.keeps(p) && s.charge(p).is_ok() {
            packets.push(&mut s.refused, reply);
        } else {
            packets.remove(reply);
        }
        core.wake_all(&mut s.readers);
        core.wake_all(&mut s.writers);
    }

    /// Removes the first refused datagram that a socket keeps, after `read` has seen it. The pending error is then that
    /// of the next one.
    pub fn take_refused<R>(
        &mut self,
        id: SocketId,
        packets: &mut Packets,
        read: impl FnOnce(&Packet) -> R,
    ) -> Option<R> {
        let s = self.socket(id)?;
        let result = s.take(true, packets, read)?;
        s.error = s.refused.first().map(|_| io::ErrorKind::ConnectionRefused);
        Some(result)
    }

    // ---- multicast

    /// Joins or leaves a multicast group. Returns `false` if that was the case already.
    pub fn join(&mut self, id: SocketId, group: Ipv4Addr, join: bool) -> io::Result<bool> {
        let process = ProcessId(self.socket(id).ok_or(io::ErrorKind::NotConnected)?.process);
        let at = self.members.binary_search(&(group, process, id.0.slot));
        match at {
            Err(at) if join => self.members.insert(at, (group, process, id.0.slot)),
            Ok(at) if !join => drop(self.members.remove(at)),
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Returns the processes that have joined a group, without duplicates, in order of their ids.
    pub fn members(&self, group: Ipv4Addr) -> Vec<ProcessId> {
        let mut members: Vec<_> = self.members.iter().filter(|m| m.0 == group).map(|m| m.1).collect();
        members.dedup();
        members
    }

    /// Returns the next packet of a socket without removing it. If there is none, `waiter` is registered.
    pub fn peek(&mut self, id: SocketId, waiter: impl FnOnce() -> Waiter) -> io::Result<Option<u32>> {
        self.error(id)?;
        let packet = self.first(id);
        if packet.is_none() {
            self.watch(id, waiter());
        }
        Ok(packet)
    }

    /// Removes the next packet of a socket, after `read` has seen it. If there is none, `waiter` is registered.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn take<R>(
        &mut self,
        id: SocketId,
        packets: &mut Packets,
        waiter: impl FnOnce() -> Waiter,
        read: impl FnOnce(&Packet) -> R,
    ) -> io::Result<Option<R>> {
        let s = self.usable(id)?;
        let result = s.take(false, packets, read);
        if result.is_none() {
            s.readers.add(waiter());
        }
        Ok(result)
    }
}

#[cfg(test)]
mod tests {
    use tumult_base::{Key, Seed};

    use super::*;
    use crate::task::{Schedule, TaskId};

    const P: ProcessId = ProcessId(0);

    fn reader() -> Waiter {
        Waiter::Task(TaskId::from_bits(0))
    }

    #[test]
    fn port_can_be_bound_once_and_is_free_after_close() {
        let (mut sockets, mut packets) = (UdpSockets::default(), Packets::default());
        let (a, port) = sockets.bind_at(P, 9, Scope::Any).unwrap();
        assert_eq!(port, 9);
        assert_eq!(sockets.bind_at(P, 9, Scope::Any).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        sockets.close(a, &mut packets);
        let (b, _) = sockets.bind_at(P, 9, Scope::Any).unwrap();
        assert!(sockets.take(a, &mut packets, reader, |_| ()).is_err(), "the old id is invalid");
        assert!(sockets.take(b, &mut packets, reader, |_| ()).unwrap().is_none());
    }

    #[test]
    fn ephemeral_ports_are_unique_until_they_run_out() {
        let mut sockets = UdpSockets::default();
        let first = sockets.bind_at(P, 0, Scope::Any).unwrap().1;
        let second = sockets.bind_at(P, 0, Scope::Any).unwrap().1;
        assert_eq!((first, second), (32_768, 32_769));
        for _ in 2..28_232 {
            sockets.bind_at(P, 0, Scope::Any).unwrap();
        }
        assert_eq!(sockets.bind_at(P, 0, Scope::Any).unwrap_err().kind(), io::ErrorKind::AddrInUse);
    }

    #[test]
    fn full_socket_buffer_drops_datagrams() {
        let (mut sockets, mut packets) = (UdpSockets::default(), Packets::default());
        let (id, _) = sockets.bind_at(P, 9, Scope::Any).unwrap();
        let mut core = Core::new(Schedule::Fifo, &Key::root(Seed(1)), false);
        let mut arrived = 0;
        loop {
            let (slot, p) = packets.put((P, 1), (P, 9), &[0; 1000]);
            match sockets.admit(p) {
                Ok(socket) => socket.receive(slot, &mut packets, &mut core),
                Err(why) => break assert_eq!(why, DropReason::BufferFull),
            }
            arrived += 1;
        }
        assert_eq!(arrived, 93);
        assert!(sockets.take(id, &mut packets, || unreachable!(), |_| ()).unwrap().is_some());
    }
}
