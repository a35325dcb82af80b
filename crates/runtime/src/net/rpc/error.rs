//! Errors of RPC calls.

use std::fmt;
use std::io;
use std::time::Duration;

/// The reason why a call returned no reply.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RpcError {
    /// No reply came in time: the request was lost, or is not served yet, or was served and the reply was lost.
    Timeout {
        /// The deadline.
        after: Duration,
    },
    /// The client's socket is closed because its process has ended; nothing was sent.
    Closed,
    /// The reply is not of the expected type.
    Decode,
    /// The request could not be encoded; nothing was sent.
    Encode(String),
    /// The server's address is not reachable; nothing was sent.
    Unreachable,
}

impl RpcError {
    /// Returns whether no reply came in time. The request may have been served.
    pub fn is_timeout(&self) -> bool {
        matches!(self, Self::Timeout { .. })
    }
    /// Returns whether the client's socket is closed.
    pub fn is_closed(&self) -> bool {
        *self == Self::Closed
    }
    /// Returns whether the reply was not of the expected type. The request was served.
    pub fn is_decode(&self) -> bool {
        *self == Self::Decode
    }
    /// Returns whether nothing was sent, so the request was certainly not served.
    pub fn is_unsent(&self) -> bool {
        matches!(self, Self::Closed | Self::Encode(_) | Self::Unreachable)
    }

    pub(super) fn of_send(error: &io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::InvalidInput => Self::Encode(error.to_string()),
            io::ErrorKind::NotConnected => Self::Closed,
            _ => Self::Unreachable,
        }
    }
}

impl fmt::Display for RpcError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Timeout { after } => write!(f, "failed to get a reply within {after:?}"),
            Self::Closed => f.write_str("failed to call: the client's process has ended"),
            Self::Decode => f.write_str("failed to decode the reply: it is not of the expected type"),
            Self::Encode(why) => f.write_str(why),
            Self::Unreachable => f.write_str("failed to call: the server's address is not in the simulation"),
        }
    }
}

impl std::error::Error for RpcError {}

impl From<RpcError> for io::Error {
    fn from(error: RpcError) -> Self {
        let kind = match error {
            RpcError::Timeout { .. } => io::ErrorKind::TimedOut,
            RpcError::Closed => io::ErrorKind::NotConnected,
            RpcError::Decode => io::ErrorKind::InvalidData,
            RpcError::Encode(_) => io::ErrorKind::InvalidInput,
            RpcError::Unreachable => io::ErrorKind::NetworkUnreachable,
        };
        Self::new(kind, error)
    }
}
