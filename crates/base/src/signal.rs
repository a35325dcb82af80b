//! Signals that a simulated process can receive.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A signal, as sent by another program or from a terminal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Signal {
    /// The terminal was closed. Many services reload their configuration.
    #[serde(rename = "SIGHUP")]
    Hangup,
    /// An interrupt from the terminal (Ctrl-C).
    #[serde(rename = "SIGINT")]
    Interrupt,
    /// A request to quit from the terminal (Ctrl-\\).
    #[serde(rename = "SIGQUIT")]
    Quit,
    /// The first user-defined signal.
    #[serde(rename = "SIGUSR1")]
    User1,
    /// The second user-defined signal.
    #[serde(rename = "SIGUSR2")]
    User2,
    /// A request to terminate.
    #[serde(rename = "SIGTERM")]
    Terminate,
}

impl Signal {
    /// All signals, sorted by number.
    pub const ALL: [Self; 6] = [Self::Hangup, Self::Interrupt, Self::Quit, Self::User1, Self::User2, Self::Terminate];

    /// Returns the number of the signal on Linux.
    pub const fn number(self) -> u32 {
        match self {
            Self::Hangup => 1,
            Self::Interrupt => 2,
            Self::Quit => 3,
            Self::User1 => 10,
            Self::User2 => 12,
            Self::Terminate => 15,
        }
    }

    /// Returns the name of the signal, such as `SIGTERM`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Hangup => "SIGHUP",
            Self::Interrupt => "SIGINT",
            Self::Quit => "SIGQUIT",
            Self::User1 => "SIGUSR1",
            Self::User2 => "SIGUSR2",
            Self::Terminate => "SIGTERM",
        }
    }
}

/// The parts of [`Signal`] that only tumult's own crates use.
#[doc(hidden)]
pub trait SignalInternals: Sized {
    /// Returns the bit of the signal in a set of signals.
    fn bit(self) -> u64;
}

impl SignalInternals for Signal {
    fn bit(self) -> u64 {
        1 << (self.number() - 1)
    }
}

impl fmt::Display for Signal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
