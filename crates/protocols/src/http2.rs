//! The frames of HTTP/2 without TLS (RFC 9113), and the gRPC messages in them.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use loona_hpack::Decoder;
use tumult_base::message::{Meaning, Message, Session, Verb};

use crate::{Protocol, Rest, Side, http1, number, text};

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HEADER_LEN: usize = 9;
/// The length of the prefix of a gRPC message: a flag, and four bytes of length.
const GRPC_PREFIX_LEN: usize = 5;

/// The flags. The first one means ACK in SETTINGS and PING.
const END_STREAM: u8 = 0x1;
const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;

/// The frames, the settings and the errors, by their numbers.
const FRAMES: [&str; 10] = [
    "DATA",
    "HEADERS",
    "PRIORITY",
    "RST_STREAM",
    "SETTINGS",
    "PUSH_PROMISE",
    "PING",
    "GOAWAY",
    "WINDOW_UPDATE",
    "CONTINUATION",
];
const SETTINGS: [&str; 7] = [
    "0",
    "header_table_size",
    "enable_push",
    "max_concurrent_streams",
    "initial_window_size",
    "max_frame_size",
    "max_header_list_size",
];
const ERRORS: [&str; 14] = [
    "NO_ERROR",
    "PROTOCOL_ERROR",
    "INTERNAL_ERROR",
    "FLOW_CONTROL_ERROR",
    "SETTINGS_TIMEOUT",
    "STREAM_CLOSED",
    "FRAME_SIZE_ERROR",
    "REFUSED_STREAM",
    "CANCEL",
    "COMPRESSION_ERROR",
    "CONNECT_ERROR",
    "ENHANCE_YOUR_CALM",
    "INADEQUATE_SECURITY",
    "HTTP_1_1_REQUIRED",
];

struct Http2 {
    has_begun: bool,
    directions: [Direction; 2],
}

pub(crate) fn recognize([client, _]: [&[u8]; 2]) -> Option<Box<dyn Protocol>> {
    let direction = |_| Direction { headers: Decoder::new(), block: vec![], grpc: BTreeMap::new() };
    client
        .starts_with(PREFACE)
        .then(|| Box::new(Http2 { has_begun: false, directions: std::array::from_fn(direction) }) as _)
}

impl Protocol for Http2 {
    fn next(&mut self, side: Side, rest: Rest<'_>) -> Option<Message> {
        if side == Side::Client && !std::mem::replace(&mut self.has_begun, true) {
            return Some(Message::new(PREFACE.len(), "HTTP/2 preface", Meaning::Other));
        }
        rest.whole(HEADER_LEN + number(rest.bytes, 0, 3)?)?;
        self.directions[side as usize].frame(side, rest.bytes)
    }
}

/// The state of one direction.
struct Direction {
    headers: Decoder<'static>,
    /// The beginning of a block of headers that further frames continue.
    block: Vec<u8>,
    /// The streams of gRPC, by their IDs.
    grpc: BTreeMap<usize, GrpcStream>,
}

/// The position in a sequence of gRPC messages, which need not begin with a frame.
#[derive(Default)]
struct GrpcStream {
    /// The known part of the next prefix.
    prefix: Vec<u8>,
    /// Number of bytes that the current message lacks.
    left: usize,
}

impl Direction {
    /// Returns the first frame. The number of its call is that of its stream.
    fn frame(&mut self, side: Side, bytes: &[u8]) -> Option<Message> {
        let (len, stream) = (number(bytes, 0, 3)?, number(bytes, 5, 4)? & 0x7fff_ffff);
        let (kind, flags) = (bytes[3], bytes[4]);
        let payload = &bytes[HEADER_LEN..bytes.len().min(HEADER_LEN + len)];
        let error = |at| number(payload, at, 4).map(|code| name(&ERRORS, code));
        let mut words = FRAMES.get(usize::from(kind)).map_or_else(|| format!("frame {kind}"), ToString::to_string);
        let block = match &*words {
            "HEADERS" => unpadded(payload, flags, len).get(5 * usize::from(flags & PRIORITY != 0)..),
            "PUSH_PROMISE" => unpadded(payload, flags, len).get(4..),
            "CONTINUATION" => Some(payload),
            _ => None,
        };
        let headers = block.filter(|_| payload.len() == len).and_then(|part| self.headers(stream, part, flags));
        let details = match &*words {
            "DATA" => Some(self.data(stream, unpadded(payload, flags, len)).unwrap_or_else(|| format!("{len} bytes"))),
            "SETTINGS" | "PING" if flags & END_STREAM != 0 => Some("ack".to_owned()),
            "SETTINGS" => {
                let setting = |s: &[u8]| Some(format!("{}={}", name(&SETTINGS, number(s, 0, 2)?), number(s, 2, 4)?));
                Some(payload.chunks(6).filter_map(setting).collect::<Vec<_>>().join(" "))
            }
            "RST_STREAM" => error(0),
            "GOAWAY" => number(payload, 0, 4).zip(error(4)).map(|(last, error)| {
                format!("{error} after stream {last} {}", text(&payload[8..])).trim_end().to_owned()
            }),
            "WINDOW_UPDATE" => number(payload, 0, 4).map(|increment| format!("+{increment}")),
            _ => headers.as_ref().map(|headers| headers.text.clone()),
        };
        let call = matches!(&*words, "DATA" | "HEADERS" | "CONTINUATION" | "RST_STREAM").then_some(stream);
        let ends = matches!(&*words, "DATA" | "HEADERS") && flags & END_STREAM != 0;
        let subject = match stream {
            0 => (words == "WINDOW_UPDATE").then(|| "connection".to_owned()),
            _ => Some(format!("stream {stream}")),
        };
        for part in [subject, details].into_iter().flatten().filter(|part| !part.is_empty()) {
            _ = write!(words, " {part}");
        }
        let words = if ends { words + ", end" } else { words };
        let session = (ends && side == Side::Server).then_some(Session::Idle);
        Some(Message { bytes: 0..HEADER_LEN + len, text: words, call, session, ..headers.unwrap_or_default() })
    }

    /// Describes a block of headers, if this part ends it: the request or the status.
    fn headers(&mut self, stream: usize, part: &[u8], flags: u8) -> Option<Message> {
        self.block.extend(part);
        if flags & END_HEADERS == 0 {
            return None;
        }
        let Ok(headers) = self.headers.decode(&std::mem::take(&mut self.block)) else {
            return Some(Message::new(0, "(invalid)", Meaning::Other));
        };
        let value =
            |name: &str| headers.iter().find(|header| header.0 == name.as_bytes()).map(|header| text(&header.1));
        if value("content-type").is_some_and(|kind| kind.starts_with("application/grpc")) {
            self.grpc.entry(stream).or_default();
        }
        let status = value("grpc-status").map(|status| format!("grpc-status={status}"));
        let shown = [value(":method"), value(":path"), value(":status"), status, value("grpc-message")];
        let meaning = match &shown {
            [_, Some(path), ..] if self.grpc.contains_key(&stream) => {
                crate::operation(path, "", vec![path.clone()], Verb::Procedure, vec![path.clone()])
            }
            [Some(method), Some(path), ..] => http1::request(method, path, &[]),
            [_, _, Some(code), ..] if code.starts_with('5') => Meaning::Error,
            _ if value("grpc-status").is_some_and(|code| code != "0") => Meaning::Error,
            _ => Meaning::Other,
        };
        let status = value(":status").and_then(|code| code.parse().ok());
        let words = shown.into_iter().flatten().collect::<Vec<_>>().join(" ");
        Some(Message { status, ..Message::new(0, words.trim_end(), meaning) })
    }

    /// Describes the gRPC messages that begin in the data of a frame, if there are any.
    fn data(&mut self, stream: usize, mut data: &[u8]) -> Option<String> {
        let GrpcStream { prefix, left } = self.grpc.get_mut(&stream)?;
        let mut lens = vec![];
        loop {
            let skipped = data.len().min(*left);
            *left -= skipped;
            let (part, rest) = data[skipped..].split_at((data.len() - skipped).min(GRPC_PREFIX_LEN - prefix.len()));
            prefix.extend(part);
            let Some(len) = number(prefix, 1, 4) else { break };
            lens.push(len);
            prefix.clear();
            (*left, data) = (len, rest);
        }
        match lens[..] {
            [] => None,
            [len] => Some(format!("gRPC message of {len} bytes")),
            _ => Some(format!("{} gRPC messages", lens.len())),
        }
    }
}

/// Returns the known part of a payload of `len` bytes, without its padding.
fn unpadded(payload: &[u8], flags: u8, len: usize) -> &[u8] {
    match payload {
        [padding, rest @ ..] if flags & PADDED != 0 => {
            &rest[..rest.len().min(len.saturating_sub(1 + usize::from(*padding)))]
        }
        _ => payload,
    }
}

fn name(names: &[&str], number: usize) -> String {
    names.get(number).map_or_else(|| number.to_string(), ToString::to_string)
}

#[cfg(test)]
mod tests {
    use loona_hpack::Encoder;

    use super::*;
    use crate::words;

    fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
        [&(payload.len() as u32).to_be_bytes()[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
    }

    fn block(encoder: &mut Encoder<'_>, headers: &[(&str, &str)]) -> Vec<u8> {
        encoder.encode(headers.iter().map(|(name, value)| (name.as_bytes(), value.as_bytes())))
    }

    #[test]
    fn grpc_call_is_described_across_frames() {
        let grpc = ("content-type", "application/grpc");
        let request = block(&mut Encoder::new(), &[(":method", "POST"), (":path", "/kv.Store/Put"), grpc]);
        let client = [
            PREFACE.to_vec(),
            frame(1, 0, 1, &request[..4]),
            frame(9, END_HEADERS, 1, &request[4..]),
            frame(0, PADDED, 1, b"\x02\0\0\0\0\x03abc\0\0__"),
            frame(0, END_STREAM, 1, b"\0\0\x01x"),
        ];
        let mut encoder = Encoder::new();
        let trailers = [("grpc-status", "14"), ("grpc-message", "no leader")];
        // The second block refers to the table that the first one has filled.
        let server = [1, 3].map(|stream| frame(1, END_HEADERS | END_STREAM, stream, &block(&mut encoder, &trailers)));
        assert_eq!(crate::calls(&client.concat(), &server.concat()), ["-1111", "13"]);
        let [client, server] = words(&client.concat(), &server.concat());
        assert_eq!(
            client[1..],
            [
                "HEADERS stream 1",
                "CONTINUATION stream 1 POST /kv.Store/Put",
                "DATA stream 1 gRPC message of 3 bytes",
                "DATA stream 1 gRPC message of 1 bytes, end"
            ]
        );
        assert_eq!(server[1], "HEADERS stream 3 grpc-status=14 no leader, end");
    }

    #[test]
    fn control_frames_are_described_with_their_values() {
        let server = [
            frame(4, 0, 0, b"\0\x03\0\0\0\x04"),
            frame(6, 1, 0, &[0; 8]),
            frame(8, 0, 0, b"\0\0\xff\xff"),
            frame(3, 0, 5, b"\0\0\0\x07"),
            frame(7, 0, 0, b"\0\0\0\x03\0\0\0\x0btoo_many_pings"),
        ];
        assert_eq!(
            words(PREFACE, &server.concat())[1],
            [
                "SETTINGS max_concurrent_streams=4",
                "PING ack",
                "WINDOW_UPDATE connection +65535",
                "RST_STREAM stream 5 REFUSED_STREAM",
                "GOAWAY ENHANCE_YOUR_CALM after stream 3 too_many_pings",
            ]
        );
    }
}
