//! [`Log`]: pairs the writes of clients and servers to requests and their replies.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Decoder, Pairing, accesses};
use tumult_base::message::{Meaning, Message, Operation, Session};
use tumult_base::{Time, VecMap, VecSet, shortened};
use tumult_kernel::net::tcp::{Access, StreamId, Tapped, Write};

/// The writes of a client form one request if they lie within this time, and no reply separates them.
const BURST: Duration = Duration::from_micros(200);
/// Number of messages of a reply from which its further rows are left out.
const ROWS_MAX: usize = 16;
/// Maximum number of characters of a write in an unknown protocol.
const TEXT_MAX: usize = 1024;

/// The messages that a client sends at once, with their replies. Both only grow, so a pattern that has matched it keeps doing so.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Exchange {
    /// The number of the process that has opened the connection.
    pub sender: u32,
    /// The number of its peer.
    pub receiver: u32,
    /// The port of that peer.
    pub port: u16,
    /// Its connection.
    pub connection: StreamId,
    /// The index of the request before it on its connection.
    pub previous: Option<usize>,
    /// The time of its first write.
    pub sent: Time,
    /// The position, among all writes of the run, of the one that completes its first message.
    pub position: u64,
    /// Its messages; none if they are binary data.
    pub request: Vec<Message>,
    /// Whether a decoder knows its protocol.
    pub is_decoded: bool,
    /// Whether it is a request of HTTP/1.1.
    pub is_http: bool,
    /// Whether tumult has kept it from arriving, because the pass of its flow must end.
    pub is_stopped: bool,
    /// Number of its bytes.
    pub len: usize,
    /// These bytes, if a race or a flow can copy the request.
    pub bytes: Vec<u8>,
    /// The messages that [answer](Pairing) these.
    pub reply: Option<Reply>,
    /// Set if it stands for the use of a file. It then has no connection.
    pub access: Option<Access>,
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
    /// The time of its last write.
    pub ended: Time,
    /// Its messages.
    pub parts: Vec<Message>,
    /// Its bytes, if those of the request are kept.
    pub bytes: Vec<u8>,
}

/// The sender and the destination of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Route {
    /// The number of the process that opens the connection.
    pub sender: u32,
    /// The number of its peer.
    pub receiver: u32,
    /// The port of that peer.
    pub port: u16,
}

impl Exchange {
    /// Returns the end of its reply, or the time at which it was sent if it has none.
    pub fn ended(&self) -> Time {
        self.reply.as_ref().map_or(self.sent, |reply| reply.ended)
    }

    fn begun_by(write: &Write) -> Self {
        let [sender, receiver] = [write.from, write.to].map(|it| it.index() as u32);
        let is_http = first_line(&write.bytes).ends_with(b" HTTP/1.1\r");
        Self {
            sender,
            receiver,
            port: write.port,
            connection: write.client,
            sent: write.at,
            is_http,
            ..Self::default()
        }
    }

    /// Returns the ID of the process that uses a file, within its machine.
    pub fn pid(&self) -> Option<i32> {
        self.access.as_ref().map(|access| access.pid)
    }

    /// Returns its route.
    pub const fn route(&self) -> Route {
        Route { sender: self.sender, receiver: self.receiver, port: self.port }
    }

    /// Returns the messages of the reply.
    pub fn reply_parts(&self) -> &[Message] {
        self.reply.as_ref().map_or(&[], |it| &it.parts)
    }

    /// Returns the earlier requests of its connection among `all`, the latest first.
    pub fn earlier<'a>(&self, all: &'a [Self]) -> impl Iterator<Item = &'a Self> + Clone + use<'a> {
        std::iter::successors(self.previous, |index| all[*index].previous).map(|index| &all[index])
    }

    /// Returns the operations of the request.
    pub fn operations(&self) -> impl Iterator<Item = &Operation> {
        self.request.iter().filter_map(Message::operation)
    }

    /// Returns whether Postgres says that the session is in a transaction afterwards.
    pub fn leaves_transaction_open(&self) -> bool {
        self.reply_parts().last().is_some_and(|it| it.meaning == Meaning::Ready && it.session != Some(Session::Idle))
    }
}

#[derive(Debug, Default)]
struct Connection {
    decoder: Decoder,
    pairing: Pairing,
    /// Whether it has begun a request of HTTP/1.1.
    is_http: bool,
    /// A request whose first message is not complete yet.
    begun: Option<Exchange>,
}

/// The requests of a run.
#[derive(Debug, Default)]
pub(crate) struct Log {
    pub(crate) exchanges: Vec<Exchange>,
    connections: BTreeMap<StreamId, Connection>,
    /// Number of all writes, and so the position of the next one.
    pub(crate) writes: u64,
    /// The routes whose bytes are kept.
    pub(crate) kept: VecSet<Route>,
    /// The processes all of whose routes count among them.
    pub(crate) kept_senders: VecSet<u32>,
}

impl Log {
    /// Adds what the tap has seen, and returns the indexes of the exchanges that this has changed.
    pub(crate) fn add(&mut self, tapped: Tapped) -> Vec<usize> {
        let changed = match tapped {
            Tapped::Write(write) => self.add_write(&write),
            Tapped::Access(machine, at, access) => {
                self.exchanges.push(accesses::exchange(machine, at, self.writes, access));
                vec![self.exchanges.len() - 1]
            }
        };
        self.writes += 1;
        changed
    }

    fn add_write(&mut self, write: &Write) -> Vec<usize> {
        let mut connection = self.connections.remove(&write.client).unwrap_or_default();
        let changed = if write.is_from_client {
            Vec::from_iter(self.add_to_request(&mut connection, write))
        } else {
            self.add_to_reply(&mut connection, write)
        };
        self.connections.insert(write.client, connection);
        changed
    }

    fn add_to_request(&mut self, connection: &mut Connection, write: &Write) -> Option<usize> {
        let decoded = connection.decoder.add([&write.bytes, &[]], false).map(|[messages, _]| messages);
        let mut new = connection.begun.take().unwrap_or_else(|| Exchange::begun_by(write));
        new.len += write.bytes.len();
        let is_kept = self.kept.contains(&new.route()) || self.kept_senders.contains(&new.sender);
        if is_kept {
            new.bytes.extend(&write.bytes);
        }
        connection.is_http |= new.is_http;
        let previous = connection.pairing.latest();
        let latest = previous.map(|index| &mut self.exchanges[index]);
        // Bytes that stay without a description count as binary data, as after an upgrade to another protocol.
        let is_binary = write.at > new.sent + BURST || latest.as_ref().is_some_and(|it| it.request.is_empty());
        // A race copies an upload whole, however long it takes.
        if decoded.as_ref().is_some_and(Vec::is_empty) && (!is_binary || is_kept && new.is_http) {
            connection.begun = Some(new);
            return None;
        }
        new.is_decoded = decoded.is_some();
        let request = decoded.unwrap_or_else(|| Vec::from_iter(as_text(&write.bytes)));
        let is_in_burst = latest.is_some_and(|it| it.reply.is_none() && write.at <= it.sent + BURST);
        let index = previous.filter(|_| is_in_burst).unwrap_or(self.exchanges.len());
        if is_in_burst {
            self.exchanges[index].len += new.len;
            self.exchanges[index].bytes.extend(new.bytes);
        } else {
            self.exchanges.push(Exchange { previous, position: self.writes, ..new });
        }
        connection.extend(index, &mut self.exchanges[index], request);
        Some(index)
    }

    fn add_to_reply(&mut self, connection: &mut Connection, write: &Write) -> Vec<usize> {
        let [requests, replies] = connection.decoder.add([&[], &write.bytes], false).unwrap_or_default();
        let Some(latest) = connection.pairing.latest() else { return vec![] };
        let exchange = &mut self.exchanges[latest];
        // Some requests can be decoded only once the server has answered.
        if !requests.is_empty() {
            if !std::mem::replace(&mut exchange.is_decoded, true) {
                exchange.request.clear();
            }
            connection.extend(latest, exchange, requests);
        }
        let mut changed = VecMap::<usize, Vec<Message>>::new();
        // In a pipeline, an incomplete message may answer an earlier request.
        let waits = |it: &Exchange| it.reply.is_none() && it.operations().next().is_some();
        let exchange = &self.exchanges[latest];
        if replies.is_empty() && exchange.reply.is_none() && !exchange.earlier(&self.exchanges).take(1).any(waits) {
            changed.insert(latest, Vec::from_iter(as_text(first_line(&write.bytes))));
        }
        for message in replies {
            if let Some(index) = connection.pairing.request_of(&message) {
                changed.get_or_default(index).push(message);
            }
        }
        let indexes = changed.keys().copied().collect();
        for (index, parts) in changed {
            let first = Reply { sent: write.at, position: self.writes, ..Reply::default() };
            self.exchanges[index].reply.get_or_insert(first).add(write.at, parts);
        }
        if let Exchange { bytes, reply: Some(reply), .. } = &mut self.exchanges[latest]
            && !bytes.is_empty()
        {
            reply.bytes.extend(&write.bytes);
        }
        indexes
    }
}

impl Connection {
    /// Adds messages to the request with this `index`.
    fn extend(&mut self, index: usize, exchange: &mut Exchange, messages: Vec<Message>) {
        // A long upload is complete only in a later exchange than its first line.
        exchange.is_http |= self.is_http && messages.iter().any(|message| message.call.is_some());
        self.pairing.add(index, &messages);
        exchange.request.extend(messages);
    }
}

impl Reply {
    fn add(&mut self, at: Time, parts: Vec<Message>) {
        (self.writes, self.ended) = (self.writes + 1, at);
        for part in parts {
            if self.parts.len() < ROWS_MAX || part.meaning != Meaning::Row {
                self.parts.push(part);
            }
        }
    }
}

fn first_line(bytes: &[u8]) -> &[u8] {
    bytes.split(|byte| *byte == b'\n').next().unwrap_or_default()
}

/// Returns bytes on one line, unless they are binary data.
fn as_text(bytes: &[u8]) -> Option<Message> {
    let text = str::from_utf8(bytes).ok().filter(|it| it.chars().all(|c| c.is_whitespace() || !c.is_control()))?;
    let line = shortened(text, TEXT_MAX).split_whitespace().collect::<Vec<_>>().join(" ");
    let mut headers = text.lines().take_while(|line| !line.is_empty()).filter_map(|line| line.split_once(':'));
    let key = headers.find(|(name, _)| name.to_ascii_lowercase().contains("idempotency"));
    let idempotency_key = key.map(|(_, value)| value.trim().into());
    Some(Message { idempotency_key, ..Message::new(bytes.len(), line, Meaning::Other) })
}
