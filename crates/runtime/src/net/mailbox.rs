//! Typed messages over datagrams.

use std::fmt;
use std::io;
use std::marker::PhantomData;
use std::net::SocketAddr;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::wire::{Scratch, Shown, Undecodable, decode};
use super::{Target, UdpSocket};

/// A datagram socket that sends and receives values of type `M`.
///
/// Like other datagrams, messages can be lost, duplicated and reordered. A datagram that does not decode as an `M` is
/// counted, noted in the trace and skipped, as a receiver on a real network must do.
///
/// ```
/// use serde::{Deserialize, Serialize};
/// use tumult_sim::{Sim, net::Mailbox};
///
/// #[derive(Serialize, Deserialize)]
/// enum Message {
///     Add(u64),
///     Sum(u64),
/// }
///
/// let mut sim = Sim::new(1);
/// sim.process("adder", || async {
///     let mailbox = Mailbox::<Message>::bind(9).await?;
///     let mut sum = 0;
///     loop {
///         if let (Message::Add(n), from) = mailbox.recv().await? {
///             sum += n;
///             mailbox.send(from, &Message::Sum(sum))?;
///         }
///     }
///     # #[allow(unreachable_code)]
///     Ok::<_, std::io::Error>(())
/// });
/// let client = sim.client("client", || async {
///     let mailbox = Mailbox::bind(0).await.unwrap();
///     mailbox.send("adder:9", &Message::Add(2)).unwrap();
///     mailbox.send("adder:9", &Message::Add(3)).unwrap();
///     loop {
///         if let (Message::Sum(sum @ 5), _) = mailbox.recv().await.unwrap() {
///             return sum;
///         }
///     }
/// });
/// assert_eq!(sim.run().output::<u64>(client), Some(&5));
/// ```
pub struct Mailbox<M> {
    socket: UdpSocket,
    scratch: Scratch,
    undecodable: Undecodable,
    messages: PhantomData<fn(M) -> M>,
}

impl<M: Serialize + DeserializeOwned> Mailbox<M> {
    /// Binds a port of the calling process, for example `9` or `"0.0.0.0:9"`. Port 0 selects a free port.
    ///
    /// # Errors
    /// Same as [`UdpSocket::bind`].
    ///
    /// # Panics
    /// Panics outside of a process.
    pub async fn bind(address: impl Target) -> io::Result<Self> {
        Ok(Self::over(UdpSocket::bind(address).await?))
    }

    /// Creates a mailbox from a bound socket.
    pub fn over(socket: UdpSocket) -> Self {
        Self { socket, scratch: Scratch::default(), undecodable: Undecodable::default(), messages: PhantomData }
    }

    /// Sends one message without waiting. A message to a port that no socket is bound to is lost.
    ///
    /// # Errors
    /// `NotFound` when the name is unknown, `InvalidInput` when the message cannot be encoded, `NotConnected` when the
    /// process has ended.
    pub fn send(&self, to: impl Target, message: &M) -> io::Result<()> {
        self.scratch.with(message, |bytes| Shown::of("message", message).sent_by(|| self.socket.try_send_to(bytes, to)))
    }

    /// Waits for the next message and returns it with the address of its sender. Cancel-safe.
    ///
    /// # Errors
    /// Fails if the mailbox's process has ended.
    pub async fn recv(&self) -> io::Result<(M, SocketAddr)> {
        loop {
            let (bytes, from) = self.socket.recv_datagram().await?;
            match decode(&bytes) {
                Some(message) => return Ok((message, from)),
                None => self.undecodable.count("mailbox", &bytes, from),
            }
        }
    }
}

impl<M> Mailbox<M> {
    /// Returns the address at which other processes reach this mailbox.
    pub fn local_addr(&self) -> SocketAddr {
        self.socket.address()
    }

    /// Returns the number of datagrams that did not decode as an `M`.
    pub fn undecodable(&self) -> u64 {
        self.undecodable.get()
    }
}

impl<M> fmt::Debug for Mailbox<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Mailbox").field(&self.local_addr()).finish()
    }
}
