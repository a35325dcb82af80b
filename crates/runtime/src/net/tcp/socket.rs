//! A TCP socket that is not connected yet, and its options.

use std::cell::Cell;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use super::{TcpListener, TcpStream, call, call_if_running};
use crate::current_process::Descriptor;
use crate::net::addr::{Names, Target, bindable, is_own, process_for};
use crate::net::current_process;
use crate::net::names::resolve;
use crate::runtime::with;
use tumult_base::ProcessId;
use tumult_kernel::net::tcp::{Keepalive, Reservation, StreamOptions};
use tumult_kernel::net::{LocalAddress, Scope};

/// A TCP socket with options, which becomes a listener or a connection. It has tokio's API.
///
/// ```
/// use std::time::Duration;
/// use tumult_sim::{Sim, net::TcpSocket};
/// # let mut sim = Sim::new(1);
/// # sim.process("server", || async {
/// #     let l = tumult_sim::net::TcpListener::bind(80).await.unwrap();
/// #     loop { l.accept().await.unwrap(); }
/// # });
/// # sim.client("client", || async {
/// # tumult_sim::time::sleep(Duration::from_millis(1)).await;
/// // Detects within 25 s that the server is gone, even when the client has nothing to send.
/// let socket = TcpSocket::new_v4()?;
/// socket.set_keepalive(Some((Duration::from_secs(10), Duration::from_secs(5), 3)))?;
/// let stream = socket.connect("server:80").await?;
/// # drop(stream); Ok::<_, std::io::Error>(()) });
/// # sim.run();
/// ```
#[derive(Debug)]
pub struct TcpSocket {
    bound: Cell<Option<SocketAddr>>,
    /// The port that the socket holds while it is bound and neither listens nor is connected.
    port: Cell<Option<(ProcessId, Reservation)>>,
    reuse: Cell<bool>,
    options: Cell<StreamOptions>,
}

impl TcpSocket {
    /// Creates a socket with the default options: no keepalive, no linger, no reuse of ports.
    ///
    /// # Errors
    /// Never fails: the signature matches tokio's.
    pub fn new_v4() -> io::Result<Self> {
        Ok(Self { bound: Cell::new(None), port: Cell::new(None), reuse: Cell::new(false), options: Cell::default() })
    }

    /// Sets `SO_REUSEADDR`: whether a listener may take a port that connections of an earlier incarnation still hold.
    /// Both the earlier and the new listener need it. Without it, a server that closed its connections first cannot
    /// bind its port again for a minute.
    ///
    /// # Errors
    /// Never fails: the signature matches tokio's.
    pub fn set_reuseaddr(&self, on: bool) -> io::Result<()> {
        self.reuse.set(on);
        if let Some((me, port)) = self.port.get() {
            call(|tcp, _| tcp.common.ports.share(me, port, on));
        }
        Ok(())
    }

    /// Enables keepalive probes with `Some((idle, interval, count))`: the first probe is sent after `idle` without data
    /// from the peer, later ones every `interval`. After `count` unanswered probes the connection fails with
    /// `TimedOut`.
    ///
    /// # Errors
    /// Never fails: the signature matches tokio's.
    pub fn set_keepalive(&self, probes: Option<(Duration, Duration, u32)>) -> io::Result<()> {
        let keepalive = probes.map(|(idle, interval, count)| Keepalive { idle, interval, count });
        self.options.set(StreamOptions { keepalive, ..self.options.get() });
        Ok(())
    }

    /// Sets how a drop closes the connection. By default, written data is still sent and the stream is closed
    /// gracefully. With a time of zero the connection is reset immediately and unsent data is lost. A longer time has
    /// no effect, as a drop does not wait.
    ///
    /// # Errors
    /// Never fails: the signature matches tokio's.
    pub fn set_linger(&self, time: Option<Duration>) -> io::Result<()> {
        self.options.set(StreamOptions { abortive: time == Some(Duration::ZERO), ..self.options.get() });
        Ok(())
    }

    /// Makes a drop reset the connection: [`set_linger`](Self::set_linger) with a time of zero.
    ///
    /// # Errors
    /// Never fails: the signature matches tokio's.
    pub fn set_zero_linger(&self) -> io::Result<()> {
        self.set_linger(Some(Duration::ZERO))
    }

    /// Binds the socket to an address of the calling process. Port 0 selects the next free port.
    ///
    /// # Errors
    /// `AddrInUse` when the port is taken, `AddrNotAvailable` when the address belongs to another process, `NotFound`
    /// when no process has the name, `InvalidInput` when the socket is already bound.
    ///
    /// # Panics
    /// Panics outside of a process.
    pub fn bind(&self, address: impl Target) -> io::Result<()> {
        let me = current_process()?;
        if self.bound.get().is_some() {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        let address = with(|w| address.resolve(&Names(w)))?;
        bindable(me, address)?;
        let at = (address.port(), Scope::of(address.ip()));
        let (reserved, port) = call(|tcp, core| tcp.common.ports.reserve(me, at, [self.reuse.get(), false], core.now))?;
        self.port.set(Some((me, reserved)));
        self.bound.set(Some((address.ip(), port).into()));
        Ok(())
    }

    /// Returns the address that the socket is bound to.
    ///
    /// # Errors
    /// Never fails: the signature matches tokio's.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.bound.get().unwrap_or((Ipv4Addr::UNSPECIFIED, 0).into()))
    }

    /// Starts listening; up to `backlog` connections wait to be accepted.
    ///
    /// # Errors
    /// `AddrInUse` when the port is taken, `NotConnected` when the process has ended.
    ///
    /// # Panics
    /// Panics outside of a process.
    pub fn listen(self, backlog: u32) -> io::Result<TcpListener> {
        let (me, bound) = (current_process()?, self.local_addr()?);
        let at = (bound.port(), Scope::of(bound.ip()));
        let place = Descriptor::for_socket(me)?;
        let reserved = self.port.get().map(|(_, reserved)| reserved);
        let (id, port) =
            call(|tcp, core| tcp.listen(me, at, backlog as usize, (self.reuse.get(), reserved), core.now))?;
        Ok(TcpListener { id, address: SocketAddr::new(bound.ip(), port), place })
    }

    /// Connects to a port of a process. If a name resolves to several processes, their addresses are tried in order.
    ///
    /// # Errors
    /// `ConnectionRefused` when the port has no listener, `TimedOut` when the peer does not respond, `HostUnreachable`
    /// when no process has the address, `NotFound` when no process has the name, `AddrNotAvailable` when the same
    /// connection already exists.
    ///
    /// # Panics
    /// Panics outside of a process.
    pub async fn connect(self, to: impl Target) -> io::Result<TcpStream> {
        let (me, bound) = (current_process()?, self.local_addr()?);
        let mut failed = io::ErrorKind::InvalidInput.into();
        for address in resolve(&to).await? {
            match self.connect_to(me, bound, address).await {
                Ok(stream) => return Ok(stream),
                Err(error) => failed = error,
            }
        }
        Err(failed)
    }

    async fn connect_to(&self, me: ProcessId, bound: SocketAddr, address: SocketAddr) -> io::Result<TcpStream> {
        let process = process_for(me, address.ip()).ok_or(io::ErrorKind::NetworkUnreachable)?;
        let exists = with(|w| process.index() < w.processes.len());
        if !is_own(address.ip()) && bound.ip().is_loopback() {
            // A socket that is bound to the loopback connects only to the loopback.
            return Err(io::ErrorKind::InvalidInput.into());
        }
        let place = Descriptor::for_socket(me)?;
        let at = LocalAddress::of(address.ip());
        let (from, to) = ((me, at.source(bound.ip()), bound.port()), (process, at, address.port()));
        let id = call(|tcp, core| tcp.connect(core, from, to, exists, tumult_kernel::net::tcp::Sizes::default()))?;
        with(|w| w.net.stream(&mut w.core, id, |s| s.set_reuse(self.reuse.get())));
        let stream = TcpStream::new(id, place);
        stream.connected().await?;
        if self.options.get() != StreamOptions::default() {
            stream.change_options(|options| *options = self.options.get())?;
        }
        Ok(stream)
    }
}

impl Drop for TcpSocket {
    fn drop(&mut self) {
        if let Some((me, port)) = self.port.get() {
            call_if_running(|tcp, _| tcp.common.ports.unreserve(me, port));
        }
    }
}
