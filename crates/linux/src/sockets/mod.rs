//! Sockets, with one implementation for each type.
//!
//! - [`tcp`], [`udp`]: sockets on the simulated network
//! - [`unix`]: sockets within a machine
//! - [`netlink`]: questions to the kernel; [`name_server`]: declared names, for executables
//! - [`options`]: socket options, and which of them take effect

pub(super) mod name_server;
pub(super) mod netlink;
pub(super) mod options;
pub(super) mod tcp;
pub(super) mod udp;
pub(super) mod unix;

use std::ffi::c_int;
use std::net::{IpAddr, Shutdown};
use std::rc::Rc;
use std::time::Duration;

use super::address::Address;
use super::descriptors::Open;
use super::errno::Errno;
use super::object::{Object, WaitMode};
use super::thread::Thread;
use super::wait::{self, Interrupts};
use options::SocketOptions;
use tumult_kernel::core::Core;
use tumult_kernel::net::Marks;
use tumult_kernel::net::tcp::{Side, StreamId, Tcp};
use tumult_kernel::task::Waiter;
use tumult_runtime::runtime;

/// A process, its user and its group, as Unix sockets report them: a `ucred`.
pub(super) type Sender = [u32; 3];

/// Data to send, and how to send it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Outgoing<'a> {
    pub(super) bytes: &'a [u8],
    /// The destination; `None` is the peer.
    pub(super) to: Option<&'a Address>,
    /// Splits the data into several datagrams of this length (`UDP_SEGMENT`).
    pub(super) segment: Option<usize>,
    /// Whether the next call continues the data (`MSG_MORE`).
    pub(super) more: bool,
    /// The open files that go with the data (`SCM_RIGHTS`). Only Unix sockets pass them.
    pub(super) passed: &'a [Rc<Open>],
    /// The sender that the message names (`SCM_CREDENTIALS`).
    pub(super) sender: Option<Sender>,
    /// The marks of a datagram, in place of those of the socket.
    pub(super) hops: Option<u8>,
    pub(super) class: Option<u8>,
}

impl<'a> Outgoing<'a> {
    pub(super) const fn plain(bytes: &'a [u8]) -> Self {
        Self { bytes, to: None, segment: None, more: false, passed: &[], sender: None, hops: None, class: None }
    }

    /// Returns the sender that a receiver sees.
    fn sender(&self, me: &Thread) -> Sender {
        let own = me.process.credentials.borrow();
        self.sender.unwrap_or([me.process.pid().cast_unsigned(), own.user.real, own.group.real])
    }
}

/// Flags of a receiving call.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ReceiveFlags {
    /// `MSG_PEEK`: the data stays in the queue.
    pub(super) peek: bool,
    /// `MSG_WAITALL`: waits until the buffer is full.
    pub(super) all: bool,
    /// `MSG_ERRQUEUE`: receives a datagram that was refused. Unix sockets ignore this flag, as on Linux.
    pub(super) refused: bool,
}

/// The result of a receiving call.
#[derive(Clone, Debug, Default)]
pub(super) struct Received {
    /// Number of bytes that were copied.
    pub(super) len: usize,
    /// Length of the message. Larger than `len` if the message was truncated.
    pub(super) whole: usize,
    pub(super) from: Option<Address>,
    /// The address to which the message was sent.
    pub(super) at: Option<IpAddr>,
    /// Whether the message was sent by this socket, and refused at the address `from`.
    pub(super) refused: bool,
    pub(super) passed: Vec<Rc<Open>>,
    pub(super) sender: Option<Sender>,
    pub(super) marks: Marks,
}

impl Received {
    /// Copies as much of a message as fits.
    fn message(bytes: &[u8], into: &mut [u8]) -> Self {
        let len = bytes.len().min(into.len());
        into[..len].copy_from_slice(&bytes[..len]);
        Self { len, whole: bytes.len(), ..Self::default() }
    }

    /// Returns the result for a stream, which is never truncated.
    pub(super) fn stream(len: usize) -> Self {
        Self { len, whole: len, ..Self::default() }
    }
}

/// The operations of a socket.
pub(super) trait Socket: Object {
    /// Returns the family, the type (`SOCK_STREAM` or `SOCK_DGRAM`) and the protocol.
    fn kind(&self) -> (c_int, c_int, c_int);

    /// Returns the socket options.
    fn settings(&self) -> &SocketOptions;

    /// Applies the socket options after a change.
    fn apply(&self) -> Result<(), Errno> {
        Ok(())
    }

    /// Performs the action of an option that is a request instead of a state, after the program has set it.
    fn perform_option_request(&self, _option: (c_int, c_int)) {}

    fn bind(&self, me: &Thread, to: &Address) -> Result<(), Errno>;

    fn listen(&self, _me: &Thread, _backlog: c_int) -> Result<(), Errno> {
        Err(Errno(libc::EOPNOTSUPP))
    }

    fn is_listening(&self) -> bool {
        false
    }

    /// Accepts the next connection. Returns it with the address of its peer.
    fn accept(&self, _me: &Thread, _how: WaitMode) -> Result<(Rc<dyn Socket>, Address), Errno> {
        Err(Errno(libc::EOPNOTSUPP))
    }

    fn connect(&self, me: &Thread, to: &Address, how: WaitMode) -> Result<(), Errno>;

    fn local(&self) -> Address;

    fn peer(&self) -> Result<Address, Errno>;

    fn shutdown(&self, what: Shutdown) -> Result<(), Errno>;

    fn send(&self, me: &Thread, what: &Outgoing<'_>, how: WaitMode) -> Result<usize, Errno>;

    fn receive(&self, me: &Thread, into: &mut [u8], what: ReceiveFlags, how: WaitMode) -> Result<Received, Errno>;

    /// Returns the pending error (`SO_ERROR`) and clears it. Returns 0 if there is none.
    fn take_error(&self) -> c_int;

    /// Returns the value of `TCP_INFO`.
    fn info(&self) -> Result<Vec<u8>, Errno> {
        Err(Errno(libc::EOPNOTSUPP))
    }

    /// Waits for unacknowledged data before the last `close`, as `SO_LINGER` asks.
    fn linger(&self, _me: &Thread) {}

    /// Joins or leaves a multicast group.
    fn join(&self, _group: IpAddr, _join: bool) -> Result<(), Errno> {
        Err(Errno(libc::ENOPROTOOPT))
    }
}

/// Waits until `attempt` returns a value. A non-blocking call makes only one attempt. A blocking call waits for at most
/// `limit`, which is only computed for such calls, and fails with EINTR after a signal handler without `SA_RESTART`.
/// `attempt` gets a function that creates a waiter, or `None` if it must not register one.
#[inline]
fn wait_for<T>(
    me: &Thread,
    why: &'static str,
    how: WaitMode,
    limit: impl FnOnce() -> Option<Duration>,
    mut attempt: impl FnMut(Option<&dyn Fn() -> Waiter>) -> Result<Option<T>, Errno>,
) -> Result<T, Errno> {
    if how.nonblocking {
        return attempt(None)?.ok_or(Errno(libc::EAGAIN));
    }
    let ready = |me: &Thread| attempt(Some(&|| me.waiter())).transpose();
    let limit = limit();
    // As on Linux, a call with a timeout is never restarted after a signal handler.
    let interrupts = if limit.is_some() { Interrupts::ByAny } else { Interrupts::WithoutRestart };
    wait::interruptible(me, why, limit, interrupts, ready)?.unwrap_or(Err(Errno(libc::EAGAIN)))
}

fn is_typical() -> bool {
    runtime::with(|w| w.realism()) == tumult_kernel::Realism::Typical
}

/// Calls `f` with the TCP connections of the run.
fn with_tcp<R>(f: impl FnOnce(&mut Tcp, &mut Core) -> R) -> R {
    runtime::with(|w| w.net.streams(&mut w.core, f))
}

/// Makes a call on a stream. Returns `None` if the program no longer holds the stream.
#[inline]
pub(super) fn with_stream<R>(id: StreamId, f: impl FnOnce(&mut Side<'_>) -> R) -> Option<R> {
    let world = &mut *runtime::current().world.borrow_mut();
    world.net.stream(&mut world.core, id, f)
}

/// Makes a call on a stream that can fail, also because the program no longer holds the stream.
fn try_stream<R>(id: StreamId, f: impl FnOnce(&mut Side<'_>) -> std::io::Result<R>) -> Result<R, Errno> {
    Ok(with_stream(id, f).ok_or(Errno(libc::ENOTCONN))??)
}
