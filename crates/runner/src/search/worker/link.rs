//! The framing of the socket between a worker and its parent: each message is preceded by its length.

use std::io::{self, IoSlice, Read, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;

/// Maximum length of a message in bytes.
const MAX: usize = 1 << 31;

/// The reading side of the socket. A thread that waits in `read` is also woken when its peer takes what it has sent,
/// which takes time on both cores. This one waits for data only.
#[cfg(unix)]
#[derive(Debug)]
pub(super) struct Incoming(pub(super) std::os::unix::net::UnixStream);

#[cfg(unix)]
impl Read for Incoming {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        use std::os::fd::AsFd as _;
        if !tumult_interpose::fork::is_readable_within(self.0.as_fd(), self.0.read_timeout()?) {
            return Err(io::ErrorKind::TimedOut.into());
        }
        self.0.read(into)
    }
}

/// Writes one message, usually by one call, so that the reader is woken once.
pub(super) fn write(to: &mut impl Write, bytes: &[u8]) -> io::Result<()> {
    let len = (bytes.len() as u32).to_le_bytes();
    let sent = match to.write_vectored(&[IoSlice::new(&len), IoSlice::new(bytes)]) {
        Err(error) if error.kind() == io::ErrorKind::Interrupted => 0,
        sent => sent?,
    };
    to.write_all(&len[sent.min(len.len())..])?;
    to.write_all(&bytes[sent.saturating_sub(len.len())..])
}

/// Reads one message into `piece`, replacing its contents. Returns false if the other side has closed the socket.
pub(super) fn read(from: &mut impl Read, piece: &mut Vec<u8>) -> io::Result<bool> {
    let mut len = [0; 4];
    match from.read_exact(&mut len) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(false),
        other => other?,
    }
    let len = u32::from_le_bytes(len) as usize;
    if len > MAX {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "a message of more than 2 GiB"));
    }
    piece.resize(len, 0);
    from.read_exact(piece).map(|()| true)
}

/// Writes a value in a binary form, which takes less time to write, to read and to compile than JSON.
pub(super) fn send<T: Serialize>(to: &mut impl Write, value: &T) -> io::Result<()> {
    write(to, &postcard::to_vec(value).map_err(invalid)?)
}

/// Parses a value that [`send`] has written.
pub(super) fn parse<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    postcard::from_bytes(bytes).map_err(invalid)
}

fn invalid(error: impl std::fmt::Display) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error.to_string())
}

/// Reads a value. Returns `None` if the other side has closed the socket.
pub(super) fn receive<T: DeserializeOwned>(from: &mut impl Read) -> io::Result<Option<T>> {
    let mut piece = vec![];
    if !read(from, &mut piece)? {
        return Ok(None);
    }
    parse(&piece).map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_keep_their_boundaries_and_end_of_input_is_no_error() {
        let mut bytes = vec![];
        write(&mut bytes, b"").unwrap();
        send(&mut bytes, &(7_u8, "x")).unwrap();
        let mut from = &*bytes;
        let mut piece = vec![9];
        assert!(read(&mut from, &mut piece).unwrap() && piece.is_empty());
        assert_eq!(receive::<(u8, String)>(&mut from).unwrap(), Some((7, "x".into())));
        assert!(!read(&mut from, &mut piece).unwrap());
        assert!(read(&mut &bytes[4..bytes.len() - 1], &mut piece).is_err(), "cut off");
    }
}
