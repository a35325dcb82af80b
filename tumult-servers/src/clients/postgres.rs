//! A client of `PostgreSQL`, for simple queries.

use std::io;
use std::time::Duration;

use bytes::BytesMut;
use fallible_iterator::FallibleIterator as _;
use postgres_protocol::message::backend::{DataRowBody, ErrorResponseBody, Message};
use postgres_protocol::message::frontend;

use super::Error;
use super::stream::{Stream, malformed};

/// The codes of a serialization failure, a deadlock and a time-out of a lock.
const CONFLICTS: [&str; 3] = ["40001", "40P01", "55P03"];

/// A connection to the `postgres` database as the user `postgres`.
#[derive(Debug)]
pub struct PostgresClient(Stream);

impl PostgresClient {
    /// Connects to `host:port`. Every wait for the server times out after `timeout`.
    ///
    /// # Errors
    /// Returns an error if the server is unreachable, does not accept sessions yet, or asks for a password.
    pub fn connect(address: &str, timeout: Duration) -> Result<Self, Error> {
        Self::connect_with(address, &[("user", "postgres")], timeout)
    }

    /// Connects with the given session parameters, such as `user` and `database`.
    ///
    /// # Errors
    /// Returns the same errors as [`connect`](Self::connect).
    pub fn connect_with(address: &str, parameters: &[(&str, &str)], timeout: Duration) -> Result<Self, Error> {
        let (mut client, mut message) = (Self(Stream::connect(address, timeout)?), BytesMut::new());
        frontend::startup_message(parameters.iter().copied(), &mut message)?;
        client.exchange(&message).map_err(Error::before_commit)?;
        Ok(client)
    }

    /// Runs SQL, and returns the columns of each row as text. `NULL` is the empty string.
    ///
    /// # Errors
    /// Returns [`Error::Aborted`] after a conflict with another transaction; an open transaction then needs `ROLLBACK`.
    /// Other server and connection errors are [`Error::Unknown`].
    pub fn query(&mut self, sql: &str) -> Result<Vec<Vec<String>>, Error> {
        let mut message = BytesMut::new();
        frontend::query(sql, &mut message)?;
        self.exchange(&message)
    }

    /// Sends a message, and receives messages until the server is ready for the next query.
    fn exchange(&mut self, message: &[u8]) -> Result<Vec<Vec<String>>, Error> {
        let invalid = |error| malformed("PostgreSQL", error);
        self.0.send(message)?;
        let (mut rows, mut error) = (vec![], None);
        loop {
            // After a fatal error, the server closes the connection.
            let message = self.0.receive(|bytes| Message::parse(bytes).map_err(invalid));
            match message
                .map_err(|closed| error.take().filter(|it| matches!(it, Error::Unknown(_))).unwrap_or(closed))?
            {
                Message::DataRow(row) => rows.push(columns(&row).map_err(invalid)?),
                Message::ErrorResponse(response) => error = Some(error_of(&response).map_err(invalid)?),
                Message::ReadyForQuery(_) => return error.map_or(Ok(rows), Err),
                Message::AuthenticationCleartextPassword
                | Message::AuthenticationMd5Password(_)
                | Message::AuthenticationSasl(_) => {
                    let reason =
                        "the server asks for a password: allow the user `postgres` with `trust` in pg_hba.conf";
                    return Err(Error::Unexpected(reason.into()));
                }
                _ => {}
            }
        }
    }
}

fn columns(row: &DataRowBody) -> io::Result<Vec<String>> {
    row.ranges().map(|range| Ok(String::from_utf8_lossy(&row.buffer()[range.unwrap_or(0..0)]).into_owned())).collect()
}

fn error_of(response: &ErrorResponseBody) -> io::Result<Error> {
    let field = |kind| {
        let field = response.fields().find(|field| Ok(field.type_() == kind))?;
        io::Result::Ok(field.map(|field| String::from_utf8_lossy(field.value_bytes()).into_owned()).unwrap_or_default())
    };
    let (code, message) = (field(b'C')?, field(b'M')?);
    Ok(if CONFLICTS.contains(&code.as_str()) { Error::Aborted(message) } else { Error::Unknown(message) })
}
