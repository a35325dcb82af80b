//! A client of PostgreSQL, for simple queries without a password.

use std::io;

use super::{Connection, number};
use crate::set::Set;

/// The table in which the client keeps a [`Set`].
pub const SCHEMA: &str = "CREATE TABLE elements (element bigint PRIMARY KEY)";

/// A session of the user `postgres` in the database `postgres`.
#[derive(Debug)]
pub struct Client(Connection);

impl Client {
    /// Runs SQL, and returns the first column of each row as text. `NULL` is the empty string.
    pub fn query(&mut self, sql: &str) -> io::Result<Vec<String>> {
        self.send(b"Q", &[sql.as_bytes(), b"\0"].concat())?;
        self.rows()
    }

    fn send(&mut self, tag: &[u8], body: &[u8]) -> io::Result<()> {
        self.0.send([tag, &(body.len() as u32 + 4).to_be_bytes(), body].concat())
    }

    /// Reads messages until the server is ready for the next query.
    fn rows(&mut self) -> io::Result<Vec<String>> {
        let length = |bytes: &[u8]| i32::from_be_bytes(bytes[..4].try_into().unwrap()).max(0) as usize;
        let (mut rows, mut error) = (vec![], None);
        loop {
            // After a fatal error, the server closes the connection.
            let header = self.0.bytes(5).map_err(|closed| error.take().unwrap_or(closed))?;
            let body = self.0.bytes(length(&header[1..]) - 4)?;
            match header[0] {
                b'D' => rows.push(String::from_utf8_lossy(&body[6..][..length(&body[2..])]).into_owned()),
                b'E' => {
                    let message = body.split(|byte| *byte == 0).find_map(|field| field.strip_prefix(b"M"));
                    error = Some(io::Error::other(String::from_utf8_lossy(message.unwrap_or_default())));
                }
                b'Z' => return error.map_or(Ok(rows), Err),
                _ => {}
            }
        }
    }
}

impl Set for Client {
    fn connect(address: &str) -> io::Result<Self> {
        let mut client = Self(Connection::open(address)?);
        client.send(b"", b"\0\x03\0\0user\0postgres\0\0")?;
        client.rows()?;
        Ok(client)
    }

    fn add(&mut self, element: u64) -> io::Result<()> {
        self.query(&format!("INSERT INTO elements VALUES ({element})")).map(drop)
    }

    fn read(&mut self) -> io::Result<Vec<u64>> {
        Ok(self.query("SELECT element FROM elements")?.iter().map(|text| number(text)).collect())
    }
}
