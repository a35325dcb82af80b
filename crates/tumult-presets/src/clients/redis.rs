//! A client of Redis and Sentinel.

use std::time::Duration;

use bytes::Buf as _;
use redis_protocol::resp2::decode::decode;
use redis_protocol::resp2::encode::encode;
use redis_protocol::resp2::types::{OwnedFrame, Resp2Frame as _};
use serde_json::Value;

use super::Error;
use super::stream::{Stream, malformed};

/// The errors with which Redis rejects a command before it runs.
const REFUSALS: [&str; 10] = [
    "ASK",
    "CLUSTERDOWN",
    "EXECABORT",
    "LOADING",
    "MASTERDOWN",
    "MISCONF",
    "MOVED",
    "NOREPLICAS",
    "READONLY",
    "TRYAGAIN",
];

/// A connection to Redis or Sentinel.
#[derive(Debug)]
pub struct RedisClient(Stream);

impl RedisClient {
    /// Connects to `host:port`. Every wait for the server times out after `timeout`.
    ///
    /// # Errors
    /// Returns an error if the server is unreachable.
    pub fn connect(address: &str, timeout: Duration) -> Result<Self, Error> {
        Stream::connect(address, timeout).map(Self)
    }

    /// Connects with a `password`, which can follow a user, and is written as in a configuration file.
    pub(crate) fn log_in(address: &str, password: Option<&str>, timeout: Duration) -> Result<Self, Error> {
        let mut client = Self::connect(address, timeout)?;
        password.iter().try_for_each(|password| client.call_inline(&format!("AUTH {password}")).map(drop))?;
        Ok(client)
    }

    /// Sends a command such as `["SET", "key", "1"]`, and returns its reply: a string, a number, an array or `null`.
    ///
    /// # Errors
    /// Returns [`Error::Refused`] if the server currently rejects such commands, as a replica does for writes, or
    /// a cluster node for another node's keys. Other server and connection errors are [`Error::Unknown`].
    pub fn call(&mut self, command: impl IntoIterator<Item = impl AsRef<str>>) -> Result<Value, Error> {
        let words = command.into_iter().map(|word| OwnedFrame::BulkString(word.as_ref().into()));
        let command = OwnedFrame::Array(words.collect());
        let mut bytes = vec![0; command.encode_len(false)];
        encode(&mut bytes, &command, false).expect("the buffer has the length of the command");
        self.exchange(&bytes)
    }

    /// Sends a command as one line, whose arguments are quoted as in a configuration file.
    pub(crate) fn call_inline(&mut self, line: &str) -> Result<Value, Error> {
        self.exchange(format!("{line}\r\n").as_bytes())
    }

    fn exchange(&mut self, request: &[u8]) -> Result<Value, Error> {
        self.0.send(request)?;
        let answer = self.0.receive(|bytes| {
            let Some((frame, len)) = decode(bytes).map_err(|error| malformed("Redis", error))? else { return Ok(None) };
            bytes.advance(len);
            Ok(Some(frame))
        })?;
        match answer {
            OwnedFrame::Error(error) if REFUSALS.iter().any(|code| error.starts_with(code)) => {
                Err(Error::Refused(error))
            }
            answer => value(answer),
        }
    }
}

/// Converts an answer. An error within the answer of a transaction does not undo its other commands.
fn value(frame: OwnedFrame) -> Result<Value, Error> {
    match frame {
        OwnedFrame::SimpleString(text) | OwnedFrame::BulkString(text) => Ok(String::from_utf8_lossy(&text).into()),
        OwnedFrame::Integer(number) => Ok(number.into()),
        OwnedFrame::Array(frames) => frames.into_iter().map(value).collect(),
        OwnedFrame::Null => Ok(Value::Null),
        OwnedFrame::Error(error) => Err(Error::Unknown(error)),
    }
}
