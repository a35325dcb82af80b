//! Small blocking clients on std's sockets. They work in the simulation and against real servers.

pub mod etcd;
pub mod nats;
pub mod postgres;
pub mod redis;

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpStream, ToSocketAddrs as _};
use std::str::FromStr;
use std::thread::sleep;
use std::time::Duration;

/// Time after which a client gives up a connection.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Repeats an attempt until it succeeds. The time limit of the run bounds the attempts.
pub fn retry<T>(mut attempt: impl FnMut() -> io::Result<T>) -> T {
    loop {
        match attempt() {
            Ok(value) => return value,
            Err(error) => println!("trying again after: {error}"),
        }
        sleep(Duration::from_millis(250));
    }
}

/// A TCP connection whose calls time out.
#[derive(Debug)]
struct Connection(BufReader<TcpStream>);

impl Connection {
    fn open(address: &str) -> io::Result<Self> {
        let address = address.to_socket_addrs()?.next().ok_or(io::ErrorKind::NotFound)?;
        let stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.set_nodelay(true)?;
        Ok(Self(BufReader::new(stream)))
    }

    fn send(&mut self, bytes: impl AsRef<[u8]>) -> io::Result<()> {
        self.0.get_mut().write_all(bytes.as_ref())
    }

    /// Reads a line, and returns it without its `\r\n`.
    fn line(&mut self) -> io::Result<String> {
        let mut line = String::new();
        self.0.read_line(&mut line)?;
        Ok(line.strip_suffix("\r\n").ok_or(io::ErrorKind::UnexpectedEof)?.to_owned())
    }

    fn bytes(&mut self, len: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; len];
        self.0.read_exact(&mut bytes)?;
        Ok(bytes)
    }

    /// Reads `len` bytes of text and the `\r\n` after them.
    fn block(&mut self, len: usize) -> io::Result<String> {
        Ok(String::from_utf8_lossy(&self.bytes(len + 2)?[..len]).into_owned())
    }
}

/// Parses a number of an answer. No fault explains a malformed one, so it fails the run.
#[track_caller]
pub fn number<T: FromStr>(text: &str) -> T {
    let Ok(number) = text.parse() else { panic!("the server answered {text:?} instead of a number") };
    number
}
