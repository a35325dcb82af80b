//! A client of etcd's JSON gateway.

use std::io;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};

use super::{Connection, number};
use crate::set::Set;

/// A connection to one member.
#[derive(Debug)]
pub struct Client(Connection);

impl Client {
    /// Calls a method such as `kv/put`.
    pub fn call(&mut self, method: &str, request: &Value) -> io::Result<Value> {
        let body = request.to_string();
        // In HTTP 1.0, no answer has chunks. The server closes the connection after a long one instead.
        let head = format!("POST /v3/{method} HTTP/1.0\r\nConnection: keep-alive\r\nContent-Length: {}", body.len());
        self.0.send(format!("{head}\r\n\r\n{body}"))?;
        let status = self.0.line()?;
        while !self.0.line()?.is_empty() {}
        let answer: Value = serde_json::Deserializer::from_reader(&mut self.0.0)
            .into_iter()
            .next()
            .ok_or(io::ErrorKind::UnexpectedEof)??;
        if status.ends_with("200 OK") { Ok(answer) } else { Err(io::Error::other(format!("{status}: {answer}"))) }
    }
}

impl Set for Client {
    fn connect(address: &str) -> io::Result<Self> {
        Connection::open(address).map(Self)
    }

    fn add(&mut self, element: u64) -> io::Result<()> {
        self.call("kv/put", &json!({ "key": BASE64_STANDARD.encode(element.to_string()) })).map(drop)
    }

    fn read(&mut self) -> io::Result<Vec<u64>> {
        // All keys that begin with a digit.
        let range = json!({ "key": BASE64_STANDARD.encode("0"), "range_end": BASE64_STANDARD.encode(":") });
        let answer = self.call("kv/range", &range)?;
        let key = |pair: &Value| BASE64_STANDARD.decode(pair["key"].as_str().unwrap()).unwrap();
        let pairs = answer["kvs"].as_array().into_iter().flatten();
        Ok(pairs.map(|pair| number(&String::from_utf8_lossy(&key(pair)))).collect())
    }
}
