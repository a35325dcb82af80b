//! One end of a TCP connection.

use std::future::poll_fn;
use std::io;
use std::net::{Shutdown, SocketAddr};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use super::{OwnedReadHalf, OwnedWriteHalf, ReadHalf, TcpSocket, WriteHalf};
use crate::current_process::Descriptor;
use crate::net::Target;
use crate::net::bytes::{reads, ready, writes};
use crate::runtime::{current, try_current, waiter, with};
use tumult_kernel::net::tcp::{Keepalive, Side, StreamId, StreamOptions};

/// A TCP connection between two processes: bytes arrive completely, in order and exactly once, or the stream fails.
///
/// Lost packets are retransmitted, so loss costs only time. During a partition, calls fail with `TimedOut` after about 15
/// minutes, unless [`TcpConfig`](crate::net::TcpConfig) sets a different limit. When the peer's process is killed, the
/// stream ends; it is reset if the peer had unread data. A peer whose machine lost power stays silent until the machine
/// is back, then resets the connection.
///
/// Dropping the stream closes it. Written data is still sent, but unread data turns the close into a reset.
#[derive(Debug)]
pub struct TcpStream {
    pub(super) id: StreamId,
    pub(super) local: SocketAddr,
    pub(super) peer: SocketAddr,
    _place: Descriptor,
}

impl TcpStream {
    pub(super) fn new(id: StreamId, place: Descriptor) -> Self {
        let both = with(|w| w.net.stream(&mut w.core, id, |s| s.addresses())).expect("a stream that was just made");
        let [local, peer] = both.map(|(process, at, port)| (at.ip(process), port).into());
        Self { id, local, peer, _place: place }
    }

    /// Makes a call on the stream. It fails when the process of the stream has ended.
    #[inline]
    fn call<R>(&self, call: impl FnOnce(&mut Side<'_>) -> io::Result<R>) -> io::Result<R> {
        let world = &mut *current().world.borrow_mut();
        world.net.stream(&mut world.core, self.id, call).unwrap_or_else(|| Err(io::ErrorKind::NotConnected.into()))
    }

    pub(super) fn change_options(&self, change: impl FnOnce(&mut StreamOptions)) -> io::Result<()> {
        self.call(|s| {
            let mut options = s.options();
            change(&mut options);
            s.set_options(options);
            Ok(())
        })
    }

    /// Connects to a port of a process.
    ///
    /// # Errors
    /// `ConnectionRefused` when the port has no listener, `TimedOut` when the peer does not respond (after about two
    /// minutes), `HostUnreachable` when no process has the address, `NotFound` when no process has the name, EMFILE
    /// when the calling process is at its limit of open files and sockets.
    ///
    /// # Panics
    /// Panics outside of a process.
    pub async fn connect(to: impl Target) -> io::Result<Self> {
        TcpSocket::new_v4()?.connect(to).await
    }

    pub(super) async fn connected(&self) -> io::Result<()> {
        poll_fn(|cx| ready(self.call(|s| s.connected(|| waiter(cx.waker()))))).await
    }

    /// Returns the local address.
    ///
    /// # Errors
    /// Never fails: the signature matches tokio's.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.local)
    }

    /// Returns the address of the peer.
    ///
    /// # Errors
    /// `NotConnected` when the stream has failed, or when both directions have ended.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.call(|s| if s.readiness().closed { Err(io::ErrorKind::NotConnected.into()) } else { Ok(self.peer) })
    }

    // ---- reading

    /// Reads like [`read`](Self::read), but leaves the bytes in the stream.
    ///
    /// # Errors
    /// Same as [`read`](Self::read).
    pub async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        poll_fn(|cx| ready(self.call(|s| s.peek(buffer, || waiter(cx.waker()))))).await
    }

    /// Waits until a read would return data, the end of the stream or an error.
    ///
    /// # Errors
    /// Fails if the stream's process has ended.
    pub async fn readable(&self) -> io::Result<()> {
        // Peeks at one byte; an error is left for the read.
        poll_fn(|cx| ready(self.call(|s| s.readable(|| waiter(cx.waker()))))).await
    }

    #[inline]
    pub(super) fn poll_read_into(&self, cx: &mut Context<'_>, buffer: &mut [u8]) -> Poll<io::Result<usize>> {
        ready(self.call(|s| s.read(buffer, || waiter(cx.waker()))))
    }

    // ---- writing

    /// Waits until a write would accept data or fail.
    ///
    /// # Errors
    /// Fails if the stream's process has ended.
    pub async fn writable(&self) -> io::Result<()> {
        poll_fn(|cx| ready(self.call(|s| s.writable(|| waiter(cx.waker()))))).await
    }

    #[inline]
    pub(super) fn poll_write_from(&self, cx: &mut Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
        ready(self.call(|s| s.write(data, || waiter(cx.waker()))))
    }

    // ---- ending, options

    pub(super) fn end_writing(&self) -> io::Result<()> {
        match self.shut(Shutdown::Write) {
            Err(e) if e.kind() == io::ErrorKind::NotConnected => Ok(()),
            result => result,
        }
    }

    /// Shuts down the read direction, the write direction or both, like std's `shutdown`.
    ///
    /// # Errors
    /// `NotConnected` when the stream has failed.
    pub fn shut(&self, how: Shutdown) -> io::Result<()> {
        self.call(|s| s.shutdown(how))
    }

    /// Sets `TCP_NODELAY`: small writes are not held back. Only [`TcpConfig::nagle`](crate::net::TcpConfig::nagle) makes
    /// a stream hold them back.
    ///
    /// # Errors
    /// Fails if the stream's process has ended.
    pub fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        self.call(|s| {
            s.set_nodelay(nodelay);
            Ok(())
        })
    }

    /// Returns whether `TCP_NODELAY` is set.
    ///
    /// # Errors
    /// Fails if the stream's process has ended.
    pub fn nodelay(&self) -> io::Result<bool> {
        self.call(|s| Ok(s.nodelay()))
    }

    /// Sets how a drop closes the connection; see [`TcpSocket::set_linger`].
    ///
    /// # Errors
    /// Fails if the stream's process has ended.
    pub fn set_linger(&self, time: Option<Duration>) -> io::Result<()> {
        self.change_options(|options| options.abortive = time == Some(Duration::ZERO))
    }

    /// Returns `Some(Duration::ZERO)` when a drop resets the connection.
    ///
    /// # Errors
    /// Fails if the stream's process has ended.
    pub fn linger(&self) -> io::Result<Option<Duration>> {
        self.call(|s| Ok(s.options().abortive.then_some(Duration::ZERO)))
    }

    /// Makes a drop reset the connection: [`set_linger`](Self::set_linger) with a time of zero.
    ///
    /// # Errors
    /// Fails if the stream's process has ended.
    pub fn set_zero_linger(&self) -> io::Result<()> {
        self.set_linger(Some(Duration::ZERO))
    }

    /// Enables keepalive probes, see [`TcpSocket::set_keepalive`]; `None` disables them.
    ///
    /// # Errors
    /// Fails if the stream's process has ended.
    pub fn set_keepalive(&self, probes: Option<(Duration, Duration, u32)>) -> io::Result<()> {
        let keepalive = probes.map(|(idle, interval, count)| Keepalive { idle, interval, count });
        self.change_options(|options| options.keepalive = keepalive)
    }

    /// Splits the stream into a read half and a write half that borrow it.
    pub fn split(&mut self) -> (ReadHalf<'_>, WriteHalf<'_>) {
        (ReadHalf(self), WriteHalf(self))
    }

    /// Splits the stream into an owned read half and an owned write half. Dropping the write half shuts down the write
    /// direction.
    pub fn into_split(self) -> (OwnedReadHalf, OwnedWriteHalf) {
        let stream = Arc::new(self);
        (OwnedReadHalf(Arc::clone(&stream)), OwnedWriteHalf::new(stream))
    }
}

reads!(TcpStream, "`ConnectionReset` and `TimedOut` once; afterwards reads return the end of the stream.");
writes!(
    TcpStream,
    "`BrokenPipe` when the stream was shut down or its peer is gone; `ConnectionReset` and `TimedOut` once."
);

impl Drop for TcpStream {
    #[expect(
        clippy::redundant_closure_for_method_calls,
        reason = "a method of `Side` is not generic over its lifetime"
    )]
    fn drop(&mut self) {
        if try_current().is_some() {
            with(|w| w.net.stream(&mut w.core, self.id, |s| s.close()));
        }
    }
}
