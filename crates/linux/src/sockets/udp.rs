//! UDP sockets.

use std::cell::{Cell, RefCell};
use std::ffi::c_int;
use std::net::{IpAddr, Shutdown, SocketAddr};

use libc::{IPPROTO_IP, IPPROTO_IPV6, SOL_SOCKET, SOL_UDP};

use super::options::SocketOptions;
use super::tcp::scope_of;
use super::{Outgoing, ReceiveFlags, Received, Socket, name_server, wait_for};
use crate::address::{Address, Family};
use crate::errno::Errno;
use crate::object::{Events, Object, WaitMode};
use crate::thread::Thread;
use crate::wait::wake_all;
use tumult_base::ProcessId;
use tumult_kernel::net::{LocalAddress, Marks, Packet, Peer, Scope, Sharing, SocketId};
use tumult_kernel::task::{Waiter, Waiters};
use tumult_kernel::world::World;
use tumult_runtime::net::{Sender, bindable, is_own, process_for};
use tumult_runtime::runtime::with;

/// Maximum number of datagrams in one segmented send (`UDP_MAX_SEGMENTS`).
const SEGMENTS_MAX: usize = 64;

/// A UDP socket.
pub(crate) struct UdpSocket {
    process: ProcessId,
    family: Family,
    /// The port of the socket; `None` until it needs one.
    id: Cell<Option<SocketId>>,
    local: Cell<SocketAddr>,
    /// Whether reading and writing were shut down.
    shut: Cell<(bool, bool)>,
    settings: SocketOptions,
    /// Waiters that watch the socket before it has a port.
    watchers: RefCell<Waiters>,
}

impl UdpSocket {
    pub(crate) fn new(process: ProcessId, family: Family) -> Self {
        Self {
            process,
            family,
            id: Cell::new(None),
            local: Cell::new(family.unbound()),
            shut: Cell::new((false, false)),
            settings: SocketOptions::default(),
            watchers: RefCell::default(),
        }
    }

    /// Binds the socket to a port.
    fn bind_port(&self, address: SocketAddr) -> Result<SocketId, Errno> {
        let ip = address.ip();
        if !ip.is_multicast() {
            bindable(self.process, address)?;
        }
        let scope = if ip.is_multicast() { Scope::Any } else { scope_of(address, &self.settings) };
        let is_on = |name: c_int| self.settings.is_on(SOL_SOCKET, name);
        let sharing = Sharing { address: is_on(libc::SO_REUSEADDR), port: is_on(libc::SO_REUSEPORT) };
        let (id, port) = with(|w| w.net.udp_sockets.bind_shared(self.process, (address.port(), scope), sharing))?;
        self.local.set(SocketAddr::new(ip, port));
        self.id.set(Some(id));
        self.apply()?;
        wake_all(self.watchers.borrow_mut().take());
        Ok(id)
    }

    /// Returns the port of the socket. Binds it to the next free port if it has none.
    fn port(&self) -> Result<SocketId, Errno> {
        match self.id.get() {
            Some(id) => Ok(id),
            None => self.bind_port(self.family.unbound()),
        }
    }

    fn connected_to(&self) -> Option<Peer> {
        let id = self.id.get()?;
        with(|w| w.net.udp_sockets.peer(id))
    }

    fn reported(&self, address: SocketAddr) -> Address {
        self.family.reported(address)
    }

    /// Copies a datagram into `into`.
    fn copy(&self, p: &Packet, into: &mut [u8]) -> Received {
        let (from, at) = (Some(self.reported(p.sender())), Some(p.at[1].ip(self.process)));
        Received { from, at, marks: p.marks, ..Received::message(&p.bytes, into) }
    }

    /// Returns the marks of a datagram.
    fn marks(&self, what: &Outgoing<'_>, to: SocketAddr) -> Marks {
        let (level, hops, class) = match to.ip() {
            IpAddr::V4(ip) if ip.is_multicast() => (IPPROTO_IP, libc::IP_MULTICAST_TTL, libc::IP_TOS),
            IpAddr::V4(_) => (IPPROTO_IP, libc::IP_TTL, libc::IP_TOS),
            IpAddr::V6(_) => (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS, libc::IPV6_TCLASS),
        };
        let own = |name: c_int| self.settings.int(level, name) as u8;
        Marks { hops: what.hops.unwrap_or_else(|| own(hops)), class: what.class.unwrap_or_else(|| own(class)) }
    }

    /// Copies the first datagram into `into`. Removes it from the queue unless `peek` is set.
    fn receive_first(&self, w: &mut World, id: SocketId, slot: u32, into: &mut [u8], peek: bool) -> Received {
        let p = w.net.packets.get(slot);
        w.core.trace.add_cause(p.cause);
        let received = self.copy(p, into);
        if !peek {
            let taken = w.net.udp_sockets.take(id, &mut w.net.packets, || unreachable!("it is there"), |_| ());
            debug_assert!(matches!(taken, Ok(Some(()))));
        }
        received
    }

    /// Takes the first datagram that was refused, with its original destination. Returns `None` if there is none.
    fn take_refused(&self, w: &mut World, into: &mut [u8]) -> Option<Received> {
        let id = self.id.get()?;
        let received = w.net.udp_sockets.take_refused(id, &mut w.net.packets, |p| {
            w.core.trace.add_cause(p.cause);
            Received { refused: true, ..self.copy(p, into) }
        })?;
        if w.net.udp_sockets.has_error(id) {
            // As on Linux, each refused datagram that remains is an event of its own.
            w.net.udp_sockets.wake(&mut w.core, id);
        }
        Some(received)
    }
}

impl Object for UdpSocket {
    fn what(&self) -> &'static str {
        "a UDP socket"
    }

    fn as_socket(&self) -> Option<&dyn Socket> {
        Some(self)
    }

    fn has_message_boundaries(&self) -> bool {
        true
    }

    /// Returns the events of the socket, like Linux's `datagram_poll`.
    fn ready(&self) -> Events {
        let (read_shut, write_shut) = self.shut.get();
        let (waits, failed) = self.id.get().map_or((false, false), |id| {
            with(|w| (w.net.udp_sockets.first(id).is_some(), w.net.udp_sockets.has_error(id)))
        });
        Events::OUT
            .with(Events::IN, waits)
            .with(Events::IN.and(Events::RDHUP), read_shut)
            .with(Events::HUP, read_shut && write_shut)
            .with(Events::ERR, failed)
    }

    fn watch(&self, waiter: &mut dyn FnMut() -> Waiter) {
        // A caller that waits is not interested in writing, which is always possible.
        self.watch_for(Events::IN, waiter);
    }

    fn watch_for(&self, wanted: Events, waiter: &mut dyn FnMut() -> Waiter) {
        let Some(id) = self.id.get() else {
            self.watchers.borrow_mut().add(waiter());
            return;
        };
        let (reads, writes) = wanted.sides();
        if reads {
            with(|w| w.net.udp_sockets.watch(id, waiter()));
        }
        if writes {
            with(|w| w.net.udp_sockets.watch_sends(id, waiter()));
        }
    }

    fn unread(&self) -> Result<usize, Errno> {
        let first = |id| with(|w| w.net.udp_sockets.first(id).map(|slot| w.net.packets.get(slot).bytes.len()));
        Ok(self.id.get().and_then(first).unwrap_or(0))
    }

    fn close(&self) {
        if let Some(id) = self.id.get() {
            let waiters = with(|w| w.net.close(id));
            drop(waiters);
        }
    }
}

impl Socket for UdpSocket {
    fn kind(&self) -> (c_int, c_int, c_int) {
        (self.family.number(), libc::SOCK_DGRAM, libc::IPPROTO_UDP)
    }

    fn settings(&self) -> &SocketOptions {
        &self.settings
    }

    fn apply(&self) -> Result<(), Errno> {
        if let Some(id) = self.id.get() {
            let keeps = [(IPPROTO_IP, libc::IP_RECVERR), (IPPROTO_IPV6, libc::IPV6_RECVERR)];
            let keeps = keeps.map(|(level, name)| self.settings.is_on(level, name));
            with(|w| w.net.udp_sockets.keep_refused(id, keeps, &mut w.net.packets));
            if super::is_typical() {
                with(|w| w.net.udp_sockets.set_buffer(id, self.settings.sizes().receive));
            }
        }
        Ok(())
    }

    fn bind(&self, _: &Thread, to: &Address) -> Result<(), Errno> {
        let address = to.inet(self.family)?;
        if self.id.get().is_some() {
            return Err(Errno(libc::EINVAL));
        }
        self.bind_port(address).map(drop)
    }

    fn connect(&self, _: &Thread, to: &Address, _: WaitMode) -> Result<(), Errno> {
        if *to == Address::Unspecified {
            if let Some(id) = self.id.get() {
                _ = with(|w| w.net.udp_sockets.connect(id, None));
            }
            return Ok(());
        }
        let address = to.inet(self.family)?;
        let process = process_for(self.process, address.ip()).ok_or(Errno(libc::ENETUNREACH))?;
        if self.local.get().ip().is_loopback() && !is_own(address.ip()) {
            return Err(Errno(libc::EINVAL));
        }
        let id = self.port()?;
        let peer = Peer { process, port: address.port(), at: LocalAddress::of(address.ip()) };
        with(|w| w.net.udp_sockets.connect(id, Some(peer)))?;
        Ok(())
    }

    fn local(&self) -> Address {
        let local = self.local.get();
        let ip = match self.connected_to() {
            Some(peer) if local.ip().is_unspecified() => peer.at.source(local.ip()).ip(self.process),
            _ => local.ip(),
        };
        self.reported(SocketAddr::new(ip, local.port()))
    }

    fn peer(&self) -> Result<Address, Errno> {
        let peer = self.connected_to().ok_or(Errno(libc::ENOTCONN))?;
        Ok(self.reported((peer.at.ip(peer.process), peer.port).into()))
    }

    fn shutdown(&self, what: Shutdown) -> Result<(), Errno> {
        let id = self.id.get().filter(|_| self.connected_to().is_some()).ok_or(Errno(libc::ENOTCONN))?;
        let (read_shut, write_shut) = self.shut.get();
        self.shut.set((read_shut || what != Shutdown::Write, write_shut || what != Shutdown::Read));
        with(|w| w.net.udp_sockets.wake(&mut w.core, id));
        Ok(())
    }

    fn send(&self, me: &Thread, what: &Outgoing<'_>, _: WaitMode) -> Result<usize, Errno> {
        if self.shut.get().1 {
            return Err(Errno(libc::EPIPE));
        }
        let to = match what.to {
            None | Some(Address::Unspecified) => {
                let peer = self.connected_to().ok_or(Errno(libc::EDESTADDRREQ))?;
                (peer.at.ip(peer.process), peer.port).into()
            }
            Some(to) => to.inet(self.family)?,
        };
        let id = self.port()?;
        let broadcasts = self.settings.is_on(SOL_SOCKET, libc::SO_BROADCAST);
        let local = self.local.get();
        if to == name_server::ADDRESS && me.process.remote.is_some() {
            name_server::ask(self.process, local, what.bytes);
            return Ok(what.bytes.len());
        }
        let sender =
            Sender { id, process: self.process, ip: local.ip(), port: local.port(), broadcasts: broadcasts.into() };
        let set = usize::try_from(self.settings.int(SOL_UDP, libc::UDP_SEGMENT)).unwrap_or(0);
        let segment = what.segment.unwrap_or(set);
        let send = |datagram: &[u8]| {
            with(|w| -> Result<(), Errno> {
                w.net.packets.marks = self.marks(what, to);
                let sent = sender.send(w, datagram, to);
                w.net.packets.marks = Marks::default();
                sent?;
                // Linux frees the memory of each datagram that has left, which is an edge of `EPOLLOUT`.
                w.net.udp_sockets.wake_senders(&mut w.core, id);
                Ok(())
            })
        };
        if segment == 0 || segment >= what.bytes.len() {
            send(what.bytes)?;
        } else if what.bytes.len().div_ceil(segment) > SEGMENTS_MAX {
            return Err(Errno(libc::EINVAL));
        } else {
            what.bytes.chunks(segment).try_for_each(send)?;
        }
        if to.ip().is_loopback() {
            crate::ordinary::await_arrival(me, "a datagram to arrive");
        }
        Ok(what.bytes.len())
    }

    fn receive(&self, me: &Thread, into: &mut [u8], what: ReceiveFlags, how: WaitMode) -> Result<Received, Errno> {
        if what.refused {
            return with(|w| self.take_refused(w, into)).ok_or(Errno(libc::EAGAIN));
        }
        let id = self.port()?;
        let limit = || self.settings.timeout(libc::SO_RCVTIMEO);
        wait_for(me, "a datagram", how, limit, |waiter| {
            with(|w| {
                w.net.udp_sockets.error(id)?;
                if let Some(slot) = w.net.udp_sockets.first(id) {
                    return Ok(Some(self.receive_first(w, id, slot, into, what.peek)));
                }
                let Some(waiter) = waiter else { return Ok(None) };
                if self.shut.get().0 {
                    return Ok(Some(Received::default()));
                }
                w.net.udp_sockets.watch(id, waiter());
                Ok(None)
            })
        })
    }

    fn take_error(&self) -> c_int {
        let error = self.id.get().and_then(|id| with(|w| w.net.udp_sockets.error(id)).err());
        error.map_or(0, |error| Errno::from(error).0)
    }

    fn join(&self, group: IpAddr, join: bool) -> Result<(), Errno> {
        let IpAddr::V4(group) = group else { return Err(Errno(libc::ENODEV)) };
        if !group.is_multicast() {
            return Err(Errno(libc::EINVAL));
        }
        let id = self.port()?;
        let changed = with(|w| w.net.udp_sockets.join(id, group, join))?;
        let otherwise = if join { libc::EADDRINUSE } else { libc::EADDRNOTAVAIL };
        if changed { Ok(()) } else { Err(Errno(otherwise)) }
    }
}
