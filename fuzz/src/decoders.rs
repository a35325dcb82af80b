//! Tests the protocol decoders with a valid handshake that arbitrary writes follow.

use tumult_protocols::Messages;

/// The first writes of a connection. The client and the server take turns, and the client begins.
type Handshake = &'static [&'static [u8]];

const POSTGRES_STARTUP: &[u8] = b"\0\0\0\x10\0\x03\0\0user\0a\0\0";
const POSTGRES_SSL_REQUEST: &[u8] = b"\0\0\0\x08\x04\xd2\x16\x2f";
const MYSQL_GREETING: &[u8] = b"\x06\0\0\0\n11.4\0";

/// The handshakes of PostgreSQL, MySQL and Redis.
pub const DATABASES: &[Handshake] = &[
    &[POSTGRES_STARTUP, b"R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I"],
    &[POSTGRES_SSL_REQUEST, b""],
    // The second login enables query attributes.
    &[b"", MYSQL_GREETING, b"\x04\0\0\x01\0\0\0\0", b""],
    &[b"", MYSQL_GREETING, b"\x04\0\0\x01\0\0\0\x08", b""],
    &[b"*1\r\n$4\r\nPING\r\n", b"+PONG\r\n"],
];

/// The handshakes of HTTP/1.1, HTTP/2, NATS and TLS.
pub const SERVICES: &[Handshake] = &[
    &[b"GET / HTTP/1.1\r\n\r\n", b"HTTP/1.1 204 No Content\r\n\r\n"],
    &[b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", b"\0\0\0\x04\0\0\0\0\0"],
    &[b"", b"INFO {}\r\n"],
    &[b"\x16\x03\x01\0\x04\x01\0\0\0", b""],
];

/// Decodes a connection with whole writes and with split writes, and compares the messages.
///
/// The first byte of `data` selects one of the `handshakes` or none, and the second byte the length of the pieces. The
/// other bytes are the writes, separated by `^`.
pub fn check(handshakes: &[Handshake], data: &[u8]) {
    let [choice, piece_len, rest @ ..] = data else { return };
    let handshake = handshakes.get(usize::from(*choice) % (handshakes.len() + 1)).copied().unwrap_or_default();
    let writes: Vec<&[u8]> = handshake.iter().copied().chain(rest.split(|byte| *byte == b'^')).collect();
    let [whole, split] = [usize::MAX, usize::from(*piece_len) + 1].map(|len| decode(&writes, len));
    // Without a handshake, the bytes can fit several protocols, of which the first complete one is chosen.
    if !handshake.is_empty() {
        assert!(whole.iter().any(|messages| !messages.is_empty()), "the handshake must be recognized");
        assert_eq!(whole, split, "pieces must not change the messages");
    }
}

/// Returns the messages of both sides, and checks that they follow each other within their streams.
fn decode(writes: &[&[u8]], piece_len: usize) -> [Messages; 2] {
    let (mut decoder, mut all, mut sent) = (tumult_protocols::decoder(), [Messages::new(), Messages::new()], [0; 2]);
    let mut add = |bytes: [&[u8]; 2], is_final: bool| {
        for (side, messages) in decoder(bytes, is_final).unwrap_or_default().into_iter().enumerate() {
            sent[side] += bytes[side].len();
            for message in messages {
                let range = &message.bytes;
                assert_eq!(range.start, all[side].last().map_or(0, |last| last.bytes.end), "{message:?}");
                assert!(range.start < range.end.min(sent[side]), "{message:?}");
                // A truncated last message keeps its announced length, so that reports can mark it as a start.
                assert!(range.end <= sent[side] || is_final, "{message:?}");
                all[side].push(message);
            }
        }
    };
    for (turn, write) in writes.iter().enumerate() {
        for piece in write.chunks(piece_len) {
            add(if turn % 2 == 0 { [piece, &[]] } else { [&[], piece] }, false);
        }
    }
    add([&[], &[]], true);
    all
}
