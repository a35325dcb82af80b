//! A TCP connection whose calls time out, with the bytes that a parser has not consumed yet.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpStream, ToSocketAddrs as _};
use std::time::Duration;

use bytes::BytesMut;

use super::Error;

/// A connection, with the bytes that it has received.
#[derive(Debug)]
pub struct Stream {
    socket: TcpStream,
    /// The bytes that no message has used yet.
    pub received: BytesMut,
}

#[expect(clippy::missing_errors_doc, reason = "each method fails if its connection does")]
impl Stream {
    /// Opens a connection.
    pub fn connect(address: &str, timeout: Duration) -> Result<Self, Error> {
        let open = || {
            let address = address.to_socket_addrs()?.next().ok_or(io::ErrorKind::NotFound)?;
            let socket = TcpStream::connect_timeout(&address, timeout)?;
            socket.set_read_timeout(Some(timeout))?;
            socket.set_write_timeout(Some(timeout))?;
            socket.set_nodelay(true)?;
            io::Result::Ok(Self { socket, received: BytesMut::new() })
        };
        open().map_err(|error| Error::Refused(format!("failed to connect: {error}")))
    }

    /// Sends all bytes.
    pub fn send(&mut self, bytes: &[u8]) -> Result<(), Error> {
        Ok(self.socket.write_all(bytes)?)
    }

    /// Receives bytes until `parse` returns a message. `parse` removes the bytes that it has used.
    pub fn receive<T>(&mut self, mut parse: impl FnMut(&mut BytesMut) -> Result<Option<T>, Error>) -> Result<T, Error> {
        loop {
            if let Some(message) = parse(&mut self.received)? {
                return Ok(message);
            }
            if !self.fill()? {
                return Err(Error::Unknown("the server closed the connection".into()));
            }
        }
    }

    /// Waits for more bytes. Returns `false` if the server has closed the connection.
    pub fn fill(&mut self) -> Result<bool, Error> {
        let mut buffer = [0; 8192];
        loop {
            match self.socket.read(&mut buffer) {
                Ok(len) => {
                    self.received.extend_from_slice(&buffer[..len]);
                    return Ok(len > 0);
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
}

/// Returns the error for bytes that are no message of the `protocol`.
pub fn malformed(protocol: &str, reason: impl std::fmt::Display) -> Error {
    Error::Unexpected(format!("the answer is not in the protocol of {protocol}: {reason}; check the server's port"))
}
