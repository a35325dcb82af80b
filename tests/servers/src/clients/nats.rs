//! A client of NATS.

use std::io;

use super::{Connection, number};

/// A connection to one broker.
#[derive(Debug)]
pub struct Client(Connection);

impl Client {
    /// Connects to a broker, and subscribes to `subject`.
    pub fn subscribe(address: &str, subject: &str) -> io::Result<Self> {
        let mut connection = Connection::open(address)?;
        connection.send(format!("CONNECT {{\"verbose\":false}}\r\nSUB {subject} 1\r\nPING\r\n"))?;
        while connection.line()? != "PONG" {}
        Ok(Self(connection))
    }

    /// Publishes a message, whose answer goes to the subject `reply`.
    pub fn publish(&mut self, subject: &str, reply: &str, message: &str) -> io::Result<()> {
        self.0.send(format!("PUB {subject} {reply} {}\r\n{message}\r\n", message.len()))
    }

    /// Returns the next message of the subscription.
    pub fn receive(&mut self) -> io::Result<String> {
        loop {
            let line = self.0.line()?;
            match line.split(' ').collect::<Vec<_>>()[..] {
                ["MSG", .., len] => return self.0.block(number(len)),
                ["PING"] => self.0.send("PONG\r\n")?,
                ["-ERR", ..] => return Err(io::Error::other(line)),
                _ => {}
            }
        }
    }
}
