//! A client of `PostgreSQL`, for simple queries.

use std::io;
use std::time::Duration;

use bytes::BytesMut;
use fallible_iterator::FallibleIterator as _;
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{ChannelBinding, SCRAM_SHA_256, ScramSha256};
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

    /// Connects with the given session parameters, such as `user`, `password` and `database`.
    ///
    /// # Errors
    /// Returns the same errors as [`connect`](Self::connect).
    pub fn connect_with(address: &str, parameters: &[(&str, &str)], timeout: Duration) -> Result<Self, Error> {
        let (mut client, mut message) = (Self(Stream::connect(address, timeout)?), BytesMut::new());
        let value = |name: &str| parameters.iter().find(|(key, _)| *key == name).map(|(_, value)| value.as_bytes());
        let login =
            Authentication { user: value("user").unwrap_or_default(), password: value("password"), scram: None };
        frontend::startup_message(parameters.iter().copied().filter(|(key, _)| *key != "password"), &mut message)?;
        client.exchange(&message, login).map_err(super::before_commit)?;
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
        self.exchange(&message, Authentication::default())
    }

    /// Sends a message, and receives messages until the server is ready for the next query.
    fn exchange(&mut self, message: &[u8], mut login: Authentication<'_>) -> Result<Vec<Vec<String>>, Error> {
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
                other => login.answer(&other)?.iter().try_for_each(|answer| self.0.send(answer))?,
            }
        }
    }
}

/// The state of an authentication.
#[derive(Default)]
struct Authentication<'a> {
    user: &'a [u8],
    password: Option<&'a [u8]>,
    scram: Option<ScramSha256>,
}

impl Authentication<'_> {
    /// Returns the answer to a message, if that is a request for the password.
    fn answer(&mut self, request: &Message) -> Result<Option<BytesMut>, Error> {
        let reason = "the server asks for a password: allow the user `postgres` with `trust` in pg_hba.conf";
        let (password, mut answer) =
            (|| self.password.ok_or_else(|| Error::Unexpected(reason.into())), BytesMut::new());
        match (request, &mut self.scram) {
            (Message::AuthenticationCleartextPassword, _) => frontend::password_message(password()?, &mut answer)?,
            (Message::AuthenticationMd5Password(body), _) => {
                frontend::password_message(md5_hash(self.user, password()?, body.salt()).as_bytes(), &mut answer)?;
            }
            (Message::AuthenticationSasl(_), scram) => {
                let scram = scram.insert(ScramSha256::new(password()?, ChannelBinding::unsupported()));
                frontend::sasl_initial_response(SCRAM_SHA_256, scram.message(), &mut answer)?;
            }
            (Message::AuthenticationSaslContinue(body), Some(scram)) => {
                scram.update(body.data())?;
                frontend::sasl_response(scram.message(), &mut answer)?;
            }
            _ => return Ok(None),
        }
        Ok(Some(answer))
    }
}

fn columns(row: &DataRowBody) -> io::Result<Vec<String>> {
    row.ranges().map(|range| Ok(String::from_utf8_lossy(&row.buffer()[range.unwrap_or(0..0)]).into_owned())).collect()
}

fn error_of(response: &ErrorResponseBody) -> io::Result<Error> {
    let field = |kind| {
        let field = response.fields().find(|field| Ok(field.type_() == kind))?;
        io::Result::Ok(field.map_or_default(|field| String::from_utf8_lossy(field.value_bytes()).into_owned()))
    };
    let (code, message) = (field(b'C')?, field(b'M')?);
    Ok(if CONFLICTS.contains(&code.as_str()) { Error::Aborted(message) } else { Error::Unknown(message) })
}
