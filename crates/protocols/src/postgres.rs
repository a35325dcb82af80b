//! The messages of the protocol of Postgres, by the names in its documentation.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::BytesMut;
use fallible_iterator::FallibleIterator as _;
use postgres_protocol::message::backend::{ErrorFields, Message as Reply};
use tumult_base::message::{Meaning, Message, Session};

use crate::sql::{Dialect, Statement};
use crate::tls::Tls;
use crate::{Protocol, Rest, Side, number, text};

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
    Session(Calls),
}

/// A call consists of the messages that one `ReadyForQuery` answers. The first one is the login.
#[derive(Default)]
struct Calls {
    /// The prepared statements, by their names.
    statements: BTreeMap<Vec<u8>, Statement>,
    /// The number of the client's latest call, and whether that still waits for a `Sync`.
    latest: usize,
    is_open: bool,
    /// Whether it is a single `Query`.
    is_simple: bool,
    /// Number of calls that the server has finished.
    finished: usize,
}

pub(crate) fn recognize([client, _]: [&[u8]; 2]) -> Option<Box<dyn Protocol>> {
    first_message(client).map(|_| Box::new(Postgres::Starting) as _)
}

impl Protocol for Postgres {
    fn next(&mut self, side: Side, rest: Rest<'_>) -> Option<Message> {
        let (stage, message) = match (&mut *self, side) {
            (Self::Encrypted(tls), _) => return tls.next(side, rest),
            (Self::Session(calls), Side::Client) => return calls.request(rest.bytes),
            (Self::Session(calls), Side::Server) => return calls.reply(rest.bytes),
            (Self::Starting, Side::Server) => return from_server(rest.bytes),
            (Self::Starting, Side::Client) => match first_message(rest.bytes)? {
                message if message.bytes.len() == REQUEST_LEN => (Self::AskedForTls, message),
                message => (Self::Session(Calls::default()), Message { call: Some(0), ..message }),
            },
            (Self::AskedForTls, Side::Client) => return None,
            (Self::AskedForTls, Side::Server) => match rest.bytes[0] {
                b'S' => (Self::Encrypted(Tls::default()), Message::new(1, "accepts TLS", Meaning::Setup)),
                _ => (Self::Starting, Message::new(1, "refuses TLS", Meaning::Setup)),
            },
        };
        *self = stage;
        Some(message)
    }
}

/// Returns the message with which a client asks for TLS, begins a session or cancels a query.
fn first_message(bytes: &[u8]) -> Option<Message> {
    let (len, code) = (number(bytes, 0, 4).filter(|len| *len <= START_LEN_MAX)?, number(bytes, 4, 4)?);
    let parameters: Vec<&[u8]> = bytes.get(8..len)?.split(|byte| *byte == 0).collect();
    let value = |name: &str| {
        let pair = parameters.as_chunks::<2>().0.iter().find(|pair| pair[0] == name.as_bytes())?;
        Some(format!(" {name}={}", text(pair[1])))
    };
    let first = match code {
        SSL_REQUEST => "SSLRequest".to_owned(),
        CANCEL_REQUEST => return Some(Message::new(len, "CancelRequest", Meaning::Other)),
        _ if code >> 16 == MAJOR_VERSION => {
            format!("Startup{}{}", value("user")?, value("database").unwrap_or_default())
        }
        _ => return None,
    };
    Some(Message::new(len, first, Meaning::Setup))
}

/// Returns the first message, if it is complete: its type, its length and its body.
fn complete(bytes: &[u8]) -> Option<&[u8]> {
    bytes.get(..=number(bytes, 1, 4).filter(|len| *len >= 4)?)
}

impl Calls {
    fn request(&mut self, bytes: &[u8]) -> Option<Message> {
        let message = complete(bytes)?;
        let (words, meaning) = self.describe(message[0], &message[5..])?;
        match message[0] {
            b'p' => {}
            // The server ignores the `Sync` before the data of a copy, and waits for another.
            b'c' | b'd' | b'f' => self.is_open = !self.is_simple,
            kind => {
                self.latest += usize::from(!self.is_open);
                (self.is_open, self.is_simple) = (!b"QSF".contains(&kind), kind == b'Q');
            }
        }
        Some(Message {
            call: Some(self.latest),
            ends_call: !self.is_open,
            ..Message::new(message.len(), words, meaning)
        })
    }

    fn describe(&mut self, kind: u8, body: &[u8]) -> Option<(String, Meaning)> {
        let string = |n: usize| body.split(|byte| *byte == 0).nth(n).unwrap_or_default();
        let statement = |n: usize| Statement::new(string(n), Dialect::Postgres);
        Some(match kind {
            b'Q' => {
                let query = statement(0);
                (format!("Query {}", query.line), query.with(vec![]))
            }
            b'P' => {
                let prepared = statement(1);
                let words = format!("{} {}", text(string(0)), prepared.line);
                self.statements.insert(string(0).into(), prepared);
                (format!("Parse {}", words.trim_start()), Meaning::Preparation)
            }
            b'B' => {
                // If SQL has prepared the statement, its name stands for it.
                let prepared = self.statements.entry(string(1).into()).or_insert_with(|| statement(1));
                let values = parameters(body)?;
                (format!("Bind {}", prepared.describe(&values)), prepared.with(values))
            }
            b'C' => ("Close".into(), Meaning::Setup),
            b'D' => ("Describe".into(), Meaning::Description),
            b'E' => ("Execute".into(), Meaning::Other),
            b'F' => ("FunctionCall".into(), Meaning::Other),
            b'H' => ("Flush".into(), Meaning::Setup),
            b'S' => ("Sync".into(), Meaning::Setup),
            b'X' => ("Terminate".into(), Meaning::Goodbye),
            b'c' => ("CopyDone".into(), Meaning::Other),
            b'd' => ("CopyData".into(), Meaning::Other),
            b'f' => ("CopyFail".into(), Meaning::Other),
            b'p' => ("Password".into(), Meaning::Setup),
            _ => return None,
        })
    }

    fn reply(&mut self, bytes: &[u8]) -> Option<Message> {
        let message = from_server(bytes)?;
        let call = (message.meaning != Meaning::Push).then_some(self.finished);
        self.finished += usize::from(message.session.is_some());
        Some(Message { call, ..message })
    }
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

fn from_server(bytes: &[u8]) -> Option<Message> {
    let message = complete(bytes)?;
    let reply = Reply::parse(&mut BytesMut::from(message)).ok().flatten();
    let session = match message {
        [b'Z', .., b'T'] => Some(Session::InTransaction),
        [b'Z', .., b'E'] => Some(Session::InFailedTransaction),
        [b'Z', ..] => Some(Session::Idle),
        _ => None,
    };
    let words = match &reply {
        Some(Reply::CommandComplete(body)) => format!("CommandComplete {}", text(body.tag().ok()?.as_bytes())),
        Some(Reply::ErrorResponse(body)) => format!("ErrorResponse {}", fields(body.fields())?),
        Some(Reply::NoticeResponse(body)) => format!("NoticeResponse {}", fields(body.fields())?),
        Some(Reply::DataRow(body)) => {
            let column =
                |at: Option<Range<usize>>| Ok(at.map_or_else(|| "NULL".into(), |at| value(&body.buffer()[at])));
            let values: Vec<String> = body.ranges().map(column).collect().ok()?;
            format!("DataRow {}", values.join(" | "))
        }
        Some(Reply::NotificationResponse(body)) => {
            let [channel, payload] = [body.channel().ok()?, body.message().ok()?].map(|it| text(it.as_bytes()));
            format!("push NotificationResponse {channel} {payload}").trim_end().to_owned()
        }
        Some(Reply::ReadyForQuery(body)) => match body.status() {
            b'T' => "ReadyForQuery, in a transaction".to_owned(),
            b'E' => "ReadyForQuery, in a failed transaction".to_owned(),
            _ => "ReadyForQuery".to_owned(),
        },
        Some(Reply::AuthenticationOk) => "AuthenticationOk".to_owned(),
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
    let meaning = reply.as_ref().and_then(meaning).unwrap_or_default();
    Some(Message { session, ..Message::new(message.len(), words, meaning) })
}

fn meaning(reply: &Reply) -> Option<Meaning> {
    const ACTIVE_TRANSACTION: &[u8] = b"25001";
    match reply {
        Reply::CommandComplete(body) => match body.tag().ok()?.split(' ').collect::<Vec<_>>()[..] {
            ["INSERT" | "UPDATE" | "DELETE" | "MERGE", .., rows] => rows.parse().ok().map(Meaning::Written),
            _ => None,
        },
        Reply::NoticeResponse(body) => {
            let code = body.fields().find(|field| Ok(field.type_() == b'C')).ok()??;
            (code.value_bytes() == ACTIVE_TRANSACTION).then_some(Meaning::NestedTransaction)
        }
        Reply::ErrorResponse(_) => Some(Meaning::Error),
        Reply::DataRow(_) => Some(Meaning::Row),
        Reply::NotificationResponse(_) => Some(Meaning::Push),
        Reply::ReadyForQuery(_) => Some(Meaning::Ready),
        _ => None,
    }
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
    fn calls_end_where_the_server_becomes_ready() {
        let calls = |kinds: &str| {
            let mut client = BytesMut::new();
            frontend::startup_message([("user", "ann")], &mut client).unwrap();
            client.extend(kinds.bytes().flat_map(|kind| message(kind, &[0; 8])));
            let ready = message(b'Z', b"I");
            let server = [ready.clone(), message(b'A', &[0; 6]), ready.clone(), ready];
            crate::calls(&client, &server.concat())
        };
        assert_eq!(calls("pBEHBESQ"), ["001111112", "0-12"]);
        assert_eq!(calls("QdcS")[0], "01112");
        assert_eq!(calls("BESdcSQ")[0], "01111112");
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
