//! UDP sockets.

use std::future::{Future, poll_fn};
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};

use super::addr::{Names, Target, bindable, is_own, process_for};
use super::bytes::now_or_never;
use super::sender::fail;
use super::{Sender, current_process};
use crate::current_process::{Descriptor, EMFILE};
use crate::runtime::{Run, apply_rules, current, try_current, waiter};

use tumult_kernel::net::{LocalAddress, Peer, Scope, address_of, copy};

/// The error as Linux numbers it. std has no error kind for it, so programs compare the number.
const EDESTADDRREQ: i32 = 89;

/// A UDP socket with tokio's API. It is closed when it is dropped and when its process ends.
///
/// Datagrams can be lost, duplicated and reordered, depending on the link between the two processes. A datagram to
/// a loopback address stays within the process. When a connected socket has sent to a port that no socket is bound to,
/// its next call fails with `ConnectionRefused`.
///
/// A datagram to a multicast group goes to all processes with a socket that has [joined](Self::join_multicast_v4) the
/// group. One to 255.255.255.255 goes to all processes, if [`set_broadcast`](Self::set_broadcast) allows it.
#[derive(Debug)]
pub struct UdpSocket {
    sender: Sender,
    _descriptor: Descriptor,
}

impl UdpSocket {
    /// Binds a port of the calling process. Port 0 selects the next free port from 32,768 upwards.
    ///
    /// # Errors
    /// `AddrInUse` when the port is taken, `AddrNotAvailable` when the address belongs to another process, EMFILE when
    /// the process is at its limit of open files and sockets.
    ///
    /// # Panics
    /// Panics outside of a process.
    #[expect(clippy::unused_async, reason = "matches tokio's signature, so that code works with both")]
    pub async fn bind(address: impl Target) -> io::Result<Self> {
        let process = current_process()?;
        let world = &mut *current().world.borrow_mut();
        let address = address.resolve(&Names(world))?;
        let ip = address.ip();
        if !ip.is_multicast() {
            bindable(process, address)?;
        }
        let scope = if ip.is_multicast() { Scope::Any } else { Scope::of(ip) };
        let (id, port) = world.net.udp_sockets.bind_at(process, address.port(), scope)?;
        let Some(descriptor) = Descriptor::open(&mut world.processes, process) else {
            // A new socket has no waiters.
            let _ = world.net.close(id);
            return Err(io::Error::from_raw_os_error(EMFILE));
        };
        let sender = Sender { id, process, ip, port, broadcasts: AtomicBool::new(false) };
        Ok(Self { sender, _descriptor: descriptor })
    }

    /// Returns the address that the socket is bound to; for a connected socket, the address that its peer sees.
    ///
    /// # Errors
    /// Never fails: the signature matches tokio's.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        let ip = match self.peer() {
            Some(peer) if self.sender.ip.is_unspecified() => peer.at.source(self.sender.ip).ip(self.sender.process),
            _ => self.sender.ip,
        };
        Ok(SocketAddr::new(ip, self.sender.port))
    }

    /// Returns the address at which other processes reach this socket.
    pub(super) fn address(&self) -> SocketAddr {
        (address_of(self.sender.process), self.sender.port).into()
    }

    // ---- connecting

    /// Sets the peer: [`send`](Self::send) sends to it, and only datagrams from it are received.
    ///
    /// # Errors
    /// `NetworkUnreachable` when no process has the address, `NotFound` when no process has the name, `InvalidInput`
    /// when the socket is bound to the loopback and the address is not a loopback address.
    #[expect(clippy::unused_async, reason = "matches tokio's signature")]
    pub async fn connect(&self, to: impl Target) -> io::Result<()> {
        let world = &mut *current().world.borrow_mut();
        let address = to.resolve(&Names(world))?;
        let process = process_for(self.sender.process, address.ip()).ok_or(io::ErrorKind::NetworkUnreachable)?;
        if self.sender.ip.is_loopback() && !is_own(address.ip()) {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        world.net.udp_sockets.connect(
            self.sender.id,
            Some(Peer { process, port: address.port(), at: LocalAddress::of(address.ip()) }),
        )?;
        Ok(())
    }

    fn peer(&self) -> Option<Peer> {
        try_current()?.world.borrow_mut().net.udp_sockets.peer(self.sender.id)
    }

    /// Returns the address of the peer.
    ///
    /// # Errors
    /// `NotConnected` when the socket is not connected.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        let peer = self.peer().ok_or(io::ErrorKind::NotConnected)?;
        Ok((peer.at.ip(peer.process), peer.port).into())
    }

    // ---- sending

    /// Sends one datagram and returns its length. A datagram to a port that no socket is bound to is lost, as on a real
    /// network.
    ///
    /// # Errors
    /// Fails when the name is unknown or the process has ended; EMSGSIZE for more than 65,507 bytes;
    /// `ConnectionRefused` once, when the socket is connected and an earlier datagram found no socket at its
    /// destination.
    #[inline]
    pub fn send_to(&self, bytes: &[u8], to: impl Target) -> impl Future<Output = io::Result<usize>> {
        poll_fn(move |_| Poll::Ready(self.try_send_to(bytes, &to)))
    }

    /// Sends like [`send_to`](Self::send_to), as a plain function: sending a datagram never waits.
    ///
    /// # Errors
    /// Same as [`send_to`](Self::send_to).
    #[inline]
    pub fn try_send_to(&self, bytes: &[u8], to: impl Target) -> io::Result<usize> {
        let run = current();
        let to = to.resolve(&Names(&run.world.borrow()))?;
        self.send_to_address(run, bytes, to)?;
        Ok(bytes.len())
    }

    fn send_to_address(&self, run: &Run, bytes: &[u8], to: SocketAddr) -> io::Result<()> {
        let mut world = run.world.borrow_mut();
        if run.is_inert() || !world.is_living_actor(self.sender.process) {
            return fail(io::ErrorKind::NotConnected.into());
        }
        self.sender.send(&mut world, bytes, to)?;
        if world.net.has_rules {
            drop(world);
            apply_rules(run);
        }
        Ok(())
    }

    /// Sends one datagram to the peer.
    ///
    /// # Errors
    /// EDESTADDRREQ when the socket is not connected; otherwise the same as [`send_to`](Self::send_to).
    pub fn send(&self, bytes: &[u8]) -> impl Future<Output = io::Result<usize>> {
        poll_fn(move |_| Poll::Ready(self.try_send(bytes)))
    }

    /// Sends like [`send`](Self::send), as a plain function.
    ///
    /// # Errors
    /// Same as [`send`](Self::send).
    pub fn try_send(&self, bytes: &[u8]) -> io::Result<usize> {
        let peer = self.peer_addr().map_err(|_| io::Error::from_raw_os_error(EDESTADDRREQ))?;
        self.try_send_to(bytes, peer)
    }

    /// Polls [`send_to`](Self::send_to); the result is always ready.
    ///
    /// # Errors
    /// Same as [`send_to`](Self::send_to).
    pub fn poll_send_to(&self, _: &mut Context<'_>, bytes: &[u8], to: impl Target) -> Poll<io::Result<usize>> {
        Poll::Ready(self.try_send_to(bytes, to))
    }

    /// Polls [`send`](Self::send); the result is always ready.
    ///
    /// # Errors
    /// Same as [`send`](Self::send).
    pub fn poll_send(&self, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Poll::Ready(self.try_send(bytes))
    }

    /// Allows or forbids datagrams to 255.255.255.255. They reach all processes, including the sender.
    ///
    /// # Errors
    /// Never fails: the signature matches tokio's.
    pub fn set_broadcast(&self, on: bool) -> io::Result<()> {
        self.sender.broadcasts.store(on, Ordering::Relaxed);
        Ok(())
    }

    /// Joins a multicast group. The process then receives the datagrams to the group's address, at the port that they
    /// were sent to.
    ///
    /// # Errors
    /// `InvalidInput` when `group` is not a multicast address, `AddrInUse` when the socket has already joined it,
    /// `NotConnected` when the process has ended.
    pub fn join_multicast_v4(&self, group: Ipv4Addr, _interface: Ipv4Addr) -> io::Result<()> {
        self.set_membership(group, true, io::ErrorKind::AddrInUse)
    }

    /// Leaves a multicast group.
    ///
    /// # Errors
    /// `AddrNotAvailable` when the socket has not joined it.
    pub fn leave_multicast_v4(&self, group: Ipv4Addr, _interface: Ipv4Addr) -> io::Result<()> {
        self.set_membership(group, false, io::ErrorKind::AddrNotAvailable)
    }

    fn set_membership(&self, group: Ipv4Addr, join: bool, otherwise: io::ErrorKind) -> io::Result<()> {
        if !group.is_multicast() {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        let changed = current().world.borrow_mut().net.udp_sockets.join(self.sender.id, group, join)?;
        if changed { Ok(()) } else { Err(otherwise.into()) }
    }

    // ---- receiving

    /// Waits for the next datagram and copies it into `buffer`; bytes that do not fit are discarded. Returns the number
    /// of copied bytes and the address of the sender. Cancel-safe.
    ///
    /// # Errors
    /// Fails if the socket's process has ended; `ConnectionRefused` as for [`send_to`](Self::send_to).
    #[inline]
    pub fn recv_from(&self, buffer: &mut [u8]) -> impl Future<Output = io::Result<(usize, SocketAddr)>> {
        RecvFrom { socket: self, buffer }
    }

    /// Receives like [`recv_from`](Self::recv_from), without returning the sender.
    ///
    /// # Errors
    /// Same as [`recv_from`](Self::recv_from).
    pub fn recv(&self, buffer: &mut [u8]) -> impl Future<Output = io::Result<usize>> {
        poll_fn(move |cx| self.poll_take(cx, |bytes, _| copy(bytes, buffer)))
    }

    /// Receives a datagram that has already arrived, like [`recv_from`](Self::recv_from) without waiting.
    ///
    /// # Errors
    /// `WouldBlock` when there is none; otherwise the same as [`recv_from`](Self::recv_from).
    pub fn try_recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        now_or_never(|cx| self.poll_take(cx, |bytes, from| (copy(bytes, buffer), from)))
    }

    /// Receives a datagram that has already arrived, like [`recv`](Self::recv) without waiting.
    ///
    /// # Errors
    /// Same as [`try_recv_from`](Self::try_recv_from).
    pub fn try_recv(&self, buffer: &mut [u8]) -> io::Result<usize> {
        self.try_recv_from(buffer).map(|(n, _)| n)
    }

    /// Receives like [`recv_from`](Self::recv_from), but leaves the datagram in the queue.
    ///
    /// # Errors
    /// Same as [`recv_from`](Self::recv_from).
    pub fn peek_from(&self, buffer: &mut [u8]) -> impl Future<Output = io::Result<(usize, SocketAddr)>> {
        poll_fn(move |cx| self.poll_first(cx, |bytes, from| (copy(bytes, buffer), from)))
    }

    /// Receives like [`recv`](Self::recv), but leaves the datagram in the queue.
    ///
    /// # Errors
    /// Same as [`recv`](Self::recv).
    pub fn peek(&self, buffer: &mut [u8]) -> impl Future<Output = io::Result<usize>> {
        poll_fn(move |cx| self.poll_first(cx, |bytes, _| copy(bytes, buffer)))
    }

    /// Waits until there is a datagram or an error.
    ///
    /// # Errors
    /// Fails if the socket's process has ended. An error of the socket itself is left for the next call.
    pub fn readable(&self) -> impl Future<Output = io::Result<()>> {
        poll_fn(|cx| {
            let net = &mut current().world.borrow_mut().net;
            if net.udp_sockets.has_error(self.sender.id) {
                return Poll::Ready(Ok(()));
            }
            match net.udp_sockets.peek(self.sender.id, || waiter(cx.waker())) {
                Ok(None) => Poll::Pending,
                other => Poll::Ready(other.map(drop)),
            }
        })
    }

    /// Returns immediately: a datagram can always be sent.
    ///
    /// # Errors
    /// Never fails: the signature matches tokio's.
    #[expect(clippy::unused_async, reason = "matches tokio's signature")]
    pub async fn writable(&self) -> io::Result<()> {
        Ok(())
    }

    /// Waits for the next datagram and returns all of its bytes, with the address of the sender.
    ///
    /// # Errors
    /// Same as [`recv_from`](Self::recv_from).
    pub fn recv_datagram(&self) -> impl Future<Output = io::Result<(Vec<u8>, SocketAddr)>> {
        poll_fn(|cx| self.poll_take(cx, |bytes, from| (bytes.to_vec(), from)))
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn poll_take<R>(&self, cx: &mut Context<'_>, take: impl FnOnce(&[u8], SocketAddr) -> R) -> Poll<io::Result<R>> {
        let run = current();
        let world = &mut *run.world.borrow_mut();
        let taken = world.net.udp_sockets.take(
            self.sender.id,
            &mut world.net.packets,
            || run.waiter(cx.waker()),
            |p| {
                world.core.trace.add_cause(p.cause);
                take(&p.bytes, p.sender())
            },
        );
        taken.transpose().map_or(Poll::Pending, Poll::Ready)
    }

    fn poll_first<R>(&self, cx: &mut Context<'_>, read: impl FnOnce(&[u8], SocketAddr) -> R) -> Poll<io::Result<R>> {
        let world = &mut *current().world.borrow_mut();
        let net = &mut world.net;
        match net.udp_sockets.peek(self.sender.id, || waiter(cx.waker())) {
            Err(e) => Poll::Ready(Err(e)),
            Ok(None) => Poll::Pending,
            Ok(Some(slot)) => {
                let p = net.packets.get(slot);
                world.core.trace.add_cause(p.cause);
                Poll::Ready(Ok(read(&p.bytes, p.sender())))
            }
        }
    }
}

/// The future returned by [`UdpSocket::recv_from`]. Unlike that of `poll_fn`, it is inlined into the future that awaits
/// it, which saves about a tenth of the instructions of a `pingpong` message.
struct RecvFrom<'a, 'b> {
    socket: &'a UdpSocket,
    buffer: &'b mut [u8],
}

impl Future for RecvFrom<'_, '_> {
    type Output = io::Result<(usize, SocketAddr)>;

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        self.socket.poll_take(cx, |bytes, from| (copy(bytes, self.buffer), from))
    }
}

impl Drop for UdpSocket {
    fn drop(&mut self) {
        if let Some(run) = try_current() {
            let waiters = run.world.borrow_mut().net.close(self.sender.id);
            drop(waiters);
        }
    }
}
