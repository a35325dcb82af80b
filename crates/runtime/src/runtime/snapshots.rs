//! The values with which a search and its runs speak about snapshots.

use serde::{Deserialize, Serialize};

use tumult_base::Time;

/// A place between two instants of a run. As a limit, it includes each place that is no later in any field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Position {
    /// The virtual time. `None` is the end of the start-up, before faults are planned and clients start. In a reference it
    /// counts from that end, as the times of its schedule do.
    pub at: Option<Time>,
    /// The number of events before it.
    pub events: u64,
    /// `false` within the start-up of a plain test, when its servers are ready and it is not loaded yet.
    pub has_test: bool,
}

impl Position {
    /// The limit that includes the start of the servers of a plain test.
    pub const SERVERS: Self = Self { has_test: false, ..Self::STARTED };
    /// The limit that includes the start-up.
    pub const STARTED: Self = Self { at: None, ..Self::END };
    /// The limit that includes the whole run.
    pub const END: Self = Self { at: Some(Time::MAX), events: u64::MAX, has_test: true };

    /// Returns whether `limit` includes this place.
    pub fn is_within(self, limit: Self) -> bool {
        self.at <= limit.at && self.events <= limit.events && self.has_test <= limit.has_test
    }
}

/// The place at which a run is asked to take a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Wanted {
    /// The end of the start-up, if other seeds can continue from there.
    SharedStart,
    /// As late as this limit allows, if that saves time.
    Within(Position),
    /// This time, whatever it saves.
    At(Time),
}

/// A snapshot that a run has taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    /// Its place in the run.
    pub position: Position,
    /// The most memory that it keeps, in bytes.
    pub size: u64,
}

/// The run in which the taking of a snapshot has returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Taken {
    /// The one that has taken it.
    Original {
        /// See [`Snapshot::size`].
        size: u64,
    },
    /// One that continues from it.
    Continuation,
}
