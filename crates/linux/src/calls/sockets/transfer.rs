//! `send`, `recv`, and their variants with addresses.

use std::ffi::c_int;

use libc::socklen_t;
use tumult_kernel::task::Waiter;

use super::{read_address, socket_of, write_address};
use crate::address::Address;
use crate::descriptors::Open;
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::object::WaitMode;
use crate::sockets::{Outgoing, ReceiveFlags, Received, with_stream};
use crate::thread::Thread;
use crate::wait;

/// Sends data to the peer. It has a shortcut for nonblocking streams, on which async runtimes call it for each message.
pub(crate) fn send(me: &Thread, fd: c_int, from: Ptr<u8>, len: usize, flags: c_int) -> Result<usize, Errno> {
    wait::interleave(me);
    if flags & (libc::MSG_OOB | libc::MSG_FASTOPEN | libc::MSG_MORE) == 0
        && let (Ok(from), Some(id)) = (from.bytes(me, len), me.process.stream_at(fd))
        && let Some(sent) = with_stream(id, |s| or_eagain(s.write(&from, || None::<Waiter>)))
    {
        return sent;
    }
    send_to(me, fd, from, len, flags, None)
}

/// Sends data to an address, or to the peer if `to` is null.
pub(crate) fn sendto(
    me: &Thread,
    fd: c_int,
    from: Ptr<u8>,
    len: usize,
    flags: c_int,
    to: Ptr<u8>,
    to_len: socklen_t,
) -> Result<usize, Errno> {
    let to = if to.is_null() { None } else { Some(read_address(me, to, to_len)?) };
    wait::interleave(me);
    send_to(me, fd, from, len, flags, to.as_ref())
}

/// Receives data. It has the same shortcut as [`send`].
pub(crate) fn recv(me: &Thread, fd: c_int, into: Ptr<u8>, len: usize, flags: c_int) -> Result<usize, Errno> {
    if !is_plain_read(len, flags) {
        return recvfrom(me, fd, into, len, flags, Ptr::NULL, Ptr::NULL);
    }
    wait::interleave(me);
    let Some(id) = me.process.stream_at(fd) else { return read_socket(me, fd, into, len, flags) };
    into.fill(me, len, |room| {
        if let Some(read) = with_stream(id, |s| or_eagain(s.read(room, || None::<Waiter>))) {
            return read;
        }
        let open = me.process.open_at(fd)?;
        socket_of(&open)?.read(me, room, how(&open, flags))
    })
}

/// Receives data, and returns the sender's address unless `from` is null.
pub(crate) fn recvfrom(
    me: &Thread,
    fd: c_int,
    into: Ptr<u8>,
    len: usize,
    flags: c_int,
    from: Ptr<u8>,
    from_len: Ptr<socklen_t>,
) -> Result<usize, Errno> {
    wait::interleave(me);
    if from.is_null() && is_plain_read(len, flags) {
        return read_socket(me, fd, into, len, flags);
    }
    let open = me.process.open_at(fd)?;
    let mut received = Received::default();
    into.fill(me, len, |room| {
        received = socket_of(&open)?.receive(me, room, receive_flags(flags)?, how(&open, flags))?;
        Ok(received.len)
    })?;
    match &received.from {
        _ if from.is_null() => {}
        Some(address) => write_address(me, address, from, from_len)?,
        None => from_len.write(me, 0)?,
    }
    Ok(reported_len(&received, flags))
}

/// Behaves like `recv`. C code compiled with buffer checks (`_FORTIFY_SOURCE`) also passes the size of the buffer.
pub(crate) fn recv_chk(
    me: &Thread,
    fd: c_int,
    into: Ptr<u8>,
    len: usize,
    _size: usize,
    flags: c_int,
) -> Result<usize, Errno> {
    recv(me, fd, into, len, flags)
}

/// Behaves like `recvfrom`, with the additional parameter of [`recv_chk`].
#[expect(clippy::too_many_arguments, reason = "glibc defines the parameters")]
pub(crate) fn recvfrom_chk(
    me: &Thread,
    fd: c_int,
    into: Ptr<u8>,
    len: usize,
    _size: usize,
    flags: c_int,
    from: Ptr<u8>,
    from_len: Ptr<socklen_t>,
) -> Result<usize, Errno> {
    recvfrom(me, fd, into, len, flags, from, from_len)
}

fn send_to(
    me: &Thread,
    fd: c_int,
    from: Ptr<u8>,
    len: usize,
    flags: c_int,
    to: Option<&Address>,
) -> Result<usize, Errno> {
    let open = me.process.open_at(fd)?;
    let bytes = &from.bytes(me, len)?;
    socket_of(&open)?.send(me, &Outgoing { bytes, to, ..send_flags(flags)? }, how(&open, flags))
}

fn read_socket(me: &Thread, fd: c_int, into: Ptr<u8>, len: usize, flags: c_int) -> Result<usize, Errno> {
    let open = me.process.open_at(fd)?;
    into.fill(me, len, |room| socket_of(&open)?.read(me, room, how(&open, flags)))
}

/// Converts the result of a call on a nonblocking stream: `None` becomes `EAGAIN`.
#[inline]
fn or_eagain(result: std::io::Result<Option<usize>>) -> Result<usize, Errno> {
    result?.ok_or(Errno(libc::EAGAIN))
}

/// Returns whether receiving is equivalent to a read. Unlike `read`, `recv` waits for data even if it receives no byte
/// of it.
const fn is_plain_read(len: usize, flags: c_int) -> bool {
    len > 0 && flags & !(libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL | libc::MSG_CMSG_CLOEXEC) == 0
}

/// Returns whether a call may wait, from the flags of the descriptor and of the call.
pub(super) fn how(open: &Open, flags: c_int) -> WaitMode {
    WaitMode { nonblocking: open.wait_mode().nonblocking || flags & libc::MSG_DONTWAIT != 0 }
}

/// Returns the number of copied bytes or, with `MSG_TRUNC`, the length of the whole message.
pub(super) const fn reported_len(received: &Received, flags: c_int) -> usize {
    if flags & libc::MSG_TRUNC == 0 { received.len } else { received.whole }
}

/// Converts the flags of a sending call. The result has no data and no destination yet.
///
/// # Errors
/// EINVAL for urgent data. EOPNOTSUPP for data in a SYN, as on a Linux that has this feature turned off.
pub(super) fn send_flags(flags: c_int) -> Result<Outgoing<'static>, Errno> {
    refuse_urgent_data(flags)?;
    if flags & libc::MSG_FASTOPEN != 0 {
        return Err(Errno::refused(libc::EOPNOTSUPP, "TCP Fast Open (MSG_FASTOPEN)"));
    }
    Ok(Outgoing { more: flags & libc::MSG_MORE != 0, ..Outgoing::plain(&[]) })
}

/// Converts the flags of a receiving call.
///
/// # Errors
/// EINVAL for urgent data, which is not simulated.
pub(super) fn receive_flags(flags: c_int) -> Result<ReceiveFlags, Errno> {
    refuse_urgent_data(flags)?;
    let is_set = |flag| flags & flag != 0;
    Ok(ReceiveFlags {
        peek: is_set(libc::MSG_PEEK),
        all: is_set(libc::MSG_WAITALL),
        refused: is_set(libc::MSG_ERRQUEUE),
    })
}

fn refuse_urgent_data(flags: c_int) -> Result<(), Errno> {
    if flags & libc::MSG_OOB == 0 { Ok(()) } else { Err(Errno::refused(libc::EINVAL, "urgent data (MSG_OOB)")) }
}
