//! [`Message`]: one message of a protocol, with the facts from which searches and checks decide.

use std::ops::Range;

use serde::{Deserialize, Serialize};

/// A message of a client or of a server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// Its place in the stream of its sender.
    pub bytes: Range<usize>,
    /// Its description, which may be shortened. Stored triggers match these words, so they must not change.
    pub text: String,
    /// Its purpose.
    pub meaning: Meaning,
    /// The number of the call that it makes or answers, which is unique within its connection.
    pub call: Option<usize>,
    /// Whether a client of Postgres, whose calls can have many messages, completes its call with it.
    pub ends_call: bool,
    /// The state of the session afterwards, if a server has finished the work of that call.
    pub session: Option<Session>,
    /// The value by which the receiver of a request of HTTP/1.1 can recognize its retries.
    pub idempotency_key: Option<String>,
    /// The status of a reply of HTTP.
    pub status: Option<u16>,
}

/// The purpose of a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Meaning {
    /// It sets up the session, or controls the flow of other messages.
    Setup,
    /// It prepares a statement, which a later operation executes.
    Preparation,
    /// It asks for the columns of a statement.
    Description,
    /// It asks the server to do something.
    Operation(Operation),
    /// It ends the session.
    Goodbye,
    /// A row of a result.
    Row,
    /// A result that is a single number.
    Integer(i64),
    /// The end of a statement that has inserted, updated or deleted this number of rows.
    Written(u64),
    /// The operation has failed.
    Error,
    /// The warning that a transaction was begun within another.
    NestedTransaction,
    /// The end of a reply whose earlier parts can precede its commit.
    Ready,
    /// A notification, which answers no request.
    Push,
    /// A record of TLS.
    Encrypted,
    /// Anything else, including text in an unknown protocol.
    #[default]
    Other,
}

/// A statement, a command or a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operation {
    /// Equal for operations that differ only in their values and comments.
    pub kind: String,
    /// The whole statement and its parameters, the command and its arguments, or the method and path and the body.
    pub parts: Vec<String>,
    /// Its class.
    pub verb: Verb,
    /// The tables, keys or paths that it asks to change. They select and name; only the server knows what has changed.
    pub targets: Vec<String>,
}

/// The class of an operation. It never tells whether data has changed, which only the server knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verb {
    /// It opens a transaction.
    Begin(Option<Isolation>),
    /// It sets the isolation of the current transaction.
    Isolate(Isolation),
    /// It sets the isolation of later transactions.
    IsolateSession(Isolation),
    /// It commits a transaction.
    Commit,
    /// It undoes a whole transaction.
    Rollback,
    /// An SQL query without data, with which a pool checks a connection.
    Ping,
    /// Any other SQL statement.
    Statement,
    /// A request whose HTTP method is idempotent by definition.
    Idempotent,
    /// A call of gRPC.
    Procedure,
    /// Any other command or request.
    Other,
}

/// The isolation level of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Isolation {
    /// Its commit can fail because of other transactions.
    Serializable,
    /// Any lower level.
    Weaker,
}

/// The state of a session between two calls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Session {
    /// All its work is committed or rolled back.
    #[default]
    Idle,
    /// A transaction is open.
    InTransaction,
    /// A transaction is open, but must be rolled back, at least to a savepoint.
    InFailedTransaction,
}

impl Message {
    /// Creates a message of `len` bytes at the start of a stream, which belongs to no call.
    pub fn new(len: usize, text: impl Into<String>, meaning: Meaning) -> Self {
        Self { bytes: 0..len, text: text.into(), meaning, ..Self::default() }
    }

    /// Returns the operation that it asks for.
    pub const fn operation(&self) -> Option<&Operation> {
        if let Meaning::Operation(operation) = &self.meaning { Some(operation) } else { None }
    }
}
