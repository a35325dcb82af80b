//! `sendmsg` and `recvmsg`, which take several buffers and control messages; `sendmmsg` and `recvmmsg`, which take
//! several such messages.

use std::ffi::{c_int, c_uint};
use std::time::Duration;

use libc::{mmsghdr, msghdr, timespec};

use super::descriptors::{bytes, bytes_mut, gather, parts, scatter};
use super::libc_calls;
use super::messages::{how, receiving, sending};
use super::sockets::socket_of;
use crate::address::Address;
use crate::control;
use crate::errno::Errno;
use crate::object::How;
use crate::sockets::{Outgoing, Socket};
use crate::thread::Thread;
use crate::wait;

/// Maximum number of messages of one call (`UIO_MAXIOV`).
const MOST: c_uint = 1024;

libc_calls! {
    /// Sends a message from several buffers.
    fn sendmsg(fd: c_int, message: *const msghdr, flags: c_int) -> isize = |me| {
        wait::interleave(me);
        let open = me.life.open_at(fd)?;
        // SAFETY: libc's contract.
        let sent = unsafe { send(me, socket_of(&open)?, message, flags, how(&open, flags)) }?;
        Ok(sent.cast_signed())
    };

    /// Receives a message into several buffers.
    fn recvmsg(fd: c_int, message: *mut msghdr, flags: c_int) -> isize = |me| {
        wait::interleave(me);
        let open = me.life.open_at(fd)?;
        // SAFETY: libc's contract.
        let received = unsafe { receive(me, socket_of(&open)?, message, flags, how(&open, flags)) }?;
        Ok(received.cast_signed())
    };

    /// Sends messages until one fails. Returns the number of sent messages, or the error if the first one fails.
    fn sendmmsg(fd: c_int, messages: *mut mmsghdr, count: c_uint, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { send_many(me, fd, messages, count, flags) }
    };

    /// Receives up to `count` messages. With `MSG_WAITFORONE`, waits only for the first. As on Linux, `limit` is
    /// checked after each message, so it does not end the wait for one.
    fn recvmmsg(fd: c_int, messages: *mut mmsghdr, count: c_uint, flags: c_int, limit: *mut timespec) -> c_int = |me| {
        let end = super::time::timeout(me, crate::memory::Ptr::from_raw(limit))?.map(|span| (span, me.life.uptime_ns()));
        // SAFETY: libc's contract.
        let received = unsafe { receive_many(me, fd, messages, count, flags, end) }?;
        if let Some((span, begun)) = end {
            let left = span.saturating_sub(since(me, begun));
            // SAFETY: as above.
            unsafe { limit.write(timespec { tv_sec: left.as_secs() as i64, tv_nsec: left.subsec_nanos().into() }) };
        }
        Ok(received)
    };
}

/// # Safety
/// The contract of `sendmmsg` applies.
unsafe fn send_many(
    me: &Thread,
    fd: c_int,
    messages: *mut mmsghdr,
    count: c_uint,
    flags: c_int,
) -> Result<c_int, Errno> {
    wait::interleave(me);
    let open = me.life.open_at(fd)?;
    let (socket, how) = (socket_of(&open)?, how(&open, flags));
    // SAFETY: guaranteed by the caller.
    unsafe { each(messages, count, |message| send(me, socket, message, flags, how)) }
}

/// Calls `one` for each message until it fails, and stores the length of each. Returns the number of messages, or the
/// error if the first one fails.
///
/// # Safety
/// `count` messages at `messages` are writable.
unsafe fn each(
    messages: *mut mmsghdr,
    count: c_uint,
    mut one: impl FnMut(*mut msghdr) -> Result<usize, Errno>,
) -> Result<c_int, Errno> {
    let mut done = 0;
    for n in 0..count.min(MOST) {
        // SAFETY: guaranteed by the caller.
        let message = unsafe { &mut *messages.add(n as usize) };
        match one(&raw mut message.msg_hdr) {
            Ok(len) => message.msg_len = len as c_uint,
            Err(error) if done == 0 => return Err(error),
            Err(_) => break,
        }
        done += 1;
    }
    Ok(done)
}

/// Returns the number of a message's buffers. Fails with EMSGSIZE beyond the limit.
fn count_of_parts(message: &msghdr) -> Result<c_int, Errno> {
    if message.msg_iovlen <= MOST as usize { Ok(message.msg_iovlen as c_int) } else { Err(Errno(libc::EMSGSIZE)) }
}

/// Returns the time that has passed on the monotonic clock.
fn since(me: &Thread, begun: i64) -> Duration {
    Duration::from_nanos((me.life.uptime_ns() - begun).cast_unsigned())
}

/// # Safety
/// The contract of `recvmmsg` applies.
unsafe fn receive_many(
    me: &Thread,
    fd: c_int,
    messages: *mut mmsghdr,
    count: c_uint,
    flags: c_int,
    end: Option<(Duration, i64)>,
) -> Result<c_int, Errno> {
    wait::interleave(me);
    let open = me.life.open_at(fd)?;
    let socket = socket_of(&open)?;
    let mut is_first = true;
    let mut how = how(&open, flags);
    // SAFETY: guaranteed by the caller.
    unsafe {
        each(messages, count, |message| {
            if !std::mem::take(&mut is_first) && end.is_some_and(|(span, begun)| since(me, begun) >= span) {
                return Err(Errno(libc::EAGAIN));
            }
            let received = receive(me, socket, message, flags, how);
            how.nonblocking |= flags & libc::MSG_WAITFORONE != 0;
            received
        })
    }
}

/// # Safety
/// The contract of `sendmsg` applies.
unsafe fn send(
    me: &Thread,
    socket: &dyn Socket,
    message: *const msghdr,
    flags: c_int,
    how: How,
) -> Result<usize, Errno> {
    // SAFETY: guaranteed by the caller.
    let m = unsafe { message.as_ref() }.ok_or(Errno(libc::EFAULT))?;
    // SAFETY: as above.
    let (list, cmsg, to) = unsafe {
        let list = parts(m.msg_iov, count_of_parts(m)?)?;
        let cmsg = control::read(bytes(m.msg_control, m.msg_controllen)?)?;
        if cmsg.descriptors {
            super::refuse(me, "`sendmsg` with descriptors (SCM_RIGHTS)");
        }
        let to = if m.msg_name.is_null() || m.msg_namelen == 0 {
            None
        } else {
            Some(Address::read(m.msg_name.cast_const().cast(), m.msg_namelen)?)
        };
        (list, cmsg, to)
    };
    let what = Outgoing { to: to.as_ref(), segment: cmsg.segment, ..sending(flags)? };
    let one = |from: &[u8]| socket.send(me, &Outgoing { bytes: from, ..what }, how);
    match list {
        // SAFETY: guaranteed by the caller.
        [part] => one(unsafe { bytes(part.iov_base, part.iov_len) }?),
        // SAFETY: guaranteed by the caller.
        list => one(&unsafe { gather(list) }?),
    }
}

/// # Safety
/// The contract of `recvmsg` applies.
unsafe fn receive(
    me: &Thread,
    socket: &dyn Socket,
    message: *mut msghdr,
    flags: c_int,
    how: How,
) -> Result<usize, Errno> {
    // SAFETY: guaranteed by the caller.
    let m = unsafe { message.as_mut() }.ok_or(Errno(libc::EFAULT))?;
    // SAFETY: as above.
    let list = unsafe { parts(m.msg_iov, count_of_parts(m)?) }?;
    let what = receiving(flags)?;
    let arrived = match list {
        // SAFETY: as above.
        [part] => socket.receive(me, unsafe { bytes_mut(part.iov_base, part.iov_len) }?, what, how)?,
        list => {
            let mut whole = vec![0; list.iter().map(|p| p.iov_len).sum()];
            let arrived = socket.receive(me, &mut whole, what, how)?;
            // SAFETY: as above.
            unsafe { scatter(&whole[..arrived.len], list) };
            arrived
        }
    };
    m.msg_flags = if arrived.whole > arrived.len { libc::MSG_TRUNC } else { 0 };
    if arrived.refused {
        m.msg_flags |= libc::MSG_ERRQUEUE;
    }
    m.msg_namelen = match &arrived.from {
        // SAFETY: as above.
        Some(from) if !m.msg_name.is_null() => unsafe { from.write_within(m.msg_name, m.msg_namelen) },
        _ => 0,
    };
    let room = if m.msg_control.is_null() { 0 } else { m.msg_controllen };
    let (cmsg, all) = control::write(&arrived, socket.settings(), room);
    // SAFETY: as above; `cmsg` is not longer than the available room.
    unsafe { bytes_mut(m.msg_control, cmsg.len()) }?.copy_from_slice(&cmsg);
    m.msg_controllen = cmsg.len();
    if !all {
        m.msg_flags |= libc::MSG_CTRUNC;
    }
    Ok(if flags & libc::MSG_TRUNC == 0 { arrived.len } else { arrived.whole })
}
