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
    /// Whether it filters the packets at its port, or may have an error. Otherwise the fast path applies.
    picky: bool,
    queue: PacketList,
    /// The memory of all packets that it holds.
    queued_bytes: usize,
    /// Whether it keeps refused datagrams that were sent over IPv4, and over IPv6.
    keeps_refused: [bool; 2],
    refused: PacketList,
    readers: Waiters,
    /// Waiters for sent datagrams and for errors.
    writers: Waiters,
}

/// The peer of a connected socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Peer {
    pub process: ProcessId,
    pub port: u16,
    pub at: LocalAddress,
}

impl Socket {
    /// Returns whether this socket receives a packet that was sent to its port.
    fn takes(&self, p: &Packet) -> bool {
        let from = Peer { process: p.from, port: p.from_port, at: p.at[0] };
        self.scope.takes(p.at[1]) && self.peer.is_none_or(|peer| peer == from)
    }

    /// Returns whether it keeps the datagram to which `reply` is the "port unreachable" reply.
    fn keeps(&self, reply: &Packet) -> bool {
        self.keeps_refused[usize::from(reply.at[1].is_v6())]
    }

    /// Charges it for the memory of a packet, unless its buffer is full. As on Linux, the last datagram may exceed the
    /// buffer.
    #[inline(always)]
    fn charge(&mut self, p: &mut Packet) -> Result<(), DropReason> {
        if self.queued_bytes > memory::BUFFER {
            return Err(DropReason::BufferFull);
        }
        p.memory = memory::of_datagram(p.bytes.len()) as u32;
        self.queued_bytes += p.memory as usize;
        Ok(())
    }

    /// Queues a packet that it has [admitted](UdpSockets::admit).
    #[inline(always)]
    pub(super) fn receive(&mut self, packet: u32, packets: &mut Packets, core: &mut Core) {
        packets.push(&mut self.queue, packet);
        core.wake_all(&mut self.readers);
    }

    /// Removes the first of its datagrams, or of the `refused` ones, after `read` has seen it.
    #[inline(always)]
    fn take<R>(&mut self, refused: bool, packets: &mut Packets, read: impl FnOnce(&Packet) -> R) -> Option<R> {
        packets.pop(
            if refused { &mut self.refused } else { &mut self.queue },
            #[inline(always)]
            |p| {
                self.queued_bytes -= p.memory as usize;
                read(p)
            },
        )
    }
}

/// The bound ports of one process, sorted.
#[derive(Debug, Default)]
struct Ports {
    bound: Vec<(u16, u32)>,
    ephemeral: Ephemeral,
}

impl Ports {
    /// Returns one of the sockets at a port.
    #[inline(always)]
    fn at(&self, port: u16) -> Option<u32> {
        match self.bound[..] {
            [(first, socket), ..] if first == port => Some(socket),
            _ => Some(self.bound[self.bound.binary_search_by_key(&port, |b| b.0).ok()?].1),
        }
    }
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
    /// Binds a port of a process. Port 0 selects an ephemeral port.
    pub fn bind_at(&mut self, process: ProcessId, port: u16, scope: Scope) -> io::Result<(SocketId, u16)> {
        if self.ports.len() <= process.index() {
            self.ports.resize_with(process.index() + 1, Ports::default);
        }
        let ports = &mut self.ports[process.index()];
        let bound = &ports.bound;
        let taken = |port| bound.binary_search_by_key(&port, |b| b.0).is_ok();
        let port = if port == 0 { ports.ephemeral.next(taken).ok_or(io::ErrorKind::AddrInUse)? } else { port };
        let place = ports.bound.partition_point(|b| b.0 < port);
        let mut same = ports.bound[place..].iter().take_while(|b| b.0 == port);
        if same.any(|b| self.sockets[b.1].scope.overlaps(scope)) {
            return Err(io::Error::from(io::ErrorKind::AddrInUse));
        }
        let picky = matches!(scope, Scope::One(_));
        let id = self.sockets.insert(Socket { process: process.0, port, scope, picky, ..Socket::default() });
        ports.bound.insert(place, (port, id.slot));
        Ok((SocketId(id), port))
    }

    #[inline(always)]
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
        self.ports[s.process as usize].bound.retain(|b| *b != (s.port, index));
        self.members.retain(|m| m.2 != index);
        let mut waiters = s.readers.take();
        waiters.append(&mut s.writers.take());
        waiters
    }

    /// Closes all sockets of a process and returns their waiters.
    pub(crate) fn close_all(&mut self, process: ProcessId, packets: &mut Packets) -> Vec<Waiter> {
        let bound = self.ports.get(process.index()).map(|ports| ports.bound.clone()).unwrap_or_default();
        bound.into_iter().flat_map(|(_, index)| self.shut(index, packets)).collect()
    }

    /// Returns the socket at the port of a packet, which is charged for it, or the reason that the packet is dropped.
    #[inline(always)]
    pub(super) fn admit(&mut self, p: &mut Packet) -> Result<&mut Socket, DropReason> {
        let index = self.ports.get(p.to.index()).and_then(|ports| ports.at(p.to_port)).ok_or(DropReason::NoListener)?;
        let s = if p.at[1].is_v6() || self.sockets[index].picky {
            let chosen = self.choose(p).ok_or(DropReason::NoListener)?;
            &mut self.sockets[chosen]
        } else {
            &mut self.sockets[index]
        };
        s.charge(p).map(|()| s)
    }

    pub(super) fn load(&self, process: ProcessId) {
        self.ports.get(process.index()).and_then(|ports| ports.bound.first()).map(prefetch);
    }

    pub(super) fn readers(&self, p: &Packet) -> Option<&Waiters> {
        let socket = &self.sockets[self.ports.get(p.to.index())?.at(p.to_port)?];
        prefetch(socket);
        Some(&socket.readers)
    }

    /// Returns the socket that receives this packet, if there is one.
    #[cold]
    fn choose(&self, packet: &Packet) -> Option<u32> {
        let bound = &self.ports.get(packet.to.index())?.bound;
        let first = bound.partition_point(|b| b.0 < packet.to_port);
        let mut same = bound[first..].iter().take_while(|b| b.0 == packet.to_port);
        same.find(|b| self.sockets[b.1].takes(packet)).map(|b| b.1)
    }

    /// Connects a socket, so that it receives only from `peer`. Without a peer, it receives from any sender again.
    pub fn connect(&mut self, id: SocketId, peer: Option<Peer>) -> io::Result<()> {
        let s = self.socket(id).ok_or(io::ErrorKind::NotConnected)?;
        (s.peer, s.picky) = (peer, s.picky || peer.is_some());
        Ok(())
    }

    /// Returns the peer of a connected socket.
    pub fn peer(&mut self, id: SocketId) -> Option<Peer> {
        self.socket(id)?.peer
    }

    /// Reports the pending error of a socket, such as a refused datagram, and clears it.
    pub fn error(&mut self, id: SocketId) -> io::Result<()> {
        let s = self.socket(id).ok_or(io::ErrorKind::NotConnected)?;
        s.error.take().map_or(Ok(()), |error| Err(error.into()))
    }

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
        let bound = self.ports.get(process.index()).map_or(&[][..], |ports| &ports.bound);
        let same = bound[bound.partition_point(|b| b.0 < port)..].iter().take_while(move |b| b.0 == port);
        same.map(|b| self.sockets[b.1].scope)
    }

    // ---- refused datagrams

    /// Sets whether a socket keeps refused datagrams that were sent over IPv4, and over IPv6. If it keeps neither, those
    /// in its queue are removed.
    pub fn keep_refused(&mut self, id: SocketId, keeps: [bool; 2], packets: &mut Packets) {
        let Some(s) = self.socket(id) else { return };
        s.keeps_refused = keeps;
        s.picky |= keeps != [false; 2];
        while keeps == [false; 2] && s.take(true, packets, |_| ()).is_some() {}
    }

    /// Returns the socket that is notified of a "port unreachable" reply. As on Linux, only connected sockets are, and
    /// those that keep refused datagrams.
    pub(super) fn notified(&self, reply: &Packet) -> Option<u32> {
        let is_notified = |s: &Socket| s.peer.is_some() || s.keeps(reply);
        self.choose(reply).filter(|index| is_notified(&self.sockets[*index]))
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

    /// Removes the next packet of a socket, after `read` has seen it. If there is none, `wait` may add a waiter.
    #[inline(always)]
    pub fn take<R>(
        &mut self,
        id: SocketId,
        packets: &mut Packets,
        wait: impl FnOnce(&mut Waiters),
        read: impl FnOnce(&Packet) -> R,
    ) -> io::Result<Option<R>> {
        let Some(s) = self.socket(id) else { return Err(io::ErrorKind::NotConnected.into()) };
        if s.picky
            && let Some(error) = s.error.take()
        {
            return Err(error.into());
        }
        let result = s.take(false, packets, read);
        if result.is_none() {
            wait(&mut s.readers);
        }
        Ok(result)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const P: ProcessId = ProcessId(0);

    #[test]
    fn port_can_be_bound_once_and_is_free_after_close() {
        let (mut stacks, mut packets) = (UdpSockets::default(), Packets::default());
        let (a, port) = stacks.bind_at(P, 9, Scope::Any).unwrap();
        assert_eq!(port, 9);
        assert_eq!(stacks.bind_at(P, 9, Scope::Any).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        stacks.close(a, &mut packets);
        let (b, _) = stacks.bind_at(P, 9, Scope::Any).unwrap();
        assert!(stacks.take(a, &mut packets, |_| (), |_| ()).is_err(), "the old id is invalid");
        assert!(stacks.take(b, &mut packets, |_| (), |_| ()).unwrap().is_none());
    }

    #[test]
    fn ephemeral_ports_are_unique_until_they_run_out() {
        let mut stacks = UdpSockets::default();
        let first = stacks.bind_at(P, 0, Scope::Any).unwrap().1;
        let second = stacks.bind_at(P, 0, Scope::Any).unwrap().1;
        assert_eq!((first, second), (32_768, 32_769));
        for _ in 2..28_232 {
            stacks.bind_at(P, 0, Scope::Any).unwrap();
        }
        assert_eq!(stacks.bind_at(P, 0, Scope::Any).unwrap_err().kind(), io::ErrorKind::AddrInUse);
    }

    #[test]
    fn full_socket_buffer_drops_datagrams() {
        let (mut stacks, mut packets) = (UdpSockets::default(), Packets::default());
        let (id, _) = stacks.bind_at(P, 9, Scope::Any).unwrap();
        let mut arrived = 0;
        loop {
            let (slot, p) = packets.put((P, 1), (P, 9), &[0; 1000]);
            match stacks.admit(p) {
                Ok(socket) => packets.push(&mut socket.queue, slot),
                Err(why) => break assert_eq!(why, DropReason::BufferFull),
            }
            arrived += 1;
        }
        assert_eq!(arrived, 93);
        assert!(stacks.take(id, &mut packets, |_| unreachable!(), |_| ()).unwrap().is_some());
    }
}
