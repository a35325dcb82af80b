//! A client of Redis and Sentinel.

use std::io;

use super::{Connection, number};
use crate::set::Set;

/// A connection to Redis or Sentinel.
#[derive(Debug)]
pub struct Client(Connection);

impl Client {
    /// Sends a command, and returns all strings and numbers of its answer.
    pub fn call(&mut self, command: &str) -> io::Result<Vec<String>> {
        self.0.send(format!("{command}\r\n"))?;
        let (mut values, mut missing) = (vec![], 1);
        while missing > 0 {
            missing -= 1;
            match self.0.line()?.split_at(1) {
                ("-", error) => return Err(io::Error::other(error)),
                ("$" | "*", "-1") => {}
                ("$", len) => values.push(self.0.block(number(len))?),
                ("*", len) => missing += number::<usize>(len),
                (_, value) => values.push(value.to_owned()),
            }
        }
        Ok(values)
    }
}

impl Set for Client {
    fn connect(address: &str) -> io::Result<Self> {
        Connection::open(address).map(Self)
    }

    fn add(&mut self, element: u64) -> io::Result<()> {
        self.call(&format!("SADD elements {element}")).map(drop)
    }

    fn read(&mut self) -> io::Result<Vec<u64>> {
        Ok(self.call("SMEMBERS elements")?.iter().map(|text| number(text)).collect())
    }
}
