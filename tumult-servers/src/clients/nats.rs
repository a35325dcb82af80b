//! A client of NATS. The maintained library needs tokio and TLS, and the protocol has only a few kinds of lines.

use std::collections::VecDeque;
use std::time::Duration;

use serde_json::Value;

use super::stream::{Stream, malformed};
use super::{Error, before_commit, number};

/// The status of the answer to a request that no subscriber has received.
const NO_RESPONDERS: u16 = 503;

/// A connection to one broker.
#[derive(Debug)]
pub struct NatsClient {
    stream: Stream,
    /// The prefix of the subjects for answers, which no other connection has.
    inbox: String,
    subscriptions: u64,
    /// The messages that have arrived and were not returned yet, each with the number of its subscription.
    messages: VecDeque<(u64, NatsMessage)>,
}

/// A message that a [`NatsClient`] has received.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NatsMessage {
    /// The message body.
    pub payload: String,
    /// The subject for a reply or an acknowledgement.
    pub reply: Option<String>,
    /// The status code of a message from the broker itself, such as 404 if a consumer has no messages.
    pub status: Option<u16>,
}

impl NatsClient {
    /// Connects to `host:port`. Every wait for the broker times out after `timeout`.
    ///
    /// # Errors
    /// Returns an error if the broker is unreachable.
    pub fn connect(address: &str, timeout: Duration) -> Result<Self, Error> {
        let stream = Stream::connect(address, timeout)?;
        let mut client = Self { stream, inbox: String::new(), subscriptions: 0, messages: VecDeque::new() };
        let line = client.line().map_err(before_commit)?;
        let info = line.strip_prefix("INFO ").and_then(|info| serde_json::from_str::<Value>(info).ok());
        let info = info.ok_or_else(|| malformed("NATS", format_args!("it begins with {line:?}")))?;
        // A broker draws a new ID at each start. Its end suffices, and keeps the lines of reports short.
        let broker = info["server_id"].as_str().unwrap_or_default();
        client.inbox = format!("_INBOX.{}.{}", &broker[broker.len().saturating_sub(8)..], info["client_id"]);
        let options = r#"{"verbose":false,"headers":true,"no_responders":true}"#;
        client.stream.send(format!("CONNECT {options}\r\n").as_bytes()).map_err(before_commit)?;
        Ok(client)
    }

    /// Subscribes to `subject`, and waits until the broker has registered the subscription.
    ///
    /// # Errors
    /// Returns [`Error::Unknown`] on a broker or connection error.
    pub fn subscribe(&mut self, subject: &str) -> Result<(), Error> {
        self.subscriptions += 1;
        self.stream.send(format!("SUB {subject} {}\r\nPING\r\n", self.subscriptions).as_bytes())?;
        while self.handle_line()? != "PONG" {}
        Ok(())
    }

    /// Publishes a message without waiting for a reply.
    ///
    /// # Errors
    /// Returns [`Error::Unknown`] if the connection is broken.
    pub fn publish(&mut self, subject: &str, payload: &str) -> Result<(), Error> {
        self.stream.send(format!("PUB {subject} {}\r\n{payload}\r\n", payload.len()).as_bytes())
    }

    /// Returns the next message from any subscription.
    ///
    /// # Errors
    /// Returns [`Error::Unknown`] on a broker or connection error.
    pub fn receive(&mut self) -> Result<NatsMessage, Error> {
        self.receive_for(|_| true)
    }

    /// Publishes a message, and returns the first reply.
    ///
    /// # Errors
    /// Returns [`Error::Unknown`] if the subject has no subscriber, or on a broker or connection error.
    pub fn request(&mut self, subject: &str, payload: &str) -> Result<NatsMessage, Error> {
        self.subscriptions += 1;
        let (id, len) = (self.subscriptions, payload.len());
        let reply = format!("{}.{id}", self.inbox);
        let lines = format!("SUB {reply} {id}\r\nUNSUB {id} 1\r\nPUB {subject} {reply} {len}\r\n{payload}\r\n");
        self.stream.send(lines.as_bytes())?;
        match self.receive_for(|subscription| subscription == id)? {
            NatsMessage { status: Some(NO_RESPONDERS), .. } => {
                Err(Error::Unknown(format!("no responders for {subject}")))
            }
            answer => Ok(answer),
        }
    }

    fn receive_for(&mut self, is_wanted: impl Fn(u64) -> bool) -> Result<NatsMessage, Error> {
        loop {
            let position = self.messages.iter().position(|(subscription, _)| is_wanted(*subscription));
            if let Some((_, message)) = position.and_then(|position| self.messages.remove(position)) {
                return Ok(message);
            }
            self.handle_line()?;
        }
    }

    /// Receives a line and returns it. Answers a ping, and keeps a message.
    fn handle_line(&mut self) -> Result<String, Error> {
        let line = self.line()?;
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["MSG", _, id, ref reply @ .., len] => self.keep_message(number(id)?, reply, 0, number(len)?)?,
            ["HMSG", _, id, ref reply @ .., head, len] => {
                self.keep_message(number(id)?, reply, number(head)?, number(len)?)?;
            }
            ["PING"] => self.stream.send(b"PONG\r\n")?,
            ["-ERR", ..] => return Err(Error::Unknown(line)),
            _ => {}
        }
        Ok(line)
    }

    /// Receives a message of `len` bytes, of which the first `head_len` are headers.
    fn keep_message(&mut self, subscription: u64, reply: &[&str], head_len: usize, len: usize) -> Result<(), Error> {
        let bytes = self.stream.receive(|bytes| Ok((bytes.len() >= len + 2).then(|| bytes.split_to(len + 2))))?;
        let (head, payload) = bytes[..len].split_at(head_len.min(len));
        let head = String::from_utf8_lossy(head);
        let status = head.lines().next().and_then(|line| line.split(' ').nth(1)?.parse().ok());
        let (payload, reply) = (String::from_utf8_lossy(payload).into_owned(), reply.first().map(|&it| it.into()));
        self.messages.push_back((subscription, NatsMessage { payload, reply, status }));
        Ok(())
    }

    fn line(&mut self) -> Result<String, Error> {
        let line = self.stream.receive(|bytes| {
            let end = bytes.iter().position(|byte| *byte == b'\n');
            Ok(end.map(|end| bytes.split_to(end + 1)))
        })?;
        Ok(String::from_utf8_lossy(&line).trim_end().to_owned())
    }
}
