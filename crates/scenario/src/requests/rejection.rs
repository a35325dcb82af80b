//! [`Rejection`]: the errors after which a client should try again, for the requests that can really get them.

use super::Exchange;
use tumult_base::message::{Isolation, Meaning, Message, Session, Verb};
use tumult_kernel::world::World;

const UNAVAILABLE: &[u8] = b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
/// The fields of the error of Postgres.
const NOT_SERIALIZABLE: &[u8] =
    b"SERROR\0VERROR\0C40001\0Mcould not serialize access due to read/write dependencies among transactions\0\0";
/// The query that the server gets in place of a commit.
const ABORT: &str = "ABORT\0";
/// The type and the length of a message of Postgres.
const HEADER_LEN: usize = 5;

/// An error with which a request has no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rejection {
    /// The status 503 of HTTP/1.1, which any proxy or overloaded server can give.
    Unavailable,
    /// The error 40001 of Postgres, for the commit of a serializable transaction that has written.
    NotSerializable,
}

impl Rejection {
    /// Returns the error that one of `all` requests can get.
    ///
    /// # Errors
    /// Says why it can get none.
    pub fn of(exchange: &Exchange, all: &[Exchange]) -> Result<Self, &'static str> {
        if exchange.is_http {
            return Ok(Self::Unavailable);
        }
        let mut replies = exchange.earlier(all).flat_map(|earlier| earlier.reply_parts().iter().rev());
        let ready = replies.clone().find(|reply| reply.meaning == Meaning::Ready);
        let Some((ready, commit)) = ready.zip(commit(exchange)) else {
            return Err("only HTTP/1.1 and the commit of a serializable transaction of Postgres have such an error");
        };
        let is_write = |reply: &Message| matches!(reply.meaning, Meaning::Written(1..));
        let idle = replies.clone().find(|reply| reply.session == Some(Session::Idle)).and_then(|reply| reply.call);
        if ready.session != Some(Session::InTransaction) {
            Err("the transaction has failed or ended already")
        } else if isolation(exchange, all, idle) != Some(Isolation::Serializable) {
            Err("no statement has made the transaction serializable")
        } else if !replies.any(|reply| reply.call > idle && is_write(reply)) {
            Err("no statement of the transaction has reported changed rows")
        } else if len(commit) < HEADER_LEN + ABORT.len() {
            Err("`END` is not supported; write `COMMIT`")
        } else {
            Ok(Self::NotSerializable)
        }
    }

    /// Returns the name of the error.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Unavailable => "503 Service Unavailable",
            Self::NotSerializable => "serialization failure 40001",
        }
    }

    /// Answers a request with this error. Returns `false` if it has already arrived.
    pub(crate) fn apply(self, world: &mut World, exchange: &Exchange) -> bool {
        world.net.streams(&mut world.core, |tcp, core| match self {
            Self::Unavailable => tcp.answer_and_close(core, exchange.connection, UNAVAILABLE),
            Self::NotSerializable => {
                // The real server rolls the transaction back, and sends its pending notifications.
                let commit = commit(exchange).expect("the request can get this error");
                let abort = message(b'Q', format!("{ABORT:>0$}", len(commit) - HEADER_LEN).as_bytes());
                tcp.substitute(core, exchange.connection, &abort, [message(b'C', b"ROLLBACK\0"), failure(commit)])
            }
        })
    }
}

/// Returns the messages from a commit on, if that is the only operation of a request, and is complete: a `Query`, or a
/// `Bind` up to its `Sync`.
fn commit(exchange: &Exchange) -> Option<&[Message]> {
    let messages = &exchange.request[exchange.request.iter().position(|message| message.operation().is_some())?..];
    let is_complete = messages.iter().position(|message| message.ends_call) == Some(messages.len() - 1);
    let verbs = messages.iter().filter_map(|message| Some(message.operation()?.verb));
    (is_complete && verbs.eq([Verb::Commit])).then_some(messages)
}

/// Returns the level that statements have set for the transaction that has begun after the call `idle`.
fn isolation(exchange: &Exchange, all: &[Exchange], idle: Option<usize>) -> Option<Isolation> {
    let mut requests = exchange.earlier(all).flat_map(|earlier| earlier.request.iter().rev());
    requests.find_map(|request| match request.operation()?.verb {
        Verb::Begin(Some(level)) | Verb::Isolate(level) if request.call > idle => Some(level),
        Verb::IsolateSession(level) if request.call <= idle => Some(level),
        _ => None,
    })
}

/// Returns the messages with which Postgres refuses a commit.
fn failure(commit: &[Message]) -> Vec<u8> {
    let bound = (commit.len() > 1).then(|| message(b'2', b""));
    let described = commit.iter().filter(|part| part.meaning == Meaning::Description).map(|_| message(b'n', b""));
    bound.into_iter().chain(described).chain([message(b'E', NOT_SERIALIZABLE)]).flatten().collect()
}

fn len(messages: &[Message]) -> usize {
    messages.iter().map(|message| message.bytes.len()).sum()
}

fn message(kind: u8, body: &[u8]) -> Vec<u8> {
    [&[kind][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat()
}
