//! The messages of the protocol of Postgres, by the names in its documentation.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::BytesMut;
use fallible_iterator::FallibleIterator as _;
use postgres_protocol::message::backend::{ErrorFields, Message};

use crate::tls::Tls;
use crate::{Protocol, Rest, Side, brief, number, sql, text};

/// The numbers that follow the length of a client's first message. A start-up message has the major version in its upper
/// half.
const SSL_REQUEST: usize = 80_877_103;
const CANCEL_REQUEST: usize = 80_877_102;
const MAJOR_VERSION: usize = 3;
/// The length of a request for TLS, and the maximum length of a first message.
const REQUEST_LEN: usize = 8;
const START_LEN_MAX: usize = 10_000;

/// The stages of a connection.
enum Postgres {
    Starting,
    AskedForTls,
    Encrypted(Tls),
    /// The SQL of the prepared statements, by their names.
    Session(BTreeMap<String, String>),
}

pub(crate) fn recognize([client, _]: [&[u8]; 2]) -> Option<Box<dyn Protocol>> {
    first_message(client).map(|_| Box::new(Postgres::Starting) as _)
}

impl Protocol for Postgres {
    fn next(&mut self, side: Side, rest: Rest<'_>) -> Option<(usize, String)> {
        let (stage, message) = match (&mut *self, side) {
            (Self::Encrypted(tls), _) => return tls.next(side, rest),
            (Self::Session(statements), Side::Client) => return from_client(rest.bytes, statements),
            (Self::Session(_) | Self::Starting, Side::Server) => return from_server(rest.bytes),
            (Self::Starting, Side::Client) => match first_message(rest.bytes)? {
                message @ (REQUEST_LEN, _) => (Self::AskedForTls, message),
                message => (Self::Session(BTreeMap::new()), message),
            },
            (Self::AskedForTls, Side::Client) => return None,
            (Self::AskedForTls, Side::Server) => match rest.bytes[0] {
                b'S' => (Self::Encrypted(Tls::default()), (1, "accepts TLS".into())),
                _ => (Self::Starting, (1, "refuses TLS".into())),
            },
        };
        *self = stage;
        Some(message)
    }
}

/// Returns the message with which a client asks for TLS, begins a session or cancels a query.
fn first_message(bytes: &[u8]) -> Option<(usize, String)> {
    let (len, code) = (number(bytes, 0, 4).filter(|len| *len <= START_LEN_MAX)?, number(bytes, 4, 4)?);
    let parameters: Vec<&[u8]> = bytes.get(8..len)?.split(|byte| *byte == 0).collect();
    let value = |name: &str| {
        let pair = parameters.chunks_exact(2).find(|pair| pair[0] == name.as_bytes())?;
        Some(format!(" {name}={}", text(pair[1])))
    };
    let first = match code {
        SSL_REQUEST => "SSLRequest".to_owned(),
        CANCEL_REQUEST => "CancelRequest".to_owned(),
        _ if code >> 16 == MAJOR_VERSION => {
            format!("Startup{}{}", value("user")?, value("database").unwrap_or_default())
        }
        _ => return None,
    };
    Some((len, first))
}

/// Returns the first message, if it is complete: its type, its length and its body.
fn complete(bytes: &[u8]) -> Option<&[u8]> {
    bytes.get(..=number(bytes, 1, 4).filter(|len| *len >= 4)?)
}

fn from_client(bytes: &[u8], statements: &mut BTreeMap<String, String>) -> Option<(usize, String)> {
    let message = complete(bytes)?;
    let string = |n: usize| sql(message[5..].split(|byte| *byte == 0).nth(n).unwrap_or_default());
    let words = match message[0] {
        b'Q' => format!("Query {}", string(0)),
        b'P' => {
            statements.insert(string(0), brief(&string(1)));
            format!("Parse {}", [string(0), string(1)].join(" ").trim_start())
        }
        b'B' => {
            let (name, values) = (string(1), parameters(&message[5..])?);
            let values = if values.is_empty() { String::new() } else { format!(" with {}", values.join(" | ")) };
            format!("Bind {}{values}", statements.get(&name).unwrap_or(&name))
        }
        other => match other {
            b'C' => "Close",
            b'D' => "Describe",
            b'E' => "Execute",
            b'F' => "FunctionCall",
            b'H' => "Flush",
            b'S' => "Sync",
            b'X' => "Terminate",
            b'c' => "CopyDone",
            b'd' => "CopyData",
            b'f' => "CopyFail",
            b'p' => "Password",
            _ => return None,
        }
        .to_owned(),
    };
    Some((message.len(), words))
}

/// Returns the values in the body of a `Bind`, which follow two names and a list of formats.
fn parameters(body: &[u8]) -> Option<Vec<String>> {
    let rest = body.splitn(3, |byte| *byte == 0).nth(2)?;
    let mut at = 2 * number(rest, 0, 2)? + 4;
    let count = number(rest, at - 2, 2)?;
    let next = |_| {
        let len = Some(number(rest, at, 4)?).filter(|len| *len != u32::MAX as usize);
        at += 4 + len.unwrap_or(0);
        len.map_or_else(|| Some("NULL".to_owned()), |len| rest.get(at - len..at).map(value))
    };
    (0..count).map(next).collect()
}

/// Returns a value as text. The type of a binary one is guessed from its length: an integer or a UUID.
fn value(bytes: &[u8]) -> String {
    let is_text = str::from_utf8(bytes).is_ok_and(|it| it.chars().all(|c| !c.is_control() || c.is_whitespace()));
    let hex =
        |part: Range<usize>| format!("{:01$x}", number(bytes, part.start, part.len()).unwrap_or(0), 2 * part.len());
    match bytes.len() {
        len @ (1 | 2 | 4 | 8) if !is_text => {
            let unused = 64 - 8 * len;
            ((number(bytes, 0, len).unwrap_or(0) as i64) << unused >> unused).to_string()
        }
        16 if !is_text => [0..4, 4..6, 6..8, 8..10, 10..16].map(hex).join("-"),
        // `jsonb` begins with its version.
        _ => text(bytes.strip_prefix(b"\x01").unwrap_or(bytes)),
    }
}

fn from_server(bytes: &[u8]) -> Option<(usize, String)> {
    let message = complete(bytes)?;
    let words = match Message::parse(&mut BytesMut::from(message)) {
        Ok(Some(Message::CommandComplete(body))) => format!("CommandComplete {}", text(body.tag().ok()?.as_bytes())),
        Ok(Some(Message::ErrorResponse(body))) => format!("ErrorResponse {}", fields(body.fields())?),
        Ok(Some(Message::NoticeResponse(body))) => format!("NoticeResponse {}", fields(body.fields())?),
        Ok(Some(Message::DataRow(body))) => {
            let column =
                |at: Option<Range<usize>>| Ok(at.map_or_else(|| "NULL".into(), |at| value(&body.buffer()[at])));
            let values: Vec<String> = body.ranges().map(column).collect().ok()?;
            format!("DataRow {}", values.join(" | "))
        }
        Ok(Some(Message::NotificationResponse(body))) => {
            let [channel, payload] = [body.channel().ok()?, body.message().ok()?].map(|it| text(it.as_bytes()));
            format!("push NotificationResponse {channel} {payload}").trim_end().to_owned()
        }
        Ok(Some(Message::ReadyForQuery(body))) => match body.status() {
            b'T' => "ReadyForQuery, in a transaction".to_owned(),
            b'E' => "ReadyForQuery, in a failed transaction".to_owned(),
            _ => "ReadyForQuery".to_owned(),
        },
        Ok(Some(Message::AuthenticationOk)) => "AuthenticationOk".to_owned(),
        // The parser rejects some of these, such as the start of replication.
        _ => match message[0] {
            b'1' => "ParseComplete",
            b'2' => "BindComplete",
            b'3' => "CloseComplete",
            b'G' => "CopyInResponse",
            b'H' => "CopyOutResponse",
            b'I' => "EmptyQueryResponse",
            b'K' => "BackendKeyData",
            b'R' => "Authentication",
            b'S' => "ParameterStatus",
            b'T' => "RowDescription",
            b'W' => "CopyBothResponse",
            b'c' => "CopyDone",
            b'd' => "CopyData",
            b'n' => "NoData",
            b's' => "PortalSuspended",
            b't' => "ParameterDescription",
            b'v' => "NegotiateProtocolVersion",
            _ => return None,
        }
        .to_owned(),
    };
    Some((message.len(), words))
}

/// Returns the code and the message of an error or a notice.
fn fields(fields: ErrorFields<'_>) -> Option<String> {
    let shown = fields.filter(|field| Ok(matches!(field.type_(), b'C' | b'M')));
    Some(shown.map(|field| Ok(text(field.value_bytes()))).collect::<Vec<_>>().ok()?.join(" "))
}

#[cfg(test)]
mod tests {
    use postgres_protocol::message::frontend;

    use super::*;
    use crate::words;

    fn message(kind: u8, body: &[u8]) -> Vec<u8> {
        [&[kind][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat()
    }

    #[test]
    fn session_is_described_with_its_queries_rows_and_errors() {
        let mut client = BytesMut::new();
        frontend::ssl_request(&mut client);
        frontend::startup_message([("user", "ann"), ("database", "shop")], &mut client).unwrap();
        frontend::query("SELECT 1,\nNULL", &mut client).unwrap();
        frontend::parse("s1", "COMMIT", [], &mut client).unwrap();
        client.extend(message(b'B', b"\0s1\0\0\0\0\x03\0\0\0\x02\xff\xfe\xff\xff\xff\xff\0\0\0\x0264\0\0"));
        frontend::sync(&mut client);
        let server = [
            b"N".to_vec(),
            message(b'R', &[0; 4]),
            message(b'D', b"\0\x02\0\0\0\x011\xff\xff\xff\xff"),
            message(b'C', b"SELECT 1\0"),
            message(b'E', b"SERROR\0C40001\0Mcould not serialize\0\0"),
            message(b'Z', b"E"),
        ];
        let [client, server] = words(&client, &server.concat());
        let startup = "Startup user=ann database=shop";
        assert_eq!(
            client,
            [
                "SSLRequest",
                startup,
                "Query SELECT 1, NULL",
                "Parse s1 COMMIT",
                "Bind COMMIT with -2 | NULL | 64",
                "Sync"
            ]
        );
        assert_eq!(
            server,
            [
                "refuses TLS",
                "AuthenticationOk",
                "DataRow 1 | NULL",
                "CommandComplete SELECT 1",
                "ErrorResponse 40001 could not serialize",
                "ReadyForQuery, in a failed transaction",
            ]
        );
    }

    #[test]
    fn binary_uuid_reads_like_its_text() {
        assert_eq!(value(&(0..16).collect::<Vec<_>>()), "00010203-0405-0607-0809-0a0b0c0d0e0f");
    }

    #[test]
    fn accepted_request_is_followed_by_tls() {
        let mut client = BytesMut::new();
        frontend::ssl_request(&mut client);
        client.extend(b"\x16\x03\x01\0\x04\x01\0\0\0");
        let described = words(&client, b"S\x16\x03\x03\0\x04\x02\0\0\0");
        assert_eq!(described, [["SSLRequest", "TLS ClientHello"], ["accepts TLS", "TLS ServerHello"]]);
    }
}
