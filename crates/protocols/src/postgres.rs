//! The messages of the protocol of Postgres, by the names in its documentation.

use bytes::BytesMut;
use fallible_iterator::FallibleIterator as _;
use postgres_protocol::message::backend::{ErrorFields, Message};

use crate::{Messages, messages, number, text, tls};

/// The numbers that follow the length of a client's first message. A start-up message has the major version in its upper
/// half.
const SSL_REQUEST: usize = 80_877_103;
const CANCEL_REQUEST: usize = 80_877_102;
const MAJOR_VERSION: usize = 3;
/// The length of a request for TLS, and the maximum length of a first message.
const REQUEST_LEN: usize = 8;
const START_LEN_MAX: usize = 10_000;

pub(crate) fn describe([client, server]: [&[u8]; 2]) -> Option<[Messages; 2]> {
    if (number(client, 0, 4)?, number(client, 4, 4)?) != (REQUEST_LEN, SSL_REQUEST) {
        return session(client, 0).map(|requests| [requests, messages(server, 0, from_server)]);
    }
    let (answer, rest) = match server.first() {
        Some(b'S') => ("accepts TLS", [tls::records(client, REQUEST_LEN), tls::records(server, 1)]),
        _ => ("refuses TLS", [session(client, REQUEST_LEN).unwrap_or_default(), messages(server, 1, from_server)]),
    };
    let [requests, answers] = rest;
    let after = |len, first: &str, rest: Messages| [vec![(0..len, first.to_owned())], rest].concat();
    Some([after(REQUEST_LEN, "SSLRequest", requests), after(1, answer, answers)])
}

/// Returns the messages of a client, if the bytes at `start` begin a session or cancel a query.
fn session(stream: &[u8], start: usize) -> Option<Messages> {
    let (len, code) = (number(stream, start, 4).filter(|len| *len <= START_LEN_MAX)?, number(stream, start + 4, 4)?);
    let parameters: Vec<&[u8]> = stream.get(start + 8..start + len)?.split(|byte| *byte == 0).collect();
    let value = |name: &str| {
        let pair = parameters.chunks_exact(2).find(|pair| pair[0] == name.as_bytes())?;
        Some(format!(" {name}={}", text(pair[1])))
    };
    let first = match code {
        CANCEL_REQUEST => "CancelRequest".to_owned(),
        _ if code >> 16 == MAJOR_VERSION => {
            format!("Startup{}{}", value("user")?, value("database").unwrap_or_default())
        }
        _ => return None,
    };
    Some([vec![(start..start + len, first)], messages(stream, start + len, from_client)].concat())
}

/// Returns the first message, if it is complete: its type, its length and its body.
fn complete(bytes: &[u8]) -> Option<&[u8]> {
    bytes.get(..=number(bytes, 1, 4).filter(|len| *len >= 4)?)
}

fn from_client(bytes: &[u8]) -> Option<(usize, String)> {
    let message = complete(bytes)?;
    let string = |n: usize| text(message[5..].split(|byte| *byte == 0).nth(n).unwrap_or_default());
    let words = match message[0] {
        b'Q' => format!("Query {}", string(0)),
        b'P' => format!("Parse {}", [string(0), string(1)].join(" ").trim_start()),
        b'B' => format!("Bind {}", string(1)).trim_end().to_owned(),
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

fn from_server(bytes: &[u8]) -> Option<(usize, String)> {
    let message = complete(bytes)?;
    let words = match Message::parse(&mut BytesMut::from(message)) {
        Ok(Some(Message::CommandComplete(body))) => format!("CommandComplete {}", text(body.tag().ok()?.as_bytes())),
        Ok(Some(Message::ErrorResponse(body))) => format!("ErrorResponse {}", fields(body.fields())?),
        Ok(Some(Message::NoticeResponse(body))) => format!("NoticeResponse {}", fields(body.fields())?),
        Ok(Some(Message::DataRow(body))) => {
            let value = |range: Option<_>| Ok(range.map_or_else(|| "NULL".to_owned(), |at| text(&body.buffer()[at])));
            let values: Vec<String> =
                body.ranges().map(|range: Option<std::ops::Range<usize>>| value(range)).collect().ok()?;
            format!("DataRow {}", values.join(" | "))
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
            b'A' => "NotificationResponse",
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
        assert_eq!(client, ["SSLRequest", startup, "Query SELECT 1,\\nNULL", "Parse s1 COMMIT", "Sync"]);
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
    fn accepted_request_is_followed_by_tls() {
        let mut client = BytesMut::new();
        frontend::ssl_request(&mut client);
        client.extend(b"\x16\x03\x01\0\x04\x01\0\0\0");
        let described = words(&client, b"S\x16\x03\x03\0\x04\x02\0\0\0");
        assert_eq!(described, [["SSLRequest", "TLS ClientHello"], ["accepts TLS", "TLS ServerHello"]]);
    }
}
