//! `setsockopt`, `getsockopt`, `ioctl`.

use std::ffi::{c_int, c_ulong, c_void};
use std::net::IpAddr;
use std::ptr;

use libc::{IPPROTO_IP, SOL_SOCKET, socklen_t};

use super::descriptors::bytes;
use super::libc_calls;
use super::sockets::socket_of;
use crate::address::Address;
use crate::errno::Errno;
use crate::identity::USER;
use crate::sockets::Socket;
use crate::thread::Thread;

libc_calls! {
    /// Sets an option of a socket.
    fn setsockopt(fd: c_int, level: c_int, name: c_int, value: *const c_void, len: socklen_t) -> c_int = |me| {
        let open = me.life.open_at(fd)?;
        // SAFETY: libc's contract.
        let value = unsafe { bytes(value, len as usize) }?;
        set(socket_of(&open)?, (level, name), value)?;
        Ok(0)
    };

    /// Returns an option of a socket.
    fn getsockopt(fd: c_int, level: c_int, name: c_int, into: *mut c_void, len: *mut socklen_t) -> c_int = |me| {
        let open = me.life.open_at(fd)?;
        let value = get(me, socket_of(&open)?, (level, name))?;
        if into.is_null() || len.is_null() {
            return Err(Errno(libc::EFAULT));
        }
        // SAFETY: libc's contract: there is room for as many bytes as `len` says.
        unsafe {
            let n = value.len().min(*len as usize);
            ptr::copy_nonoverlapping(value.as_ptr(), into.cast(), n);
            *len = n as socklen_t;
        }
        Ok(0)
    };

    /// Sets flags of a descriptor, and returns the number of unread bytes. C declares the function variadic: see
    /// `syscall` in `host`.
    fn ioctl(fd: c_int, request: c_ulong, argument: usize) -> c_int = |me| {
        let open = me.life.open_at(fd)?;
        let word = argument as *mut c_int;
        match request {
            libc::FIONBIO => {
                // SAFETY: libc's contract.
                let on = unsafe { word.as_ref() }.ok_or(Errno(libc::EFAULT))?;
                let others = open.status.get() & !libc::O_NONBLOCK;
                open.status.set(others | if *on == 0 { 0 } else { libc::O_NONBLOCK });
                open.object.set_status(open.status.get());
            }
            libc::FIONREAD => {
                let unread = open.object.unread()?;
                // SAFETY: libc's contract.
                *unsafe { word.as_mut() }.ok_or(Errno(libc::EFAULT))? = c_int::try_from(unread).unwrap_or(c_int::MAX);
            }
            libc::FIOCLEX | libc::FIONCLEX => {
                *me.life.descriptors.borrow_mut().close_on_exec(fd)? = request == libc::FIOCLEX;
            }
            // No simulated object is a terminal.
            libc::TCGETS..=libc::TIOCSPGRP | libc::TIOCGWINSZ | libc::TIOCSWINSZ | libc::TCGETS2 => {
                return Err(Errno(libc::ENOTTY));
            }
            _ => return Err(Errno::refused(libc::ENOTTY, format!("ioctl with request {request:#x}"))),
        }
        Ok(0)
    };
}

fn set(socket: &dyn Socket, of: (c_int, c_int), value: &[u8]) -> Result<(), Errno> {
    let (family, sort, _) = socket.kind();
    match of {
        // `ip_mreq` starts with the group. The interface is ignored, because there is only one network.
        (IPPROTO_IP, name @ (libc::IP_ADD_MEMBERSHIP | libc::IP_DROP_MEMBERSHIP)) if family != libc::AF_UNIX => {
            let group: [u8; 4] = *value.first_chunk().filter(|_| value.len() >= 8).ok_or(Errno(libc::EINVAL))?;
            socket.join(IpAddr::from(group), name == libc::IP_ADD_MEMBERSHIP)
        }
        // The simulated network has no IPv6 groups.
        (libc::IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP | libc::IPV6_DROP_MEMBERSHIP) => {
            Err(Errno::refused(libc::ENODEV, "IPv6 multicast"))
        }
        _ => {
            socket.settings().set((family, sort), of, value)?;
            socket.apply()?;
            socket.act_on(of);
            Ok(())
        }
    }
}

fn get(me: &Thread, socket: &dyn Socket, of: (c_int, c_int)) -> Result<Vec<u8>, Errno> {
    let (family, sort, protocol) = socket.kind();
    let number = |n: c_int| Ok(n.to_ne_bytes().to_vec());
    match of {
        (SOL_SOCKET, libc::SO_ERROR) => number(socket.take_error()),
        (SOL_SOCKET, libc::SO_TYPE) => number(sort),
        (SOL_SOCKET, libc::SO_DOMAIN) => number(family),
        (SOL_SOCKET, libc::SO_PROTOCOL) => number(protocol),
        (SOL_SOCKET, libc::SO_ACCEPTCONN) => number(socket.is_listening().into()),
        (SOL_SOCKET, libc::SO_PEERCRED) => {
            // Both ends belong to the process itself.
            let user = USER.cast_signed();
            let ids = if knows_its_peer(socket) { [me.life.pid(), user, user] } else { [0, -1, -1] };
            Ok(ids.into_iter().flat_map(c_int::to_ne_bytes).collect())
        }
        (IPPROTO_IP, libc::IP_MTU) => number(65_535),
        _ => socket.settings().get((family, sort), of),
    }
}

/// Returns whether a socket has stored the owner of its peer. Linux does so for connected and listening Unix streams,
/// and for pairs. Only the ends of a pair of datagram sockets have a peer without a name.
fn knows_its_peer(socket: &dyn Socket) -> bool {
    match socket.peer() {
        Ok(Address::Unix(name)) => name.is_empty() || socket.kind().1 == libc::SOCK_STREAM,
        _ => socket.is_listening() && socket.kind().0 == libc::AF_UNIX,
    }
}
