//! [`Log`]: pairs the writes of clients and servers to requests and their replies.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Decoder, Messages};
use tumult_base::{Time, shortened};
use tumult_kernel::net::tcp::{StreamId, Write};

/// The writes of a client form one request if they lie within this time, and no reply separates them.
const BURST: Duration = Duration::from_micros(200);
/// Number of messages of a reply from which its further rows are left out.
const ROWS_MAX: usize = 16;
/// Maximum number of characters of a write in an unknown protocol.
const TEXT_MAX: usize = 1024;

/// A request with its reply. Both only grow, so a pattern that has matched it keeps doing so.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Exchange {
    /// The number of the process that has opened the connection.
    pub sender: u32,
    /// The number of its peer.
    pub receiver: u32,
    /// The index of the request before it on its connection.
    pub previous: Option<usize>,
    /// The time of its first write.
    pub sent: Time,
    /// The position, among all writes of the run, of the one that completes its first message.
    pub position: u64,
    /// Its messages in words; none if they are binary data.
    pub request: Vec<String>,
    /// Whether a decoder knows its protocol.
    pub is_decoded: bool,
    /// Whether it is a request of HTTP/1.1.
    pub is_http: bool,
    /// Number of its bytes.
    pub len: usize,
    /// Everything that the receiver has sent before the next request, except for notifications.
    pub reply: Option<Reply>,
}

/// The reply to a request.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Reply {
    /// The time of its first write.
    pub sent: Time,
    /// The position of that write among all of the run.
    pub position: u64,
    /// Number of its writes.
    pub writes: usize,
    /// Its messages in words.
    pub parts: Vec<String>,
}

impl Exchange {
    fn begun_by(write: &Write) -> Self {
        let [sender, receiver] = [write.from, write.to].map(|it| it.index() as u32);
        let is_http = first_line(&write.bytes).ends_with(b" HTTP/1.1\r");
        Self { sender, receiver, sent: write.at, is_http, ..Self::default() }
    }

    /// Returns the messages of the reply.
    pub fn reply_parts(&self) -> &[String] {
        self.reply.as_ref().map_or(&[], |it| &it.parts)
    }

    /// Returns the earlier requests of its connection among `all`, the latest first.
    pub fn earlier<'a>(&self, all: &'a [Self]) -> impl Iterator<Item = &'a Self> + use<'a> {
        std::iter::successors(self.previous, |index| all[*index].previous).map(|index| &all[index])
    }

    /// Returns whether Postgres says that the session is in a transaction afterwards.
    pub fn leaves_transaction_open(&self) -> bool {
        self.reply_parts().last().is_some_and(|it| it.starts_with("ReadyForQuery, in"))
    }
}

#[derive(Debug, Default)]
struct Connection {
    decoder: Decoder,
    /// The index of its latest request.
    latest: Option<usize>,
    /// A request whose first message is not complete yet.
    begun: Option<Exchange>,
}

/// The requests of a run.
#[derive(Debug, Default)]
pub(crate) struct Log {
    pub(crate) exchanges: Vec<Exchange>,
    /// The connection of each.
    pub(crate) streams: Vec<StreamId>,
    connections: BTreeMap<StreamId, Connection>,
    /// Number of all writes, and so the position of the next one.
    pub(crate) writes: u64,
}

impl Log {
    /// Adds a write, and returns the index of the exchange that it has changed.
    pub(crate) fn add(&mut self, write: &Write) -> Option<usize> {
        let mut connection = self.connections.remove(&write.client).unwrap_or_default();
        let changed = if write.is_from_client {
            self.add_to_request(&mut connection, write)
        } else {
            self.add_to_reply(&mut connection, write)
        };
        self.connections.insert(write.client, connection);
        self.writes += 1;
        changed
    }

    fn add_to_request(&mut self, connection: &mut Connection, write: &Write) -> Option<usize> {
        let decoded = connection.decoder.add([&write.bytes, &[]], false).map(|[messages, _]| texts(messages));
        let mut new = connection.begun.take().unwrap_or_else(|| Exchange::begun_by(write));
        new.len += write.bytes.len();
        let latest = connection.latest.map(|index| &mut self.exchanges[index]);
        // Bytes that stay without a description count as binary data, as after an upgrade to another protocol.
        let is_binary = write.at > new.sent + BURST || latest.as_ref().is_some_and(|it| it.request.is_empty());
        if decoded.as_ref().is_some_and(Vec::is_empty) && !is_binary {
            connection.begun = Some(new);
            return None;
        }
        new.is_decoded = decoded.is_some();
        let request = decoded.unwrap_or_else(|| Vec::from_iter(as_text(&write.bytes)));
        if let Some(latest) = latest.filter(|it| it.reply.is_none() && write.at <= it.sent + BURST) {
            latest.request.extend(request);
            latest.len += new.len;
        } else {
            let previous = connection.latest.replace(self.exchanges.len());
            self.exchanges.push(Exchange { previous, request, position: self.writes, ..new });
            self.streams.push(write.client);
        }
        connection.latest
    }

    fn add_to_reply(&mut self, connection: &mut Connection, write: &Write) -> Option<usize> {
        let decoded = connection.decoder.add([&[], &write.bytes], false);
        let mut parts = decoded.map(|[_, messages]| texts(messages)).unwrap_or_default();
        let exchange = &mut self.exchanges[connection.latest?];
        let is_push = |part: &String| part.starts_with("push ");
        if parts.is_empty() && exchange.reply.is_none() {
            parts.extend(as_text(first_line(&write.bytes)));
        } else if parts.iter().all(is_push) {
            return None;
        }
        let reply = exchange.reply.get_or_insert(Reply { sent: write.at, position: self.writes, ..Reply::default() });
        reply.writes += 1;
        for part in parts.into_iter().filter(|part| !is_push(part)) {
            if reply.parts.len() < ROWS_MAX || !["DataRow ", "Row "].iter().any(|row| part.starts_with(row)) {
                reply.parts.push(part);
            }
        }
        connection.latest
    }
}

fn first_line(bytes: &[u8]) -> &[u8] {
    bytes.split(|byte| *byte == b'\n').next().unwrap_or_default()
}

fn texts(messages: Messages) -> Vec<String> {
    messages.into_iter().map(|(_, text)| text).collect()
}

/// Returns bytes on one line, unless they are binary data.
fn as_text(bytes: &[u8]) -> Option<String> {
    let text = str::from_utf8(bytes).ok().filter(|it| it.chars().all(|c| c.is_whitespace() || !c.is_control()))?;
    Some(shortened(text, TEXT_MAX).split_whitespace().collect::<Vec<_>>().join(" "))
}
