//! HTTP/1.1 with as much of it as the control plane needs: a request line or a status line, `Content-Length`, a body.

use std::fmt;
use std::io::{self, Write as _};

use tumult_sim::net::TcpStream;

/// Maximum size of the part before the body, in bytes.
const HEAD_MAX: usize = 8 << 10;
/// Maximum size of a body, in bytes.
const BODY_MAX: usize = 4 << 20;
/// The usual size of the part before the body, in bytes.
const HEAD: usize = 160;
/// Number of bytes that are read at once. Most messages are shorter.
const READ: usize = 1000;
const END: &[u8] = b"\r\n\r\n";

/// A request or a response: its first line, and its body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Message {
    pub(super) first: String,
    pub(super) body: Vec<u8>,
}

/// Reads the next message of a connection. Returns `None` if the peer has closed it.
///
/// # Errors
/// `InvalidData` if the bytes are not HTTP or exceed the limits, and all errors of the connection.
pub(super) async fn read(stream: &mut TcpStream) -> io::Result<Option<Message>> {
    let mut bytes = vec![];
    let mut buffer = vec![0; READ];
    let head = loop {
        if let Some(at) = bytes.windows(END.len()).position(|window| window == END) {
            break at;
        }
        if bytes.len() > HEAD_MAX {
            return Err(invalid("the header is longer than 8 KiB"));
        }
        match stream.read(&mut buffer).await? {
            0 if bytes.is_empty() => return Ok(None),
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            count => bytes.extend_from_slice(&buffer[..count]),
        }
    };
    let text = str::from_utf8(&bytes[..head]).map_err(|_| invalid("the header is not text"))?;
    let mut lines = text.lines();
    let first = lines.next().unwrap_or_default().to_owned();
    let mut fields = lines.filter_map(|line| line.split_once(':'));
    let length = fields.find(|(name, _)| name.eq_ignore_ascii_case("content-length")).map(|(_, length)| length.trim());
    let length = length.map_or(Ok(0), str::parse::<usize>).map_err(|_| invalid("Content-Length is not a number"))?;
    if length > BODY_MAX {
        return Err(invalid("the body is longer than 4 MiB"));
    }
    bytes.drain(..head + END.len());
    if let Some(missing) = length.checked_sub(bytes.len()) {
        let mut rest = vec![0; missing];
        stream.read_exact(&mut rest).await?;
        bytes.append(&mut rest);
    }
    bytes.truncate(length);
    Ok(Some(Message { first, body: bytes }))
}

/// Returns the bytes of a message with this first line. `kind` is the type of the body.
pub(super) fn message(first: fmt::Arguments<'_>, kind: &str, body: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(HEAD + body.len());
    write!(bytes, "{first}\r\nContent-Length: {}\r\nContent-Type: {kind}\r\n\r\n", body.len())
        .expect("a vector has room");
    bytes.extend_from_slice(body);
    bytes
}

fn invalid(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why.to_owned())
}
