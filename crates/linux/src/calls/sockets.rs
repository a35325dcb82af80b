//! `socket`, `bind`, `listen`, `accept`, `connect`, `shutdown` and the addresses of sockets.

use std::ffi::c_int;
use std::net::Shutdown;
use std::rc::Rc;

use libc::{sockaddr, socklen_t};

use super::libc_calls;
use crate::address::{Address, Family};
use crate::descriptors::Open;
use crate::errno::Errno;
use crate::object::{How, Object};
use crate::sockets::Socket;
use crate::sockets::tcp::TcpSocket;
use crate::sockets::udp::UdpSocket;
use crate::sockets::unix::datagram::UnixDatagram;
use crate::sockets::unix::stream::UnixStream;
use crate::thread::Thread;
use crate::wait;

/// Returns the socket behind a descriptor.
///
/// # Errors
/// ENOTSOCK if the descriptor is not a socket.
pub(super) fn socket_of(open: &Open) -> Result<&dyn Socket, Errno> {
    open.object.as_socket().ok_or(Errno(libc::ENOTSOCK))
}

libc_calls! {
    /// Creates a socket: TCP or UDP over IPv4 or IPv6, or a Unix stream or datagram socket.
    fn socket(family: c_int, sort: c_int, protocol: c_int) -> c_int = |me| {
        let object = make(me, family, sort, protocol)?;
        me.life.install(object, flags(sort))
    };

    /// Creates two connected sockets. As on Linux, only Unix sockets can be created this way.
    fn socketpair(family: c_int, sort: c_int, protocol: c_int, into: *mut c_int) -> c_int = |me| {
        let fds = me.life.install_pair(make_pair(me, family, sort, protocol)?, flags(sort))?;
        // SAFETY: libc's contract: there is room for two.
        unsafe { into.cast::<[c_int; 2]>().write(fds) };
        Ok(0)
    };

    /// Binds a socket to an address.
    fn bind(fd: c_int, address: *const sockaddr, len: socklen_t) -> c_int = |me| {
        let open = me.life.open_at(fd)?;
        // SAFETY: libc's contract.
        let address = unsafe { Address::read(address, len) }?;
        socket_of(&open)?.bind(me, &address)?;
        Ok(0)
    };

    /// Makes a socket listen for connections.
    fn listen(fd: c_int, backlog: c_int) -> c_int = |me| {
        let open = me.life.open_at(fd)?;
        socket_of(&open)?.listen(me, backlog)?;
        Ok(0)
    };

    /// Accepts the next connection of a listener.
    fn accept(fd: c_int, address: *mut sockaddr, len: *mut socklen_t) -> c_int = |me| {
        accepted(me, fd, address, len, 0)
    };

    /// Behaves like `accept`, with flags for the new descriptor.
    fn accept4(fd: c_int, address: *mut sockaddr, len: *mut socklen_t, new: c_int) -> c_int = |me| {
        if new & !(libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC) != 0 {
            return Err(Errno(libc::EINVAL));
        }
        accepted(me, fd, address, len, flags(new))
    };

    /// Connects a socket to an address.
    fn connect(fd: c_int, address: *const sockaddr, len: socklen_t) -> c_int = |me| {
        wait::interleave(me);
        let open = me.life.open_at(fd)?;
        // SAFETY: libc's contract.
        let address = unsafe { Address::read(address, len) }?;
        socket_of(&open)?.connect(me, &address, open.how())?;
        Ok(0)
    };

    /// Returns the local address of a socket.
    fn getsockname(fd: c_int, address: *mut sockaddr, len: *mut socklen_t) -> c_int = |me| {
        let open = me.life.open_at(fd)?;
        let local = socket_of(&open)?.local();
        // SAFETY: libc's contract.
        unsafe { local.write(address.cast(), len) };
        Ok(0)
    };

    /// Returns the address of the peer.
    fn getpeername(fd: c_int, address: *mut sockaddr, len: *mut socklen_t) -> c_int = |me| {
        let open = me.life.open_at(fd)?;
        let peer = socket_of(&open)?.peer()?;
        // SAFETY: libc's contract.
        unsafe { peer.write(address.cast(), len) };
        Ok(0)
    };

    /// Shuts down reading, writing or both.
    fn shutdown(fd: c_int, what: c_int) -> c_int = |me| {
        wait::interleave(me);
        let open = me.life.open_at(fd)?;
        let what = match what {
            libc::SHUT_RD => Shutdown::Read,
            libc::SHUT_WR => Shutdown::Write,
            libc::SHUT_RDWR => Shutdown::Both,
            _ => return Err(Errno(libc::EINVAL)),
        };
        socket_of(&open)?.shutdown(what)?;
        Ok(0)
    };
}

/// Returns the flags of a new descriptor. Those of `socket` and `accept4` have the values of `open`'s flags.
fn flags(sort: c_int) -> c_int {
    libc::O_RDWR | sort & (libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC)
}

fn make(me: &Thread, family: c_int, sort: c_int, protocol: c_int) -> Result<Rc<dyn Object>, Errno> {
    let process = me.life.process;
    let family = match family {
        libc::AF_INET => Family::V4,
        libc::AF_INET6 => Family::V6,
        libc::AF_UNIX => return make_unix(me, sort, protocol),
        // Linux has more address families. None of them is simulated.
        _ => return Err(Errno::refused(libc::EAFNOSUPPORT, format!("a socket of address family {family}"))),
    };
    match (sort & !(libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC), protocol) {
        (libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => Ok(Rc::new(TcpSocket::new(process, family))),
        (libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Ok(Rc::new(UdpSocket::new(process, family))),
        (libc::SOCK_STREAM | libc::SOCK_DGRAM, _) => {
            Err(Errno::refused(libc::EPROTONOSUPPORT, format!("a socket of protocol {protocol}")))
        }
        // Raw sockets require administrator rights.
        (libc::SOCK_RAW, _) => Err(Errno::refused(libc::EPERM, "a raw socket")),
        (sort, _) => Err(Errno::refused(libc::ESOCKTNOSUPPORT, format!("a socket of type {sort}"))),
    }
}

/// Creates a Unix socket, which connects only within the process.
fn make_unix(me: &Thread, sort: c_int, protocol: c_int) -> Result<Rc<dyn Object>, Errno> {
    if protocol != 0 {
        return Err(Errno(libc::EPROTONOSUPPORT));
    }
    match sort & !(libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC) {
        libc::SOCK_STREAM => Ok(Rc::new(UnixStream::new(&me.life))),
        libc::SOCK_DGRAM => Ok(Rc::new(UnixDatagram::new(&me.life))),
        libc::SOCK_SEQPACKET => super::refuse(me, "`socket` of packets in sequence (SOCK_SEQPACKET)"),
        _ => Err(Errno(libc::ESOCKTNOSUPPORT)),
    }
}

/// Creates two connected sockets.
fn make_pair(me: &Thread, family: c_int, sort: c_int, protocol: c_int) -> Result<[Rc<dyn Object>; 2], Errno> {
    if family != libc::AF_UNIX {
        return Err(Errno(libc::EOPNOTSUPP));
    }
    // Invalid arguments fail with the same errors as for `socket`.
    make_unix(me, sort, protocol)?;
    if sort & !(libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC) == libc::SOCK_STREAM {
        return Ok(UnixStream::pair(&me.life).map(|s| -> Rc<dyn Object> { Rc::new(s) }));
    }
    Ok(UnixDatagram::pair(&me.life).map(|s| -> Rc<dyn Object> { Rc::new(s) }))
}

fn accepted(me: &Thread, fd: c_int, address: *mut sockaddr, len: *mut socklen_t, new: c_int) -> Result<c_int, Errno> {
    wait::interleave(me);
    let open = me.life.open_at(fd)?;
    let How { nonblocking } = open.how();
    let (socket, peer) = socket_of(&open)?.accept(me, How { nonblocking })?;
    let fd = me.life.install(socket, libc::O_RDWR | new)?;
    // SAFETY: libc's contract.
    unsafe { peer.write(address.cast(), len) };
    Ok(fd)
}
