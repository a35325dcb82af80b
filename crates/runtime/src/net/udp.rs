//! UDP sockets.

use std::future::{Future, poll_fn};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};

use super::addr::{Names, Target, bindable, is_own, process_for};
use super::bytes::now_or_never;
use super::current_process;
use crate::current_process::{Descriptor, EMFILE};
use crate::runtime::{apply_rules, current, try_current, waiter};
use tumult_base::ProcessId;
use tumult_kernel::net::{DATAGRAM_LEN_MAX, LocalAddress, Peer, Scope, SocketId, address_of, copy, process_at};
use tumult_kernel::world::World;

/// EDESTADDRREQ and EMSGSIZE, as Linux numbers them. std has no error kind for them, so programs compare the numbers.
const EDESTADDRREQ: i32 = 89;
const EMSGSIZE: i32 = 90;

/// The properties of a socket that matter for sending.
#[derive(Clone, Copy, Debug)]
pub struct Sender {
    pub id: SocketId,
    pub process: ProcessId,
    /// The address that the socket is bound to.
    pub local: SocketAddr,
    /// Whether the socket may send to the broadcast address.
    pub broadcasts: bool,
}

impl Sender {
    /// Sends a datagram to one process, to the members of a multicast group, or to all processes.
    pub fn send(self, world: &mut World, bytes: &[u8], to: SocketAddr) -> io::Result<()> {
        let (net, core, port) = (&mut world.net, &mut world.core, self.local.port());
        net.udp_sockets.error(self.id)?;
        if bytes.len() > DATAGRAM_LEN_MAX {
            return Err(io::Error::from_raw_os_error(EMSGSIZE));
        }
        if to.port() == 0 {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        if is_own(to.ip()) {
            let at = LocalAddress::of(to.ip());
            let ends = [(at.source(self.local.ip()), port), (at, to.port())];
            net.send_within(core, self.process, ends, bytes);
            return Ok(());
        }
        if self.local.ip().is_loopback() {
            // A socket that is bound to the loopback sends only to the loopback.
            return Err(io::ErrorKind::InvalidInput.into());
        }
        let processes = match to.ip() {
            IpAddr::V4(ip) if ip.is_multicast() => net.udp_sockets.members(ip),
            IpAddr::V4(ip) if ip.is_broadcast() => {
                if !self.broadcasts {
                    return Err(io::ErrorKind::PermissionDenied.into());
                }
                (0..world.processes.len() as u32).map(ProcessId).collect()
            }
            ip => {
                let process = process_for(self.process, ip).ok_or(io::ErrorKind::NetworkUnreachable)?;
                net.send(core, (self.process, port), (process, to.port()), bytes);
                return Ok(());
            }
        };
        for process in processes {
            net.send(core, (self.process, port), (process, to.port()), bytes);
        }
        Ok(())
    }
}

/// A UDP socket with tokio's API. It is closed when it is dropped and when its process ends.
///
/// Datagrams can be lost, duplicated and reordered, as the link between the two processes is configured. A datagram to
/// a loopback address stays within the process. When a connected socket has sent to a port that no socket is bound to,
/// its next call fails with `ConnectionRefused`.
///
/// A datagram to a multicast group goes to all processes with a socket that has [joined](Self::join_multicast_v4) the
/// group. One to 255.255.255.255 goes to all processes, if [`set_broadcast`](Self::set_broadcast) allows it.
#[derive(Debug)]
pub struct UdpSocket {
    id: SocketId,
    process: ProcessId,
    ip: IpAddr,
    port: u16,
    /// True for a socket that is connected or bound to the loopback. Details are looked up only then, as such sockets
    /// are rare.
    special: AtomicBool,
    broadcasts: AtomicBool,
    _place: Descriptor,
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
        let Some(place) = Descriptor::open(&mut world.processes, process) else {
            // A new socket has no waiters.
            let _ = world.net.close(id);
            return Err(io::Error::from_raw_os_error(EMFILE));
        };
        let special = AtomicBool::new(ip.is_loopback());
        Ok(Self { id, process, ip, port, special, broadcasts: AtomicBool::new(false), _place: place })
    }

    /// Returns the address that the socket is bound to; for a connected socket, the address that its peer sees.
    ///
    /// # Errors
    /// Never fails: the signature matches tokio's.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        let ip = match self.peer() {
            Some(peer) if self.ip.is_unspecified() => peer.at.source(self.ip).ip(self.process),
            _ => self.ip,
        };
        Ok(SocketAddr::new(ip, self.port))
    }

    /// Returns the address at which other processes reach this socket.
    pub(super) fn address(&self) -> SocketAddr {
        (address_of(self.process), self.port).into()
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
        let process = process_for(self.process, address.ip()).ok_or(io::ErrorKind::NetworkUnreachable)?;
        if self.ip.is_loopback() && !is_own(address.ip()) {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        world
            .net
            .udp_sockets
            .connect(self.id, Some(Peer { process, port: address.port(), at: LocalAddress::of(address.ip()) }))?;
        self.special.store(true, Ordering::Relaxed);
        Ok(())
    }

    fn peer(&self) -> Option<Peer> {
        if !self.special.load(Ordering::Relaxed) {
            return None;
        }
        current().world.borrow_mut().net.udp_sockets.peer(self.id)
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
        // No `async` block, here and below: its state would be checked at each poll of the calling future.
        Inlined(
            #[inline(always)]
            move |_: &mut Context<'_>| Poll::Ready(self.try_send_to(bytes, &to)),
        )
    }

    /// Sends like [`send_to`](Self::send_to), as a plain function: sending a datagram never waits.
    ///
    /// # Errors
    /// Same as [`send_to`](Self::send_to).
    #[inline(always)]
    pub fn try_send_to(&self, bytes: &[u8], to: impl Target) -> io::Result<usize> {
        let run = current();
        let mut world = run.world.borrow_mut();
        let address = to.resolve(&Names(&world))?;
        if run.is_inert() {
            return Err(io::ErrorKind::NotConnected.into());
        }
        match address {
            SocketAddr::V4(to) => self.send_to_process(&mut world, bytes, *to.ip(), to.port()),
            SocketAddr::V6(to) => self.send_elsewhere(&mut world, bytes, (*to.ip()).into(), to.port()),
        }?;
        if world.net.has_rules {
            drop(world);
            apply_rules(run);
        }
        Ok(bytes.len())
    }

    /// Handles the usual case: a datagram from an ordinary socket to another process.
    #[inline(never)]
    fn send_to_process(&self, world: &mut World, bytes: &[u8], ip: Ipv4Addr, port: u16) -> io::Result<()> {
        if let Some(process) = process_at(ip)
            && world.is_living_actor(self.process)
            && process != self.process
            && bytes.len() <= DATAGRAM_LEN_MAX
            && port > 0
            && !self.special.load(Ordering::Relaxed)
        {
            world.net.send(&mut world.core, (self.process, self.port), (process, port), bytes);
            return Ok(());
        }
        self.send_elsewhere(world, bytes, ip.into(), port)
    }

    /// Sends any datagram, including broadcasts and those of connected sockets, and reports all errors.
    #[cold]
    fn send_elsewhere(&self, world: &mut World, bytes: &[u8], ip: IpAddr, port: u16) -> io::Result<()> {
        if !world.is_living_actor(self.process) {
            return Err(io::ErrorKind::NotConnected.into());
        }
        let (local, broadcasts) = ((self.ip, self.port).into(), self.broadcasts.load(Ordering::Relaxed));
        Sender { id: self.id, process: self.process, local, broadcasts }.send(world, bytes, (ip, port).into())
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
        self.broadcasts.store(on, Ordering::Relaxed);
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
        let changed = current().world.borrow_mut().net.udp_sockets.join(self.id, group, join)?;
        if changed { Ok(()) } else { Err(otherwise.into()) }
    }

    // ---- receiving

    /// Waits for the next datagram and copies it into `buffer`; bytes that do not fit are discarded. Returns the number
    /// of copied bytes and the address of the sender. Cancel-safe.
    ///
    /// # Errors
    /// Fails when the process of the socket has ended; `ConnectionRefused` as for [`send_to`](Self::send_to).
    #[inline]
    pub fn recv_from(&self, buffer: &mut [u8]) -> impl Future<Output = io::Result<(usize, SocketAddr)>> {
        Inlined(
            #[inline(always)]
            move |cx: &mut Context<'_>| self.poll_take(cx, |bytes, from| (copy(bytes, buffer), from)),
        )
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
    /// Fails when the process of the socket has ended. An error of the socket itself is left for the next call.
    pub fn readable(&self) -> impl Future<Output = io::Result<()>> {
        poll_fn(|cx| {
            let net = &mut current().world.borrow_mut().net;
            if net.udp_sockets.has_error(self.id) {
                return Poll::Ready(Ok(()));
            }
            match net.udp_sockets.peek(self.id, || waiter(cx.waker())) {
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

    #[inline(always)]
    fn poll_take<R>(&self, cx: &mut Context<'_>, take: impl FnOnce(&[u8], SocketAddr) -> R) -> Poll<io::Result<R>> {
        let run = current();
        let world = &mut *run.world.borrow_mut();
        let taken = world.net.udp_sockets.take(
            self.id,
            &mut world.net.packets,
            #[inline(always)]
            |readers| run.register(readers, cx.waker()),
            #[inline(always)]
            |p| {
                world.core.trace.add_cause(p.cause);
                take(&p.bytes, p.sender())
            },
        );
        taken.transpose().map_or(Poll::Pending, Poll::Ready)
    }

    fn poll_first<R>(&self, cx: &mut Context<'_>, look: impl FnOnce(&[u8], SocketAddr) -> R) -> Poll<io::Result<R>> {
        let world = &mut *current().world.borrow_mut();
        let net = &mut world.net;
        match net.udp_sockets.peek(self.id, || waiter(cx.waker())) {
            Err(e) => Poll::Ready(Err(e)),
            Ok(None) => Poll::Pending,
            Ok(Some(slot)) => {
                let p = net.packets.get(slot);
                world.core.trace.add_cause(p.cause);
                Poll::Ready(Ok(look(&p.bytes, p.sender())))
            }
        }
    }
}

/// Like the future of `poll_fn`, but a part of the future that awaits it. Otherwise its arguments and its result would be
/// copied, which takes as long as the call itself.
struct Inlined<F>(F);

// The function is never pinned.
impl<F> Unpin for Inlined<F> {}

impl<T, F: FnMut(&mut Context<'_>) -> Poll<T>> Future for Inlined<F> {
    type Output = T;

    #[inline(always)]
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<T> {
        self.0(cx)
    }
}

impl Drop for UdpSocket {
    fn drop(&mut self) {
        if let Some(run) = try_current() {
            let waiters = run.world.borrow_mut().net.close(self.id);
            drop(waiters);
        }
    }
}
