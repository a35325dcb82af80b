//! The errors of clients, by their meaning for a history.

use std::str::FromStr;
use std::{fmt, io};

/// Why an operation did not get a valid reply, and whether it may have had an effect.
///
/// If in doubt, return [`Unknown`](Self::Unknown), as the conversion from [`io::Error`] does. A checker raises a false
/// alarm if an operation takes effect after it was reported as aborted or refused.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Error {
    /// The operation had no effect and the connection is still usable, as after a transaction conflict.
    Aborted(String),
    /// The operation had no effect, and the client must reconnect, as after a write to a replica.
    Refused(String),
    /// The operation may have taken effect, or may still do so, as after a timeout. The client must reconnect.
    Unknown(String),
    /// No fault explains the reply, such as a string in place of a number. A workload fails the run.
    Unexpected(String),
    /// The operation may have taken effect, and the client must connect to another server, as after an HTTP redirect.
    Redirected(String),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Aborted(reason)
        | Self::Refused(reason)
        | Self::Unknown(reason)
        | Self::Unexpected(reason)
        | Self::Redirected(reason)) = self;
        f.write_str(reason)
    }
}

impl std::error::Error for Error {}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        Self::Unknown(match error.kind() {
            // A socket reports the end of its time-out as `EAGAIN`.
            io::ErrorKind::WouldBlock => "timed out".into(),
            _ => error.to_string(),
        })
    }
}

/// Returns the error for an operation that has not sent its commit, and so has no effect.
pub fn before_commit(error: Error) -> Error {
    match error {
        Error::Unknown(reason) => Error::Refused(reason),
        certain => certain,
    }
}

/// Parses a number of an answer.
///
/// # Errors
/// Fails if the text is no such number.
pub fn number<T: FromStr>(text: &str) -> Result<T, Error> {
    text.parse().map_err(|_| Error::Unexpected(format!("the server answered {text:?} instead of a number")))
}
