//! std's UDP sockets, and the multi-part messages that QUIC implementations use.

use std::fmt::Debug;
use std::io::{ErrorKind, IoSlice};
use std::mem::{MaybeUninit, zeroed};
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::os::fd::AsRawFd;
use std::thread;
use std::time::{Duration, Instant};

use socket2::{Domain, Protocol, Socket, Type};
use tumult_sim::process::program;
use tumult_sim::trace::TraceHash;
use tumult_sim::{Process, Sim};

use crate::threads::alone;

/// Runs an echo server.
fn echo() {
    let socket = UdpSocket::bind("0.0.0.0:9").unwrap();
    let mut buffer = vec![0; 65_536];
    loop {
        let (n, from) = socket.recv_from(&mut buffer).unwrap();
        socket.send_to(&buffer[..n], from).unwrap();
    }
}

fn pair<T: Clone + Debug + 'static>(
    seed: u64,
    set: impl FnOnce(&mut Sim, Process, Process),
    client: impl Fn() -> T + 'static,
) -> (T, TraceHash) {
    let mut sim = Sim::new(seed);
    let server = sim.process("server", program(echo));
    let client = sim.client(
        "client",
        program(move || {
            thread::sleep(Duration::from_millis(1));
            client()
        }),
    );
    set(&mut sim, server, client);
    let report = sim.run();
    (report.output::<T>(client).expect("the process has finished").clone(), report.trace())
}

fn nothing(_: &mut Sim, _: Process, _: Process) {}

#[test]
fn datagram_arrives_with_its_sender_address() {
    let ((n, from, local), _) = pair(1, nothing, || {
        let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
        socket.send_to(b"hello", "server:9").unwrap();
        let (n, from) = socket.recv_from(&mut [0; 100]).unwrap();
        (n, from, socket.local_addr().unwrap())
    });
    assert_eq!((n, from), (5, "10.0.0.1:9".parse().unwrap()));
    assert_eq!(local, "0.0.0.0:32768".parse().unwrap());
}

/// Returns how many of a hundred datagrams return over a link that loses 10 % in each direction.
fn lossy(seed: u64) -> (usize, TraceHash) {
    let set = |sim: &mut Sim, _, _| {
        sim.links().loss(0.1);
    };
    pair(seed, set, || {
        let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
        socket.connect("server:9").unwrap();
        socket.set_read_timeout(Some(Duration::from_secs(1))).unwrap();
        (0..100_u8).filter(|n| socket.send(&[*n]).is_ok() && socket.recv(&mut [0]).is_ok()).count()
    })
}

#[test]
fn datagram_loss_is_deterministic() {
    let (came, hash) = lossy(5);
    assert!((60..97).contains(&came), "{came}");
    assert_eq!(lossy(5), (came, hash));
    assert_ne!(lossy(6).1, hash);
}

#[test]
fn oversized_datagram_is_rejected_or_truncated() {
    pair(1, nothing, || {
        let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
        let to = "10.0.0.1:9";
        assert_eq!(socket.send_to(&vec![0; 65_508], to).unwrap_err().raw_os_error(), Some(libc::EMSGSIZE));
        socket.send_to(&[7; 1000], to).unwrap();
        assert_eq!(socket.peek(&mut [0; 10]).unwrap(), 10);
        // SAFETY: the buffer has the given length.
        let whole = unsafe { libc::recv(socket.as_raw_fd(), [0_u8; 10].as_mut_ptr().cast(), 10, libc::MSG_TRUNC) };
        assert_eq!(whole, 1000);
        socket.set_nonblocking(true).unwrap();
        assert_eq!(socket.recv_from(&mut [0; 9]).unwrap_err().kind(), ErrorKind::WouldBlock);
    });
}

#[test]
fn connected_socket_reports_refusals_and_ignores_other_senders() {
    pair(1, nothing, || {
        let socket = UdpSocket::bind("0.0.0.0:7").unwrap();
        assert_eq!(socket.send(b"x").unwrap_err().raw_os_error(), Some(libc::EDESTADDRREQ));
        socket.connect("server:10").unwrap();
        assert_eq!(socket.local_addr().unwrap(), "10.0.0.2:7".parse().unwrap());
        assert_eq!(socket.peer_addr().unwrap(), "10.0.0.1:10".parse().unwrap());
        socket.send(b"x").unwrap();
        assert_eq!(socket.recv(&mut [0]).unwrap_err().kind(), ErrorKind::ConnectionRefused);
        socket.send(b"x").unwrap();
        thread::sleep(Duration::from_millis(50));
        assert_eq!(socket.take_error().unwrap().unwrap().kind(), ErrorKind::ConnectionRefused);
        assert!(socket.take_error().unwrap().is_none());
        let other = UdpSocket::bind("0.0.0.0:8").unwrap();
        other.send_to(b"other", "127.0.0.1:7").unwrap();
        socket.set_read_timeout(Some(Duration::from_millis(10))).unwrap();
        let begun = Instant::now();
        assert_eq!(socket.recv(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);
        assert_eq!(begun.elapsed().as_millis(), 10);
    });
}

#[test]
fn multicast_and_broadcast_reach_their_receivers() {
    let group = Ipv4Addr::new(239, 1, 2, 3);
    let mut sim = Sim::new(1);
    let member = sim.client(
        "member",
        program(move || {
            let socket = UdpSocket::bind("0.0.0.0:5").unwrap();
            socket.join_multicast_v4(&group, &Ipv4Addr::UNSPECIFIED).unwrap();
            assert!(socket.join_multicast_v4(&group, &Ipv4Addr::UNSPECIFIED).is_err());
            let got = [socket.recv(&mut [0; 9]).unwrap(), socket.recv(&mut [0; 9]).unwrap()];
            socket.leave_multicast_v4(&group, &Ipv4Addr::UNSPECIFIED).unwrap();
            got
        }),
    );
    sim.client(
        "sender",
        program(move || {
            thread::sleep(Duration::from_millis(1));
            let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
            socket.send_to(b"one", (group, 5)).unwrap();
            let all = (Ipv4Addr::BROADCAST, 5);
            assert_eq!(socket.send_to(b"four", all).unwrap_err().kind(), ErrorKind::PermissionDenied);
            socket.set_broadcast(true).unwrap();
            socket.send_to(b"four", all).unwrap();
        }),
    );
    assert_eq!(sim.run().output::<[usize; 2]>(member), Some(&[3, 4]));
}

#[test]
fn socket_options_are_kept_and_unknown_options_fail() {
    alone(1, || {
        let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
        assert_eq!(socket.ttl().unwrap(), 64);
        socket.set_ttl(9).unwrap();
        assert_eq!(socket.ttl().unwrap(), 9);
        socket.set_multicast_loop_v4(false).unwrap();
        let socket = socket2::SockRef::from(&socket);
        socket.set_recv_buffer_size(100_000).unwrap();
        assert_eq!(socket.recv_buffer_size().unwrap(), 200_000);
        assert_eq!(socket.r#type().unwrap(), Type::DGRAM);
        assert_eq!(socket.domain().unwrap(), Domain::IPV4);
        // An option of TCP on a UDP socket, and unknown options.
        assert_eq!(socket.set_tcp_nodelay(true).unwrap_err().raw_os_error(), Some(libc::ENOPROTOOPT));
        assert_eq!(set(socket.as_raw_fd(), libc::SOL_UDP, 104, 1), libc::ENOPROTOOPT);
        assert_eq!(set(socket.as_raw_fd(), libc::SOL_SOCKET, 4711, 1), libc::ENOPROTOOPT);
    });
}

fn set(socket: i32, level: i32, name: i32, value: i32) -> i32 {
    // SAFETY: the pointer and the length describe an `int`.
    match unsafe { libc::setsockopt(socket, level, name, (&raw const value).cast(), 4) } {
        0 => 0,
        _ => std::io::Error::last_os_error().raw_os_error().unwrap(),
    }
}

/// Receives a datagram with `recvmsg`. Returns its length, the flags, the destination address, and the length of the
/// control data.
fn received(socket: i32, parts: &mut [&mut [u8]]) -> (isize, i32, Option<Ipv4Addr>, usize) {
    let mut list: Vec<_> =
        parts.iter_mut().map(|p| libc::iovec { iov_base: p.as_mut_ptr().cast(), iov_len: p.len() }).collect();
    let mut control = [0_u64; 16];
    // SAFETY: all zeros are a valid, empty message, and the pointers set below are valid.
    unsafe {
        let mut from: libc::sockaddr_in = zeroed();
        let mut message: libc::msghdr = zeroed();
        message.msg_name = (&raw mut from).cast();
        message.msg_namelen = size_of::<libc::sockaddr_in>() as u32;
        message.msg_iov = list.as_mut_ptr();
        message.msg_iovlen = list.len();
        message.msg_control = control.as_mut_ptr().cast();
        message.msg_controllen = size_of_val(&control);
        let n = libc::recvmsg(socket, &raw mut message, 0);
        assert_eq!(u16::from_be(from.sin_port), 9);
        let mut at = None;
        let mut header = libc::CMSG_FIRSTHDR(&raw const message);
        while let Some(h) = header.as_ref() {
            if (h.cmsg_level, h.cmsg_type) == (libc::IPPROTO_IP, libc::IP_PKTINFO) {
                let info = libc::CMSG_DATA(h).cast::<libc::in_pktinfo>().read_unaligned();
                at = Some(Ipv4Addr::from(info.ipi_addr.s_addr.to_ne_bytes()));
            }
            header = libc::CMSG_NXTHDR(&raw const message, h);
        }
        (n, message.msg_flags, at, message.msg_controllen)
    }
}

#[test]
fn recvmsg_returns_parts_and_control_data() {
    pair(1, nothing, || {
        let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP)).unwrap();
        let fd = socket.as_raw_fd();
        assert_eq!(set(fd, libc::IPPROTO_IP, libc::IP_PKTINFO, 1), 0);
        assert_eq!(set(fd, libc::IPPROTO_IP, libc::IP_RECVTOS, 1), 0);
        let to: SocketAddr = "10.0.0.1:9".parse().unwrap();
        socket.send_to_vectored(&[IoSlice::new(b"hel"), IoSlice::new(b"lo")], &to.into()).unwrap();
        let (mut a, mut b) = ([0; 2], [0; 10]);
        let (n, flags, at, beside) = received(fd, &mut [&mut a, &mut b]);
        assert_eq!((n, flags, at), (5, 0, Some(Ipv4Addr::new(10, 0, 0, 2))));
        assert_eq!((&a, &b[..3]), (b"he", &b"llo"[..]));
        assert_eq!(beside, 32 + 24);
        // A truncated datagram is marked as such.
        socket.send_to(b"hello", &to.into()).unwrap();
        let (n, flags, ..) = received(fd, &mut [&mut a]);
        assert_eq!((n, flags), (2, libc::MSG_TRUNC));
    });
}

#[test]
fn sendmmsg_recvmmsg_and_segmentation_transfer_all_datagrams() {
    pair(1, nothing, || {
        let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
        socket.connect("server:9").unwrap();
        let fd = socket.as_raw_fd();
        // A message of 25 bytes is sent as three datagrams of 10, 10 and 5 bytes.
        assert_eq!(set(fd, libc::SOL_UDP, libc::UDP_SEGMENT, 10), 0);
        assert_eq!(socket.send(&[1; 25]).unwrap(), 25);
        assert_eq!(set(fd, libc::SOL_UDP, libc::UDP_SEGMENT, 0), 0);
        let data = [2_u8; 7];
        let mut part = libc::iovec { iov_base: data.as_ptr().cast_mut().cast(), iov_len: 7 };
        // SAFETY: all zeros are valid, empty messages, and the pointers set below are valid.
        unsafe {
            let mut messages: [libc::mmsghdr; 2] = zeroed();
            for m in &mut messages {
                (m.msg_hdr.msg_iov, m.msg_hdr.msg_iovlen) = (&raw mut part, 1);
            }
            assert_eq!(libc::sendmmsg(fd, messages.as_mut_ptr(), 2, 0), 2);
            assert_eq!(messages.map(|m| m.msg_len), [7, 7]);
        }
        thread::sleep(Duration::from_millis(100));
        let mut buffers = [[0_u8; 100]; 9];
        let mut parts: Vec<_> =
            buffers.iter_mut().map(|b| libc::iovec { iov_base: b.as_mut_ptr().cast(), iov_len: 100 }).collect();
        // SAFETY: as above.
        let lens = unsafe {
            let mut messages: [libc::mmsghdr; 9] = zeroed();
            for (m, part) in messages.iter_mut().zip(&mut parts) {
                (m.msg_hdr.msg_iov, m.msg_hdr.msg_iovlen) = (part, 1);
            }
            let n = libc::recvmmsg(fd, messages.as_mut_ptr(), 9, libc::MSG_WAITFORONE, std::ptr::null_mut());
            messages[..usize::try_from(n).unwrap()].iter().map(|m| m.msg_len).collect::<Vec<_>>()
        };
        assert_eq!(lens, [10, 10, 5, 7, 7]);
    });
}

#[test]
fn ipv6_socket_receives_mapped_ipv4_addresses() {
    pair(1, nothing, || {
        let socket = UdpSocket::bind("[::]:0").unwrap();
        socket.send_to(b"six", "[::ffff:10.0.0.1]:9").unwrap();
        let mut buffer = [MaybeUninit::uninit(); 9];
        let (n, from) = socket2::SockRef::from(&socket).recv_from(&mut buffer).unwrap();
        assert_eq!((n, from.as_socket()), (3, Some("[::ffff:10.0.0.1]:9".parse().unwrap())));
        let none = UdpSocket::bind("[2001:db8::1]:0").unwrap_err();
        assert_eq!(none.kind(), ErrorKind::AddrNotAvailable);
        let error = socket.send_to(b"x", "[2001:db8::1]:9").unwrap_err();
        assert_eq!(error.raw_os_error(), Some(libc::ENETUNREACH));
        let inner = UdpSocket::bind("127.0.0.1:0").unwrap();
        assert_eq!(inner.send_to(b"x", "10.0.0.1:9").unwrap_err().kind(), ErrorKind::InvalidInput);
    });
}

#[test]
fn each_sent_datagram_is_an_edge_for_writers_only() {
    use std::os::fd::AsRawFd;

    use libc::{EPOLLET, EPOLLIN, EPOLLOUT};

    let edges = super::os::both(|| {
        let [socket, peer] = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
        let watchers = [EPOLLIN, EPOLLOUT].map(|events| {
            let epoll = super::os::Epoll::new();
            epoll.add(socket.as_raw_fd(), events | EPOLLET, 0);
            epoll
        });
        // An edge that must come is awaited, because a busy machine may deliver it late.
        let look = |due: [bool; 2]| [0, 1].map(|n| watchers[n].wait(1, if due[n] { 10_000 } else { 0 }).len());
        let mut edges = vec![look([false, true]), look([false, false])];
        peer.send_to(b"in", socket.local_addr().unwrap()).unwrap();
        edges.push(look([true, false]));
        for _ in 0..2 {
            socket.send_to(b"out", peer.local_addr().unwrap()).unwrap();
            edges.push(look([false, true]));
        }
        socket.send_to(&vec![0; 70_000], peer.local_addr().unwrap()).unwrap_err();
        edges.push(look([false, false]));
        watchers.map(|epoll| super::os::close(epoll.0));
        edges
    });
    assert_eq!(edges, [[0, 1], [0, 0], [1, 0], [0, 1], [0, 1], [0, 0]]);
}
