//! `SO_REUSEADDR`: the ports of listeners and connections that another socket can bind.

use std::io::Read;
use std::net::{SocketAddr, TcpListener, TcpStream};

use socket2::{Domain, Socket, Type};

use super::os::both;

const ALL: [(bool, bool); 4] = [(false, false), (false, true), (true, false), (true, true)];

fn bound(address: SocketAddr, reuse: bool) -> Option<Socket> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    socket.set_reuse_address(reuse).unwrap();
    match socket.bind(&address.into()) {
        Ok(()) => Some(socket),
        Err(error) if error.raw_os_error() == Some(libc::EADDRINUSE) => None,
        Err(error) => panic!("{error}"),
    }
}

fn any_port() -> SocketAddr {
    "127.0.0.1:0".parse().unwrap()
}

/// Returns a listener, and the connecting and the accepted end of a connection to it.
fn connection(reuse: bool) -> (TcpListener, TcpStream, TcpStream) {
    let socket = bound(any_port(), reuse).unwrap();
    socket.listen(1).unwrap();
    let listener = TcpListener::from(socket);
    let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let served = listener.accept().unwrap().0;
    (listener, client, served)
}

/// Closes a listener, and waits for its end: a child process of another test can hold a copy for a moment.
fn close(listener: TcpListener) {
    let address = listener.local_addr().unwrap();
    drop(listener);
    while TcpStream::connect(address).is_ok() {
        std::thread::sleep(std::time::Duration::from_millis(10));
    }
}

#[test]
fn port_of_a_connection_is_bound_only_if_both_sockets_reuse_it() {
    let binds = both(|| {
        ALL.map(|(old, new)| {
            let (listener, mut client, mut served) = connection(old);
            let address = listener.local_addr().unwrap();
            let binds = || bound(address, new).is_some();
            let listening = binds();
            close(listener);
            let open = binds();
            served.shutdown(std::net::Shutdown::Write).unwrap();
            assert_eq!(client.read(&mut [0]).unwrap(), 0);
            drop(client);
            assert_eq!(served.read(&mut [0]).unwrap(), 0);
            drop(served);
            [listening, open, binds()]
        })
    });
    assert_eq!(binds, [[false; 3], [false; 3], [false; 3], [false, true, true]]);
}

#[test]
fn port_of_a_connecting_socket_is_bound_only_if_both_sockets_reuse_it() {
    let binds = both(|| {
        ALL.map(|(old, new)| {
            let listener = TcpListener::bind(any_port()).unwrap();
            let client = bound(any_port(), old).unwrap();
            client.connect(&listener.local_addr().unwrap().into()).unwrap();
            bound(client.local_addr().unwrap().as_socket().unwrap(), new).is_some()
        })
    });
    assert_eq!(binds, [false, false, false, true]);
}

#[test]
fn option_can_be_changed_on_a_listener_and_on_a_connection() {
    let binds = both(|| {
        let (listener, _client, served) = connection(false);
        let address = listener.local_addr().unwrap();
        socket2::SockRef::from(&listener).set_reuse_address(true).unwrap();
        let _later = (TcpStream::connect(address).unwrap(), listener.accept().unwrap());
        close(listener);
        [false, true, false].map(|reuse| {
            socket2::SockRef::from(&served).set_reuse_address(reuse).unwrap();
            bound(address, true).is_some()
        })
    });
    assert_eq!(binds, [false, true, false]);
}

#[test]
fn connection_holds_its_port_only_at_its_own_address() {
    let binds = both(|| {
        let (listener, _client, _served) = connection(false);
        let port = listener.local_addr().unwrap().port();
        close(listener);
        [[127, 0, 0, 1], [127, 0, 0, 2]].map(|ip| bound((ip, port).into(), false).is_some())
    });
    assert_eq!(binds, [false, true]);
}
