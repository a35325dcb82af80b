//! Decodes the messages of a TCP connection, for the conditions of faults, searches, checks and reports.
//!
//! The protocol is recognized by the first bytes, not by a port. Each module decodes one, up to the first bytes that it
//! does not understand. Libraries parse HTTP/1.1, the headers of HTTP/2, Redis, and the replies of Postgres.
//!
//! Each [`Message`] has a meaning, and the number of the call that it makes or answers. Its description has its values, so
//! that reports can follow them. Neither depends on how the bytes are split.
//!
//! This crate is a part of [tumult-sim](https://docs.rs/tumult-sim), and has no stable interface of its own.

mod http1;
mod http2;
mod mysql;
mod nats;
mod postgres;
mod redis;
mod sql;
mod tls;

use tumult_base::fixed_words;
use tumult_base::message::{Meaning, Message, Operation, Verb};

/// The messages of one direction, in order.
pub type Messages = Vec<Message>;

/// A protocol is unknown unless this many bytes show it.
const UNRECOGNIZED_MAX: usize = 1 << 16;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Client,
    Server,
}

/// The bytes of one direction that follow its last message. [`Protocol::next`] gets at least one.
#[derive(Clone, Copy)]
struct Rest<'a> {
    bytes: &'a [u8],
    /// Whether no more will follow, so that an incomplete message is described too.
    is_final: bool,
}

impl Rest<'_> {
    /// Returns the length of a message, unless further bytes may still complete it.
    fn whole(self, len: usize) -> Option<usize> {
        (self.is_final || len <= self.bytes.len()).then_some(len)
    }
}

/// The state of a connection whose protocol is known.
trait Protocol {
    /// Returns the next message of a side. After `None`, the next call for that side begins with the same bytes.
    fn next(&mut self, side: Side, rest: Rest<'_>) -> Option<Message>;
}

/// Describes one connection, as its bytes arrive.
#[derive(Default)]
struct Decoder {
    protocol: Option<Box<dyn Protocol>>,
    /// The bytes of the client and of the server that belong to no message yet, and the numbers of those before them.
    pending: [Vec<u8>; 2],
    described: [usize; 2],
}

impl Decoder {
    /// Adds further bytes of the client and of the server, and returns the messages that they complete; `None` while the
    /// protocol is unknown. If the call `is_final`, the last messages may be incomplete.
    fn add(&mut self, bytes: [&[u8]; 2], is_final: bool) -> Option<[Messages; 2]> {
        if self.protocol.is_none() && self.pending.iter().any(|it| it.len() > UNRECOGNIZED_MAX) {
            return None;
        }
        for (pending, new) in self.pending.iter_mut().zip(bytes) {
            pending.extend_from_slice(new);
        }
        if self.protocol.is_none() {
            self.protocol = Some(recognize([&self.pending[0], &self.pending[1]])?);
        }
        let (mut all, mut used) = ([vec![], vec![]], [0; 2]);
        // The meaning of a message can depend on an earlier one of the other side.
        while let Some((side, message)) = self.next(used, is_final) {
            let len = message.bytes.len();
            assert!(len > 0, "a message has bytes");
            all[side].push(Message { bytes: self.described[side]..self.described[side] + len, ..message });
            self.described[side] += len;
            used[side] += len;
        }
        for (pending, used) in self.pending.iter_mut().zip(used) {
            pending.drain(..used.min(pending.len()));
        }
        Some(all)
    }

    /// Returns a message that follows the `used` bytes, with its side.
    fn next(&mut self, used: [usize; 2], is_final: bool) -> Option<(usize, Message)> {
        [Side::Client, Side::Server].into_iter().enumerate().find_map(|(n, side)| {
            let bytes = self.pending[n].get(used[n]..).filter(|rest| !rest.is_empty())?;
            Some((n, self.protocol.as_mut()?.next(side, Rest { bytes, is_final })?))
        })
    }
}

/// The function that adds bytes to a decoder. Crates that do not depend on this one can name its type.
pub type Decode = Box<dyn FnMut([&[u8]; 2], bool) -> Option<[Messages; 2]>>;

/// Returns the decoder for a new connection.
pub fn decoder() -> Decode {
    let mut decoder = Decoder::default();
    Box::new(move |bytes, is_final| decoder.add(bytes, is_final))
}

/// Returns the protocol with which the streams of a client and a server begin.
fn recognize(streams: [&[u8]; 2]) -> Option<Box<dyn Protocol>> {
    let protocols = [
        http2::recognize,
        tls::recognize,
        postgres::recognize,
        mysql::recognize,
        nats::recognize,
        http1::recognize,
        redis::recognize,
    ];
    protocols.iter().find_map(|recognize| recognize(streams))
}

/// Returns the big-endian number of `len` bytes at `at`, if the bytes have it.
fn number(bytes: &[u8], at: usize, len: usize) -> Option<usize> {
    Some(bytes.get(at..at + len)?.iter().fold(0, |number, byte| number << 8 | usize::from(*byte)))
}

/// Returns the beginning of some bytes as text on one line. A dot stands for each stretch of binary data.
fn text(bytes: &[u8]) -> String {
    const SHOWN: usize = 4096;
    let head = String::from_utf8_lossy(&bytes[..bytes.len().min(SHOWN)]);
    let mut line = String::new();
    for c in head.chars() {
        match c {
            '\n' | '\r' | '\t' => line.extend(c.escape_debug()),
            _ if c.is_control() || c == char::REPLACEMENT_CHARACTER => {
                line.extend((!line.ends_with('·')).then_some('·'));
            }
            _ => line.push(c),
        }
    }
    line + if bytes.len() > SHOWN { "…" } else { "" }
}

/// Returns an operation with this `name` on an `object`, such as a key or a path, whose IDs are values.
fn operation(name: &str, object: &str, parts: Vec<String>, verb: Verb, targets: Vec<String>) -> Meaning {
    let kind: Vec<&str> = [name].into_iter().chain(fixed_words(object)).collect();
    Meaning::Operation(Operation { kind: kind.join(" "), parts, verb, targets })
}

#[cfg(test)]
fn describe(streams: [&[u8]; 2]) -> [Messages; 2] {
    Decoder::default().add(streams, true).unwrap_or_default()
}

/// Returns the descriptions of both directions, which must be the same if the bytes arrive one by one.
#[cfg(test)]
fn words(client: &[u8], server: &[u8]) -> [Vec<String>; 2] {
    // A run can end anywhere, and a fault can damage any byte.
    for n in 0..client.len().max(server.len()) {
        describe([client, server].map(|stream| &stream[..n.min(stream.len())]));
        for byte in [0, 1, b'9', 0xff] {
            let damage =
                |stream: &[u8]| stream.iter().enumerate().map(|(at, b)| if at == n { byte } else { *b }).collect();
            let [client, server]: [Vec<u8>; 2] = [client, server].map(damage);
            describe([&client, &server]);
        }
    }
    let (mut decoder, mut gradual) = (Decoder::default(), [vec![], vec![]]);
    let pieces = client.chunks(1).map(|byte| [byte, &[]]).chain(server.chunks(1).map(|byte| [&[], byte]));
    for (bytes, is_final) in pieces.map(|bytes| (bytes, false)).chain([([&[][..]; 2], true)]) {
        for (all, new) in gradual.iter_mut().zip(decoder.add(bytes, is_final).unwrap_or_default()) {
            all.extend(new);
        }
    }
    assert_eq!(gradual, describe([client, server]));
    gradual.map(|messages| messages.into_iter().map(|message| message.text).collect())
}

/// Returns the calls of the messages in both directions: a digit for each, or a dash if it has none.
#[cfg(test)]
fn calls(client: &[u8], server: &[u8]) -> [String; 2] {
    words(client, server);
    let digit = |message: &Message| message.call.map_or_else(|| "-".into(), |call| call.to_string());
    describe([client, server]).map(|messages| messages.iter().map(digit).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A decoder that rescans the reply for each piece needs billions of steps for this test.
    #[test]
    fn long_reply_in_many_pieces_is_decoded() {
        let head = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n";
        for [request, start, piece, end] in [
            ["GET / HTTP/1.1\r\n\r\n", head, "1\r\na\r\n", "0\r\n\r\n"],
            ["*1\r\n$4\r\nKEYS\r\n", "*100001\r\n", ":1\r\n", ":2\r\n"],
        ] {
            let mut decoder = Decoder::default();
            decoder.add([request.as_bytes(), &[]], false);
            let mut add = |text: &str| decoder.add([&[], text.as_bytes()], false).unwrap()[1].len();
            // The second reply must not inherit the progress of the first.
            for _ in 0..2 {
                assert_eq!(add(start), 0);
                assert!((0..100_000).all(|_| add(piece) == 0));
                assert_eq!(add(end), 1);
            }
        }
    }

    #[test]
    fn other_protocols_have_no_messages() {
        for (client, server) in [
            (&b"get key\r\n"[..], &b"END\r\n"[..]),
            (b"\0\0\0\x08\0\0\0\x01", b"\0\0\0\0"),
            (b"3\n", b"-3\n"),
            (b"", b""),
        ] {
            assert!(words(client, server).concat().is_empty(), "{}", client.escape_ascii());
        }
    }
}
