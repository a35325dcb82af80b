//! `setsockopt` and `getsockopt`.

use std::ffi::c_int;
use std::net::IpAddr;

use libc::{IPPROTO_IP, SOL_SOCKET, socklen_t};

use super::socket_of;
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::sockets::Socket;
use crate::thread::Thread;

/// Sets an option of a socket.
pub(crate) fn setsockopt(
    me: &Thread,
    fd: c_int,
    level: c_int,
    name: c_int,
    value: Ptr<u8>,
    len: socklen_t,
) -> Result<(), Errno> {
    let open = me.process.open_at(fd)?;
    let value = value.bytes(me, len as usize)?;
    set(socket_of(&open)?, (level, name), &value)
}

/// Returns an option of a socket, truncated to `len` bytes.
pub(crate) fn getsockopt(
    me: &Thread,
    fd: c_int,
    level: c_int,
    name: c_int,
    into: Ptr<u8>,
    len: Ptr<socklen_t>,
) -> Result<(), Errno> {
    let mut value = get(socket_of(&*me.process.open_at(fd)?)?, (level, name))?;
    value.truncate(len.read(me)? as usize);
    into.non_null()?.write_slice(me, &value)?;
    len.write(me, value.len() as socklen_t)
}

fn set(socket: &dyn Socket, option: (c_int, c_int), value: &[u8]) -> Result<(), Errno> {
    let (family, socket_type, _) = socket.kind();
    match option {
        // `ip_mreq` starts with the group. The interface is ignored, because there is only one network.
        (IPPROTO_IP, name @ (libc::IP_ADD_MEMBERSHIP | libc::IP_DROP_MEMBERSHIP)) if family != libc::AF_UNIX => {
            let group: [u8; 4] = *value.first_chunk().filter(|_| value.len() >= 8).ok_or(Errno(libc::EINVAL))?;
            socket.join(IpAddr::from(group), name == libc::IP_ADD_MEMBERSHIP)
        }
        _ => {
            socket.settings().set((family, socket_type), option, value)?;
            socket.apply()?;
            socket.perform_option_request(option);
            Ok(())
        }
    }
}

fn get(socket: &dyn Socket, option: (c_int, c_int)) -> Result<Vec<u8>, Errno> {
    let (family, socket_type, protocol) = socket.kind();
    let number = |n: c_int| Ok(n.to_ne_bytes().to_vec());
    match option {
        (SOL_SOCKET, libc::SO_ERROR) => number(socket.take_error()),
        (SOL_SOCKET, libc::SO_TYPE) => number(socket_type),
        (SOL_SOCKET, libc::SO_DOMAIN) => number(family),
        (SOL_SOCKET, libc::SO_PROTOCOL) => number(protocol),
        (SOL_SOCKET, libc::SO_ACCEPTCONN) => number(socket.is_listening().into()),
        (SOL_SOCKET, libc::SO_PEERCRED) => {
            Ok(socket.settings().peer.get().unwrap_or([0, u32::MAX, u32::MAX]).map(u32::to_ne_bytes).concat())
        }
        (libc::IPPROTO_TCP, libc::TCP_INFO) => socket.info(),
        (IPPROTO_IP, libc::IP_MTU) => number(65_535),
        _ => socket.settings().get((family, socket_type), option),
    }
}
