//! [`Rejection`]: the errors after which a client should try again, for the requests that can really get them.

use super::Exchange;
use super::pattern::has_words;
use tumult_kernel::net::tcp::StreamId;
use tumult_kernel::world::World;

const UNAVAILABLE: &[u8] = b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
/// The fields of the error of Postgres, and the message that follows it outside a transaction.
const NOT_SERIALIZABLE: &[u8] =
    b"SERROR\0VERROR\0C40001\0Mcould not serialize access due to read/write dependencies among transactions\0\0";
const READY: &[u8] = b"Z\0\0\0\x05I";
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
    pub fn of(exchange: &Exchange, all: &[Exchange]) -> Option<Self> {
        if exchange.is_http {
            return Some(Self::Unavailable);
        }
        let [request] = &exchange.request[..] else { return None };
        let transaction = || exchange.earlier(all).take_while(|it| it.leaves_transaction_open());
        let writes = |it: &Exchange| {
            ["INSERT", "UPDATE", "DELETE"]
                .iter()
                .any(|verb| has_words(&format!("CommandComplete {verb}"), it.reply_parts()))
        };
        let can_fail = request.trim_end_matches(';').eq_ignore_ascii_case("Query COMMIT")
            && transaction().any(|it| has_words("ISOLATION LEVEL SERIALIZABLE", &it.request))
            && transaction().any(writes);
        can_fail.then_some(Self::NotSerializable)
    }

    /// Returns the name of the error.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Unavailable => "503 Service Unavailable",
            Self::NotSerializable => "serialization failure 40001",
        }
    }

    /// Answers the request of a `client` with this error. Returns `false` if it has already arrived.
    pub(crate) fn apply(self, world: &mut World, client: StreamId, exchange: &Exchange) -> bool {
        world.net.streams(&mut world.core, |tcp, core| match self {
            Self::Unavailable => tcp.answer_and_close(core, client, UNAVAILABLE),
            Self::NotSerializable => {
                // The real server rolls the transaction back.
                let abort = format!("{:1$}\0", "ABORT", exchange.len - HEADER_LEN - 1);
                let len = (NOT_SERIALIZABLE.len() as u32 + 4).to_be_bytes();
                tcp.substitute(core, client, abort.as_bytes(), [b"E", &len[..], NOT_SERIALIZABLE, READY].concat())
            }
        })
    }
}
