//! The server of an RPC service.

use std::fmt;
use std::future::Future;
use std::io;
use std::marker::PhantomData;
use std::net::SocketAddr;
use std::rc::Rc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::frame::{CallId, Frame, REQUEST, split};
use crate::net::wire::{Shown, Undecodable, encode};
use crate::net::{Target, UdpSocket, decode};
use crate::task::Builder;

/// Receives requests and replies to them.
///
/// A datagram that is not a request of type `Req` is counted, noted in the trace and skipped.
pub struct Server<Req, Resp> {
    socket: Rc<UdpSocket>,
    undecodable: Undecodable,
    types: PhantomData<fn(Req) -> Resp>,
}

impl<Req: DeserializeOwned, Resp: Serialize> Server<Req, Resp> {
    /// Binds a port of the calling process, for example `9` or `"0.0.0.0:9"`. The port is free again when the server
    /// and its pending [`Reply`] values are dropped.
    ///
    /// # Errors
    /// Same as [`UdpSocket::bind`].
    ///
    /// # Panics
    /// Panics outside of a process.
    pub async fn bind(address: impl Target) -> io::Result<Self> {
        let socket = Rc::new(UdpSocket::bind(address).await?);
        Ok(Self { socket, undecodable: Undecodable::default(), types: PhantomData })
    }

    /// Waits for the next request and returns it with a [`Reply`], which can send the reply at any time. Cancel-safe.
    ///
    /// # Errors
    /// Fails if the server's process has ended.
    pub async fn next(&self) -> io::Result<(Req, Reply<Resp>)> {
        loop {
            let (bytes, from) = self.socket.recv_datagram().await?;
            let request = match split(&bytes) {
                Some((REQUEST, call, body)) => decode(body).map(|request| (request, call)),
                _ => None,
            };
            match request {
                Some((request, call)) => {
                    let socket = Rc::clone(&self.socket);
                    return Ok((request, Reply { socket, from, call, types: PhantomData }));
                }
                None => self.undecodable.count("rpc server", &bytes, from),
            }
        }
    }

    /// Handles each request in its own task, until the process ends.
    ///
    /// # Errors
    /// Fails if the server's process has ended.
    ///
    /// # Panics
    /// The task of a request panics when the reply cannot be encoded.
    pub async fn serve<F, Answer>(self, mut handler: F) -> io::Result<()>
    where
        F: FnMut(Req, SocketAddr) -> Answer,
        Answer: Future<Output = Resp> + 'static,
        Resp: 'static,
    {
        loop {
            let (request, reply) = self.next().await?;
            let answer = handler(request, reply.from());
            Builder::new().name("rpc request").spawn(async move {
                if let Err(error) = reply.send(&answer.await) {
                    // Any other error means that the process has ended.
                    assert!(error.kind() != io::ErrorKind::InvalidInput, "{error}");
                }
            });
        }
    }
}

impl<Req, Resp> Server<Req, Resp> {
    /// Returns the address at which other processes reach this server.
    pub fn local_addr(&self) -> SocketAddr {
        self.socket.address()
    }

    /// Returns the number of datagrams that were not requests.
    pub fn undecodable(&self) -> u64 {
        self.undecodable.get()
    }
}

/// Replies to one request. When it is dropped unused, no reply is sent and the caller waits until its deadline.
#[must_use = "a request without a reply keeps its caller waiting until the deadline"]
pub struct Reply<Resp> {
    socket: Rc<UdpSocket>,
    from: SocketAddr,
    call: CallId,
    types: PhantomData<fn(Resp)>,
}

impl<Resp: Serialize> Reply<Resp> {
    /// Sends the reply, once. It can be lost like any datagram.
    ///
    /// # Errors
    /// `InvalidInput` when the reply cannot be encoded, `NotConnected` when the process has ended.
    pub fn send(self, answer: &Resp) -> io::Result<()> {
        let frame = encode(&Frame::<(), &Resp>::Reply { call: self.call, body: answer })?;
        Shown::of("reply", answer).sent_by(|| self.socket.try_send_to(&frame, self.from))
    }
}

impl<Resp> Reply<Resp> {
    /// Returns the address of the client.
    pub fn from(&self) -> SocketAddr {
        self.from
    }

    /// Returns the ID of the call. Copies of a request that the network duplicated have the same ID; two calls of one
    /// client never do.
    pub fn call(&self) -> CallId {
        self.call
    }
}

impl<Req, Resp> fmt::Debug for Server<Req, Resp> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Server").field(&self.local_addr()).finish()
    }
}

impl<Resp> fmt::Debug for Reply<Resp> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reply").field("from", &self.from).field("call", &self.call).finish_non_exhaustive()
    }
}
