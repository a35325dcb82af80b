//! `setsockopt` and `getsockopt`.

use std::ffi::c_int;
use std::net::IpAddr;

use libc::{IPPROTO_IP, SOL_SOCKET, socklen_t};

use super::socket_of;
use crate::address::Address;
use crate::errno::Errno;
use crate::identity::USER;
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
    let mut value = get(me, socket_of(&*me.process.open_at(fd)?)?, (level, name))?;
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
        // The simulated network has no IPv6 groups.
        (libc::IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP | libc::IPV6_DROP_MEMBERSHIP) => {
            Err(Errno::refused(libc::ENODEV, "IPv6 multicast"))
        }
        _ => {
            socket.settings().set((family, socket_type), option, value)?;
            socket.apply()?;
            socket.perform_option_request(option);
            Ok(())
        }
    }
}

fn get(me: &Thread, socket: &dyn Socket, option: (c_int, c_int)) -> Result<Vec<u8>, Errno> {
    let (family, socket_type, protocol) = socket.kind();
    let number = |n: c_int| Ok(n.to_ne_bytes().to_vec());
    match option {
        (SOL_SOCKET, libc::SO_ERROR) => number(socket.take_error()),
        (SOL_SOCKET, libc::SO_TYPE) => number(socket_type),
        (SOL_SOCKET, libc::SO_DOMAIN) => number(family),
        (SOL_SOCKET, libc::SO_PROTOCOL) => number(protocol),
        (SOL_SOCKET, libc::SO_ACCEPTCONN) => number(socket.is_listening().into()),
        (SOL_SOCKET, libc::SO_PEERCRED) => {
            // Both ends belong to the process itself.
            let user = USER.cast_signed();
            let ids = if knows_its_peer(socket) { [me.process.pid(), user, user] } else { [0, -1, -1] };
            Ok(ids.into_iter().flat_map(c_int::to_ne_bytes).collect())
        }
        (IPPROTO_IP, libc::IP_MTU) => number(65_535),
        _ => socket.settings().get((family, socket_type), option),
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
