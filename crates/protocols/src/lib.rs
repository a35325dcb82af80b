//! Describes the messages of a TCP connection in words, for reports.
//!
//! The protocol is recognized by the first bytes, not by a port. Each module decodes one, up to the first bytes that it
//! does not understand. Libraries parse HTTP/1.1, the headers of HTTP/2, Redis, and the replies of Postgres.
//!
//! A description has the values of its message, so that reports can follow them. It begins with `push` if the message
//! answers no request.
//!
//! This crate is a part of [tumult-sim](https://docs.rs/tumult-sim), and has no stable interface of its own.

mod http1;
mod http2;
mod mysql;
mod nats;
mod postgres;
mod redis;
mod tls;

use std::ops::Range;

/// The messages of one direction, in order: the place of each in the stream, and its description.
pub type Messages = Vec<(Range<usize>, String)>;

/// Returns the messages in the bytes that the client and the server have sent; none if the protocol is unknown.
pub fn describe(streams: [&[u8]; 2]) -> [Messages; 2] {
    let protocols = [
        http2::describe,
        tls::describe,
        postgres::describe,
        mysql::describe,
        nats::describe,
        http1::describe,
        redis::describe,
    ];
    protocols.iter().find_map(|describe| describe(streams)).unwrap_or_default()
}

/// Returns the messages of `stream` from the position `start` on. `next` gets the remaining bytes, and returns the length
/// and the description of their first message. The last message may be incomplete.
fn messages(stream: &[u8], mut start: usize, mut next: impl FnMut(&[u8]) -> Option<(usize, String)>) -> Messages {
    let mut all = vec![];
    while let Some((len, text)) = stream.get(start..).filter(|rest| !rest.is_empty()).and_then(&mut next) {
        assert!(len > 0, "a message has bytes");
        all.push((start..start + len, text));
        start += len;
    }
    all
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

/// Returns a statement without the indentation and the line breaks of its source code.
fn sql(bytes: &[u8]) -> String {
    let words: Vec<&[u8]> = bytes.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty()).collect();
    text(&words.join(&b' '))
}

/// Returns the beginning of a prepared statement, which each of its executions repeats.
fn brief(statement: &str) -> String {
    const SHOWN: usize = 160;
    statement.chars().take(SHOWN).chain(statement.chars().nth(SHOWN).map(|_| '…')).collect()
}

/// Returns the descriptions of both directions.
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
    describe([client, server]).map(|messages| messages.into_iter().map(|(_, text)| text).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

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
