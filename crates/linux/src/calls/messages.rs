//! `send`, `recv`, and their variants with addresses.

use std::ffi::{c_int, c_void};

use libc::{sockaddr, socklen_t};

use super::descriptors::{bytes, bytes_mut};
use super::libc_calls;
use super::sockets::socket_of;
use crate::address::Address;
use crate::descriptors::Open;
use crate::errno::Errno;
use crate::object::How;
use crate::sockets::{Outgoing, Receiving, with_stream};
use crate::thread::Thread;
use crate::wait;
use tumult_kernel::task::Waiter;

/// Returns whether a call may wait, from the flags of the descriptor and of the call.
pub(super) fn how(open: &Open, flags: c_int) -> How {
    How { nonblocking: open.how().nonblocking || flags & libc::MSG_DONTWAIT != 0 }
}

/// Returns whether receiving is equivalent to a read. Unlike `read`, `recv` waits for data even if it receives no byte
/// of it.
const fn is_read(len: usize, flags: c_int) -> bool {
    len > 0 && flags & !(libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL | libc::MSG_CMSG_CLOEXEC) == 0
}

/// The flags of a sending call that [`sending`] must see.
const RARE: c_int = libc::MSG_OOB | libc::MSG_FASTOPEN | libc::MSG_MORE;

/// Refuses urgent data, which is not simulated.
fn without_urgent_data(flags: c_int) -> Result<(), Errno> {
    if flags & libc::MSG_OOB == 0 { Ok(()) } else { Err(Errno::refused(libc::EINVAL, "urgent data (MSG_OOB)")) }
}

/// Converts the flags of a sending call. The result has no data and no destination yet.
///
/// # Errors
/// EINVAL for urgent data. EOPNOTSUPP for data in a SYN, as on a Linux that has this feature turned off.
pub(super) fn sending(flags: c_int) -> Result<Outgoing<'static>, Errno> {
    without_urgent_data(flags)?;
    if flags & libc::MSG_FASTOPEN != 0 {
        return Err(Errno::refused(libc::EOPNOTSUPP, "TCP Fast Open (MSG_FASTOPEN)"));
    }
    Ok(Outgoing { more: flags & libc::MSG_MORE != 0, ..Outgoing::plain(&[]) })
}

/// Converts the flags of a receiving call.
///
/// # Errors
/// EINVAL for urgent data, which is not simulated.
pub(super) fn receiving(flags: c_int) -> Result<Receiving, Errno> {
    without_urgent_data(flags)?;
    let is_set = |flag| flags & flag != 0;
    Ok(Receiving { peek: is_set(libc::MSG_PEEK), all: is_set(libc::MSG_WAITALL), refused: is_set(libc::MSG_ERRQUEUE) })
}

libc_calls! {
    /// Sends data to the peer.
    fn send(fd: c_int, from: *const c_void, len: usize, flags: c_int) -> isize = |me| {
        wait::interleave(me);
        // SAFETY: libc's contract.
        unsafe {
            if flags & RARE == 0
                && let (Ok(from), Some(id)) = (bytes(from, len), me.life.stream_at(fd))
                && let Some(sent) = with_stream(id, |s| at_once(s.write(from, || None::<Waiter>)))
            {
                return sent;
            }
            send_to(me, fd, (from, len), flags, None)
        }
    }, inline;

    /// Sends data to an address.
    fn sendto(
        fd: c_int,
        from: *const c_void,
        len: usize,
        flags: c_int,
        to: *const sockaddr,
        to_len: socklen_t,
    ) -> isize = |me| {
        // SAFETY: libc's contract.
        unsafe {
            let to = if to.is_null() { None } else { Some(Address::read(to, to_len)?) };
            wait::interleave(me);
            send_to(me, fd, (from, len), flags, to.as_ref())
        }
    };

    /// Receives data.
    fn recv(fd: c_int, into: *mut c_void, len: usize, flags: c_int) -> isize = |me| {
        wait::interleave(me);
        // SAFETY: libc's contract.
        unsafe {
            if is_read(len, flags)
                && let (Ok(into), Some(id)) = (bytes_mut(into, len), me.life.stream_at(fd))
                && let Some(read) = with_stream(id, |s| at_once(s.read(into, || None::<Waiter>)))
            {
                return read;
            }
            receive_from(me, fd, (into, len), flags, (std::ptr::null_mut(), std::ptr::null_mut()))
        }
    }, inline;

    /// Receives data, and returns the sender's address.
    fn recvfrom(
        fd: c_int,
        into: *mut c_void,
        len: usize,
        flags: c_int,
        from: *mut sockaddr,
        from_len: *mut socklen_t,
    ) -> isize = |me| {
        wait::interleave(me);
        // SAFETY: libc's contract.
        unsafe { receive_from(me, fd, (into, len), flags, (from, from_len)) }
    };
}

/// Converts the result of a call on a nonblocking stream: `None` becomes `EAGAIN`.
#[inline(always)]
fn at_once(result: std::io::Result<Option<usize>>) -> Result<isize, Errno> {
    result?.map(usize::cast_signed).ok_or(Errno(libc::EAGAIN))
}

/// # Safety
/// The contract of `sendto` applies.
#[inline(never)]
unsafe fn send_to(
    me: &Thread,
    fd: c_int,
    (from, len): (*const c_void, usize),
    flags: c_int,
    to: Option<&Address>,
) -> Result<isize, Errno> {
    let open = me.life.open_at(fd)?;
    // SAFETY: guaranteed by the caller.
    let from = unsafe { bytes(from, len) }?;
    let sent = socket_of(&open)?.send(me, &Outgoing { bytes: from, to, ..sending(flags)? }, how(&open, flags))?;
    Ok(sent.cast_signed())
}

/// # Safety
/// The contract of `recvfrom` applies.
#[inline(never)]
unsafe fn receive_from(
    me: &Thread,
    fd: c_int,
    (into, len): (*mut c_void, usize),
    flags: c_int,
    (from, from_len): (*mut sockaddr, *mut socklen_t),
) -> Result<isize, Errno> {
    let open = me.life.open_at(fd)?;
    // SAFETY: guaranteed by the caller.
    let into = unsafe { bytes_mut(into, len) }?;
    let socket = socket_of(&open)?;
    if from.is_null() && is_read(len, flags) {
        return socket.read(me, into, how(&open, flags)).map(usize::cast_signed);
    }
    let arrived = socket.receive(me, into, receiving(flags)?, how(&open, flags))?;
    match &arrived.from {
        // SAFETY: guaranteed by the caller.
        Some(address) => unsafe { address.write(from.cast(), from_len) },
        None if !from.is_null() && !from_len.is_null() => {
            // SAFETY: guaranteed by the caller.
            unsafe { *from_len = 0 };
        }
        None => {}
    }
    let n = if flags & libc::MSG_TRUNC == 0 { arrived.len } else { arrived.whole };
    Ok(n.cast_signed())
}
