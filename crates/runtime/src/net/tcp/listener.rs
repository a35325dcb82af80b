//! TCP listeners.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll};

use super::{TcpSocket, TcpStream, call, call_if_running};
use crate::current_process::Descriptor;
use crate::net::Target;
use crate::runtime::{waiter, with};
use tumult_kernel::net::tcp::ListenerId;

/// Accepts connections at a port of its process. It is closed when it is dropped and when its process ends; connections
/// that were not accepted are reset.
#[derive(Debug)]
pub struct TcpListener {
    pub(super) id: ListenerId,
    pub(super) address: SocketAddr,
    pub(super) place: Descriptor,
}

impl TcpListener {
    /// Listens on a port of the calling process. Port 0 selects the next free port from 32,768 upwards. Up to 1024
    /// connections wait to be accepted. Like tokio, it reuses a port that connections of an earlier incarnation still
    /// hold.
    ///
    /// # Errors
    /// `AddrInUse` when the port has a listener, `AddrNotAvailable` when the address belongs to another process,
    /// `NotFound` when no process has the name.
    ///
    /// # Panics
    /// Panics outside of a process.
    #[expect(clippy::unused_async, reason = "matches tokio's signature")]
    pub async fn bind(address: impl Target) -> io::Result<Self> {
        let socket = TcpSocket::new_v4()?;
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        socket.listen(1024)
    }

    /// Returns the address that the listener is bound to.
    ///
    /// # Errors
    /// Never fails: the signature matches tokio's.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.address)
    }

    /// Waits for the next connection. Cancel-safe.
    ///
    /// # Errors
    /// Fails if the listener's process has ended. EMFILE when the process is at its limit of open files and
    /// sockets; the connection then stays in the queue.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        poll_fn(|cx| self.poll_accept(cx)).await
    }

    /// Polls for the next connection.
    ///
    /// # Errors
    /// Same as [`accept`](Self::accept).
    pub fn poll_accept(&self, cx: &mut Context<'_>) -> Poll<io::Result<(TcpStream, SocketAddr)>> {
        // The descriptor is allocated first, as on Linux, so that a connection stays in the queue when none is free.
        let waits = with(|w| w.net.tcp.has_waiting(self.id));
        let place = waits.then(|| Descriptor::for_socket(self.place.process)).transpose()?;
        match call(|tcp, core| tcp.accept(core, self.id, || waiter(cx.waker()))) {
            Err(e) => Poll::Ready(Err(e)),
            Ok(None) => Poll::Pending,
            Ok(Some(id)) => {
                let stream = TcpStream::new(id, place.expect("a connection waited"));
                let peer = stream.peer;
                Poll::Ready(Ok((stream, peer)))
            }
        }
    }
}

impl Drop for TcpListener {
    fn drop(&mut self) {
        call_if_running(|tcp, core| tcp.close_listener(core, self.id));
    }
}
