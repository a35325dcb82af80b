//! [`Defect`]: the facts by which a finding of the built-in checks is recognized. Known findings store them.

use serde::{Deserialize, Serialize};

/// The ways in which a built-in check can fail. Each belongs to one check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Sign {
    /// A machine stays down.
    Down,
    /// A request keeps failing.
    Outage,
    /// It works again only after a long time.
    SlowRecovery,
    /// A read of acknowledged data gets an error.
    Unreadable,
    /// It lacks that data.
    NotShown,
    /// A row, a change or a call is missing.
    Missing,
    /// A value is as if only one side of a race had run.
    LostUpdate,
    /// A read does not match its pattern.
    Mismatch,
    /// A read or a row has another value.
    OtherValue,
    /// After a race, a cache does not fit the tables.
    StaleCache,
    /// A side of a race has an error.
    NewError,
    /// A request has inherited the transaction of another one.
    OpenTransaction,
    /// No reference decides a difference.
    Undecided,
    /// A failed write has a part of its effects.
    HalfDone,
    /// Some data shows such a part, of an unknown write.
    PartShown,
    /// An interrupted start has left other data.
    HalfStarted,
    /// A read shows a write twice.
    ShownTwice,
    /// A row, a change or a call occurs too often.
    Repeated,
    /// Both sides of a race take effect, although only one should.
    DoubleSuccess,
    /// A race has added a row.
    ExtraRow,
    /// The retry of a test has repeated a write.
    RepeatedRetry,
}

/// One harm at one place. A fact is missing if it does not apply, or if an earlier release has not stored it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Defect {
    /// The way in which it shows.
    pub sign: Sign,
    /// The machine that is down, or that serves the operation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub machine: Option<String>,
    /// The request whose effect is harmed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operation: Option<String>,
    /// The read, the table, the statement or the call that shows it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<String>,
    /// The number of lost items that the requests during the faults cannot explain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub size: Option<u64>,
}

impl Defect {
    /// Creates one without further facts.
    pub const fn new(sign: Sign) -> Self {
        Self { sign, machine: None, operation: None, data: None, size: None }
    }

    /// Returns whether the `other` one has all of its facts, whatever its size.
    pub fn covers(&self, other: &Self) -> bool {
        let facts = [(&self.machine, &other.machine), (&self.operation, &other.operation), (&self.data, &other.data)];
        self.sign == other.sign && facts.iter().all(|(ours, theirs)| ours.is_none() || ours == theirs)
    }

    /// Returns whether the `other` one has lost much more. The size of one bug also varies with the moment of its fault.
    pub fn is_much_smaller_than(&self, other: &Self) -> bool {
        self.size.zip(other.size).is_some_and(|(ours, theirs)| theirs > ours.saturating_add(1).saturating_mul(2))
    }
}
