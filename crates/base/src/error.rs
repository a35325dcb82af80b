//! The error type of the crate.

use std::fmt;

/// The error type of this crate. Its message says what failed, why, and how to fix it, and completes the phrase "failed
/// to …".
#[derive(Clone, PartialEq, Eq)]
pub struct Error(Box<Inner>);

#[derive(Clone, PartialEq, Eq)]
struct Inner {
    kind: Kind,
    message: String,
}

/// The subject of an error. Users see it through the `is_…` predicates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// See [`Error::is_seed`].
    Seed,
    /// See [`Error::is_token`].
    Token,
    /// See [`Error::is_plan`].
    Plan,
    /// See [`Error::is_config`].
    Config,
    /// See [`Error::is_environment`].
    Environment,
    /// See [`Error::is_journal`].
    Journal,
    /// See [`Error::is_io`].
    Io,
}

impl Error {
    #[doc(hidden)]
    pub fn new(kind: Kind, message: impl Into<String>) -> Self {
        Self(Box::new(Inner { kind, message: message.into() }))
    }

    /// Returns whether a seed is not a valid number.
    pub fn is_seed(&self) -> bool {
        self.0.kind == Kind::Seed
    }
    /// Returns whether a replay token is damaged, has a different version, or belongs to a different test.
    pub fn is_token(&self) -> bool {
        self.0.kind == Kind::Token
    }
    /// Returns whether a fault plan is malformed or contains an unknown name.
    pub fn is_plan(&self) -> bool {
        self.0.kind == Kind::Plan
    }
    /// Returns whether a setting is invalid: a value out of range, a duplicate name, an unknown process.
    pub fn is_config(&self) -> bool {
        self.0.kind == Kind::Config
    }
    /// Returns whether a `TUMULT_…` environment variable has an invalid value.
    pub fn is_environment(&self) -> bool {
        self.0.kind == Kind::Environment
    }
    /// Returns whether a journal cannot be read or written.
    pub fn is_journal(&self) -> bool {
        self.0.kind == Kind::Journal
    }
    /// Returns whether the real file system or a child process failed.
    pub fn is_io(&self) -> bool {
        self.0.kind == Kind::Io
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "failed to {}", self.0.message)
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl std::error::Error for Error {}

/// Lets setters panic with the message of an error, at the line of their caller.
pub trait OrPanic<T> {
    /// Returns the value, or panics with the message of the error.
    fn or_panic(self) -> T;
}

impl<T, E: fmt::Display> OrPanic<T> for Result<T, E> {
    #[track_caller]
    fn or_panic(self) -> T {
        match self {
            Ok(value) => value,
            Err(error) => panic!("{error}"),
        }
    }
}
